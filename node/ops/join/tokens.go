package join

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/logstate"
)

// Stream is the control log's stream of join tokens. Each entry is a JSON record that creates or revokes one token.
// Autoscaled nodes must not be able to write to it.
const Stream rotunda.RoomID = "_join-tokens"

const (
	// tokensMax bounds the tokens that are ever created: enough for one a day in each of 18 regions for ten years.
	tokensMax = 1 << 16
	// writeTimeout limits the creation or revocation of a token.
	writeTimeout = 10 * time.Second
)

// ErrUnknownToken means that the control log has no such token.
var ErrUnknownToken = errors.New("unknown join token")

// Info describes a token, without its secret.
type Info struct {
	ID      string         `json:"id"`
	Region  rotunda.Region `json:"region,omitempty"`
	Note    string         `json:"note,omitempty"`
	Created time.Time      `json:"created,omitzero"`
	Expires time.Time      `json:"expires,omitzero"`
	Revoked time.Time      `json:"revoked,omitzero"`
	// Trusted is set if the token admits core nodes, which get the mesh's secrets. Otherwise it admits edges.
	Trusted bool `json:"trusted,omitempty"`
	// Permanent is set for an invitation, which admits one permanent node. Node is that node, once it has joined.
	Permanent bool           `json:"permanent,omitempty"`
	Node      rotunda.NodeID `json:"node,omitempty"`
}

// State returns "active", "used", "expired" or "revoked".
func (i Info) State(now time.Time) string {
	switch {
	case !i.Revoked.IsZero():
		return "revoked"
	case i.Node != "":
		return "used"
	case now.After(i.Expires):
		return "expired"
	}
	return "active"
}

// record is an entry of Stream. A revocation has only ID and Revoked, and the use of an invitation only ID, Node and Key.
type record struct {
	Info
	Hash []byte `json:"hash,omitempty"` // of a trusted token
	// EdgeHash replaces Hash in a token for edges. Which field is set is the stored kind of the token.
	EdgeHash []byte `json:"edgeHash,omitempty"`
	// InvitationHash replaces both in an invitation.
	InvitationHash []byte `json:"invitationHash,omitempty"`
	Key            string `json:"key,omitempty"` // identifies the public key of Node
}

// records is the state of Stream: the tokens by ID.
type records struct{ byID map[string]record }

func (s *records) apply(e eventlog.Entry) {
	var r record
	if json.Unmarshal(e.Data, &r) != nil {
		return // a later version's format
	}
	if old, known := s.byID[r.ID]; known && old.Revoked.IsZero() {
		if old.Revoked = r.Revoked; old.Node == "" {
			old.Node, old.Key = r.Node, r.Key
		}
		s.byID[r.ID] = old
	} else if !known && r.InvitationHash != nil {
		r.Hash, r.Permanent = r.InvitationHash, true
		s.byID[r.ID] = r
	} else if !known && (r.Hash != nil || r.EdgeHash != nil) {
		if r.Trusted = r.EdgeHash == nil; !r.Trusted {
			r.Hash = r.EdgeHash
		}
		s.byID[r.ID] = r
	}
}

// Tokens stores join tokens in the control log.
type Tokens struct {
	stream *logstate.OnDemand[records]
}

// NewTokens returns the tokens in log.
func NewTokens(log eventlog.Log) *Tokens {
	return &Tokens{logstate.NewOnDemand(logstate.Config[records]{
		Log: log, Stream: Stream, Summary: []byte("{}"),
		New: func() *records { return &records{map[string]record{}} }, Apply: (*records).apply,
	}, nil)}
}

