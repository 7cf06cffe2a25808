package meshtest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/cascade/retry"
	"rotunda/client/api"
	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/internal/replay"
	"rotunda/internal/seed"
	"rotunda/node/rooms"
)

// Users talk in a recorded room while random faults overlap, and while an operator works on the mesh. Afterwards everything
// must recover unaided. docs/internals/stories.md lists the faults and the checks.
func TestRandomFaults(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		replay.On(&replay.Machine{}, func() { startStory(t, seed.Fixed(t, 0)).run() })
	})
}

const requestTimeout = 5 * time.Second

// story is one run of TestRandomFaults. Each user and each fault has its own goroutine and random source.
type story struct {
	*Mesh
	history
	random  *rand.Rand // owned by the test's goroutine
	servers []*storyServer

	began        time.Time // position 0 of every voice
	recordedFrom time.Time // the end of the recording's announcement
	room         rotunda.RoomID
	host         *storySpeaker
	speakers     []*storySpeaker // including the host
	banned       *User
	users        map[string]*User

	namedAt time.Time // when a node last named a problem; owned by the test's goroutine
}

// group is a set of goroutines that end together.
type group struct {
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
	story   *story
}

func (s *story) newGroup() *group {
	g := &group{story: s}
	g.ctx, g.cancel = context.WithCancel(s.t.Context())
	s.t.Cleanup(g.stop)
	return g
}

func (g *group) start(run func(context.Context, *rand.Rand)) {
	own := rand.New(rand.NewPCG(g.story.random.Uint64(), 0))
	g.running.Go(func() { run(g.ctx, own) })
}

func (g *group) stop() {
	g.cancel()
	g.running.Wait()
}

func (s *story) run() {
	defer func() {
		if s.history.mu.Lock(); s.t.Failed() {
			s.t.Logf("history:\n%v", &s.history)
		}
		s.history.mu.Unlock()
	}()
	hosting, crowd, moderating := s.newGroup(), s.newGroup(), s.newGroup()
	s.openRoom(hosting, crowd, moderating)
	endQuietRoom := s.openQuietRoom(crowd)
	checkSideRoom := s.openSideRoom()
	s.observeFor(between(s.random, 3*time.Second, 8*time.Second))
	s.wantHealthy("before the first fault")

	trouble := s.newGroup()
	s.startFaults(trouble)
	commands := s.startOperator(trouble)
	s.observeUntil(WhenDone(trouble.running.Wait))
	s.observeUntil(WhenDone(func() { s.repeatFailed(commands) }))
	for s.isDisturbed(time.Now(), anyCause) && !s.t.Failed() {
		s.observeFor(time.Second)
	}
	healthy := time.Now().Add(healthyWithin - recoverWithin)
	s.observeUntil(WhenDone(moderating.stop))
	s.restrictAll()
	s.observeFor(3 * time.Second)
	if s.t.Failed() {
		return
	}
	crowd.stop()
	s.checkHistory()
	endQuietRoom()
	checkSideRoom()
	s.checkRecovered()
	hosting.stop()
	s.host.At(s.anyServer(s.random).Node()).EndRoom(s.room)
	s.checkReplay()
	s.checkSummary()
	time.Sleep(time.Until(healthy))
	s.wantHealthy("after the last fault")
	s.checkReleased()
	if !s.t.Failed() {
		s.checkReplaySurvives()
	}
}

// openRoom starts the recorded room and its users. Speakers keep sending, whatever the room allows.
func (s *story) openRoom(hosting, crowd, moderating *group) {
	host := s.users["host"].At(s.anyServer(s.random).Node())
	s.room, s.began = host.CreateRoom(), time.Now()
	host.Expect(http.StatusOK, http.MethodPost, api.RoomPath(s.room, "/recording"), "")
	s.recordedFrom = time.Now().Add(rooms.RecordAfter)
	s.printLog(s.room)
	for i, voice := range []Voice{MiddleVoice, LowVoice, HighVoice} {
		p := &storySpeaker{User: host, voice: voice}
		if i > 0 {
			p.User = s.users[fmt.Sprint("speaker", i)].At(s.anyServer(s.random).Node())
			p.JoinStage(s.room, host)
		}
		p.ssrc = host.View(s.room).Participants[p.User.User].SSRC
		s.speakers = append(s.speakers, p)
	}
	s.host = s.speakers[0]
	s.addRequest(request{period: period{s.began, s.recordedFrom}, action: consent, ssrc: s.host.ssrc, outcome: acknowledged})
	hosting.start(func(ctx context.Context, r *rand.Rand) { s.speak(ctx, r, s.host) })
	crowd.start(s.retitle)
	for _, p := range s.speakers[1:] {
		crowd.start(func(ctx context.Context, r *rand.Rand) { s.speak(ctx, r, p) })
		moderating.start(func(ctx context.Context, r *rand.Rand) { s.moderate(ctx, r, p) })
		moderating.start(func(ctx context.Context, r *rand.Rand) { s.changeConsent(ctx, r, p) })
	}
	for _, at := range s.servers {
		crowd.start(func(ctx context.Context, r *rand.Rand) { s.listen(ctx, r, s.users["listener-"+string(at.ID)], at) })
	}
	s.banned = s.users["banned"]
	crowd.start(func(ctx context.Context, r *rand.Rand) { s.listen(ctx, r, s.banned, s.anyServer(r)) })
	moderating.start(s.banLater)
}

// endRoom ends a room whose host is one of the users, unless it has ended because they have left.
func (s *story) endRoom(id rotunda.RoomID, users ...*User) {
	s.Await("the room has ended", func() bool {
		u := pick(s.random, users).At(s.anyServer(s.random).Node())
		v, err := u.Room(s.t.Context(), id)
		return err == nil && v.State == room.Ended || u.Call(s.t.Context(), http.MethodPost, api.RoomPath(id, "/end"), nil, nil) == nil
	})
}

