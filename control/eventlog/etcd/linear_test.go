package etcd

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/eventlog/eventlogtest"
	"rotunda/internal/seed"
)

// try is a client's request: an append of one record after a position or, if id is empty, a read of the stream's head.
type try struct {
	after eventlog.Position
	id    string
}

type result struct {
	unknown, conflict bool
	end               eventlog.Position // the result of a read
}

// register models a room's stream as a compare-and-set register that holds one position.
func register(room string) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return eventlog.Position{} },
		Step: func(before, input, output any) (bool, any) {
			at, in, out := before.(eventlog.Position), input.(try), output.(result)
			switch {
			case in.id == "":
				return out.unknown || out.end == at, at
			case in.after != at:
				return out.conflict || out.unknown, at
			case out.conflict:
				return false, at
			}
			_, end := eventlog.Batch{After: at, Records: eventlogtest.Records(in.id)}.Entries(rotunda.RoomID(room))
			return true, end
		},
		DescribeOperation: func(input, output any) string { return fmt.Sprintf("%+v → %+v", input, output) },
	}
}

// Clients of a three-member cluster append and read while leaders are killed and restarted. The history must be
// linearizable.
func TestLinearizableWhileLeadersDie(t *testing.T) {
	if testing.Short() {
		t.Skip("kills members of a cluster")
	}
	t.Parallel() // the test mostly waits
	kills := 2
	if n, err := strconv.Atoi(os.Getenv("ROTUNDA_KILLS")); err == nil {
		kills = n
	}
	seed := seed.Random(t)
	c := newCluster(t, 3)
	logs := c.open(t)
	const room = "contested"
	began := time.Now()
	var mu sync.Mutex // guards logs and history
	var history []porcupine.Operation
	done := make(chan struct{})
	var wg sync.WaitGroup
	stop := sync.OnceFunc(func() { close(done); wg.Wait() })
	defer stop()
	var appended atomic.Int64
	for client := range 4 {
		wg.Go(func() {
			random := rand.New(rand.NewPCG(seed, uint64(client)))
			for i := 0; ; i++ {
				select {
				case <-done:
					return
				case <-time.After(time.Duration(20+random.IntN(60)) * time.Millisecond):
				}
				mu.Lock()
				l := logs[random.IntN(len(logs))]
				mu.Unlock()
				look := porcupine.Operation{ClientId: client, Input: try{}, Call: time.Since(began).Nanoseconds()}
				end, ok := head(t, l, room)
				look.Output, look.Return = result{end: end}, time.Since(began).Nanoseconds()
				if !ok {
					continue // the read failed and had no effect
				}
				in := try{after: end, id: fmt.Sprintf("%d-%d", client, i)}
				op := porcupine.Operation{ClientId: client, Input: in, Call: time.Since(began).Nanoseconds()}
				out, happened := tryAppend(t, l, room, in)
				if op.Output, op.Return = out, time.Since(began).Nanoseconds(); out.unknown {
					op.Return = math.MaxInt64 // it may take effect at any later time
				}
				if happened && out == (result{}) {
					appended.Add(1)
				}
				mu.Lock()
				history = append(history, look)
				if happened {
					history = append(history, op)
				}
				mu.Unlock()
			}
		})
	}
	for range kills {
		time.Sleep(time.Second)
		mu.Lock()
		current := append([]*Log{}, logs...)
		mu.Unlock()
		for i, l := range current {
			if l.server().Server.Leader() != l.server().Server.MemberID() {
				continue
			}
			l.server().Server.HardStop() // no leadership transfer; all connections break
			l.Close()
			again := open(t, c.configs[i])
			mu.Lock()
			logs[i] = again
			mu.Unlock()
			break
		}
	}
	enough := max(20, appended.Load()+5) // require some appends after the last kill
	eventually(t, "enough appends are kept", func() error {
		if n := appended.Load(); n < enough {
			return fmt.Errorf("%d of %d", n, enough)
		}
		return nil
	})
	stop()
	conflicts, kept, unknown := 0, 0, 0
	for _, op := range history {
		switch out := op.Output.(result); {
		case out.unknown:
			unknown++
		case out.conflict:
			conflicts++
		case op.Input.(try).id != "":
			kept++
		}
	}
	t.Logf("%d kills: %d appends kept, %d conflicts, %d unknown, %d calls", kills, kept, conflicts, unknown, len(history))
	if r := porcupine.CheckOperationsTimeout(register(room), history, 20*time.Second); r != porcupine.Ok {
		t.Errorf("seed %d: the check says %v", seed, r)
	}
	eventually(t, "the first member answers", func() error { _, err := logs[0].Head(t.Context(), room); return err })
	r, err := eventlog.Verify(t.Context(), logs[0], room)
	if err != nil || r.Err != nil || int(r.End.Seq) < kept || int(r.End.Seq) > kept+unknown {
		t.Errorf("verify: %+v, %v; %d appends were acknowledged and %d may be there", r, err, kept, unknown)
	}
}

func head(t *testing.T, l *Log, room rotunda.RoomID) (eventlog.Position, bool) {
	ctx, cancel := context.WithTimeout(t.Context(), 400*time.Millisecond)
	defer cancel()
	p, err := l.Head(ctx, room)
	if err != nil && !errors.Is(err, eventlog.ErrUnavailable) {
		t.Errorf("head: %v", err)
	}
	return p, err == nil
}

// tryAppend makes one append attempt. happened is false if the log reports a definite failure.
func tryAppend(t *testing.T, l *Log, room rotunda.RoomID, in try) (out result, happened bool) {
	ctx, cancel := context.WithTimeout(t.Context(), 400*time.Millisecond)
	defer cancel()
	_, err := l.Append(ctx, room, eventlog.Batch{After: in.after, Records: eventlogtest.Records(in.id)})
	switch {
	case err == nil:
		return result{}, true
	case errors.Is(err, eventlog.ErrConflict):
		return result{conflict: true}, true
	case errors.Is(err, eventlog.ErrUnknown):
		return result{unknown: true}, true
	case !errors.Is(err, eventlog.ErrUnavailable):
		t.Errorf("append: %v", err)
	}
	return result{}, false
}
