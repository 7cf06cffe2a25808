package operate

import (
	"strings"
	"testing"
	"time"
)

func TestRoomSelection(t *testing.T) {
	one := func(v string) []string { return []string{v} }
	s, err := roomSelection(one(" g_eve\r"), one("2026-11-23"), one("2026-11-23 13:00:00+01:00"))
	if day := time.Date(2026, 11, 23, 0, 0, 0, 0, time.UTC); err != nil || s.Host != "g_eve" || !s.From.Equal(day) || !s.To.Equal(day.Add(12*time.Hour)) {
		t.Errorf("selection = %+v, %v", s, err)
	}
	for want, flags := range map[string][3][]string{
		"select rooms":             {},
		"--host: ":                 {one(""), one("2026-11-23")},
		"--to: ":                   {one("g_eve"), nil, one("")},
		"--from: ":                 {nil, one("2026-02-30")},
		"--host can be given only": {{"g_eve", "g_ada"}},
		"must be earlier":          {nil, one("2026-11-24"), one("2026-11-23")},
	} {
		if _, err := roomSelection(flags[0], flags[1], flags[2]); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want an error with %q", flags, err, want)
		}
	}
}
