package failover_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/rtc"
	"rotunda/control/auth/token"
	"rotunda/node/config"
	"rotunda/node/meshtest"
)

// onePlace gives each node one place for WebRTC and one for players.
var onePlace = meshtest.Options{Configure: func(c *config.Config) { c.Limits.Listeners, c.Limits.Players = 1, 1 }}

// knownFull is the time in which gossip reports a full node to the others.
const knownFull = 5 * time.Second

func TestTheCommandLineListenerWaitsInLine(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, onePlace, "us-east", "eu-west")
		us, eu := m.Node("us-east"), m.Node("eu-west")
		ada := us.Guest("ada")
		id := ada.CreateRoom()
		ada.Speak(id, 440)
		us.Guest("bob").Play(id, "?pin", func(rtc.Received) {})
		leaves := eu.Guest("cyd").Play(id, "?pin", func(rtc.Received) {})
		time.Sleep(knownFull)

		var here, there float64
		var problems string
		left := make(chan error, 1)
		time.AfterFunc(30*time.Second, func() {
			here, there, problems = us.Metric("rotunda_listeners_waiting"), eu.Metric("rotunda_listeners_waiting"), us.Warnings()
			left <- leaves.Close(t.Context())
		})
		began := time.Now()
		dee := us.Guest("dee").ListenWithFailover(id)
		meshtest.WantAtMost(t, "the wait for a place that another node has after 30 s", time.Since(began), 35*time.Second)
		noError(t, <-left)
		if told := dee.Logged("position=1"); here != 1 || there != 0 || told != 1 {
			t.Errorf("%v listeners waited at the first node and %v at the other, and the position was logged %d times; want 1, 0 and 1", here, there, told)
		}
		if !strings.Contains(problems, "1 listener waits for a place") {
			t.Errorf("the full node reported %s", problems)
		}
		time.Sleep(2 * time.Second)
		if dee.Stop(); us.Metric("rotunda_listeners_waiting") != 0 || us.Metric(`rotunda_waits_total{outcome="referred"}`) != 1 {
			t.Error("a listener who was referred to another node still counts as waiting")
		}
	})
}

// Listeners wait at two full nodes. A new edge has room for most of them, and takes the first of each line.
func TestANewEdgeShortensEveryLine(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const waiting, places = 8, 6
		m := meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) { c.Limits.Listeners = places }}, "us-east", "eu-west")
		ada := m.Nth(0).Guest("ada")
		id := ada.CreateRoom()
		ada.Speak(id, 440)
		for _, n := range m.Nodes() {
			n.SetLimits(func(l *config.Limits) { l.Listeners = 1 })
			n.Guest("early-"+string(n.ID)).Play(id, "?pin", func(rtc.Received) {})
		}
		time.Sleep(knownFull)
		var listeners []*meshtest.FailoverListener
		for i := range waiting {
			l := m.Nth(i % 2).Guest(fmt.Sprint("late-", i)).StartListening(id)
			m.Await("the listener is in line", func() bool { return l.Logged("waiting in line") > 0 })
			listeners = append(listeners, l)
			time.Sleep(knownFull)
			if l.Logged(fmt.Sprint("position=", i/2+1)) != 1 {
				t.Errorf("listener %d has logged another position", i+1)
			}
		}
		if load := m.Nth(0).Metric("rotunda_load_ratio"); load != 1+waiting/2 {
			t.Errorf("a node with one place and %d in line has the load %v", waiting/2, load)
		}

		edge := m.AddEdge("eu-west")
		time.Sleep(10 * time.Second)
		var admitted []int
		for i, l := range listeners {
			if l.Logged("msg=listening") > 0 {
				admitted = append(admitted, i)
			}
		}
		overtakes := func(i int) bool { return i >= 2 && !slices.Contains(admitted, i-2) } // the listeners alternate between the two lines
		if len(admitted) != places || slices.ContainsFunc(admitted, overtakes) {
			t.Errorf("10 s after the edge is ready, the listeners %v listen, want %d, in the order of each line", admitted, places)
		}
		edge.SetLimits(func(l *config.Limits) { l.Listeners = waiting })
		time.Sleep(10 * time.Second)
		for _, l := range listeners {
			l.Stop() // fails if it has received no audio
		}
	})
}

// A listener whose node fails waits for a place for longer than it would retry after an outage.
func TestAListenerWaitsInLineAfterAFailover(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, onePlace, "us-east", "eu-west")
		us, eu := m.Node("us-east"), m.Node("eu-west")
		ada := us.Guest("ada")
		id := ada.CreateRoom()
		ada.Speak(id, 440)
		leaves := us.Guest("bob").Play(id, "?pin", func(rtc.Received) {})
		cyd := eu.Guest("cyd").ListenWithFailover(id)
		m.Kill(eu)
		time.Sleep(time.Minute)
		noError(t, leaves.Close(t.Context()))
		time.Sleep(5 * time.Second)
		if s := cyd.Stop(); s.Node != string(us.ID) {
			t.Errorf("the listener ended at %s", s.Node)
		}
	})
}

