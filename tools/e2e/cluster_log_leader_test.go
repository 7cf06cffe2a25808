package e2e

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"rotunda/internal/timing"
	"rotunda/node/client/rtc"
)

// joinAtLeaderMax is how long somebody may wait for a room at a node that has never loaded it when the log's leader hangs from
// that moment on: an election takes one to two seconds, and a question that the old leader has is asked again after one.
const joinAtLeaderMax = 4 * time.Second

// joinTimeout is how long timeJoin waits for audio.
const joinTimeout = 30 * time.Second

// TestJoinsWhileTheLogsLeaderHangs: each of the three nodes that keep the log hangs in turn, so one of them is the leader. At that
// moment somebody wants to hear a room at a node that keeps the log, somebody at one that does not, and neither node has loaded
// the room before. Both are let in as soon as there is another leader, and nobody else waits.
func TestJoinsWhileTheLogsLeaderHangs(t *testing.T) {
	mesh := startMeshOf(t, builtBinary(t), append(slices.Clone(regions), "sa-east"))
	longest := time.Duration(0)
	for hangs := range 3 {
		home, joiners := (hangs+1)%3, []int{(hangs + 2) % 3, 3}
		host := newCaller(t, mesh.urls[home], "Ada")
		var callers []*caller
		var rooms []string
		var speakers []*command
		for _, j := range joiners {
			callers = append(callers, newCaller(t, mesh.urls[j], "Bob"))
			rooms = append(rooms, host.roomAwayFrom(mesh.ids[j]))
			speakers = append(speakers, terminal(t, "speak", mesh.urls[home]+"/r/"+rooms[len(rooms)-1], "--token", host.Token, "--tone", "440", "--keep"))
		}
		for _, room := range rooms {
			until(t, "the host speaks", func() bool { p, _ := host.member(room, host.User); return p.Live && !p.Muted })
		}
		resume := mesh.pause(t, hangs)
		var joining sync.WaitGroup
		waited, errs := make([]time.Duration, len(joiners)), make([]error, len(joiners))
		for i, c := range callers {
			joining.Go(func() { waited[i], errs[i] = c.timeJoin(rooms[i]) })
		}
		joining.Wait()
		resume()
		for _, speaker := range speakers {
			_ = speaker.cmd.Process.Kill()
		}
		for i, d := range waited {
			if errs[i] != nil {
				t.Errorf("while %s hung, the listener at %s received no audio: %v", mesh.ids[hangs], mesh.ids[joiners[i]], errs[i])
			}
			longest = max(longest, d)
			t.Logf("%s hangs: heard at %s after %v", mesh.ids[hangs], mesh.ids[joiners[i]], d.Round(time.Millisecond))
		}
		for i := range mesh.urls {
			awaitLog(t, mesh.urls[i])
		}
	}
	if longest > joinAtLeaderMax {
		timing.Errorf(t, "the slowest join took %v, want at most %v", longest, joinAtLeaderMax)
	}
}

// roomAwayFrom opens rooms at c's node until one has its standby at another node than the given one, which so has not loaded it.
func (c *caller) roomAwayFrom(node string) string {
	c.t.Helper()
	for range 40 {
		room := c.room("Away from " + node)
		standby := ""
		until(c.t, "somebody stands by", func() bool { _, standby = c.placed(room); return standby != "" })
		if standby != node {
			return room
		}
		c.call("POST", "/v1/rooms/"+room+"/end", "", 200, nil)
	}
	c.t.Fatalf("%s stands by in all rooms", node)
	return ""
}

// timeJoin joins a room at c's node with a single request, and returns the time until a speaker's audio arrives.
func (c *caller) timeJoin(room string) (time.Duration, error) {
	start := time.Now()
	ctx, cancel := context.WithTimeout(c.t.Context(), joinTimeout)
	defer cancel()
	heard := make(chan struct{})
	signal := sync.OnceFunc(func() { close(heard) })
	p, err := rtc.DialPlayer(ctx, rtc.ClientConfig{URL: c.url + "/v1/rooms/" + room + "/whep", Token: c.Token}, func(r rtc.Received) {
		if r.Sources.Len() > 0 {
			signal()
		}
	})
	if err != nil {
		return time.Since(start), err
	}
	defer p.Close(c.t.Context())
	select {
	case <-heard:
	case <-ctx.Done():
	}
	return time.Since(start), ctx.Err()
}
