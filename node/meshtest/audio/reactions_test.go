package audio_test

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/node/meshtest"
	"rotunda/node/rooms/presence"
)

const (
	reactionsASecond = 10_000 // of sound, in one room, over all nodes
	reactionsFor     = 8 * time.Second
	reactionsByAPI   = 12 // people who react by HTTP, each as often as one may
)

// Ten thousand reactions for each second of a room's sound: nothing of the sound is lost for it, and whoever follows the room is
// sent their sum a few times a second, not each of them. Most are put in where the API hands them over, on all three nodes, and it
// is the sound that has them made: so many for each packet that comes, however fast the machine is. A dozen people react by
// HTTP as fast as they are let.
func TestReactionsCostNoAudio(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 3)
		ada := m.Nth(1).Guest("Ada")
		id := ada.CreateTitledRoom("Applause")
		ada.SayTone(id, 300)
		ada.Do("DELETE", "/rooms/"+id+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)
		ears := []*meshtest.Receiver{m.Nth(0).Guest("Dan").Receive(id, 1), m.Nth(1).Guest("Eve").Receive(id, 1), m.Nth(2).Guest("Fay").Receive(id, 1)}
		var feeds []*applauseReader
		for i := range 12 {
			feeds = append(feeds, readApplause(m.Nth(i%3).Guest("Reader"), id))
		}
		for _, e := range ears {
			m.Await("Ada is heard", func() bool { return e.HasTone(300) })
		}
		for _, f := range feeds {
			f.reset()
		}
		var a *applause
		began := time.Now()
		packets, lost := lostWhile(ears, func() { a = applaud(m, id, ears) })
		elapsed := time.Since(began)
		var most, messages int64
		for i, f := range feeds {
			if n := f.most.Load(); i == 0 || n < most {
				most = n // what the one who saw least saw at once: the last two seconds
			}
			messages = max(messages, f.messages.Load())
		}
		perReader, busiest := float64(messages)/elapsed.Seconds(), a.busiest()
		t.Logf("figure: %d reactions in %v (%d refused), %d of them in the busiest two seconds; %d of %d packets lost; at most %.1f messages a second to a reader, up to %d reactions in one",
			a.sent(), elapsed, a.refused.Load(), busiest, lost, packets, perReader, most)
		if packets == 0 || most == 0 {
			t.Fatalf("got %d packets and at most %d reactions at one reader, want both to arrive", packets, most)
		}
		if perReader > 5 {
			t.Errorf("%.1f messages a second to a reader: the sum is not sent a few times a second", perReader)
		}
		if float64(most) < 0.75*float64(busiest) {
			t.Errorf("a reader saw at most %d reactions at once, want 75%% of the %d in the busiest two seconds", most, busiest)
		}
		if lost != 0 {
			t.Errorf("%d of %d packets were lost, want none", lost, packets)
		}
	})
}

// applause is how often people have reacted, and when.
type applause struct {
	began   time.Time
	refused atomic.Int64

	mu    sync.Mutex // guards what follows
	parts []int64    // of a tenth of a second each
}

func (a *applause) add(n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	part := int(time.Since(a.began) / (time.Second / 10))
	for len(a.parts) <= part {
		a.parts = append(a.parts, 0)
	}
	a.parts[part] += int64(n)
}

func (a *applause) sent() (n int64) {
	for _, p := range a.parts {
		n += p
	}
	return n
}

// busiest is how many there were in any two seconds.
func (a *applause) busiest() (most int64) {
	for i := range a.parts {
		var n int64
		for _, p := range a.parts[i:min(len(a.parts), i+20)] {
			n += p
		}
		most = max(most, n)
	}
	return most
}

