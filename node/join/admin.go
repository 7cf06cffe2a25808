package join

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"
	"unicode"

	"rotunda"
	"rotunda/control/audit"
	"rotunda/node/internal/httpserver"
	"rotunda/node/pki"
)

// CreatedToken is the response to POST /v1/join-tokens.
type CreatedToken struct {
	Info
	Token string `json:"token"`
	// Invitation is the same token with the addresses at which it is accepted. It is all that `rotunda node --join` needs.
	Invitation string `json:"invitation"`
	// Warning is set if the node that created the token cannot admit nodes with it, or has settings that they will not get.
	Warning string `json:"warning,omitempty"`
}

// AdminRoutes adds the routes for join tokens to mux. POST takes {"region": "…", "life": "720h", "note": "…", "trusted": false, "permanent": false}.
func (s *Service) AdminRoutes(mux *http.ServeMux) {
	handle := func(pattern string, f func(*http.Request, *Tokens) (any, error)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, q *http.Request) {
			tokens := s.tokens.Load()
			if tokens == nil {
				httpserver.Error(w, http.StatusServiceUnavailable, httpserver.ErrStarting)
				return
			}
			if q.Method != http.MethodGet && s.cfg.Identity().Autoscaled() {
				httpserver.Error(w, http.StatusForbidden, errors.New("an autoscaled node cannot create or revoke join tokens: use a permanent node"))
				return
			}
			ctx, cancel := context.WithTimeout(q.Context(), ExchangeTimeout)
			defer cancel()
			switch body, err := f(q.WithContext(ctx), tokens); {
			case err == nil:
				if q.Method != http.MethodGet {
					s.tokensChanged()
				}
				httpserver.JSON(w, http.StatusOK, body)
			case errors.Is(err, ErrUnknownToken):
				httpserver.Error(w, http.StatusNotFound, err)
			case errors.Is(err, errTokenRequest):
				httpserver.Error(w, http.StatusBadRequest, err)
			default:
				httpserver.Error(w, http.StatusServiceUnavailable, err)
			}
		})
	}
	handle("GET /v1/join-tokens", func(q *http.Request, t *Tokens) (any, error) { return t.List(q.Context()) })
	handle("POST /v1/join-tokens", s.createToken)
	handle("DELETE /v1/join-tokens/{id}", func(q *http.Request, t *Tokens) (any, error) {
		err := t.Revoke(q.Context(), q.PathValue("id"), time.Now())
		if err == nil {
			s.cfg.Audit(q, audit.Entry{Action: "revokeJoinToken", Target: q.PathValue("id")})
		}
		return struct{}{}, err
	})
}

var errTokenRequest = errors.New("invalid request")

func (s *Service) createToken(q *http.Request, tokens *Tokens) (any, error) {
	var in struct {
		Region     rotunda.Region
		Life, Note string
		Trusted    bool
		Permanent  bool
	}
	err := json.NewDecoder(http.MaxBytesReader(nil, q.Body, 4<<10)).Decode(&in)
	life, lifeErr := time.ParseDuration(in.Life)
	switch {
	case err != nil:
	case lifeErr != nil || life <= 0 || life > tokenLifeMax:
		err = fmt.Errorf("life %.40q must be a positive duration of at most ten years, such as 720h", in.Life)
	case len(in.Note) > tokenNoteMax || strings.ContainsFunc(in.Note, unicode.IsControl):
		err = fmt.Errorf("the note must be one line of at most %d bytes", tokenNoteMax)
	case in.Permanent:
		err = cmp.Or(in.Region.Valid(), s.checkInvitation(in.Trusted, life))
	default:
		err = in.Region.Valid()
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %v", errTokenRequest, err)
	}
	now := time.Now()
	info := Info{Region: in.Region, Note: in.Note, Trusted: in.Trusted, Permanent: in.Permanent, Created: now, Expires: now.Add(life)}
	text, info, err := tokens.Create(q.Context(), info, s.cfg.Identity().Root)
	if err != nil {
		return nil, err
	}
	detail := fmt.Sprintf("region %s, valid for %s", in.Region, formatLife(life))
	if in.Trusted {
		detail += ", trusted"
	}
	if in.Permanent {
		detail += ", for one permanent node"
	}
	s.cfg.Audit(q, audit.Entry{Action: "createJoinToken", Target: info.ID, Detail: detail})
	invitation, err := ParseInvitation(text)
	invitation.Permanent, invitation.Addresses = in.Permanent, []string{s.cfg.Config.JoinAddress()}
	if others := s.CoreAddresses(); !in.Permanent { // a pool outlives this node
		invitation.Addresses = append(invitation.Addresses, others[:min(len(others), 2)]...)
	}
	warning := s.issuerWarning(in.Region, now)
	if shared := s.server.Settings; in.Permanent && shared != nil && len(shared.Unshared()) > 0 {
		warning = fmt.Sprintf("the new node will not get this node's own %s; `rotunda config set` changes all nodes", strings.Join(shared.Unshared(), ", "))
	}
	return CreatedToken{Info: info, Token: text, Invitation: invitation.String(), Warning: warning}, err
}

// coreInvitationMax bounds the validity period of an invitation for a core node, which receives all keys.
const coreInvitationMax = 24 * time.Hour

// checkInvitation returns why this node cannot invite a permanent node.
func (s *Service) checkInvitation(core bool, life time.Duration) error {
	switch cfg := s.cfg.Config; {
	case cfg.TLS.CAKey == "":
		return fmt.Errorf("node %s cannot invite nodes, because tls.ca_key is not set; see docs/operate/manual-setup.md", cfg.ID)
	case core && len(cfg.Log.Control)+len(cfg.Log.Endpoints) == 0:
		return fmt.Errorf("node %s has a private control log, which a core node could not use: set log.grow to true and restart it", cfg.ID)
	case core && life > coreInvitationMax:
		return errors.New("an invitation for a core node is valid for at most a day")
	}
	return nil
}

// issuerWarning returns a warning if this node has no valid issuer for a region, and "" otherwise.
func (s *Service) issuerWarning(region rotunda.Region, now time.Time) string {
	if s.cfg.Config.TLS.CAKey != "" {
		return ""
	}
	for _, file := range s.cfg.Config.Autoscale.Issuers {
		if issuer, err := pki.LoadIssuer(file, s.cfg.Identity().Roots, now); err == nil && issuer.Region == region {
			return ""
		}
	}
	return fmt.Sprintf("node %s has no valid issuer for region %s. The token works only at a node that lists one in autoscale.issuers; "+
		"`rotunda certs issuer --region %[2]s` creates it.", s.cfg.Config.ID, region)
}

// formatLife formats a token's lifetime as --life accepts it, such as 90d, 12h or 1h30m.
func formatLife(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d%day == 0:
		return fmt.Sprintf("%dd", d/day)
	case d%time.Hour == 0:
		return fmt.Sprintf("%dh", d/time.Hour)
	case d%time.Minute == 0:
		return strings.TrimSuffix(d.String(), "0s")
	}
	return d.String()
}
