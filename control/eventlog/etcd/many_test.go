package etcd

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/eventlog/eventlogtest"
)

// Hundreds of followers repeatedly start and stop at once while other rooms change. A remaining follower still receives
// its entries.
func TestManyFollowersLeaveAtOnce(t *testing.T) {
	l := open(t, Config{Name: "one", DataDir: t.TempDir()})
	const rooms = 400
	var at [rooms]eventlog.Position
	name := func(i int) rotunda.RoomID { return rotunda.RoomID(fmt.Sprint("many-", i)) }
	for i := range at {
		at[i] = eventlogtest.MustAppend(t, l, name(i), eventlog.Position{}, "first")
	}
	for round := range 10 {
		ctx, leave := context.WithCancel(t.Context())
		var following, delivered sync.WaitGroup
		delivered.Add(rooms)
		for i, after := range at {
			following.Go(func() {
				err := eventlog.Follow(ctx, l, name(i), after, func(eventlog.Entry) error { delivered.Done(); return nil })
				if !errors.Is(err, context.Canceled) {
					t.Errorf("room %d: %v", i, err)
				}
			})
		}
		all := make(chan struct{})
		go func() { delivered.Wait(); close(all) }()
		for i := range at {
			at[i] = eventlogtest.MustAppend(t, l, name(i), at[i], fmt.Sprint("in round ", round))
		}
		select {
		case <-all:
		case <-time.After(20 * time.Second):
			t.Fatalf("round %d: not every follower received its entry", round)
		}
		leave()
		following.Wait()
	}
}
