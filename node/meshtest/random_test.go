package meshtest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/rtc"
	"rotunda/control/eventlog"
	"rotunda/internal/seed"
	"rotunda/internal/wait"
)

// Users act at random nodes while random faults come and go. The history must satisfy invariants 1, 2 and 4 of
// ARCHITECTURE.md, and health must name a problem if users are harmed. Afterwards every node must be healthy, have the same
// state and play the room without loss. A seed fixes the faults and the users' choices, but not the order of goroutines.
func TestRandomFaults(t *testing.T) {
	seed.Each(t, 1, 300, func(t *testing.T, seed uint64) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) { runRandomFaults(t, seed) })
	})
}

const (
	faultsPerRun   = 3
	requestTimeout = 5 * time.Second
)

// shapes lists meshes with more edges than core nodes, with fewer, and without edges.
var shapes = []struct{ cores, edges []rotunda.Region }{
	{[]rotunda.Region{"us-east", "eu-west"}, []rotunda.Region{"us-west", "eu-west", "ap-south"}},
	{[]rotunda.Region{"us-east", "us-west", "eu-west"}, []rotunda.Region{"ap-south"}},
	{[]rotunda.Region{"us-east", "us-west", "eu-west", "ap-south"}, nil},
}

// crowd is the users of one room. Each user runs on their own goroutine, with their own random source.
type crowd struct {
	history
	nodes []*Node // only for their IDs and URLs, which a restart does not change
	room  rotunda.RoomID
	host  *User
	voice rotunda.SSRC // of the host

	namedAt time.Time // when a node last named a problem while users were harmed; owned by the test's goroutine
}

func runRandomFaults(t *testing.T, seed uint64) {
	shape := shapes[seed%uint64(len(shapes))]
	m := StartWith(t, Options{DualStack: true, Seed: &seed}, shape.cores...)
	for _, region := range shape.edges {
		m.AddEdge(region)
	}
	random := rand.New(rand.NewPCG(seed, 0))
	c := &crowd{nodes: m.Nodes(), history: history{heardHost: map[rotunda.NodeID]time.Time{}}}
	c.host = pick(random, c.nodes).Guest("host")
	c.room = c.host.CreateRoom()
	c.voice = c.host.View(c.room).Participants[c.host.User].SSRC

	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	start := func(ctx context.Context, run func(context.Context, *rand.Rand)) {
		own := rand.New(rand.NewPCG(seed, random.Uint64()))
		running.Go(func() { run(ctx, own) })
	}
	// The host stays, so that the room does not end. Speakers keep sending whatever the room allows.
	start(t.Context(), func(ctx context.Context, r *rand.Rand) { c.speak(ctx, r, c.host) })
	start(ctx, c.retitle)
	var speakers []rotunda.SSRC
	var lastRequests []func()
	moderating, stopModerating := context.WithCancel(ctx)
	for i := range 2 {
		u := c.at(c.host).Guest(fmt.Sprint("speaker", i))
		u.JoinStage(c.room, c.host)
		v, err := c.host.Room(ctx, c.room)
		m.check(err)
		ssrc := v.Participants[u.User].SSRC
		speakers = append(speakers, ssrc)
		start(ctx, func(ctx context.Context, r *rand.Rand) { c.speak(ctx, r, u) })
		start(moderating, func(ctx context.Context, r *rand.Rand) { c.moderate(ctx, r, u, ssrc) })
		lastRequests = append(lastRequests, func() { c.demote(ctx, u, ssrc, c.nodes[0]) })
	}
	for _, n := range c.nodes {
		u := n.Guest("listener-" + string(n.ID))
		start(ctx, func(ctx context.Context, r *rand.Rand) { c.listen(ctx, r, u.At(n), n.ID) })
	}

	c.runFaults(m, random)
	healthy := time.Now().Add(healthyWithin)
	c.observe(m, faultKind{}, recoverWithin+5*time.Second)
	stopModerating()
	c.observe(m, faultKind{}, requestTimeout)
	for _, demote := range lastRequests { // every history has a restriction to check, also if the random ones were brief
		demote()
	}
	c.observe(m, faultKind{}, 5*time.Second)
	stop()
	end := time.Now()
	time.Sleep(requestTimeout)

	defer func() {
		if t.Failed() {
			t.Logf("history:\n%v", &c.history)
		}
	}()
	c.check(m, speakers, end)
	c.checkRecovered(m)
	time.Sleep(time.Until(healthy))
	wantHealthy(m, "after the last fault")
}

