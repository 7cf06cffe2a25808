package rooms

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/audio/mix"
	"rotunda/node/audio/opus"
	"rotunda/node/rooms/desired"
	"rotunda/node/rooms/failover"
)

// A replaced home runs until the new home's program arrives. It drops speakers who are muted or removed meanwhile,
// including their buffered frames, even if the mute arrives in the same change that replaces the home.
func TestReplacedHomeAppliesMutes(t *testing.T) {
	t.Parallel()
	a := startNode(t)
	people := []rotunda.UserID{"ada", "ben", "cyd", "eve"}
	r := a.open("Moves out", people[1:]...)
	for i, u := range people {
		a.speak(r, u, 300+200*float64(i))
	}
	a.eventually("all speakers are mixed", func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.home == nil {
			return false
		}
		r.home.mixMu.Lock()
		defer r.home.mixMu.Unlock()
		return !slices.ContainsFunc(people, func(u rotunda.UserID) bool { return !r.home.mixer.Has(r.state.SSRC(u)) })
	})
	a.listen(r, "dan")
	a.eventually("the program arrives", func() bool { e, _ := r.receivers.last(); return e != 0 })
	r.mu.Lock() // blocks reconcile, so that the replaced home is not closed
	defer r.mu.Unlock()
	old := r.home
	mixed := func(want ...rotunda.UserID) {
		t.Helper()
		old.mixMu.Lock()
		defer old.mixMu.Unlock()
		for _, u := range people {
			if is := old.mixer.Has(r.state.SSRC(u)); is != slices.Contains(want, u) {
				t.Errorf("want %v mixed; %s mixed = %v", want, u, is)
			}
		}
	}
	apply := func(events ...room.Event) {
		next := r.state.Clone()
		for _, e := range events {
			e.Seq = next.Seq + 1
			next.Apply(e)
		}
		r.advance(next)
		r.reconcile()
	}
	mute := func(u rotunda.UserID) room.Event { return room.Event{By: "ada", Body: room.EventMuted{User: u}} }
	apply(mute("eve"), room.Event{Body: room.EventHomed{Node: "elsewhere", Epoch: r.state.Epoch + 1}})
	if _, leaving := r.leaving[old]; !leaving || r.home != nil {
		t.Fatal("the old home is not running")
	}
	mixed("ada", "ben", "cyd")
	apply(mute("ben"))
	mixed("ada", "cyd")
	apply(room.Event{By: "ada", Body: room.EventRemoved{User: "cyd"}})
	mixed("ada")
	apply(room.Event{Body: room.EventUnmuted{User: "ben"}})
	mixed("ada") // a replaced home adds no speakers
}

// Quiet speech after a long silence must not look like a stall, which would suspend writing until the log responds.
func TestQuietSpeechAfterSilenceIsNoStall(t *testing.T) {
	now := time.Now()
	h := &home{timer: newClocks(now).newTimer(nil), role: failover.New(now, 1, true, time.Minute)}
	h.mixer = mix.New(mix.Options{}, opus.Codecs(), rotunda.FrameWriterFunc(func(f *rotunda.Frame) { h.role.ShouldWrite(h.now, f.Sources.Len() == 0) }))
	h.mixer.Add(1)
	for end := now.Add(20 * time.Second); now.Before(end); now = h.nextStep {
		for h.now = now; !h.mixer.Next().After(now); {
			h.mixer.Tick(now)
		}
		h.nextStep = h.mixer.Next()
		h.role.Due(h.nextStep)
	}
	now = now.Add(-2 * rotunda.FrameDuration) // long after the last keepalive frame, and before the next
	h.frame(now, &desired.Pull{SSRC: 1}, &rotunda.Frame{Seq: 1, Timestamp: 960, Level: 60, Payload: []byte{0xf8, 1, 2, 3, 4}})
	if h.role.Late(now.Add(time.Millisecond)) {
		t.Error("the home wrongly detected a stall")
	}
}