// restrictAll gives every history a restriction to check, also if the random ones were brief or failed.
func (s *story) restrictAll() {
	at := s.anyServer(s.random)
	for _, p := range s.speakers[1:] {
		s.demote(s.t.Context(), p, at)
	}
	s.ban(s.t.Context(), at)
}

// checkHistory checks invariants 1, 2, 4 and 10 of ARCHITECTURE.md.
func (s *story) checkHistory() {
	t, log := s.t, s.Log()
	report, err := eventlog.Verify(t.Context(), log, s.room)
	s.check(errors.Join(err, report.Err))
	entries, _, err := log.Read(t.Context(), s.room, eventlog.Position{}, int(report.End.Seq))
	s.check(err)

	s.history.mu.Lock()
	defer s.history.mu.Unlock()
	titles, err := s.checkLog(entries)
	errs, packets := []error{err, s.checkOrder(), s.checkBan(s.banned.User)}, 0
	for _, p := range s.speakers[1:] {
		n, err := s.checkSilence(p.ssrc, time.Now())
		errs, packets = append(errs, err), packets+n
	}
	if err := errors.Join(errs...); err != nil {
		t.Error(err)
	} else if titles == 0 || packets == 0 {
		t.Error("the history is too empty to prove anything")
	}
	t.Logf("checked %d requests, %d acknowledged titles, %d sessions, and %d packets during a restriction", len(s.requests), titles, len(s.sessions), packets)
}

// checkRecovered checks that all nodes agree on the room, and play it without loss.
func (s *story) checkRecovered() {
	var listeners []*Listener
	for _, at := range s.members() {
		listeners = append(listeners, s.users["listener-"+string(at.ID)].At(at.Node()).Listen(s.room))
	}
	time.Sleep(time.Second)
	for _, l := range listeners {
		l.take() // while a node's two paths start, a frame can overtake the first one and pass before the session exists
	}
	time.Sleep(5 * time.Second)
	s.checkCounts(len(listeners))
	s.checkTraffic()
	for _, l := range listeners {
		l.WantNoLoss()
		hangUp(s.t.Context(), l.player.Close)
	}
	states := map[string][]rotunda.NodeID{}
	for _, at := range s.members() {
		v := s.host.At(at.Node()).View(s.room)
		state := fmt.Sprintf("%s %q, home %s in epoch %d", v.State, v.Title, v.Home, v.Epoch)
		for _, u := range slices.Sorted(maps.Keys(v.Participants)) {
			state += fmt.Sprintf(", %s is %s (muted %t)", u, v.Participants[u].Role, v.Participants[u].Muted)
		}
		states[state] = append(states[state], at.ID)
	}
	if len(states) > 1 {
		s.t.Errorf("the nodes disagree: %v", states)
	}
}

// checkTraffic checks invariant 3: a region receives at most two copies of a stream. A node bypasses a relay that has failed repeatedly
// until its hold-down ends, which may be long after the relay has recovered.
func (s *story) checkTraffic() {
	for len(s.extraCopies()) > 0 && s.isDisturbed(time.Now().Add(-retry.HoldMax), unreachable) {
		time.Sleep(time.Second)
	}
	for stream, ways := range s.extraCopies() {
		s.t.Errorf("%s: more than two copies of %s arrive from other regions: %+v", clock(time.Now()), stream, ways)
	}
}

// extraCopies returns the paths of the streams that enter a region more than twice.
func (s *story) extraCopies() map[string][]cascade.Way {
	copies := map[string][]cascade.Way{}
	for _, at := range s.members() {
		for _, c := range at.Node().Parts().Mesh.Trace(s.room) {
			for _, way := range c.Ways {
				from := slices.IndexFunc(s.servers, func(o *storyServer) bool { return o.ID == way.Path[0] })
				if way.Heard && s.servers[from].region != at.region {
					stream := fmt.Sprintf("%s in %s", c.Stream, at.region)
					copies[stream] = append(copies[stream], way)
				}
			}
		}
	}
	maps.DeleteFunc(copies, func(_ string, ways []cascade.Way) bool { return len(ways) <= 2 })
	return copies
}

// checkReleased checks invariant 5. After the last client has left, no session or subscription remains.
func (s *story) checkReleased() {
	for _, at := range s.members() {
		for _, series := range []string{"listeners", "speakers", `cascade_subscriptions{direction="in"}`, `cascade_subscriptions{direction="out"}`} {
			if n := at.Node().Metric("rotunda_" + series); n != 0 {
				s.t.Errorf("%s: %s has %v %s after the last client has left", clock(time.Now()), at.ID, n, series)
			}
		}
	}
}

// events returns the events in a room's log.
func (s *story) events(id rotunda.RoomID) []room.Event {
	entries, _, err := s.Log().Read(context.Background(), id, eventlog.Position{}, 10_000)
	events := make([]room.Event, len(entries))
	for i, entry := range entries {
		err = errors.Join(err, json.Unmarshal(entry.Data, &events[i]))
	}
	if err != nil {
		s.t.Errorf("read the log of room %s: %v", id, err)
	}
	return events
}

// printLog adds a room's log to the output of a failed test.
func (s *story) printLog(id rotunda.RoomID) {
	s.t.Cleanup(func() {
		if !s.t.Failed() {
			return
		}
		entries, _, _ := s.Log().Read(context.Background(), id, eventlog.Position{}, 10_000)
		for _, e := range entries {
			s.t.Logf("entry %d of room %s: %s", e.Seq, id, e.Data)
		}
	})
}
