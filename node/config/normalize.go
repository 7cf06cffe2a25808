package config

import (
	"strings"
)

// normalize rewrites values that have several spellings into the canonical one, which the other packages expect. It does not
// change oidc.issuer, oidc.redirect_url or the URLs of webhooks, which other systems compare byte by byte.
func (c *Config) normalize() {
	for _, s := range []*string{
		&c.Host, &c.LogLevel, &c.LogFormat, &c.Tokens.CreateRooms,
		&c.Rooms.Visibility, &c.Rooms.PrivateAt, &c.Rooms.Quality, &c.Rooms.QualityMax,
	} {
		*s = strings.ToLower(*s)
	}
	for _, s := range []*string{&c.Cascade.Hitless, &c.Push.Notifications, &c.Playback.Reports} {
		*s = onOrOff(*s)
	}
	for _, f := range leaves(c) {
		if span, ok := f.value.Addr().Interface().(*Span); ok {
			if _, err := span.Duration(); err == nil { // an error quotes what the operator wrote
				*span = Span(compactDuration(string(*span)))
			}
		}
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
