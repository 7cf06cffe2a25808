package config

import (
	"strings"
	"testing"
)

// Other packages compare the values as they are, so they must be in their canonical form.
func TestStoredSpellings(t *testing.T) {
	for given, want := range map[string]string{
		"recording.keep=30 days": "30d", "rooms.keep=1 Year": "1y", "backup.every=1 hour 30 minutes": "1h30m", "rooms.keep=2 weeks": "2w",
		"tls.cert_life=90 days": "2160h0m0s", "http.idle_timeout=90 seconds": "1m30s", "rooms.keep=6 months": "6 months",
		"recording.allowed=Yes": "true", "tokens.guests=off": "false", "push.notifications=false": "off", "cascade.hitless=No": "off",
		"limits.listeners=1,000": "1000", "limits.listeners=10_000": "10000", "limits.listeners=1.000": "", "limits.listeners=1,5": "",
	} {
		key, value, _ := strings.Cut(given, "=")
		if v, err := ReadValues("", nil, map[string]string{key: value}); (err != nil) != (want == "") || err == nil && v[key] != want {
			t.Errorf("%s: got %q and %v, want %q", given, v[key], err, want)
		}
	}
}

func TestRedacted(t *testing.T) {
	for value, want := range map[string]string{
		`[{"url": "https://ada:p@ss@host/a@b", "proxy": "http://token@proxy"}]`: `[{"url": "https://ada:xxxxx@host/a@b", "proxy": "http://xxxxx@proxy"}]`,
		"https://example.org:8443/@ada":                                         "https://example.org:8443/@ada",
		"mailto:ops@example.org":                                                "mailto:ops@example.org",
		`[{"proxy": "ada:pass@proxy:3128"}]`:                                    `[{"proxy": "ada:xxxxx@proxy:3128"}]`,
	} {
		if got := (Values{"k": value}).Redacted()["k"]; got != want || IsRedacted(got) != (value != want) {
			t.Errorf("%s: got %s, want %s", value, got, want)
		}
	}
}
