package config

import (
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

func TestWebhooks(t *testing.T) {
	path := folder(t, good+`webhooks:
  - url: https://example.org/hooks
    secret_files: [old.secret, new.secret]
    events: [started, ended]
  - {url: 'http://10.1.2.3/hooks', secret_files: new.secret, networks: 10.1.0.0/16}
`)
	dir := filepath.Dir(path)
	for _, name := range []string{"old.secret", "new.secret"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("x"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c, err := Load(path, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	in := func(name string) string { return filepath.Join(dir, name) }
	want := []Webhook{
		{URL: "https://example.org/hooks", SecretFiles: []string{in("old.secret"), in("new.secret")}, Events: []string{"started", "ended"}},
		{URL: "http://10.1.2.3/hooks", SecretFiles: []string{in("new.secret")}, Networks: []string{"10.1.0.0/16"}},
	}
	if !reflect.DeepEqual(c.Webhooks, want) {
		t.Errorf("%+v, want %+v", c.Webhooks, want)
	}
	if got := c.Webhooks[1].Prefixes(); len(got) != 1 || got[0] != netip.MustParsePrefix("10.1.0.0/16") {
		t.Errorf("networks %v", got)
	}
	if keys := Restart(Config{}, Config{Webhooks: want}); len(keys) > 0 {
		t.Errorf("got %v as the keys that require a restart", keys)
	}
}

func TestInvalidWebhooks(t *testing.T) {
	const secret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"
	for text, want := range map[string]string{
		`[{url: 'https://a.example', secret: x}]`:                                  `webhooks[0].secret: unknown key`,
		`[{url: 'https://a.example'}]`:                                             `webhooks[0].secret_files: required`,
		`[{secret_files: [node.key]}]`:                                             `webhooks[0].url: required`,
		`[{url: 'https://a.example', secret_files: [gone]}]`:                       `webhooks[0].secret_files[0]: `,
		`[{url: 'https://a.example', secret_files: [` + secret + `]}]`:             `must be a file path, not the key itself`,
		`[{url: 'https://a.example', secret_files: [node.key], networks: [home]}]`: `neither an address nor a network`,
		`[{url: a, secret_files: [node.key]}, {url: a, secret_files: [node.key]}]`: `webhooks[1].url: the URL is in the list twice`,
		`https://a.example`: `webhooks: a single value, want a list`,
	} {
		_, err := Load(folder(t, good+"webhooks: "+text+"\n"), nil, nil)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), secret[8:]) {
			t.Errorf("%s:\n%v\nwant %s", text, err, want)
		}
	}
}
