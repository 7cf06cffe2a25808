package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"rotunda"
)

func FuzzCursor(f *testing.F) {
	f.Add(Place{-5, "k3v9"}.Cursor())
	f.Add("AAAAAAAAAAAA")
	f.Add("A=")
	items := []int{1, 2, 3, 4}
	where := func(i int) Place { return Place{int64(i), rotundaID(i)} }
	f.Fuzz(func(t *testing.T, s string) {
		p, ok, err := ParseCursor(s)
		if err == nil && ok && p.Cursor() != s {
			t.Errorf("%q parses to %+v, which is %q", s, p, p.Cursor())
		}
		some, next, err := Page(items, where, s, 2)
		if err == nil && (len(some) > 2 || !slices.IsSorted(some) || next != "" && len(some) != 2) {
			t.Errorf("page after %q: %v, next %q", s, some, next)
		}
	})
}

func rotundaID(i int) string { return string(rotunda.RoomID(fmt.Sprint("r", i))) }

// decodeStrict takes nothing that encoding/json does not, and what it takes it takes the same way.
func FuzzDecodeStrict(f *testing.F) {
	for _, s := range []string{`{"a":1}`, `{"a":1,"A":2}`, `[1,2]x`, "\xff", `{"a":{"b":{}}}`, strings.Repeat("[", 100), `1e999`, `{"\u0061":1,"a":2}`} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		var got, want any
		err := decodeStrict([]byte(s), &got)
		if err != nil {
			return
		}
		if err := json.Unmarshal([]byte(s), &want); err != nil {
			t.Errorf("took %q: %v", s, err)
		}
		if g, w := fmt.Sprint(got), fmt.Sprint(want); g != w {
			t.Errorf("%q is %s, want %s", s, g, w)
		}
	})
}

// A value that is valid already keeps its meaning.
func FuzzCanonicalValues(f *testing.F) {
	for _, s := range []string{"2026-11-26T20:18:37.12+02:00", "2026-11-26 20:18 +0200", "3600.0", "9007199254740993", "-0"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		if want, err := time.Parse(time.RFC3339, s); err == nil {
			if got, err := time.Parse(time.RFC3339, canonicalTime(s)); err != nil || !got.Equal(want) {
				t.Errorf("canonicalTime(%q) = %q", s, canonicalTime(s))
			}
		}
		if want, err := strconv.ParseInt(s, 10, 64); err == nil {
			if got, err := strconv.ParseInt(canonicalInteger(s), 10, 64); err != nil || got != want {
				t.Errorf("canonicalInteger(%q) = %q", s, canonicalInteger(s))
			}
		}
	})
}

func FuzzLastEventID(f *testing.F) {
	for _, s := range []string{"", "0", "17", "-1", "18446744073709551616", "1e3", " 1", "\x00"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		r := &http.Request{Header: http.Header{"Last-Event-Id": {s}}}
		n, err := LastEventID(r)
		if err != nil && !errors.Is(err, ErrCursor) {
			t.Errorf("%q: %v", s, err)
		}
		if want, perr := strconv.ParseUint(s, 10, 64); s != "" && (err == nil) != (perr == nil) || err == nil && s != "" && n != want {
			t.Errorf("%q = %d, %v", s, n, err)
		}
	})
}
