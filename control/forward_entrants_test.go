package control

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// A crowd that enters with a link at several nodes is recorded in few appends.
func TestCrowdOfEntrantsIsRecorded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const listeners, key = 600, "the-key-of-the-speaker-link"
		a, b, c := newMesh(t).three()
		nodes, id, link := []*meshNode{a, b, c}, a.create("Town hall"), room.KeyProof(key)
		a.do(id, ada, room.OpenLink{Key: key})
		var appends atomic.Int32
		for _, n := range nodes {
			n.get(id)
			n.log.onAppend(func(context.Context, rotunda.RoomID, eventlog.Batch) (bool, error) {
				appends.Add(1)
				time.Sleep(20 * time.Millisecond)
				return false, nil
			})
		}
		var all sync.WaitGroup
		for i := range listeners {
			all.Go(func() {
				time.Sleep(time.Second * time.Duration(i) / listeners)
				u := listener(i).User
				if s, err := nodes[i%3].Do(t.Context(), id, room.Actor{System: true}, room.Enter{User: u, Link: link}); err != nil || !s.Entered(u, link) {
					t.Errorf("%s is not recorded: %v", u, err)
				}
			})
		}
		all.Wait()
		if n := appends.Load(); n > listeners/6 {
			t.Errorf("%d entrants took %d appends", listeners, n)
		}
	})
}
