package desired_test

import (
	"testing"
	"time"

	"rotunda"
	"rotunda/cascade/plan"
	"rotunda/node/rooms/desired"
)

// isolated returns the side of nodes a1 and a2, which cannot reach b1 and c1.
func isolated(probe plan.Probe) desired.Side {
	p := plan.Partition{Isolated: true, Since: time.Unix(2e9, 0), Unreachable: map[rotunda.NodeID]plan.Probe{}}
	for _, id := range []rotunda.NodeID{"b1", "c1"} {
		p.Unreachable[id] = probe
		p.Lost = append(p.Lost, rotunda.Member{ID: id, Region: rotunda.Region(id[:1]), State: rotunda.Alive, Addresses: rotunda.Addresses{HTTP: "https://" + string(id)}})
	}
	return desired.Side{Partition: p}
}

func TestStrands(t *testing.T) {
	far, near, muted := desired.Speaker{Node: "b1"}, desired.Speaker{Node: "a2"}, desired.Speaker{Node: "a2", Muted: true}
	for _, c := range []struct {
		name           string
		speakers       []desired.Speaker
		fence          rotunda.Fence
		attended, want bool
	}{
		{"the speaker is on the other side", []desired.Speaker{far}, nil, false, true},
		{"the speaker is on this side", []desired.Speaker{near}, nil, false, false},
		{"speakers on both sides", []desired.Speaker{far, near}, nil, false, false},
		{"the speaker on this side is muted", []desired.Speaker{far, muted}, nil, true, true},
		{"the only speaker is muted, on this side", []desired.Speaker{muted}, nil, false, false},
		{"no microphones", nil, nil, false, true},
		{"no microphones, and the host is here", nil, nil, true, false},
		{"restricted to this region", nil, rotunda.Fence{"a"}, false, false},
		{"restricted to this region and a lost one", []desired.Speaker{far}, rotunda.Fence{"a", "b"}, false, true},
	} {
		s, r := isolated(plan.Silent), desired.Room{Live: true, Home: "b1", Standby: "a1", Speakers: c.speakers}
		s.Residency = c.fence
		if got := s.Strands(r, c.attended); got != c.want {
			t.Errorf("%s: Strands = %v, want %v", c.name, got, c.want)
		}
		for _, m := range s.Exits() {
			if !c.fence.Holds(m.Region) {
				t.Errorf("%s: clients are sent to %s", c.name, m.ID)
			}
		}
		if s.Isolated = false; s.Strands(r, c.attended) {
			t.Errorf("%s: the majority sends listeners away", c.name)
		}
	}
}

func TestUnmixed(t *testing.T) {
	for _, c := range []struct {
		name                   string
		home, standby, speaker rotunda.NodeID
		isolated, log, want    bool
	}{
		{"home is on this side", "a2", "b1", "a1", true, false, false},
		{"the standby is on this side", "b1", "a2", "a1", true, false, false},
		{"neither is", "b1", "c1", "a2", true, true, true},
		{"neither is, nor a speaker", "b1", "c1", "b1", true, false, false},
		{"both are dead, without the log", "b1", "", "a1", false, false, true},
		{"both are dead, and the log finds another home", "b1", "c1", "a1", false, true, false},
	} {
		s := isolated(plan.Silent)
		s.Isolated, s.Log = c.isolated, c.log
		r := desired.Room{Live: true, Home: c.home, Standby: c.standby, Speakers: []desired.Speaker{{User: "ada", Node: c.speaker}}}
		r.Unmixed = s.Unmixed(r)
		d := desired.Of(r, desired.Local{Node: "a1", Players: []rotunda.UserID{"lee"}})
		if direct := len(d.Stage) == 1 && len(d.Listen) == 0; direct != c.want {
			t.Errorf("%s: listeners receive the speaker directly = %v, want %v", c.name, direct, c.want)
		}
	}
}

func TestSpeakersDoNotMoveInCircles(t *testing.T) {
	cut, blocked := isolated(plan.Silent), isolated(plan.Blocked)
	before, after := cut.Since.Add(-time.Minute), cut.Since.Add(time.Second)
	if !cut.AsksToMove(before) || cut.AsksToMove(after) || !blocked.AsksToMove(after) {
		t.Errorf("Invites = %v before the cut, %v after it, %v if the others are running; want true, false, true", cut.AsksToMove(before), cut.AsksToMove(after), blocked.AsksToMove(after))
	}
	r := desired.Room{Live: true, Speakers: []desired.Speaker{{User: "ada", Node: "b1"}}}
	if cut.Refuses(r, "ada") || !blocked.Refuses(r, "ada") || blocked.Refuses(r, "bob") {
		t.Errorf("Refuses = %v if Ada's node may be dead, %v if it is running, %v for Bob; want false, true, false", cut.Refuses(r, "ada"), blocked.Refuses(r, "ada"), blocked.Refuses(r, "bob"))
	}
}

func TestStoppedHomeIsLikeACrashedOne(t *testing.T) {
	r := desired.Room{Live: true, Home: "core", Speakers: []desired.Speaker{{User: "ada", Node: "edge"}}}
	for name, home := range map[string]rotunda.Member{"running": {ID: "core", State: rotunda.Alive}, "left": {ID: "core", State: rotunda.Left}, "forgotten": {}} {
		side := desired.Side{Members: []rotunda.Member{{ID: "edge", State: rotunda.Alive}, home}}
		if got, want := side.Unmixed(r), name != "running"; got != want {
			t.Errorf("%s: Unmixed = %t, want %t", name, got, want)
		}
	}
}
