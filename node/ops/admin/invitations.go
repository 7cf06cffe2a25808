package admin

import (
	"context"
	"net/http"
	"time"

	"rotunda/control/audit"
	"rotunda/node/ops/hostlink"
	"rotunda/node/ops/join"
)

const (
	invalidRequest = "invalid request: "
	// linkTimeout limits the use of the control log by one request for a link.
	linkTimeout = 10 * time.Second
)

var tokenStatus = Statuses(http.StatusServiceUnavailable, map[error]int{
	join.ErrUnknownToken: http.StatusNotFound, join.ErrTokenRequest: http.StatusBadRequest, join.ErrAutoscaled: http.StatusForbidden,
})

func (c *Core) managesTokens() error { return c.Joins.ManagesTokens() }

func (c *Core) joinTokens(r *http.Request, _ None) ([]join.Info, error) {
	return c.Joins.ListTokens(r.Context())
}

func (c *Core) createJoinToken(r *http.Request, in join.TokenRequest) (join.CreatedToken, error) {
	return c.Joins.CreateToken(r.Context(), in, c.Audit.of(r))
}

func (c *Core) revokeJoinToken(r *http.Request, _ None) (None, error) {
	err := c.Joins.RevokeToken(r.Context(), r.PathValue("id"))
	if err == nil {
		c.Audit(r, audit.Entry{Action: "revokeJoinToken", Target: r.PathValue("id")})
	}
	return None{}, err
}

func linkSpec(pattern string) Spec {
	return Spec{Pattern: pattern, NeedsStart: true, BodyError: invalidRequest, Status: Statuses(http.StatusServiceUnavailable, map[error]int{
		hostlink.ErrInvalid: http.StatusBadRequest, hostlink.ErrUnknown: http.StatusNotFound,
	})}
}

func (s *Services) hostLinks(r *http.Request, _ None) ([]hostlink.Status, error) {
	ctx, cancel := context.WithTimeout(r.Context(), linkTimeout)
	defer cancel()
	return s.Links.List(ctx)
}

func (s *Services) createHostLink(r *http.Request, in hostlink.Request) (hostlink.Status, error) {
	ctx, cancel := context.WithTimeout(r.Context(), linkTimeout)
	defer cancel()
	l, err := s.Links.Create(ctx, in)
	if err == nil {
		s.Audit(r, audit.Entry{Action: "createHostLink", User: l.User, Target: l.ID})
	}
	return l, err
}

func (s *Services) revokeHostLink(r *http.Request, _ None) (None, error) {
	ctx, cancel := context.WithTimeout(r.Context(), linkTimeout)
	defer cancel()
	l, err := s.Links.Revoke(ctx, r.PathValue("id"))
	if err == nil {
		s.Audit(r, audit.Entry{Action: "revokeHostLink", User: l.User, Target: l.ID})
	}
	return None{}, err
}

func (s *Services) hosts(r *http.Request, _ None) ([]hostlink.Host, error) {
	ctx, cancel := context.WithTimeout(r.Context(), linkTimeout)
	defer cancel()
	return s.Links.Hosts(ctx)
}

func (s *Services) revokeHost(r *http.Request, in hostlink.Revocation) (hostlink.Host, error) {
	ctx, cancel := context.WithTimeout(r.Context(), linkTimeout)
	defer cancel()
	h, err := s.Links.RevokeHost(ctx, in)
	if err == nil {
		s.Audit(r, audit.Entry{Action: "revokeHost", User: h.User})
	}
	return h, err
}
