package meshtest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"rotunda"
	"rotunda/client/rtc"
	"rotunda/control/auth/token"
)

// audience is a room with one speaker, and a WHEP listener at each node.
type audience struct {
	room      rotunda.RoomID
	home      *Node
	listeners map[*Node]*frameCounter
}

// frameCounter finds the frames that a listener has missed, without decoding them.
type frameCounter struct {
	mu       sync.Mutex
	first    uint32        // timestamp of frame 0
	began    time.Time     // its arrival
	last     time.Time     // the latest arrival
	longest  time.Duration // the longest time between two arrivals
	received []bool        // by frame
	checked  int           // frames that missed has covered
}

func (c *frameCounter) receive(p rtc.Received) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.Sources.Len() == 0 {
		return
	}
	if c.began.IsZero() {
		c.first, c.began, c.last = p.Timestamp, p.Arrival, p.Arrival
	}
	c.longest, c.last = max(c.longest, p.Arrival.Sub(c.last)), p.Arrival
	if i := int(int32(p.Timestamp-c.first)) / rotunda.FrameTicks; i >= 0 {
		c.received = append(c.received, make([]bool, max(0, i+1-len(c.received)))...)
		c.received[i] = true
	}
}

func (c *frameCounter) started() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.began.IsZero()
}

// missed returns how many frames have become due since the last call, and how many of them have not arrived.
func (c *frameCounter) missed() (missed, due int) {
	const grace = 500 * time.Millisecond // for a change to a longer path
	c.mu.Lock()
	defer c.mu.Unlock()
	for ; !c.began.IsZero() && c.checked < int((time.Since(c.began)-grace)/rotunda.FrameDuration); c.checked++ {
		if due++; c.checked >= len(c.received) || !c.received[c.checked] {
			missed++
		}
	}
	return missed, due
}

// openRoom starts a room whose host speaks at an edge, so that it does not depend on the core nodes.
func (w *wideMesh) openRoom() {
	at := w.nodes[w.cores]
	host := w.nodes[0].Guest("host").At(at)
	room := host.CreateRoom()
	host.Speak(room, 440)
	w.Await("the host's edge is the home", func() bool { return host.Home(room) == at })
	w.audience = &audience{room: room, home: at, listeners: map[*Node]*frameCounter{}}
	w.listenAt(w.running())
}

// listenAt connects a listener to each node as soon as that is ready, and waits until all of them receive audio.
func (w *wideMesh) listenAt(nodes []*Node) {
	ctx, cancel := context.WithTimeout(w.t.Context(), WaitMax)
	defer cancel()
	var dials sync.WaitGroup
	for _, n := range nodes {
		counter, user := &frameCounter{}, rotunda.UserID("at-"+n.ID)
		w.audience.listeners[n] = counter
		cfg := rtc.ClientConfig{
			URL:   fmt.Sprintf("%s/v1/rooms/%s/whep?pin", n.URL, w.audience.room),
			Token: w.mint(token.Claims{ID: string(user), User: user, Room: w.audience.room}), Network: w.sharedMachine(n.Region).network,
		}
		dials.Go(func() {
			select {
			case <-n.node.Ready():
			case <-ctx.Done():
			}
			player, err := rtc.DialPlayer(ctx, cfg, counter.receive)
			if err != nil {
				w.t.Errorf("the listener at %s cannot connect: %v", n.ID, err)
				return
			}
			w.background(func(ctx context.Context) {
				<-ctx.Done()
				_ = player.Close(context.WithoutCancel(ctx)) // fails if the node was killed
			})
			for !counter.started() && ctx.Err() == nil {
				time.Sleep(PollEvery)
			}
			if !counter.started() {
				w.t.Errorf("the listener at %s receives no audio", n.ID)
			}
		})
	}
	dials.Wait()
}

// wantNoLoss checks that no listener at a running node has missed a frame since the last check, except at the given nodes.
func (w *wideMesh) wantNoLoss(story string, except ...*Node) {
	var missed, due int
	var losers []string
	for _, n := range w.running() {
		m, d := w.audience.listeners[n].missed()
		if slices.Contains(except, n) {
			continue
		}
		if missed, due = missed+m, due+d; m > 0 {
			losers = append(losers, fmt.Sprintf("%d at %s", m, n.ID))
		}
	}
	if w.t.Logf("%s: listeners missed %d of %d frames", story, missed, due); missed > 0 || due == 0 {
		w.t.Errorf("%s: %d listeners missed frames, such as %s", story, len(losers), strings.Join(losers[:min(len(losers), 12)], ", "))
	}
}
