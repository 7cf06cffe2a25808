package api

import "testing"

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