// Create stores a token with the Region, Note, Trusted, Permanent, Created and Expires of info, for the mesh of the given CA. It returns the
// token's text, which cannot be retrieved later.
func (t *Tokens) Create(ctx context.Context, info Info, ca *x509.Certificate) (string, Info, error) {
	created := newToken(ca)
	info.ID = created.name()
	r := record{Info: info, EdgeHash: created.hash()}
	if info.Permanent {
		r = record{Info: info, InvitationHash: created.hash()}
	} else if info.Trusted {
		r = record{Info: info, Hash: created.hash()}
	}
	err := t.append(ctx, r, func(s *records) error {
		if len(s.byID) >= tokensMax {
			return fmt.Errorf("the control log already has %d join tokens", tokensMax)
		}
		return nil
	})
	if err != nil {
		return "", Info{}, err
	}
	return created.text(), info, nil
}

var errRevokedBefore = errors.New("already revoked")

// Revoke revokes the token with the given ID. Revoking a token twice is not an error.
func (t *Tokens) Revoke(ctx context.Context, id string, now time.Time) error {
	id = strings.ToLower(strings.TrimSpace(id))
	err := t.append(ctx, record{ID: id, Revoked: now}, func(s *records) error {
		switch r, ok := s.byID[id]; {
		case !ok:
			return ErrUnknownToken
		case !r.Revoked.IsZero():
			return errRevokedBefore
		}
		return nil
	})
	if errors.Is(err, errRevokedBefore) {
		return nil
	}
	return err
}

// use records that a node with the given key has used an invitation. It fails if another has.
func (t *Tokens) use(ctx context.Context, id string, node rotunda.NodeID, key string) error {
	return t.append(ctx, record{ID: id, Node: node, Key: key}, func(s *records) error {
		switch r := s.byID[id]; {
		case !r.Revoked.IsZero():
			return refuse(http.StatusGone, errors.New("the invitation was revoked"))
		case r.Node != "" && (r.Node != node || r.Key != key):
			return errUsed(r.Node)
		}
		return nil
	})
}

// usedBy returns the key of the node that has used an invitation, or "".
func (t *Tokens) usedBy(id string) (key string) {
	t.stream.View(func(s *records) { key = s.byID[id].Key })
	return key
}

// admittedCore reports whether a core node has ever joined with this ID.
func (t *Tokens) admittedCore(node rotunda.NodeID) (found bool) {
	t.stream.View(func(s *records) {
		for _, r := range s.byID {
			found = found || r.Trusted && r.Node == node
		}
	})
	return found
}

// List returns all tokens, oldest first.
func (t *Tokens) List(ctx context.Context) ([]Info, error) {
	if err := t.refresh(ctx); err != nil {
		return nil, err
	}
	all := []Info{}
	t.stream.View(func(s *records) {
		for _, r := range s.byID {
			all = append(all, r.Info)
		}
	})
	slices.SortFunc(all, func(a, b Info) int { return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.ID, b.ID)) })
	return all, nil
}

// cached looks a token up in the entries that have been read so far, and checks its secret.
func (t *Tokens) cached(presented token) (_ Info, ok bool) {
	var r record
	t.stream.View(func(s *records) { r = s.byID[presented.name()] })
	return r.Info, subtle.ConstantTimeCompare(r.Hash, presented.hash()) == 1
}

// append appends r if allowed returns nil for the current state of the stream.
func (t *Tokens) append(ctx context.Context, r record, allowed func(*records) error) error {
	data, err := json.Marshal(r)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	if err := t.refresh(ctx); err != nil {
		return err
	}
	return t.stream.Write(ctx, func(current logstate.Replica[records]) ([]eventlog.Record, error) {
		return []eventlog.Record{{ID: rand.Text(), Data: data}}, allowed(current.State)
	})
}

// Repair compares the stream in the log with this node's copy and repairs what it can. See eventlog.Tail.Repair.
func (t *Tokens) Repair(ctx context.Context) ([]string, error) {
	if err := t.refresh(ctx); err != nil && !errors.Is(err, eventlog.ErrBroken) {
		return nil, err
	}
	return t.stream.Repair(ctx)
}

// refresh reads the entries that were appended before the call. See logstate.OnDemand.Refresh.
func (t *Tokens) refresh(ctx context.Context) error { return t.stream.Refresh(ctx) }