// runFaults injects one random fault after another. One of them lasts longer than harmMax.
func (c *crowd) runFaults(m *Mesh, r *rand.Rand) {
	long := r.IntN(faultsPerRun)
	for i := range faultsPerRun {
		if c.observe(m, faultKind{}, between(r, 5*time.Second, 25*time.Second)); i == 0 {
			wantHealthy(m, "before the first fault")
		}
		nodes, kind, length := m.Nodes(), pick(r, faultKinds), between(r, 100*time.Millisecond, 15*time.Second)
		r.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
		if i == long {
			length = harmMax + 6*time.Second
		}
		from, end := time.Now(), kind.begin(m, r, nodes)
		c.observe(m, kind, length)
		end()
		c.faults = append(c.faults, pastFault{period{from, time.Now()}, kind})
	}
}

// check checks the history.
func (c *crowd) check(m *Mesh, speakers []rotunda.SSRC, end time.Time) {
	t := m.t
	log := m.log.Open(0, nil)
	report, err := eventlog.Verify(t.Context(), log, c.room)
	m.check(errors.Join(err, report.Err))
	entries, _, err := log.Read(t.Context(), c.room, eventlog.Position{}, int(report.End.Seq))
	m.check(err)

	c.mu.Lock()
	defer c.mu.Unlock()
	titles, err := c.checkLog(entries)
	errs, packets := []error{err, c.checkOrder()}, 0
	for _, ssrc := range speakers {
		n, err := c.checkSilence(ssrc, end)
		errs, packets = append(errs, err), packets+n
	}
	if err := errors.Join(errs...); err != nil {
		t.Error(err)
		for _, e := range entries {
			t.Logf("log entry %d: %s", e.Seq, e.Data)
		}
	} else if titles == 0 || packets == 0 {
		t.Error("the history is too empty to prove anything")
	}
	t.Logf("checked %d requests, %d acknowledged titles, %d sessions, and %d packets during a restriction", len(c.requests), titles, len(c.sessions), packets)
}

// checkRecovered checks that all nodes agree on the room, and play it without loss.
func (c *crowd) checkRecovered(m *Mesh) {
	var listeners []*Listener
	for _, n := range m.Nodes() {
		listeners = append(listeners, n.Guest("late-"+string(n.ID)).Listen(c.room))
	}
	time.Sleep(time.Second)
	for _, l := range listeners {
		l.take() // while a node's two paths start, a frame can overtake the first one and pass before the session exists
	}
	time.Sleep(5 * time.Second)
	for _, l := range listeners {
		l.WantNoLoss()
	}
	states := map[string][]rotunda.NodeID{}
	for _, n := range m.Nodes() {
		v, err := c.host.At(n).Room(m.t.Context(), c.room)
		m.check(err)
		state := fmt.Sprintf("%s %q, home %s in epoch %d", v.State, v.Title, v.Home, v.Epoch)
		for _, u := range slices.Sorted(maps.Keys(v.Participants)) {
			state += fmt.Sprintf(", %s is %s (muted %t)", u, v.Participants[u].Role, v.Participants[u].Muted)
		}
		states[state] = append(states[state], n.ID)
	}
	if len(states) > 1 {
		m.t.Errorf("the nodes disagree: %v", states)
	}
}

// at returns the node at which u signed in.
func (c *crowd) at(u *User) *Node {
	return c.nodes[slices.IndexFunc(c.nodes, func(n *Node) bool { return n.URL == u.Base })]
}

// call sends a request to a node and records it.
func (c *crowd) call(ctx context.Context, r request, by *User, n *Node, method, path string, body any) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestTimeout)
	defer cancel()
	r.node, r.from = n.ID, time.Now()
	r.err = by.At(n).Call(ctx, method, api.RoomPath(c.room, path), body, nil)
	r.to, r.outcome = time.Now(), unknown
	if by != c.host && ctx.Err() != nil { // a stalled uplink delivers the request after its timeout
		r.to = r.from.Add(stallMax + enforceWithin)
	}
	if e, ok := errors.AsType[*api.Error](r.err); ok && e.Status < http.StatusInternalServerError {
		r.outcome = refused
	} else if r.err == nil {
		r.outcome = acknowledged
	}
	c.addRequest(r)
}

