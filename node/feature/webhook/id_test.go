package webhook_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/node/feature/webhook"
	"rotunda/node/feature/webhook/queue"
)

// backup returns a new log with a copy of the given streams.
func (m *mesh) backup(streams ...rotunda.RoomID) *eventlog.Memory {
	backup := &eventlog.Memory{ID: "another"}
	for _, stream := range streams {
		entries, _, err := m.log.Read(m.t.Context(), stream, eventlog.Position{}, eventlog.ReadMax)
		if err != nil {
			m.t.Fatal(err)
		}
		var at eventlog.Position
		for _, e := range entries {
			if at, err = backup.Append(m.t.Context(), stream, eventlog.Batch{After: at, Records: []eventlog.Record{e.Record}, Summary: []byte(`{"state":"live"}`)}); err != nil {
				m.t.Fatal(err)
			}
		}
	}
	return backup
}

// addOldShard writes the entry with which an earlier version started to deliver to an endpoint.
func (m *mesh) addOldShard(endpoint string) {
	now := time.Now().UTC().Format(time.RFC3339Nano)
	entry := fmt.Appendf(nil, `{"type":"taken","at":%q,"lane":%q,"is":{"began":1,"heard":%[1]q,"log":"memory","upTo":1}}`, now, endpoint)
	if _, err := m.log.Append(m.t.Context(), webhook.Stream, eventlog.Batch{Records: []eventlog.Record{{ID: "old", Data: entry}}, Summary: []byte("{}")}); err != nil {
		m.t.Fatal(err)
	}
}

// stored reports whether an entry of the webhook stream satisfies is.
func (m *mesh) stored(is func(queue.Shard) bool) bool {
	entries, _, _ := m.log.Read(m.t.Context(), webhook.Stream, eventlog.Position{}, eventlog.ReadMax)
	for _, e := range entries {
		var entry queue.Entry
		if json.Unmarshal(e.Data, &entry) == nil && entry.Update != nil && is(*entry.Update) {
			return true
		}
	}
	return false
}

// accepts returns how many different IDs the receiver has accepted, and whether id is one of them.
func (r *receiver) accepts(id string) (n int, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.ids), r.ids[id]
}

// After a restore, a new event gets a sequence number that the endpoint has seen, but a new ID. The events in the backup
// keep their IDs.
func TestIDsAreNotReusedAfterRestore(t *testing.T) {
	for _, old := range []bool{false, true} {
		m, r := newMesh(t), receive(t, nil)
		id := r.target().ID()
		if old {
			m.addOldShard(id)
		}
		n := m.start("n1", r.target())
		n.ready(t, id)
		a := n.create(t)
		r.want(a, 1, 1)
		created := time.Now()
		n.until(t, id, func(webhook.Status) bool { return time.Since(created) > time.Millisecond }) // the log stores milliseconds
		n.stop()
		backup := m.backup(webhook.Stream, a)

		n = m.start("n1", r.target())
		n.edit(t, a, 1)
		r.want(a, 1, 2)
		n.stop()

		m.log = backup
		n = m.start("n1", r.target())
		n.edit(t, a, 2)
		n.until(t, id, func(webhook.Status) bool { count, _ := r.accepts(""); return count >= 3 })
		n.stop()
		if got := fmt.Sprint(r.accepted[string(a)]); got != "[1 2 2]" {
			t.Errorf("old backup %v: accepted the sequence numbers %s, want [1 2 2]", old, got)
		}
	}
}

// A room that ended between the last checkpoint and the backup is still reported.
func TestEndIsDeliveredAfterRestore(t *testing.T) {
	t.Run("the sender has released its shard", func(t *testing.T) { checkEndAfterRestore(t, true) })
	t.Run("the sender keeps its shard", func(t *testing.T) { checkEndAfterRestore(t, false) })
}

