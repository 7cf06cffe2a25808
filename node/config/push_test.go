package config

import "testing"

func TestPushSettings(t *testing.T) {
	for _, c := range []struct {
		push     Push
		url      string
		contact  string // empty if the settings are invalid
		services int
	}{
		{Push{}, "https://rooms.example.org", "https://rooms.example.org", 5},
		{Push{Notifications: "off"}, "http://localhost:8080", "mailto:postmaster@localhost", 0},
		{Push{Contact: " Ops <ops@example.org>", Services: []string{"push.example.org"}}, "", "mailto:ops@example.org", 1},
		{Push{Contact: "MAILTO:ops@example.org", Services: []string{"http://127.0.0.1:9"}, Networks: []string{"127.0.0.0/8"}}, "", "mailto:ops@example.org", 1},
		{push: Push{Contact: "ops"}},
		{push: Push{Services: []string{"http://push.example.org"}}},
		{push: Push{Services: []string{"*"}}},
		{push: Push{Networks: []string{"office"}}},
		{push: Push{StorageMiB: -1}},
		{push: Push{Notifications: "maybe"}},
	} {
		cfg, k := Config{Push: c.push, HTTP: HTTP{URL: c.url}}, &checker{}
		if cfg.checkPush(k); (len(k.problems) == 0) != (c.contact != "") {
			t.Errorf("%+v: got the problems %v", c.push, k.problems)
		}
		if c.contact != "" && (cfg.PushContact() != c.contact || len(c.push.AllowedServices()) != c.services) {
			t.Errorf("%+v: got the contact %q and the services %v", c.push, cfg.PushContact(), c.push.AllowedServices())
		}
	}
}
