package control

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// A room's home commits the raised hands that other nodes forward to it. If the home returns no valid response, each
// node commits its own commands.
func TestHomeCommitsForwardedCommands(t *testing.T) {
	const listeners, within, appendTakes = 600, time.Second, 20 * time.Millisecond
	for _, c := range []struct {
		what   string
		change func(m *mesh)
		own    int32 // maximum number of events that other nodes try to append; 0 means no limit
	}{
		{"healthy", func(*mesh) {}, 100}, // out of 400; each node commits a few commands itself
		{"home unreachable", func(m *mesh) { m.cut["a"] = true }, 0},
		{"home runs the first release", func(m *mesh) { m.lies["a"] = func([]byte) []byte { return nil } }, 0},
		{"home sends an invalid response", func(m *mesh) { m.lies["a"] = func([]byte) []byte { return []byte(`{"v":2,"kept":[true]}`) } }, 0},
	} {
		t.Run(c.what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newMesh(t)
				a, b, other := m.three()
				nodes := []*meshNode{a, b, other}
				id := a.create("Questions")
				var own atomic.Int32
				for _, n := range nodes {
					n.get(id)
					n.log.onAppend(func(_ context.Context, _ rotunda.RoomID, batch eventlog.Batch) (bool, error) {
						if n != a {
							own.Add(int32(len(batch.Records)))
						}
						time.Sleep(appendTakes)
						return false, nil
					})
				}
				m.mu.Lock()
				c.change(m)
				m.mu.Unlock()
				var all sync.WaitGroup
				for i := range listeners {
					all.Go(func() {
						time.Sleep(within * time.Duration(i) / listeners)
						s, err := nodes[i%3].Do(t.Context(), id, listener(i), room.Request{Note: strings.Repeat("me ", 90)})
						if err != nil {
							t.Errorf("p%04d: %v", i, err)
						} else if !slices.ContainsFunc(s.Queue(), func(a room.Ask) bool { return a.User == listener(i).User }) {
							t.Errorf("p%04d is missing from the queue in the returned state", i)
						}
					})
				}
				all.Wait()
				synctest.Wait() // wait for the other nodes' events to arrive
				queue := a.get(id).Queue()
				if len(queue) != listeners {
					t.Errorf("got %d queued listeners, want %d", len(queue), listeners)
				}
				if n := own.Load(); c.own > 0 && n > c.own {
					t.Errorf("nodes other than the home appended %d events, want at most %d", n, c.own)
				}
			})
		})
	}
}

func listener(i int) room.Actor {
	return room.Actor{User: rotunda.UserID(fmt.Sprintf("p%04d", i)), Name: "P"}
}

// A command that the home refuses fails with the same error on the forwarding node.
func TestForwardedCommandRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t)
		a, b, _ := m.three()
		id := a.create("Questions")
		b.get(id)
		a.do(id, ada, room.Edit{Policy: room.PolicyEdit{"requests": room.Closed}})
		var all sync.WaitGroup
		for i := range 50 {
			all.Go(func() {
				if _, err := b.Do(t.Context(), id, listener(i), room.Request{}); !errors.Is(err, room.ErrForbidden) {
					t.Errorf("p%04d: %v, want %v", i, err, room.ErrForbidden)
				}
			})
		}
		all.Wait()
	})
}
