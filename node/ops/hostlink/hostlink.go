// Package hostlink creates, lists and revokes the links with which an operator's colleagues host rooms.
//
// A link contains an ordinary token with the scope room:create, whose jti is the link's ID. The control log stores a
// description of the link, but never the token. A link's state is not stored: it follows from the node's keys and the
// mesh's revocations, which also decide whether the token is accepted. Links is safe for concurrent use.
package hostlink

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
	"rotunda/control/people"
	"rotunda/control/sanitize"
	"rotunda/internal/wait"
)

// Table is the control log's table of links. A row's key is the link's ID, and its value is a Link in JSON.
const Table rotunda.RoomID = "_host-links"

// IDPrefix distinguishes the IDs of links from those of join tokens.
const IDPrefix = "host-"

const (
	// lifeMax is the time for which `rotunda rotate token` keeps the previous key, so that a rotation ends no link early.
	lifeMax = 90 * 24 * time.Hour
	// keepExpired is how long a link stays listed and revoked after its expiry. A renewed token can outlive its link by a day.
	// A host's newest link stays stored after that, because it is the record of the host.
	keepExpired = 30 * 24 * time.Hour
	noteMax     = 200
	// pruneEvery is how often obsolete links are deleted.
	pruneEvery = time.Hour
)

// Two of the values of Status.State.
const Active, revoked = "active", "revoked"

var (
	ErrInvalid = errors.New("invalid request")
	ErrUnknown = errors.New("unknown link for hosting")
)

// Link describes a link for hosting.
type Link struct {
	ID      string         `json:"id"`
	Host    string         `json:"host"` // the display name
	User    rotunda.UserID `json:"user"`
	Note    string         `json:"note,omitempty"`
	KeyID   string         `json:"keyId"` // of the key that signed the token
	Created time.Time      `json:"created"`
	Expires time.Time      `json:"expires"`
}

func (l Link) claims() token.Claims {
	return token.Claims{User: l.User, Name: l.Host, ID: l.ID, Create: true, Issued: l.Created, Expires: l.Expires}
}

// Status is a link with its current state.
type Status struct {
	Link
	State string `json:"state"`         // active, revoked, banned, expired or key-removed
	URL   string `json:"url,omitempty"` // only in the response that creates the link
}

// Request asks for a new link.
type Request struct {
	Host string `json:"host"`
	Life string `json:"life"` // such as 720h
	Note string `json:"note"`
	// Renew gives the link to the existing host of that name. Without it, the name must be new.
	Renew bool `json:"renew,omitempty"`
}

// Links manages the links of a mesh. Every field is required.
type Links struct {
	Rows      eventlog.Table
	People    *people.Store
	PublicURL string
	// HasRooms reports whether a user has, or may have, rooms.
	HasRooms func(context.Context, rotunda.UserID) bool
	// Keys returns the node's signer, which may be nil, and the IDs of the keys that it accepts.
	Keys func() (*token.Signer, []string)
}

// link checks r, and returns its link without ID, User and KeyID.
func (r Request) link(now time.Time) (Link, error) {
	name, nameErr := sanitize.Line(r.Host, sanitize.NameMax)
	note, noteErr := sanitize.Line(r.Note, noteMax)
	life, lifeErr := time.ParseDuration(r.Life)
	switch {
	case nameErr != nil || name == "":
		return Link{}, fmt.Errorf("%w: the host's name must have 1 to %d characters", ErrInvalid, sanitize.NameMax)
	case noteErr != nil:
		return Link{}, fmt.Errorf("%w: the note must have at most %d characters", ErrInvalid, noteMax)
	case lifeErr != nil || life < time.Minute || life > lifeMax:
		return Link{}, fmt.Errorf("%w: a link for hosting is valid for at least a minute and at most 90 days", ErrInvalid)
	}
	now = now.UTC().Truncate(time.Second)
	return Link{Host: name, Note: note, Created: now, Expires: now.Add(life.Truncate(time.Second))}, nil
}

