package membership

import (
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/config"
)

// Nodes whose log should be abandoned are not ready, and all nodes recommend the same log.
func TestCompareLogs(t *testing.T) {
	one, two := logAnnouncement{Log: "1", Section: "{control: [one]}", Rooms: 3}, logAnnouncement{Log: "2", Section: "{control: [two]}", Rooms: 1}
	none := logAnnouncement{Log: "3", Section: "{control: [none]}"}
	for name, tc := range map[string]struct {
		announced map[rotunda.NodeID]logAnnouncement
		nodes     int
		others    []rotunda.NodeID // as seen by node a
		abandon   bool
		section   string
	}{
		"alone":                          {map[rotunda.NodeID]logAnnouncement{"a": one}, 1, nil, false, ""},
		"not known yet":                  {map[rotunda.NodeID]logAnnouncement{"b": two}, 2, nil, false, ""},
		"one log":                        {map[rotunda.NodeID]logAnnouncement{"a": one, "b": one}, 2, nil, false, ""},
		"one node does not announce":     {map[rotunda.NodeID]logAnnouncement{"a": one}, 2, nil, false, ""},
		"two logs":                       {map[rotunda.NodeID]logAnnouncement{"a": one, "b": two}, 2, []rotunda.NodeID{"b"}, true, "{control: [one]}"},
		"two logs, the peer's is better": {map[rotunda.NodeID]logAnnouncement{"a": two, "b": one}, 2, []rotunda.NodeID{"b"}, true, "{control: [one]}"},
		"one of three differs":           {map[rotunda.NodeID]logAnnouncement{"a": one, "b": one, "c": two}, 3, []rotunda.NodeID{"c"}, false, "{control: [one]}"},
		"only a differs":                 {map[rotunda.NodeID]logAnnouncement{"a": one, "b": two, "c": two}, 3, []rotunda.NodeID{"b", "c"}, true, "{control: [two]}"},
		"only a has rooms":               {map[rotunda.NodeID]logAnnouncement{"a": one, "b": none, "c": none}, 3, []rotunda.NodeID{"b", "c"}, false, "{control: [one]}"},
		"a has no rooms":                 {map[rotunda.NodeID]logAnnouncement{"a": none, "b": none, "c": one}, 3, []rotunda.NodeID{"c"}, true, "{control: [one]}"},
		"one differs, one is old":        {map[rotunda.NodeID]logAnnouncement{"a": one, "c": two}, 3, []rotunda.NodeID{"c"}, false, "{control: [one]}"},
	} {
		s := compareLogs("a", tc.nodes, tc.announced)
		if !slices.Equal(s.Others, tc.others) || s.Abandon != tc.abandon || s.Section != tc.section {
			t.Errorf("%s: got %+v, want Others %v, Abandon %t, Section %q", name, s, tc.others, tc.abandon, tc.section)
		}
		if len(s.Others) > 0 && !strings.Contains(s.String(), "set `log: "+tc.section+"`") {
			t.Errorf("%s: got message %q, want it to recommend %s", name, s, tc.section)
		}
	}
}

// Dead nodes are ignored, and a node's newer announcement replaces its older one.
func TestLogAnnouncements(t *testing.T) {
	var l logAnnouncements
	l.record("a", logAnnouncement{Log: "1", At: 1})
	l.record("b", logAnnouncement{Log: "1", At: 5})
	l.record("b", logAnnouncement{Log: "2", At: 4})
	members := []rotunda.Member{{ID: "a", State: rotunda.Alive}, {ID: "b", State: rotunda.Alive}}
	if s := l.split("a", members); len(s.Others) != 0 {
		t.Errorf("an older announcement was used: %+v", s)
	}
	l.record("b", logAnnouncement{Log: "2", At: 6})
	if s := l.split("a", members); len(s.Others) != 1 {
		t.Errorf("a newer announcement was ignored: %+v", s)
	}
	members[1].State = rotunda.Dead
	if s := l.split("a", members); len(s.Others) != 0 {
		t.Errorf("a dead node was counted: %+v", s)
	}
}

// A log is bootstrapped only when all control nodes have announced that they are empty, and no other node holds a log.
func TestLogBootstrapConditions(t *testing.T) {
	control := []config.ControlNode{{ID: "a"}, {ID: "b"}, {ID: "c"}}
	members := []rotunda.Member{{ID: "a", State: rotunda.Alive}, {ID: "b", State: rotunda.Alive}, {ID: "d", State: rotunda.Alive}}
	start := time.Unix(1e9, 0)
	empty := logAnnouncement{IsControl: true, Empty: true, At: 1}
	var l logAnnouncements
	check := func(step string, now time.Time, want string) {
		t.Helper()
		if got := l.bootstrapBlocker("a", control, now); !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", step, got, want)
		}
	}
	l.updateMembers(members, start)
	check("no announcements", start, "b has not reported")
	l.record("b", empty)
	l.record("d", logAnnouncement{Log: "1", At: 1}) // not a control node; it remembers a log that is lost
	check("one announcement", start, "c has not reported")
	check("c is not a member", start.Add(time.Hour), "c has not reported")
	members = append(members, rotunda.Member{ID: "c", State: rotunda.Alive})
	l.updateMembers(members, start)
	check("c has just joined", start.Add(silenceTimeout-1), "c has not reported")
	check("c runs the first release", start.Add(silenceTimeout), "")
	l.record("c", logAnnouncement{IsControl: true, At: 1})
	check("c has a log that is not open yet", start, "c has a control log")
	l.record("c", logAnnouncement{IsControl: true, Empty: true, At: 2})
	check("all are empty", start, "")
	members[3].State = rotunda.Left
	l.updateMembers(members, start)
	check("c has left again", start, "c has not reported")
}

// A node announces again soon after a member joins or restarts, even if gossip missed the restart.
func TestNewcomersTriggerAnnouncement(t *testing.T) {
	var l logAnnouncements
	members := []rotunda.Member{{ID: "b", State: rotunda.Alive}}
	for step, tc := range []struct {
		do   func()
		want bool
	}{
		{func() { l.updateMembers(members, time.Unix(1, 0)) }, true},
		{func() { l.updateMembers(members, time.Unix(2, 0)) }, false},
		{func() { l.record("b", logAnnouncement{Log: "1", At: 3, Started: 3}) }, true},
		{func() { l.record("b", logAnnouncement{Log: "1", At: 4, Started: 3}) }, false},
		{func() { l.record("b", logAnnouncement{Log: "1", At: 5, Started: 5}) }, true},
	} {
		if tc.do(); l.newcomers() != tc.want || l.newcomers() {
			t.Errorf("step %d: want newcomers to return %v and then false", step, tc.want)
		}
	}
}

// A new link replays the last minute's announcements, so a peer can act on one from before the log was open.
func TestStartingStandaloneNodeBlocksBootstrap(t *testing.T) {
	control, now := []config.ControlNode{{ID: "a"}, {ID: "b"}}, time.Now()
	for listed := range len(control) + 1 {
		var cfg PeersConfig
		cfg.Config.Log.Control = control[:listed]
		var peer logAnnouncements
		peer.record("a", NewPeers(cfg).own(LogState{Stored: true, Empty: true}, logAnnouncement{}, true, now))
		if why := peer.bootstrapBlocker("b", control, now); (why == "") != (listed == len(control)) {
			t.Errorf("a lists %d control nodes: bootstrapBlocker = %q", listed, why)
		}
	}
}
