package joins

import (
	"testing"
	"time"

	"rotunda/node/certs"
	"rotunda/node/identity/autoscale"
)

func TestTokenWarnings(t *testing.T) {
	const day = 24 * time.Hour
	start := time.Unix(1e9, 0)
	pool := autoscale.Info{ID: "a", Region: "eu", Created: start, Expires: start.Add(365 * day)}
	newer, revoked, invitation := pool, pool, pool
	newer.Created, newer.Expires, revoked.Revoked, invitation.Permanent = start.Add(300*day), start.Add(665*day), start, true
	for name, c := range map[string]struct {
		tokens []autoscale.Info
		day    time.Duration
		warns  int
	}{
		"early": {[]autoscale.Info{pool}, 334, 0}, "soon": {[]autoscale.Info{pool}, 336, 1}, "expired": {[]autoscale.Info{pool}, 370, 1},
		"long ago": {[]autoscale.Info{pool}, 400, 0}, "replaced": {[]autoscale.Info{pool, newer}, 340, 0},
		"unneeded": {[]autoscale.Info{revoked, invitation}, 340, 0},
	} {
		if now := start.Add(c.day * day); len(certs.Warnings(TokenExpiries(c.tokens, now), now)) != c.warns {
			t.Errorf("%s: got %v, want %d warnings", name, TokenExpiries(c.tokens, now), c.warns)
		}
	}
}
