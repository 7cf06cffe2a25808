package room

import (
	"testing"
	"time"

	"rotunda"
)

func TestAccessAfterTheEnd(t *testing.T) {
	link, public := EditRecording{Access: new(AccessLink)}, EditRecording{Access: new(AccessPublic)}
	unlist, list := SetAdmission{Visibility: new(Unlisted)}, SetAdmission{Visibility: new(Public)}
	for name, c := range map[string]struct {
		created       Visibility
		before, after []Command
		access        Access
		listed        bool
	}{
		"public":              {Public, nil, nil, AccessPrivate, true},
		"shared while live":   {Public, []Command{link}, nil, AccessLink, false},
		"shared afterwards":   {Public, nil, []Command{link}, AccessLink, false},
		"shared, then locked": {Public, []Command{link, Lock{}}, nil, AccessPrivate, false},
		"published":           {Public, []Command{public}, nil, AccessPublic, true},
		"unlisted":            {Unlisted, []Command{unlist}, nil, AccessLink, false},
		"unlisted too late":   {Public, []Command{unlist}, nil, AccessPrivate, false},
		"listed for a while":  {Unlisted, []Command{list, unlist}, nil, AccessPrivate, false},
		"listed afterwards":   {Unlisted, nil, []Command{list}, AccessLink, false},
	} {
		s := New(rotunda.RoomID("k3v9q7m2x4ab"))
		cmds := append([]Command{Create{Title: "T", Node: "n1", Record: true, Admission: SetAdmission{Visibility: &c.created}}}, c.before...)
		for _, cmd := range append(append(cmds, End{}), c.after...) {
			events, err := s.Decide(time.Unix(1e9, 0), Actor{User: "ada"}, cmd)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			for _, e := range events {
				s.Apply(e)
			}
		}
		if summary := s.Summary(); s.Recording.Edit.Access != c.access || summary.Listed() != c.listed {
			t.Errorf("%s: access %q, listed %v; want %q, %v", name, s.Recording.Edit.Access, summary.Listed(), c.access, c.listed)
		}
	}
}
