package config

import "strings"

// normalize rewrites values whose letter case or trailing slash has no meaning into their canonical form. It does not
// change oidc.issuer, oidc.redirect_url or the URLs of webhooks, which other systems compare byte by byte.
func (c *Config) normalize() {
	for _, s := range []*string{
		&c.Host, &c.LogLevel, &c.LogFormat, &c.Cascade.Hitless, &c.Tokens.CreateRooms,
		&c.Rooms.Visibility, &c.Rooms.PrivateAt, &c.Rooms.Quality, &c.Rooms.QualityMax,
	} {
		*s = strings.ToLower(*s)
	}
	c.HTTP.URL = lowerURL(c.HTTP.URL) // keeps a default port, which may be part of a registered redirect URL
	replaceEach(c.HTTP.Embed, canonicalOrigin)
	replaceEach(c.Log.Endpoints, lowerURL)
	replaceEach(c.TURN.URLs, strings.ToLower)
	replaceEach(c.ACME.Hosts, func(host string) string { return strings.ToLower(strings.TrimSuffix(host, ".")) })
	for _, w := range c.Webhooks {
		replaceEach(w.Events, strings.ToLower)
	}
}

// lowerURL returns a URL that has no path in lower case and without trailing slashes.
func lowerURL(s string) string {
	if trimmed := strings.TrimRight(s, "/"); strings.Count(trimmed, "/") <= 2 && trimmed != "" {
		return strings.ToLower(trimmed)
	}
	return s
}

func replaceEach(list []string, replace func(string) string) {
	for i, s := range list {
		list[i] = replace(s)
	}
}
