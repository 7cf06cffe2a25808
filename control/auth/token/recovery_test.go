package token

import (
	"strings"
	"testing"
)

func FuzzParseRecoveryKey(f *testing.F) {
	const golden = "recovery.eyJzdWIiOiJnX2EiLCJuYW1lIjoiQWRhIn0.00" // users keep their keys for years
	if o, err := ParseRecoveryKey(golden); err != nil || o != (RecoveryOwner{"g_a", "Ada"}) {
		f.Fatalf("ParseRecoveryKey(%q) = %v, %v", golden, o, err)
	}
	for _, seed := range []string{golden, "recovery..", RecoveryKey(RecoveryOwner{User: "olga"}, "00"), RecoveryKey(RecoveryOwner{User: "g_/a"}, "00")} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, key string) {
		o, err := ParseRecoveryKey(key)
		if err != nil {
			return
		}
		if !strings.HasPrefix(string(o.User), GuestPrefix) || strings.Contains(string(o.User), "/") {
			t.Errorf("accepted the user %q", o.User)
		}
		if again, err := ParseRecoveryKey(RecoveryKey(o, "00")); err != nil || again != o {
			t.Errorf("round trip of %v = %v, %v", o, again, err)
		}
	})
}
