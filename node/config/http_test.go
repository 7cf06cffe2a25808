package config

import (
	"slices"
	"testing"
)

func TestPublicURL(t *testing.T) {
	c, err := Load(folder(t, good+`http: {url: 'https://a.example.org', public_url: 'HTTPS://Rooms.example.org:443/'}
acme: {hosts: [a.example.org, rooms.example.org, www.example.org]}
oidc: {issuer: 'https://accounts.example.org', client_id: x, operator_group: ops}
`), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	if c.HTTP.Public() != "https://rooms.example.org" || c.OIDC.RedirectURL != "https://rooms.example.org/v1/sign-in/callback" || c.OIDC.GroupsClaim != "groups" {
		t.Errorf("public URL %q, %+v", c.HTTP.Public(), c.OIDC)
	}
	if got, want := c.SharedHosts(), []string{"rooms.example.org", "www.example.org"}; !slices.Equal(got, want) {
		t.Errorf("SharedHosts() = %q, want %q", got, want)
	}
	c.HTTP.PublicURL = ""
	if c.HTTP.Public() != "https://a.example.org" || c.SharedHosts() != nil {
		t.Errorf("without http.public_url: public URL %q, shared hosts %q", c.HTTP.Public(), c.SharedHosts())
	}
}

func TestCertificateFileBesideACME(t *testing.T) {
	text := "http: {url: 'https://a.example.org', public_url: 'https://rooms.example.org', cert: ca.crt, key: node.key}\nacme: {hosts: [rooms.example.org]}\n"
	if _, err := Load(folder(t, good+text), nil, nil); err != nil {
		t.Error(err)
	}
}

func TestNewNodeKeepsSharedHosts(t *testing.T) {
	c := Config{
		HTTP: HTTP{URL: "https://a.example.org", PublicURL: "https://rooms.example.org"},
		ACME: ACME{Hosts: []string{"a.example.org", "rooms.example.org"}},
	}
	c.relocate(NewNode{ID: "b", Region: "eu", Host: "192.0.2.8", Domain: "b.example.org"})
	if want := []string{"b.example.org", "rooms.example.org"}; !slices.Equal(c.ACME.Hosts, want) || c.HTTP.PublicURL == "" {
		t.Errorf("acme.hosts = %q, public URL %q; want %q and the same public URL", c.ACME.Hosts, c.HTTP.PublicURL, want)
	}
}