func checkEndAfterRestore(t *testing.T, released bool) {
	m, r := newMesh(t), receive(t, nil)
	n := m.start("n1", r.target())
	n.ready(t, r.target().ID())
	if released {
		n.stop()
	}
	backup := m.backup(webhook.Stream)
	n.stop()
	c := control.New(control.Config{Log: eventlog.RoomsOnly(backup), Node: "n0"})
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = c.Run(ctx) })
	a := (&node{control: c}).create(t)
	if _, err := c.Do(t.Context(), a, ada, room.End{}); err != nil {
		t.Fatal(err)
	}
	cancel()
	running.Wait()
	m.log = backup
	m.start("n1", r.target())
	r.want(a, 1, 2)
}

// Events keep the earlier ID format for a minute after the upgrade, and keep their IDs when they are sent again later.
func TestIDsSurviveUpgrade(t *testing.T) {
	m, r := newMesh(t), receive(t, nil)
	id := r.target().ID()
	m.addOldShard(id)
	var offset atomic.Int64
	offset.Store(int64(-time.Minute + time.Millisecond)) // shorten the delay before the new format applies
	m.configure = func(c *webhook.Config) {
		c.Members = nil
		c.Now = func() time.Time { return time.Now().Add(time.Duration(offset.Load())) }
	}
	n := m.start("n0")
	a := n.create(t)
	n.stop()
	n = m.start("n1", r.target())
	r.want(a, 1, 1)
	if _, ok := r.accepts(string(a) + "_1"); !ok {
		t.Errorf("during the upgrade: got the IDs %v, want %s_1", r.ids, a)
	}

	n.until(t, id, func(webhook.Status) bool {
		return m.stored(func(s queue.Shard) bool { return !s.UniqueFrom.IsZero() && time.Now().After(s.UniqueFrom) })
	})
	n.stop()
	offset.Store(0)
	n = m.start("n2", r.target())
	n.edit(t, a, 1)
	r.want(a, 1, 2)
	r.mu.Lock()
	seen := r.seen
	r.mu.Unlock()
	if err := n.Replay(t.Context(), id, a, 0); err != nil {
		t.Fatal(err)
	}
	n.until(t, id, func(webhook.Status) bool { r.mu.Lock(); defer r.mu.Unlock(); return r.seen >= seen+2 })
	if count, old := r.accepts(string(a) + "_2"); count != 2 || old {
		t.Errorf("after the upgrade and a replay: got the IDs %v, want %s_1 and one ID in the new format", r.ids, a)
	}
}

// One room gets 429 with Retry-After. Other rooms are delivered, and the next sender also waits. The log shows only the
// endpoint's host.
func TestRetryAfterSurvivesChangeOfSender(t *testing.T) {
	m, r := newMesh(t), receive(t, nil)
	var logged bytes.Buffer
	logger := slog.New(slog.NewTextHandler(&logged, nil))
	m.configure = func(c *webhook.Config) { c.Logger = logger }
	var throttled atomic.Int64
	var slow atomic.Value
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		room, _, _ := strings.Cut(q.Header.Get("webhook-id"), "_")
		if slow.CompareAndSwap(nil, room); slow.Load() != room {
			r.ServeHTTP(w, q)
			return
		}
		throttled.Add(1)
		w.Header().Set("Retry-After", "3600")
		w.WriteHeader(http.StatusTooManyRequests)
	}))
	defer front.Close()
	target := r.target()
	target.URL = front.URL + "/SECRET"
	n := m.start("n1", target)
	n.ready(t, target.ID())
	n.create(t)
	n.until(t, target.ID(), func(s webhook.Status) bool { return s.State == "failing" })
	r.want(n.create(t), 1, 1)
	n.stop()
	n = m.start("n2", target)
	r.want(n.create(t), 1, 1)
	n.until(t, target.ID(), func(s webhook.Status) bool { return s.Sender == "n2" && s.Waiting == 1 })
	n.stop()
	if got := throttled.Load(); got != 1 {
		t.Errorf("the throttled room was tried %d times, want once", got)
	}
	if text := logged.String(); !strings.Contains(text, front.URL) || strings.Contains(text, "SECRET") {
		t.Errorf("got the log %s, want the host without the path", text)
	}
}