// retitle makes the host give the room one unique title after another.
func (c *crowd) retitle(ctx context.Context, r *rand.Rand) {
	for i := 0; wait.Sleep(ctx, between(r, time.Second, 6*time.Second)); i++ {
		title := fmt.Sprint("Title ", i)
		c.call(ctx, request{action: retitle, title: title}, c.host, pick(r, c.nodes), http.MethodPatch, "", map[string]string{"title": title})
	}
}

// moderate restricts a speaker and lifts the restrictions, in random order.
func (c *crowd) moderate(ctx context.Context, r *rand.Rand, u *User, ssrc rotunda.SSRC) {
	path := "/participants/" + string(u.User)
	for wait.Sleep(ctx, between(r, time.Second, 8*time.Second)) {
		q, n := request{action: pick(r, []action{mute, mute, unmute, unmute, demote, promote, promote}), ssrc: ssrc}, pick(r, c.nodes)
		switch q.action {
		case mute:
			c.call(ctx, q, c.host, n, http.MethodPost, path+"/mute", struct{}{})
		case unmute:
			c.call(ctx, q, u, n, http.MethodDelete, path+"/mute", nil)
		case demote:
			c.demote(ctx, u, ssrc, n)
		case promote:
			c.call(ctx, q, u, n, http.MethodPost, "/requests", struct{}{})
			c.call(ctx, q, c.host, n, http.MethodPost, "/requests/"+string(u.User)+"/approve", struct{}{})
		}
	}
}

// demote makes the host move a speaker to the audience.
func (c *crowd) demote(ctx context.Context, u *User, ssrc rotunda.SSRC, n *Node) {
	role := map[string]rotunda.Role{"role": rotunda.Listener}
	c.call(ctx, request{action: demote, ssrc: ssrc}, c.host, n, http.MethodPut, "/participants/"+string(u.User)+"/role", role)
}

// speak sends audio until ctx ends. It connects to a random node, with new habits, whenever its session has ended.
func (c *crowd) speak(ctx context.Context, r *rand.Rand, u *User) {
	for wait.Sleep(ctx, time.Second) {
		p, err := c.publish(ctx, u, pick(r, c.nodes))
		if err != nil {
			continue
		}
		voice, habits := MiddleVoice, Habits{} // the host's audio is the reference for checkRecovered
		if u != c.host {
			voice, habits = LowVoice, RandomHabits(r)
			habits.At += time.Duration(r.IntN(8)) * Phrase
		}
		s := u.newSpeaker(voice, habits)
		_ = s.send(ctx, p, math.MaxInt64) // faults end sessions
		hangUp(ctx, p.Close)
	}
}

// publish opens a microphone session. A user's first session since they came on stage unmutes them, so it is recorded as
// a request to unmute. Later sessions must not lift a mute.
func (c *crowd) publish(ctx context.Context, u *User, n *Node) (*rtc.Publisher, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	v, err := u.At(n).Room(ctx, c.room)
	if err != nil {
		return nil, err
	}
	me, onStage := v.Participants[u.User]
	if !onStage {
		return nil, errors.New("not on stage")
	}
	from := time.Now()
	p, err := rtc.DialPublisher(ctx, u.At(n).session(c.room, "/whip"))
	if me.Node == "" { // the node unmutes after the session has connected
		c.addRequest(request{period: period{from, time.Now().Add(enforceWithin)}, action: unmute, node: n.ID, ssrc: me.SSRC, outcome: unknown, err: err})
	}
	return p, err
}

// listen opens one session after another at a node, until ctx ends.
func (c *crowd) listen(ctx context.Context, r *rand.Rand, u *User, at rotunda.NodeID) {
	for wait.Sleep(ctx, time.Second) {
		dialing, cancel := context.WithTimeout(ctx, requestTimeout)
		p, err := rtc.DialPlayer(dialing, u.session(c.room, "/whep"), c.addSession(at, c.voice))
		cancel()
		if err != nil {
			continue
		}
		select {
		case <-ctx.Done():
		case <-p.Done():
		case <-time.After(between(r, 5*time.Second, time.Minute)):
		}
		hangUp(ctx, p.Close)
	}
}

// hangUp closes a session whose node may have failed.
func hangUp(ctx context.Context, closeSession func(context.Context) error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	_ = closeSession(ctx)
}