// A media player does not retry, so the node holds its request until a place is free here or at another node.
func TestMediaPlayersWaitInLine(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, onePlace, "us-east", "eu-west")
		us, eu := m.Node("us-east"), m.Node("eu-west")
		ada := us.Guest("ada")
		id := ada.CreateRoom()
		ada.Speak(id, 440)
		var players sync.WaitGroup
		t.Cleanup(players.Wait)
		playUntil := func(ctx context.Context, n *meshtest.Node, query string) <-chan *http.Response {
			q, err := http.NewRequestWithContext(ctx, http.MethodGet, n.URL+"/v1/rooms/"+string(id)+"/listen.opus"+query, nil)
			noError(t, err)
			answer := make(chan *http.Response, 1)
			players.Go(func() {
				if r, err := m.Client().Do(q); err == nil {
					answer <- r
					_, _ = io.Copy(io.Discard, r.Body) // until ctx ends
					r.Body.Close()
				}
			})
			return answer
		}
		play := func(n *meshtest.Node, query string) <-chan *http.Response { return playUntil(t.Context(), n, query) }
		wantPlays := func(who string, answer <-chan *http.Response, at *meshtest.Node) {
			t.Helper()
			select {
			case r := <-answer:
				if r.StatusCode != http.StatusOK || !strings.HasPrefix(r.Request.URL.String(), at.URL) {
					t.Errorf("%s gets %d from %s, want 200 from %s", who, r.StatusCode, r.Request.URL, at.URL)
				}
			case <-time.After(10 * time.Second):
				t.Fatalf("%s still waits", who)
			}
		}
		here, leaveHere := context.WithCancel(t.Context())
		there, leaveThere := context.WithCancel(t.Context())
		<-playUntil(here, us, "?pin")
		const place = "?pin&place=3f9c1e7a52d04b68"
		<-playUntil(t.Context(), eu, place)
		wantPlays("a player who replaces their stream", playUntil(there, eu, place), eu)
		time.Sleep(knownFull)
		first := play(us, "")
		time.Sleep(time.Second / 2)
		second := play(us, "")
		time.Sleep(time.Minute)
		if waiting := us.Metric("rotunda_listeners_waiting"); waiting != 2 || len(first)+len(second) > 0 {
			t.Fatalf("%v of two players at one address wait, and %d have an answer", waiting, len(first)+len(second))
		}
		leaveHere()
		wantPlays("the first player", first, us)
		leaveThere()
		wantPlays("the second player", second, eu)
		wantPlays("the host's restream", play(us, "?token="+ada.Token()), us)
		for result, want := range map[string]float64{"ok": 4, "waiting": 2, "referred": 1, "busy": 0, "refused": 0} { // Ada's microphone is ok too
			if got := us.Metric(`rotunda_joins_total{result="` + result + `"}`); got != want {
				t.Errorf("%v joins count as %s, want %v", got, result, want)
			}
		}
	})
}

func TestThoseWhoRunTheShowDoNotWait(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, onePlace, "us-east")
		n := m.Nth(0)
		ada := n.Guest("ada")
		id := ada.CreateRoom()
		room, offer := string(id), m.PlayersOffer()
		ada.Speak(id, 440)
		bob := n.Guest("bob")
		bob.Play(id, "", func(rtc.Received) {})
		bob.OpenSocket(room, "")

		restream := n.Guest("restream")
		listener := restream.StartListening(id)
		m.Await("the host sees the restream that waits", func() bool {
			users, _ := ada.Roster(room, "q=restream", 10)
			return len(users) == 1
		})
		ada.Do("POST", "/rooms/"+room+"/invitations", map[string]string{"user": restream.ID()}, nil, http.StatusOK)
		m.Await("the restream listens", func() bool { return listener.Logged("msg=listening") > 0 })

		n.SetLimits(func(l *config.Limits) { l.Streams = 1 })
		if r := n.Guest("cyd").Request("GET", "/v1/rooms/"+room+"/events", ""); r.Status != http.StatusServiceUnavailable {
			t.Errorf("a listener's feed at a full node: status %d", r.Status)
		}
		for name, u := range map[string]*meshtest.User{
			"the host": ada, "an operator": n.Operator("olga"),
			"a captioner":   n.SignIn(token.Claims{User: "captioner", Room: id, Caption: true}),
			"the backend":   n.SignIn(token.Claims{User: "backend", Room: id, Manage: true}),
			"a new speaker": n.SignIn(token.Claims{User: "studio", Room: id, Role: rotunda.Speaker}),
		} {
			if a := u.PostOffer(room+"/whep", offer); a.StatusCode != http.StatusCreated {
				t.Errorf("the audio of %s: status %d", name, a.StatusCode)
			}
			u.FollowEvents(room)
			u.OpenSocket(room, "")
		}
		if a := n.SignIn(token.Claims{User: "dee", Role: rotunda.Host}).PostOffer(room+"/whep", offer); a.Header.Get("Rotunda-Position") != "1" {
			t.Errorf("a user whose token names no room passes the line: status %d", a.StatusCode)
		}
		listener.Stop()
	})
}
