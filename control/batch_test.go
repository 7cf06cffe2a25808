package control

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// Thousands of listeners raise their hands on three nodes, and some lower them again. The room's queue preserves each
// node's arrival order, and the host's commands are not delayed by the listeners' commands.
func TestConcurrentRaisedHands(t *testing.T) {
	const listeners, within, appendTakes = 5000, 2 * time.Second, 6 * time.Millisecond
	bubble(t, func(t *testing.T, log *faulty) {
		log.onAppend(func(context.Context, rotunda.RoomID, eventlog.Batch) (bool, error) {
			time.Sleep(appendTakes)
			return false, nil
		})
		nodes := []*node{start(t, log, "n1"), start(t, log, "n2"), start(t, log, "n3")}
		id := nodes[0].create("Questions")
		for _, n := range nodes {
			n.get(id)
		}
		var mu sync.Mutex
		var hands, decisions []time.Duration
		timed := func(to *[]time.Duration, n *node, a room.Actor, cmd room.Command) {
			began := time.Now()
			if _, err := n.Do(t.Context(), id, a, cmd); err != nil {
				t.Errorf("%s by %s: %v", cmd.Name(), a.User, err)
			}
			mu.Lock()
			defer mu.Unlock()
			*to = append(*to, time.Since(began))
		}
		var all sync.WaitGroup
		for i := range listeners {
			all.Go(func() {
				time.Sleep(within * time.Duration(i) / listeners)
				who := room.Actor{User: rotunda.UserID(fmt.Sprintf("p%04d", i)), Name: "P"}
				timed(&hands, nodes[i%3], who, room.Request{})
				if i%10 == 0 {
					timed(&hands, nodes[i%3], who, room.Withdraw{})
				}
			})
		}
		for i := range 10 {
			time.Sleep(within / 10)
			timed(&decisions, nodes[1], ada, room.Edit{Title: new(fmt.Sprint("Question ", i))})
		}
		all.Wait()
		slices.Sort(hands)
		slices.Sort(decisions)
		t.Logf("listener commands: median %v, max %v; host commands: median %v, max %v",
			hands[len(hands)/2], hands[len(hands)-1], decisions[len(decisions)/2], decisions[len(decisions)-1])
		if hands[len(hands)-1] > time.Second || decisions[len(decisions)-1] > 250*time.Millisecond {
			t.Error("want listener commands to finish within 1 s and host commands within 250 ms")
		}
		queue := nodes[0].get(id).Queue()
		if len(queue) != listeners*9/10 {
			t.Errorf("got %d queued listeners, want %d", len(queue), listeners*9/10)
		}
		last := map[byte]rotunda.UserID{}
		for _, ask := range queue {
			var n int
			if _, err := fmt.Sscanf(string(ask.User), "p%d", &n); err != nil {
				t.Fatal(err)
			}
			if at := byte(n % 3); ask.User < last[at] {
				t.Errorf("%s is queued behind %s, who arrived later at the same node", ask.User, last[at])
			} else {
				last[at] = ask.User
			}
		}
	})
}

// Every listener is queued exactly once despite a brief loss of the leader or appends with an unknown outcome.
func TestBatchSurvivesBriefOutage(t *testing.T) {
	const listeners = 500
	for what, fault := range map[string]error{"outcome unknown": eventlog.ErrUnknown, "no leader": eventlog.ErrUnavailable} {
		t.Run(what, func(t *testing.T) {
			bubble(t, func(t *testing.T, log *faulty) {
				n := start(t, log, "n1")
				id := n.create("Questions")
				recovery := time.Now().Add(commandMax - 300*time.Millisecond)
				log.onAppend(func(context.Context, rotunda.RoomID, eventlog.Batch) (bool, error) {
					if !time.Now().Before(recovery) {
						return false, nil
					}
					time.Sleep(50 * time.Millisecond)
					return true, fmt.Errorf("no answer: %w", fault)
				})
				var all sync.WaitGroup
				for i := range listeners {
					all.Go(func() {
						if _, err := n.Do(t.Context(), id, listener(i), room.Request{}); err != nil {
							t.Errorf("p%04d: %v", i, err)
						}
					})
				}
				all.Wait()
				if queue := len(n.get(id).Queue()); queue != listeners {
					t.Errorf("got %d queued listeners, want %d", queue, listeners)
				}
			})
		})
	}
}

// During a longer outage, commands fail within commandMax. Those that may have been committed get ErrUnknownOutcome.
func TestBatchFailsDuringOutage(t *testing.T) {
	const listeners = 50
	for what, fault := range map[string]error{"outcome unknown": eventlog.ErrUnknown, "no leader": eventlog.ErrUnavailable} {
		t.Run(what, func(t *testing.T) {
			bubble(t, func(t *testing.T, log *faulty) {
				n := start(t, log, "n1")
				id := n.create("Questions")
				var mu sync.Mutex
				tried := map[string]bool{}
				log.onAppend(func(_ context.Context, _ rotunda.RoomID, b eventlog.Batch) (bool, error) {
					mu.Lock()
					for _, r := range b.Records {
						tried[r.ID] = true
					}
					mu.Unlock()
					time.Sleep(50 * time.Millisecond)
					return true, fmt.Errorf("no answer: %w", fault)
				})
				var all sync.WaitGroup
				var unknown, unavailable atomic.Int32
				began := time.Now()
				for i := range listeners {
					all.Go(func() {
						_, err := n.Do(t.Context(), id, listener(i), room.Request{})
						switch {
						case errors.Is(err, ErrUnknownOutcome):
							unknown.Add(1)
						case errors.Is(err, ErrUnavailable):
							unavailable.Add(1)
						default:
							t.Errorf("p%04d: %v", i, err)
						}
					})
				}
				all.Wait()
				if waited := time.Since(began); waited > commandMax {
					t.Errorf("commands failed after %v, want at most %v", waited, commandMax)
				}
				want := len(tried)
				if fault == eventlog.ErrUnavailable {
					want = 0
				}
				if int(unknown.Load()) != want || int(unavailable.Load()) != listeners-want {
					t.Errorf("got %d ErrUnknownOutcome and %d ErrUnavailable, want %d and %d", unknown.Load(), unavailable.Load(), want, listeners-want)
				}
			})
		})
	}
}

// A caller that cancels does not block the other commands of its batch.
func TestCanceledCallerDoesNotBlockBatch(t *testing.T) {
	bubble(t, func(t *testing.T, log *faulty) {
		n := start(t, log, "n1")
		id := n.create("Questions")
		log.onAppend(func(context.Context, rotunda.RoomID, eventlog.Batch) (bool, error) {
			time.Sleep(50 * time.Millisecond)
			return false, nil
		})
		var all sync.WaitGroup
		for i := range 6 {
			all.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				if i%2 == 0 {
					ctx, cancel = context.WithTimeout(t.Context(), 20*time.Millisecond)
				}
				defer cancel()
				time.Sleep(time.Duration(i) * time.Millisecond)
				if _, err := n.Do(ctx, id, room.Actor{User: rotunda.UserID(fmt.Sprint("p", i)), Name: "P"}, room.Request{}); err != nil && i%2 == 1 {
					t.Errorf("p%d did not cancel, but got %v", i, err)
				}
			})
		}
		all.Wait()
		for _, u := range []rotunda.UserID{"p1", "p3", "p5"} {
			if !slices.ContainsFunc(n.get(id).Queue(), func(a room.Ask) bool { return a.User == u }) {
				t.Errorf("%s is not in the queue", u)
			}
		}
	})
}