func TestTakeTalk(t *testing.T) {
	h := &home{talk: map[rotunda.UserID]time.Duration{"ada": 2900 * time.Millisecond, "bob": 980 * time.Millisecond}}
	took := h.takeTalk()
	if diff := cmp.Diff(map[rotunda.UserID]room.Seconds{"ada": 2}, took); diff != "" {
		t.Errorf("first takeTalk (-want +got):\n%s", diff)
	}
	h.talk["bob"] += 20 * time.Millisecond
	if diff := cmp.Diff(map[rotunda.UserID]room.Seconds{"bob": 1}, h.takeTalk()); diff != "" {
		t.Errorf("second takeTalk (-want +got):\n%s", diff)
	}
	h.returnTalk(took)
	if diff := cmp.Diff(map[rotunda.UserID]room.Seconds{"ada": 2}, h.takeTalk()); diff != "" {
		t.Errorf("after returnTalk (-want +got):\n%s", diff)
	}
}

// A home counts the talk time of audible speakers only, with or without listeners.
func TestHomeCountsTalk(t *testing.T) {
	for _, listener := range []bool{true, false} {
		a := startNode(t)
		r := a.open("Counting", "bob", "silent")
		a.speak(r, "ada", 440)
		if listener {
			a.listen(r, "dan")
		}
		a.speak(r, "bob", 660)
		a.eventually("a second of each speaker is counted", func() bool {
			r.mu.Lock()
			h := r.home
			r.mu.Unlock()
			if h == nil {
				return false
			}
			talk := h.takeTalk()
			h.returnTalk(talk)
			return len(talk) == 2 && talk["ada"] > 0 && talk["bob"] > 0
		})
	}
}

// A host who records an episode alone has talk time too.
func TestRecordedHomeCountsTalk(t *testing.T) {
	a := startNode(t)
	r := a.open("Alone")
	a.speak(r, "ada", 440)
	var h *home
	a.eventually("the room has a home", func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		if h = r.home; h != nil {
			h.record(&recordingTarget{sink: func(time.Time, *desired.Pull, *rotunda.Frame, bool) {}})
		}
		return h != nil
	})
	a.eventually("a second is counted", func() bool { return h.takeTalk()["ada"] > 0 })
}

// Talk times are reported when the room ends or changes its home, even if no report is due.
func TestRetiredHomeReportsTalk(t *testing.T) {
	for name, over := range map[string]func(*testNode, *server){
		"the room ends": func(a *testNode, r *server) { a.do(r, "ada", room.End{}) },
		"another node becomes its home": func(a *testNode, r *server) {
			a.do(r, "", room.StandBy{Node: "elsewhere", By: self})
			a.do(r, "", room.HandOver{By: self})
		},
	} {
		t.Run(name, func(t *testing.T) {
			a := startNode(t)
			r := a.open("Short", "bob")
			a.speak(r, "ada", 440)
			a.listen(r, "dan")
			a.eventually("a second of Ada is counted", func() bool {
				r.mu.Lock()
				h := r.home
				r.mu.Unlock()
				if h == nil {
					return false
				}
				h.mixMu.Lock()
				defer h.mixMu.Unlock()
				h.reported = time.Now() // the next report is due long after this home's end
				return h.talk["ada"] >= time.Second
			})
			over(a, r)
			a.eventually("the log has her talk time", func() bool {
				r.mu.Lock()
				defer r.mu.Unlock()
				talk := r.state.Talk()
				return len(talk) == 1 && talk[0].User == "ada" && talk[0].Spoke >= time.Second
			})
		})
	}
}

