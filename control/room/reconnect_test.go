package room

import (
	"fmt"
	"testing"
	"time"

	"rotunda"
)

// offline decides commands of one user without the log and returns the offline decisions.
func offline(t *testing.T, s *State, u rotunda.UserID, cmds ...Command) (decisions []Event) {
	t.Helper()
	for i, cmd := range cmds {
		events, err := s.Overlay(decisions).Restrict(time.Unix(2e9+int64(i), 0), Actor{User: u}, cmd)
		if err != nil {
			t.Fatalf("%s: %v", cmd.Name(), err)
		}
		for _, e := range events {
			e.ID = fmt.Sprint("f-", len(decisions))
			decisions = append(decisions, e)
		}
	}
	return decisions
}

func TestReconnectWithoutTheLog(t *testing.T) {
	base := after(t, "ada create Talk", "sue+speaker claim", "ada publish n1", "sue publish n1", "ada unmute ada").state
	for _, c := range []struct {
		name    string
		user    rotunda.UserID
		offline []Command
		logged  []Command // commands decided through the log in the meantime
		want    string
	}{
		{"the host moves", "ada", []Command{Publish{Node: "n2"}}, nil, "live at n2, epoch 2, muted false"},
		{"a muted speaker stays muted", "sue", []Command{Publish{Node: "n2"}}, nil, "live at n2, epoch 2, muted true"},
		{"two moves", "ada", []Command{Publish{Node: "n2"}, Publish{Node: "n3"}}, nil, "live at n3, epoch 3, muted false"},
		{"the session ends", "ada", []Command{Publish{Node: "n2"}, Unpublish{Epoch: 2}}, nil, "off at n2, epoch 2, muted false"},
		{"the log assigned the same epoch", "ada", []Command{Publish{Node: "n2"}, Unpublish{Epoch: 2}}, []Command{Publish{Node: "n4"}}, "live at n4, epoch 2, muted false"},
		{"more moves than the log has", "ada", []Command{Publish{Node: "n2"}, Publish{Node: "n3"}}, []Command{Publish{Node: "n4"}}, "live at n4, epoch 2, muted false"},
		{"the end of a session at another node", "ada", nil, []Command{Unpublish{Epoch: 1, Node: "n2"}, Publish{Node: "n4"}}, "live at n4, epoch 2, muted false"},
	} {
		decisions, s := offline(t, base, c.user, c.offline...), base.Clone()
		for _, cmd := range c.logged {
			events, err := s.Decide(time.Unix(2e9, 0), Actor{User: c.user}, cmd)
			if _, ends := cmd.(Unpublish); err != nil || ends && len(events) > 0 {
				t.Fatalf("%s: %s = %v, %v", c.name, cmd.Name(), events, err)
			}
			fold(s, events)
		}
		over, logged := s.Overlay(decisions), s.Clone()
		fold(logged, s.Adopt(decisions))
		for _, got := range []*State{over, logged} {
			p, _ := got.Participant(c.user)
			if is := fmt.Sprintf("%s at %s, epoch %d, muted %v", map[bool]string{true: "live", false: "off"}[p.Live], p.Node, p.Epoch, p.Muted); is != c.want {
				t.Errorf("%s: %s, want %s", c.name, is, c.want)
			}
			if got.Home != s.Home || got.Epoch != s.Epoch {
				t.Errorf("%s: the home moved to %s, epoch %d", c.name, got.Home, got.Epoch)
			}
			if err := got.CheckInvariants(); err != nil {
				t.Errorf("%s: %v", c.name, err)
			}
		}
	}
}

// Only core nodes record, so a recorded room must know that its host has reconnected to an edge.
func TestReconnectToAnEdge(t *testing.T) {
	s := after(t, "ada create Talk", "ada publish n1").state
	if fold(s, s.Adopt(offline(t, s, "ada", Publish{Node: "e1", Edge: true}))); !s.Edges.Has("e1") {
		t.Errorf("edges = %v, want e1", s.Edges.Nodes)
	}
}

func TestReconnectAfterRemoval(t *testing.T) {
	s := after(t, "ada create Talk", "sue+speaker claim", "sue publish n1").state
	decisions := offline(t, s, "sue", Publish{Node: "n2"})
	fold(s, decided(t, s, "ada", SetRole{"sue", rotunda.Listener}))
	if over := s.Overlay(decisions); over != s {
		t.Error("an offline decision opened the microphone of a user who is no longer on stage")
	}
}
