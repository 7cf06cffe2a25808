package participant

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/node/client/api"
	"rotunda/node/client/liveness"
	"rotunda/node/client/rtc"
)

const (
	// lookEvery is how often a client looks whether its session brings anything.
	lookEvery = 50 * time.Millisecond
	// askMax is how long a node may take to say that it has a room.
	askMax = 500 * time.Millisecond
)

// receiver is a media session that counts what it receives.
type receiver interface {
	Came() (bytes uint64)
	Done() <-chan struct{}
}

// sentry watches one session by package vigil.
type sentry struct {
	*liveness.Watch
	over receiver
	came uint64

	since time.Time // the start of the present second
	finds int       // looks in it that found something new
	shows bool      // the node sends signs of life
}

// lively is how many looks in a second must find something new for a node that sends signs of life. It sends seven a second. Nodes of the
// release before this one send a speaker only one report a second.
const lively = 4

func watchOver(s receiver) *sentry { return &sentry{Watch: liveness.NewWatch(rand.Float64()), over: s} }

// look checks what has come since the last look, and returns vigil's verdict.
func (s *sentry) look(now time.Time) liveness.Verdict {
	bytes := s.over.Came()
	came := bytes != s.came
	s.came = bytes
	if now.Sub(s.since) > time.Second {
		s.since, s.finds = now, 0
	}
	if came {
		s.finds++
	}
	s.shows = s.shows || s.finds >= lively
	return s.Look(now, came)
}

// ended reports whether the session has ended.
func (s *sentry) ended() bool {
	select {
	case <-s.over.Done():
		return true
	default:
		return false
	}
}

// untilBack watches a silent session until ctx ends, and calls found if it is heard again. back waits for the end of the watch and reports
// whether the session was heard.
func (s *sentry) untilBack(ctx context.Context, found func()) (back func() bool) {
	was := make(chan bool, 1)
	go func() {
		look := time.NewTicker(lookEvery)
		defer look.Stop()
		for {
			select {
			case <-ctx.Done():
				was <- false
				return
			case now := <-look.C:
				if s.look(now) == liveness.Back {
					found()
					was <- true
					return
				}
			}
		}
	}()
	return func() bool { return <-was }
}

// another returns the first node other than base that says it has the room, or "" if none does.
func another(ctx context.Context, c *api.Client, id rotunda.RoomID, nodes []liveness.Node, base string) string {
	for bases := range slices.Chunk(liveness.Order(nodes, base, rand.Float64), liveness.AskMax) {
		if found := first(ctx, c, id, bases); found != "" {
			return found
		}
	}
	return ""
}

// first asks several nodes at the same time whether they have a room, and returns the first that does. A node that has not had the room
// fetches it, so the next question finds it there.
func first(ctx context.Context, c *api.Client, id rotunda.RoomID, bases []string) string {
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	answers := make(chan string, len(bases))
	for _, base := range bases {
		asking.Go(func() {
			if _, err := c.At(base).Room(ctx, id); err != nil {
				base = ""
			}
			answers <- base
		})
	}
	for range bases {
		if base := <-answers; base != "" {
			return base
		}
	}
	return ""
}

// pause returns how long to wait before attempt n after a failure. It is at least what the node asks for.
func pause(n int, err error) time.Duration { return asked(liveness.Wait(n, rand.Float64()), err) }

// pauseAway returns how long to wait before trying the only node again, which has been away for that long.
func pauseAway(away time.Duration, err error) time.Duration {
	return asked(liveness.Again(away, rand.Float64()), err)
}

// asked returns the longer of a wait and what the node asks for.
func asked(wait time.Duration, err error) time.Duration {
	if refusal, ok := errors.AsType[*rtc.HTTPError](err); ok {
		wait = max(wait, min(refusal.RetryAfter, time.Minute))
	}
	return wait
}