// applaud has everybody react until each ear has heard the room for reactionsFor: on each node its ear's packets set the pace.
func applaud(m *meshtest.Mesh, id string, ears []*meshtest.Receiver) *applause {
	ctx, cancel := context.WithTimeout(m.T().Context(), meshtest.WaitMax)
	defer cancel()
	a := &applause{began: time.Now()}
	var paced, others sync.WaitGroup
	for i, node := range m.Nodes() {
		paced.Go(func() {
			const packets = int(reactionsFor / rotunda.FrameDuration)
			done, from := 0, ears[i].Count()
			for tick := time.NewTicker(10 * time.Millisecond); ; {
				select {
				case <-ctx.Done():
					m.T().Errorf("node %d: the sound does not go on", i)
					return
				case <-tick.C:
				}
				came := min(ears[i].Count()-from, packets)
				want := came * reactionsASecond / int(time.Second/rotunda.FrameDuration) / len(m.Nodes())
				for range want - done {
					node.Parts().Rooms.React(rotunda.RoomID(id), "", "👏")
				}
				a.add(want - done)
				done = want
				if came == packets {
					tick.Stop()
					return
				}
			}
		})
	}
	for i := range reactionsByAPI {
		p := m.Nth(i % 3).Guest("Guest")
		others.Go(func() {
			for ctx.Err() == nil {
				switch reacts(p, ctx, id) {
				case http.StatusAccepted:
					a.add(1)
				case http.StatusTooManyRequests:
					a.refused.Add(1)
				}
				select {
				case <-ctx.Done():
				case <-time.After(200 * time.Millisecond):
				}
			}
		})
	}
	paced.Wait()
	cancel()
	others.Wait()
	return a
}

// reacts reacts once and returns the status of the answer; 0: there was none.
func reacts(p *meshtest.User, ctx context.Context, id string) int {
	q, err := http.NewRequestWithContext(ctx, "POST", p.Base+"/v1/rooms/"+id+"/reactions", strings.NewReader(`{"emoji":"👏"}`))
	if err != nil {
		return 0
	}
	q.Header.Set("Content-Type", "application/json")
	q.Header.Set("Authorization", "Bearer "+p.Token())
	a, err := p.HTTP.Do(q)
	if err != nil {
		return 0
	}
	a.Body.Close()
	return a.StatusCode
}

// lostWhile counts the packets that listeners should have had while something was done, and those of them that never came.
func lostWhile(ears []*meshtest.Receiver, do func()) (packets, lost int) {
	var from []int
	for _, e := range ears {
		from = append(from, len(e.Sequences()))
	}
	do()
	for i, e := range ears {
		came := slices.Clone(e.Sequences()[from[i]:])
		if len(came) == 0 {
			return 0, int(^uint(0) >> 1)
		}
		distinct := map[uint16]bool{}
		var last uint16
		for _, seq := range came {
			distinct[seq] = true
			if since := seq - came[0]; since < 1<<15 && since > last {
				last = since
			}
		}
		packets += int(last) + 1
		lost += int(last) + 1 - len(distinct)
	}
	return packets, lost
}

// applauseReader follows a room, and counts what it is told of reactions.
type applauseReader struct {
	messages atomic.Int64
	most     atomic.Int64 // reactions in one message
}

func (a *applauseReader) reset() { a.messages.Store(0); a.most.Store(0) }

func readApplause(p *meshtest.User, id string) *applauseReader {
	p.T().Helper()
	a, feed := &applauseReader{}, p.FollowEvents(id)
	stop := make(chan struct{})
	done := make(chan struct{})
	go func() {
		defer close(done)
		event := ""
		for {
			select {
			case <-stop:
				return
			case line := <-feed.Lines:
				if name, ok := strings.CutPrefix(line, "event: "); ok {
					event = name
				}
				data, ok := strings.CutPrefix(line, "data: ")
				var s presence.Summary
				if !ok || event != "presence" || json.Unmarshal([]byte(data), &s) != nil {
					continue
				}
				a.messages.Add(1)
				a.most.Store(max(a.most.Load(), int64(s.Reactions["👏"])))
			}
		}
	}()
	p.T().Cleanup(func() { close(stop); <-done })
	return a
}
