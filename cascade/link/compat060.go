package link

import (
	"slices"
	"sync"
	"sync/atomic"

	"rotunda/cascade/wire"
	"rotunda/internal/compat060"
)

// translator converts control messages for a peer of release 0.6.0. Every link translates for itself, so a path may cross old and new
// nodes in any order.
type translator struct {
	current atomic.Bool // the peer's hello has wire.RevisionFields

	mu      sync.Mutex // guards what follows, and keeps later messages behind the held ones
	greeted bool
	held    []wire.Message // until the peer's hello: subscriptions whose form depends on it, and their later messages
}

// send calls put with m in the peer's form. If the peer's revision is unknown, it holds m until greet is called. Subscriptions to audio never wait.
func (t *translator) send(m wire.Message, put func(wire.Message)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.greeted && t.mustHold(m) {
		t.held = append(t.held, m)
		return
	}
	put(t.outgoing(m))
}

func (t *translator) mustHold(m wire.Message) bool {
	var alias wire.Alias
	switch m := m.(type) {
	case wire.Subscribe:
		return compat060.OldStream(m.Stream) != m.Stream
	case wire.Unsubscribe:
		alias = m.Alias
	case wire.Priority:
		alias = m.Alias
	default:
		return false
	}
	return slices.ContainsFunc(t.held, func(m wire.Message) bool {
		s, ok := m.(wire.Subscribe)
		return ok && s.Alias == alias
	})
}

// greet records the peer's revision, and calls put with the held messages.
func (t *translator) greet(revision uint8, put func(wire.Message)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.current.Store(revision >= wire.RevisionFields)
	for _, m := range t.held {
		put(t.outgoing(m))
	}
	t.greeted, t.held = true, nil
}

func (t *translator) outgoing(m wire.Message) wire.Message {
	if t.current.Load() {
		return m
	}
	switch m := m.(type) {
	case wire.Subscribe:
		m.Stream = compat060.OldStream(m.Stream)
		return m
	case wire.Up:
		return wire.Up{Alias: m.Alias, Payload: compat060.OldSummary(m.Payload)}
	case wire.Down:
		return wire.Down{Alias: m.Alias, Payload: compat060.OldSummary(m.Payload)}
	}
	return m
}

func (t *translator) incoming(m wire.Message) wire.Message {
	if t.current.Load() {
		return m
	}
	switch m := m.(type) {
	case wire.Subscribe:
		m.Stream = compat060.NewStream(m.Stream)
		return m
	case wire.Up:
		return wire.Up{Alias: m.Alias, Payload: compat060.NewSummary(m.Payload, wire.NoteMax)}
	case wire.Down:
		return wire.Down{Alias: m.Alias, Payload: compat060.NewSummary(m.Payload, wire.NoteMax)}
	}
	return m
}
