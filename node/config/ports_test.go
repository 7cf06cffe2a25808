package config

import (
	"strings"
	"testing"
)

func TestPortConflicts(t *testing.T) {
	for _, c := range []struct {
		http, media, admin string
		shared             bool
		conflict           string
	}{
		{":443", ":443", "", true, ""},
		{"192.0.2.7:443", "0.0.0.0:443", "", true, ""},
		{"192.0.2.7:443", "192.0.2.8:443", "", false, ""},
		{":443", ":8081", "", false, ""},
		{":0", ":0", ":0", false, ""},
		{":443", ":9090", "127.0.0.1:9090", false, "media.listen"},
		{"localhost:9090", ":8081", "127.0.0.1:9090", false, "http.listen"},
		{":443", ":443", "[::1]:443", true, "http.listen"},
	} {
		cfg := Config{HTTP: HTTP{Listen: c.http}, Media: Media{Listen: c.media}, Admin: Admin{Listen: c.admin}}
		var k checker
		cfg.checkConflicts(&k)
		if cfg.SharesPort() != c.shared {
			t.Errorf("%+v: SharesPort = %v", c, !c.shared)
		}
		if got := k.problems; c.conflict == "" && len(got) != 0 || c.conflict != "" && (len(got) != 1 || !strings.Contains(got[0].Text, c.conflict)) {
			t.Errorf("%+v: problems %v", c, got)
		}
	}
}
