package api

import (
	"testing"

	"rotunda"
)

func FuzzPreviousID(f *testing.F) {
	f.Add("g_7h2k9m4p", "g_7h2k9m4o0")
	f.Add("user-", "user")
	f.Add("-", "a")
	f.Fuzz(func(t *testing.T, a, b string) {
		u, other := rotunda.UserID(a), rotunda.UserID(b)
		if u.Valid() != nil || other.Valid() != nil {
			return
		}
		if p := previousID(u); p >= u || p != "" && p.Valid() != nil || p < other && other < u {
			t.Errorf("previousID(%q) = %q; compare %q", u, p, other)
		}
	})
}
