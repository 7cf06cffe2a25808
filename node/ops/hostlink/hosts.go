package hostlink

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/sanitize"
)

// userPrefix starts the user ID of a host.
const userPrefix = "h_"

// Host is a user who has been given links.
type Host struct {
	User        rotunda.UserID `json:"user"`
	ActiveLinks int            `json:"activeLinks"`
	// The other fields are those of the active link that expires last or, if there is none, of the newest link.
	Name    string    `json:"name"`
	Note    string    `json:"note,omitempty"`
	State   string    `json:"state"`
	Expires time.Time `json:"expires"`
}

// Revocation asks to revoke all links of a host.
type Revocation struct {
	Host string `json:"host"` // a name or a user ID
}

// nameKey is equal for names that differ only in letter case or spacing.
func nameKey(name string) string {
	return strings.Join(strings.Fields(sanitize.Fold(sanitize.Name(name))), " ")
}

// legacyUser returns the ID that releases up to 0.9.0 derived from a host's name. They deleted all expired links, so such a host may have
// rooms and no link.
func legacyUser(name string) rotunda.UserID {
	sum := sha256.Sum256([]byte(nameKey(name)))
	return rotunda.UserID(userPrefix + hex.EncodeToString(sum[:10]))
}

// userNamed returns the host who has a name, or "" if there is none.
func (s Links) userNamed(ctx context.Context, links []Link, name string) rotunda.UserID {
	for _, l := range slices.Backward(links) {
		if nameKey(l.Host) == nameKey(name) {
			return l.User
		}
	}
	u := legacyUser(name)
	if deleted, _ := s.People.Forgotten(u); deleted.IsZero() && s.HasRooms(ctx, u) {
		return u
	}
	return ""
}

// Hosts returns the hosts, sorted by name.
func (s Links) Hosts(ctx context.Context) ([]Host, error) {
	links, err := s.statuses(ctx)
	byUser := map[rotunda.UserID]Host{}
	for _, l := range links {
		h := byUser[l.User]
		if h.ActiveLinks == 0 || l.State == Active && l.Expires.After(h.Expires) {
			h.User, h.Name, h.Note, h.State, h.Expires = l.User, l.Host, l.Note, l.State, l.Expires
		}
		if l.State == Active {
			h.ActiveLinks++
		}
		byUser[l.User] = h
	}
	hosts := []Host{}
	for _, h := range byUser {
		hosts = append(hosts, h)
	}
	slices.SortFunc(hosts, func(a, b Host) int {
		return cmp.Or(cmp.Compare(nameKey(a.Name), nameKey(b.Name)), cmp.Compare(a.User, b.User))
	})
	return hosts, err
}

// RevokeHost revokes every token that a host has been given so far.
func (s Links) RevokeHost(ctx context.Context, r Revocation) (Host, error) {
	hosts, err := s.Hosts(ctx)
	hosts = slices.DeleteFunc(hosts, func(h Host) bool { return nameKey(r.Host) != nameKey(h.Name) && nameKey(r.Host) != string(h.User) })
	switch {
	case err != nil:
		return Host{}, err
	case len(hosts) == 0:
		return Host{}, fmt.Errorf("%w: no host has the name or ID %.70q; `rotunda hosts` lists them", ErrInvalid, r.Host)
	case len(hosts) > 1:
		return Host{}, fmt.Errorf("%w: %d hosts have this name; use an ID from `rotunda hosts`", ErrInvalid, len(hosts))
	}
	h := hosts[0]
	h.State, h.ActiveLinks = revoked, 0
	return h, s.People.SignOut(ctx, api.AdminUser, h.User)
}