// Create creates a link for a new host or, with r.Renew, for an existing one.
func (s Links) Create(ctx context.Context, r Request) (Status, error) {
	l, err := r.link(time.Now())
	signer, _ := s.Keys()
	switch {
	case err != nil:
		return Status{}, err
	case signer == nil:
		return Status{}, fmt.Errorf("%w: this node has no tokens.signing_key", ErrInvalid)
	}
	links, _, err := s.read(ctx)
	if err != nil {
		return Status{}, err
	}
	switch l.User = s.userNamed(ctx, links, l.Host); {
	case l.User == "" && r.Renew:
		return Status{}, fmt.Errorf("%w: no host has the name %s; `rotunda hosts` lists them", ErrInvalid, l.Host)
	case l.User == "":
		l.User = rotunda.UserID(userPrefix + strings.ToLower(rand.Text()[:20]))
	case s.People.Banned(l.User):
		return Status{}, fmt.Errorf("%w: %s is banned: run `rotunda bans lift %s`", ErrInvalid, l.Host, l.User)
	case !r.Renew:
		return Status{}, fmt.Errorf("%w: there is already a host named %s. Add --renew to give that person a new link to their rooms, "+
			"or use another name for another person", ErrInvalid, l.Host)
	}
	l.ID, l.KeyID = IDPrefix+strings.ToLower(rand.Text()[:12]), signer.KeyID()
	// A token's issue time has whole seconds, so a revocation of its user also covers the rest of that second.
	if errors.Is(s.People.Refused(l.claims()), people.ErrRevoked) {
		l.Created, l.Expires = l.Created.Add(time.Second), l.Expires.Add(time.Second)
		wait.Sleep(ctx, time.Until(l.Created))
	}
	signed, err1 := signer.Mint(l.claims())
	value, err2 := json.Marshal(l)
	if err := errors.Join(err1, err2); err != nil {
		return Status{}, err
	}
	if err := s.Rows.Update(ctx, eventlog.Update{Put: []eventlog.Row{{Key: l.ID, Value: value}}}); err != nil {
		return Status{}, err
	}
	return Status{Link: l, State: Active, URL: s.PublicURL + "/#token=" + signed}, nil
}

func (l Link) longExpired() bool { return time.Since(l.Expires) > keepExpired }

// read returns the links, oldest first, and the keys of the obsolete ones. These belong to deleted users, or have long expired and have a successor.
func (s Links) read(ctx context.Context) (links []Link, obsolete []string, err error) {
	err = eventlog.ScanAll(ctx, s.Rows, IDPrefix, eventlog.RowsMax, func(rows []eventlog.Row) error {
		for _, row := range rows {
			var l Link
			if json.Unmarshal(row.Value, &l) == nil { // otherwise it has a later version's format
				links = append(links, l)
			}
		}
		return nil
	})
	slices.SortFunc(links, func(a, b Link) int { return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.ID, b.ID)) })
	newest := map[rotunda.UserID]string{}
	for _, l := range links {
		newest[l.User] = l.ID
	}
	links = slices.DeleteFunc(links, func(l Link) bool {
		deleted, _ := s.People.Forgotten(l.User)
		if deleted.Before(l.Created) && (!l.longExpired() || newest[l.User] == l.ID) {
			return false
		}
		obsolete = append(obsolete, l.ID)
		return true
	})
	return links, obsolete, err
}

// Prune deletes obsolete links until ctx ends. After a failure, the next round deletes them.
func (s Links) Prune(ctx context.Context) {
	for wait.Sleep(ctx, pruneEvery) {
		round, cancel := context.WithTimeout(ctx, time.Minute)
		if _, obsolete, err := s.read(round); err == nil && len(obsolete) > 0 {
			_ = s.Rows.Update(round, eventlog.Update{Delete: obsolete[:min(len(obsolete), eventlog.RowsMax)]})
		}
		cancel()
	}
}

// List returns the links, oldest first, except those that expired more than keepExpired ago.
func (s Links) List(ctx context.Context) ([]Status, error) {
	all, err := s.statuses(ctx)
	return slices.DeleteFunc(all, Status.longExpired), err
}

func (s Links) statuses(ctx context.Context) ([]Status, error) {
	links, _, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	all := make([]Status, len(links))
	for i, l := range links {
		all[i].Link = l
		if all[i].State, err = s.state(ctx, l); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (s Links) state(ctx context.Context, l Link) (string, error) {
	_, accepted := s.Keys()
	switch err := s.People.Check(ctx, l.claims()); {
	case errors.Is(err, people.ErrRevoked):
		return revoked, nil
	case errors.Is(err, people.ErrBanned):
		return "banned", nil
	case err != nil:
		return "", err
	case time.Now().After(l.Expires):
		return "expired", nil
	case !slices.Contains(accepted, l.KeyID):
		return "key-removed", nil
	}
	return Active, nil
}

// Revoke revokes a link's token, and the tokens that were derived from it. Revoking a link twice is not an error.
func (s Links) Revoke(ctx context.Context, id string) (Link, error) {
	links, _, err := s.read(ctx)
	i := slices.IndexFunc(links, func(l Link) bool { return l.ID == id })
	if i < 0 {
		return Link{}, cmp.Or(err, ErrUnknown)
	}
	return links[i], s.People.Revoke(ctx, api.AdminUser, id, links[i].Expires.Add(keepExpired))
}
