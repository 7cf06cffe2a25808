package autoscale

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
)

// Stream is the control log's stream of join tokens. Each entry is a JSON record that creates or revokes one token.
// Autoscaled nodes must not be able to write to it.
const Stream rotunda.RoomID = "_join-tokens"

const (
	// tokensMax bounds the tokens that are ever created: enough for one a day in each of 18 regions for ten years.
	tokensMax = 1 << 16
	// appendTries bounds the attempts to append while other nodes do so too.
	appendTries = 16
	// noSummary is the summary of every batch.
	noSummary = "{}"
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
}

// State returns "active", "expired" or "revoked".
func (i Info) State(now time.Time) string {
	switch {
	case !i.Revoked.IsZero():
		return "revoked"
	case now.After(i.Expires):
		return "expired"
	}
	return "active"
}

// record is an entry of Stream. A revocation has only ID and Revoked.
type record struct {
	Info
	Hash []byte `json:"hash,omitempty"`
}

// Tokens stores join tokens in the control log.
type Tokens struct {
	log eventlog.Log

	mu      sync.Mutex // guards the fields below
	logID   string     // of the log that tail was read from
	tail    eventlog.Tail
	records map[string]record
}

// NewTokens returns the tokens in log.
func NewTokens(log eventlog.Log) *Tokens {
	return &Tokens{log: log, tail: eventlog.Tail{Stream: Stream}, records: map[string]record{}}
}

// Create stores a token with the Region, Note, Created and Expires of info, for the mesh of the given CA. It returns the
// token's text, which cannot be retrieved later.
func (t *Tokens) Create(ctx context.Context, info Info, ca *x509.Certificate) (string, Info, error) {
	created := newToken(ca)
	info.ID = created.name()
	err := t.append(ctx, record{info, created.hash()}, func() error {
		if len(t.records) >= tokensMax {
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
	err := t.append(ctx, record{Info: Info{ID: id, Revoked: now}}, func() error {
		switch r, ok := t.records[id]; {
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

// List returns all tokens, oldest first.
func (t *Tokens) List(ctx context.Context) ([]Info, error) {
	if err := t.refresh(ctx); err != nil {
		return nil, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	all := make([]Info, 0, len(t.records))
	for r := range maps.Values(t.records) {
		all = append(all, r.Info)
	}
	slices.SortFunc(all, func(a, b Info) int { return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.ID, b.ID)) })
	return all, nil
}

// cached looks a token up in the entries that have been read so far, and checks its secret.
func (t *Tokens) cached(presented token) (_ Info, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.records[presented.name()]
	return r.Info, subtle.ConstantTimeCompare(r.Hash, presented.hash()) == 1
}

// append appends r if allowed, which runs with t.mu held, returns nil for the current state of the stream.
func (t *Tokens) append(ctx context.Context, r record, allowed func() error) error {
	data, err := json.Marshal(r)
	if err != nil {
		return err
	}
	batch := eventlog.Batch{Records: []eventlog.Record{{ID: rand.Text(), Data: data}}, Summary: []byte(noSummary)}
	for range appendTries {
		if err := t.refresh(ctx); err != nil {
			return err
		}
		t.mu.Lock()
		batch.After, err = t.tail.At, allowed()
		t.mu.Unlock()
		if err != nil {
			return err
		}
		if _, err = t.log.Append(ctx, Stream, batch); !errors.Is(err, eventlog.ErrConflict) {
			break
		}
	}
	return err
}

// Repair compares the stream in the log with this node's copy and repairs what it can. See eventlog.Tail.Repair.
func (t *Tokens) Repair(ctx context.Context) ([]string, error) {
	if err := t.refresh(ctx); err != nil && !errors.Is(err, eventlog.ErrBroken) {
		return nil, err
	}
	t.mu.Lock()
	tail := t.tail
	t.mu.Unlock()
	return tail.Repair(ctx, t.log, eventlog.Upkeep{Keep: func(eventlog.Entry) bool { return true }, Summary: []byte(noSummary)})
}

// refresh reads the entries that were appended before the call. If the log has been replaced, it starts over. If the
// same log is damaged, it keeps its copy for Repair and returns an error that wraps eventlog.ErrBroken.
func (t *Tokens) refresh(ctx context.Context) error {
	t.mu.Lock()
	known := t.logID != "" && t.tail.At.Seq > 0
	t.mu.Unlock()
	if known {
		if err := t.read(ctx); !errors.Is(err, eventlog.ErrBroken) {
			return err
		}
	}
	id, err := t.log.Ping(ctx)
	if err != nil {
		return err
	}
	t.mu.Lock()
	if id != t.logID {
		t.logID, t.tail, t.records = id, eventlog.Tail{Stream: Stream}, map[string]record{}
	}
	t.mu.Unlock()
	return t.read(ctx)
}

// read applies the entries up to the current end of the stream.
func (t *Tokens) read(ctx context.Context) error {
	for {
		t.mu.Lock()
		from := t.tail.At
		t.mu.Unlock()
		entries, end, err := t.log.Read(ctx, Stream, from, eventlog.ReadMax)
		if err != nil {
			return err
		}
		if end.Seq < from.Seq {
			return fmt.Errorf("stream %s ends at %v, before %v: %w", Stream, end, from, eventlog.ErrBroken)
		}
		if at, err := t.apply(from, entries); err != nil || at >= end.Seq {
			return err
		}
	}
}

// apply applies the entries after from, unless a concurrent call has done so. It returns the last applied sequence number.
func (t *Tokens) apply(from eventlog.Position, entries []eventlog.Entry) (uint64, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.tail.At != from {
		return t.tail.At.Seq, nil
	}
	for _, e := range entries {
		if err := t.tail.Take(e); err != nil {
			return 0, err
		}
		var r record
		if json.Unmarshal(e.Data, &r) != nil {
			continue // a later version's format
		}
		if old, known := t.records[r.ID]; known && old.Revoked.IsZero() {
			old.Revoked = r.Revoked
			t.records[r.ID] = old
		} else if !known && r.Hash != nil {
			t.records[r.ID] = r
		}
	}
	return t.tail.At.Seq, nil
}