// The log replaces a standby that is cut off by a partition. The old standby takes over anyway, its program reaches
// this node, and it dies before it can record its epoch in the log. Listeners now reject the real home's program,
// because its epoch is lower. They recover when this node reports the unassigned epoch and the log gives the home a
// higher one.
func TestNodeReportsUnassignedEpoch(t *testing.T) {
	a := startNode(t)
	r := a.open("Unheard of")
	a.listen(r, "bob")
	a.speak(r, "ada", 440)
	heard := func(from rotunda.Epoch) func() bool {
		return func() bool { e, by := r.receivers.last(); return e >= from && by == self }
	}
	a.eventually("Bob hears Ada", heard(1))
	before := a.do(r, "", room.StandBy{Node: "elsewhere", By: self})
	a.do(r, "", room.StandBy{By: self})
	unknown := before.Standby.Epoch
	r.receivers.floor.frame(&desired.Pull{Stream: rotunda.StreamID{Track: rotunda.Program, Epoch: unknown}, Origin: "elsewhere"}, &rotunda.Frame{Seq: 1,
		Payload: []byte{0xf8, 0xff, 0xfe}}) // 20 ms of silence
	if heard(unknown)() {
		t.Fatal("setup failed: the other program was not accepted")
	}
	a.eventually("Bob hears Ada again, with a higher epoch", heard(unknown+1))
	if s := a.State(r.id); s.Home != self {
		t.Errorf("the home is %s, want %s", s.Home, self)
	}
}

// A user who leaves the stage keeps receiving the speakers directly until the program arrives.
func TestSteppingDownWaitsForTheProgram(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := startVirtualNode(t)
		r := a.open("Stepping down", "bob")
		a.speak(r, "ada", 1000)
		a.speak(r, "bob", 440)
		bob := a.listen(r, "bob")
		if bob.hears() != desired.Stage || r.receivers.floor.programReady(time.Now()) {
			t.Fatal("the program arrives although the node has no listener")
		}
		began := time.Now()
		a.do(r, "ada", room.SetRole{User: "bob", Role: rotunda.Listener})
		a.eventually("Bob switches to the program", func() bool { return bob.hears() != desired.Stage })
		if took, ready := time.Since(began), r.receivers.floor.programReady(time.Now()); !ready || took >= lingerMax {
			t.Errorf("Bob switched after %v (program ready: %t), want a ready program within %v", took, ready, lingerMax)
		}
	})
}

// A restarted node clears its users from the log, even those who had no microphone on it.
func TestRestartClearsPresence(t *testing.T) {
	a := startNode(t)
	r := a.open("Where is Ada?")
	a.do(r, "", room.Present{User: "ada", Node: "us-west-1"})
	restarted := New(Config{Node: "us-west-1", Control: a.cfg.Control, Logger: a.cfg.Logger})
	must(t, restarted.recoverRoom(t.Context(), room.Summary{ID: r.id}))
	s, err := a.cfg.Control.Sync(t.Context(), r.id)
	must(t, err)
	if p, _ := s.Participant("ada"); slices.Contains(p.Nodes, "us-west-1") {
		t.Errorf("Ada is listed at %v, want the restarted node removed", p.Nodes)
	}
}

// The rewind ring is released when the room ends.
func TestEndedRoomReleasesRewindRing(t *testing.T) {
	a := startNode(t)
	r := a.open("Soon over")
	a.listen(r, "bob")
	a.speak(r, "ada", 440)
	a.eventually("the last minute is kept", func() bool { return a.rings.Load() == rewindRoomsMax-1 })
	a.do(r, "ada", room.End{})
	a.releases[r]()
	a.eventually("its ring is released", func() bool { return a.rings.Load() == rewindRoomsMax })
}

// Every frame counts for its speaker, whether one user speaks or several.
func TestTalkIsCountedFrameByFrame(t *testing.T) {
	h := &home{users: map[rotunda.SSRC]rotunda.UserID{1: "ada", 2: "bob"}, talk: map[rotunda.UserID]time.Duration{}}
	for frame := range 150 {
		h.countTalk(1)
		if frame >= 70 && frame < 120 {
			h.countTalk(2)
		}
	}
	if got := h.takeTalk(); len(got) != 2 || got["ada"] != 3 || got["bob"] != 1 {
		t.Errorf("talk times %v, want 3 s of ada and 1 s of bob", got)
	}
}
