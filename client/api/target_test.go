package api

import (
	"strings"
	"testing"
)

// The command line parses links in the same way as the web client.
func TestParseLink(t *testing.T) {
	const key = "abcdefghijklmnopqrstuvwx"
	for link, want := range map[string]Target{
		"http://127.0.0.1:8080":                               {Base: "http://127.0.0.1:8080"},
		"http://127.0.0.1:8080/":                              {Base: "http://127.0.0.1:8080"},
		"https://node.example.org/r/k3v9":                     {Base: "https://node.example.org", Room: "k3v9"},
		"https://node.example.org/r/k3v9/?x=1#y":              {Base: "https://node.example.org", Room: "k3v9"},
		"http://[::1]:8080/v1/rooms/k3v9":                     {Base: "http://[::1]:8080", Room: "k3v9"},
		"http://node.example.org/r/k3v9?token=a.b.c":          {Base: "http://node.example.org", Room: "k3v9", Token: "a.b.c"},
		"http://node.example.org/r/k3v9#token=a.b.c":          {Base: "http://node.example.org", Room: "k3v9", Token: "a.b.c"},
		"http://node.example.org/r/k3v9#speak=" + key:         {Base: "http://node.example.org", Room: "k3v9", Key: key},
		"http://node.example.org/r/k3v9?token=t#speak=" + key: {Base: "http://node.example.org", Room: "k3v9", Token: "t", Key: key},
		"http://node.example.org/r/k3v9#speak=short":          {Base: "http://node.example.org", Room: "k3v9"},
		"http://node.example.org/?token=t":                    {Base: "http://node.example.org", Token: "t"},
		"http://node.example.org/R/K3V9).":                    {Base: "http://node.example.org", Room: "k3v9"},
		"ftp://node.example.org/r/k3v9":                       {},
		"127.0.0.1:8080/r/k3v9":                               {},
		"http://node.example.org/r/k3v9/participant":          {},
		"http://node.example.org/rooms/k3v9":                  {},
		"http://node.example.org/r/%00":                       {},
		"":                                                    {},
	} {
		got, err := ParseLink(link)
		if (err != nil) != (want == Target{}) || got != want {
			t.Errorf("ParseLink(%q) = %+v, %v, want %+v", link, got, err, want)
		}
	}
}

// Mail filters escape a link's fragment, and include the punctuation that follows the link.
func TestParseMangledLink(t *testing.T) {
	const base, key = "https://node.example.org", "kq3Zr8wN1xT5vB7mH2cJ9d-_"
	invited, speaker, user := Target{Invitation: key}, Target{Key: key}, Target{Token: "a.B.c"}
	for tail, want := range map[string]Target{
		"%23key={K}":                   invited,
		"%23key%3D{K}":                 invited,
		"%23key%3d{K}":                 invited,
		"#key%3D{K}":                   invited,
		"#key%253D{K}":                 invited,
		"%2523key%253D{K}":             invited,
		"%2523key={K}":                 invited,
		"%23KEY={K}":                   invited,
		"#Key={K}":                     invited,
		"/%23key={K}":                  invited,
		"#key={K}.":                    invited,
		"#key={K}).":                   invited,
		"#key={K}]":                    invited,
		"#key={K}>,":                   invited,
		"#key={K}\u201d":               invited,
		"%23key%3D{K}%29%2E":           invited,
		"?key={K}.":                    invited,
		"?utm_source=x#key={K}.":       invited,
		"?utm_source=x%23key={K}":      invited,
		"%23key={K}?utm_source=x":      invited,
		"#key={K}?utm_source=x":        invited,
		"%23key={K}&utm_source=x":      invited,
		"%23key={K}#other":             invited,
		"#other=1&key={K}":             invited,
		"%23speak={K}":                 speaker,
		"#speak={K}.":                  speaker,
		"%23token=a.B.c":               user,
		"#token=a.B.c.":                user,
		"?token=a.B.c)":                user,
		"%23key%3D{K}%26token%3Da.B.c": {Invitation: key, Token: "a.B.c"},
		"?pin%23key={K}":               {Invitation: key, Pin: true},
		"#key={K}==":                   {Invitation: key + "=="},
		"%23other={K}":                 {},
		"%23key=":                      {},
		"#%":                           {},
	} {
		link := base + "/r/pv-k3v9" + strings.ReplaceAll(tail, "{K}", key)
		want.Base, want.Room = base, "pv-k3v9"
		if got, err := ParseLink(link); err != nil || got != want {
			t.Errorf("ParseLink(%q) = %+v, %v, want %+v", link, got, err, want)
		}
	}
	for _, link := range []string{base + "/rooms/k3v9#key=" + key, "node.example.org/r/k3v9%23key=" + key} {
		if _, err := ParseLink(link); err == nil || strings.Contains(err.Error(), key) {
			t.Errorf("ParseLink(%q) returned %v, want an error without the key", link, err)
		}
	}
}
