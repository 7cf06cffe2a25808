package config

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestEmptyVariableIsUnset(t *testing.T) {
	path := folder(t, good+"recording: {allowed: true, keep: 1y}\nhttp: {url: \"https://rooms.example.org\", trusted_proxies: [10.0.0.0/8]}\n")
	want, err := Load(path, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range append(Keys(), Key{Env: "ROTUNDA_NO_SUCH_KEY"}) {
		got, err := Load(path, []string{k.Env + "="}, nil)
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%s= changes the configuration: %v\n%s", k.Env, err, diff)
		}
	}
}
