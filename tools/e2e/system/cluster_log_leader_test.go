package system

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"rotunda/client/rtc"
	"rotunda/internal/timing"
	"rotunda/tools/e2e"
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
	mesh := e2e.StartMeshOf(t, e2e.BuiltBinary(t), append(slices.Clone(e2e.Regions), "sa-east"))
	longest := time.Duration(0)
	for hangs := range 3 {
		home, joiners := (hangs+1)%3, []int{(hangs + 2) % 3, 3}
		host := e2e.NewCaller(t, mesh.URLs[home], "Ada")
		var callers []*e2e.Caller
		var rooms []string
		var speakers []*e2e.Command
		for _, j := range joiners {
			callers = append(callers, e2e.NewCaller(t, mesh.URLs[j], "Bob"))
			rooms = append(rooms, roomAwayFrom(host, mesh.IDs[j]))
			speakers = append(speakers, e2e.Terminal(t, "speak", mesh.URLs[home]+"/r/"+rooms[len(rooms)-1], "--token", host.Token, "--tone", "440", "--keep"))
		}
		for _, room := range rooms {
			e2e.Until(t, "the host speaks", func() bool { p, _ := host.Member(room, host.User); return p.Live && !p.Muted })
		}
		resume := mesh.Pause(t, hangs)
		var joining sync.WaitGroup
		waited, errs := make([]time.Duration, len(joiners)), make([]error, len(joiners))
		for i, c := range callers {
			joining.Go(func() { waited[i], errs[i] = timeJoin(c, rooms[i]) })
		}
		joining.Wait()
		resume()
		for _, speaker := range speakers {
			_ = speaker.Cmd.Process.Kill()
		}
		for i, d := range waited {
			if errs[i] != nil {
				t.Errorf("while %s hung, the listener at %s received no audio: %v", mesh.IDs[hangs], mesh.IDs[joiners[i]], errs[i])
			}
			longest = max(longest, d)
			t.Logf("%s hangs: heard at %s after %v", mesh.IDs[hangs], mesh.IDs[joiners[i]], d.Round(time.Millisecond))
		}
		for i := range mesh.URLs {
			e2e.AwaitLog(t, mesh.URLs[i])
		}
	}
	if longest > joinAtLeaderMax {
		timing.Errorf(t, "the slowest join took %v, want at most %v", longest, joinAtLeaderMax)
	}
}

// roomAwayFrom opens rooms at c's node until one has its standby at another node than the given one, which so has not loaded it.
func roomAwayFrom(c *e2e.Caller, node string) string {
	c.T.Helper()
	for range 40 {
		room := c.Room("Away from " + node)
		standby := ""
		e2e.Until(c.T, "somebody stands by", func() bool { _, standby = c.Placed(room); return standby != "" })
		if standby != node {
			return room
		}
		c.Call("POST", "/v1/rooms/"+room+"/end", "", 200, nil)
	}
	c.T.Fatalf("%s stands by in all rooms", node)
	return ""
}

// timeJoin joins a room at c's node with a single request, and returns the time until a speaker's audio arrives.
func timeJoin(c *e2e.Caller, room string) (time.Duration, error) {
	start := time.Now()
	ctx, cancel := context.WithTimeout(c.T.Context(), joinTimeout)
	defer cancel()
	heard := make(chan struct{})
	signal := sync.OnceFunc(func() { close(heard) })
	p, err := rtc.DialPlayer(ctx, rtc.ClientConfig{URL: c.URL + "/v1/rooms/" + room + "/whep", Token: c.Token}, func(r rtc.Received) {
		if r.Sources.Len() > 0 {
			signal()
		}
	})
	if err != nil {
		return time.Since(start), err
	}
	defer p.Close(c.T.Context())
	select {
	case <-heard:
	case <-ctx.Done():
	}
	return time.Since(start), ctx.Err()
}
