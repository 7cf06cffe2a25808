package desired

import (
	"fmt"
	"testing"

	"rotunda"
)

func TestChoose(t *testing.T) {
	member := func(id rotunda.NodeID, region rotunda.Region, s rotunda.MemberState) rotunda.Member {
		return rotunda.Member{ID: id, Region: region, State: s}
	}
	home, near := member("us-1", "us", rotunda.Alive), member("us-2", "us", rotunda.Alive)
	eu, ap := member("eu-1", "eu", rotunda.Alive), member("ap-1", "ap", rotunda.Alive)
	for _, c := range []struct {
		name    string
		c       Choice
		members []rotunda.Member
		want    rotunda.NodeID
	}{
		{"alone", Choice{}, []rotunda.Member{home}, ""},
		{"the home is not a member", Choice{}, []rotunda.Member{eu}, "eu-1"},
		{"the same region is better than none", Choice{}, []rotunda.Member{home, near}, "us-2"},
		{"another region is better, even than a speaker", Choice{SpeakerNodes: []rotunda.NodeID{"us-2"}}, []rotunda.Member{home, near, eu}, "eu-1"},
		{"a node with a speaker", Choice{SpeakerNodes: []rotunda.NodeID{"ap-1"}, StageNodes: []rotunda.NodeID{"eu-1"}}, []rotunda.Member{home, eu, ap}, "ap-1"},
		{"a node with a speaker, reversed", Choice{SpeakerNodes: []rotunda.NodeID{"eu-1"}, StageNodes: []rotunda.NodeID{"ap-1"}}, []rotunda.Member{home, eu, ap}, "eu-1"},
		{"a node with a user on stage", Choice{StageNodes: []rotunda.NodeID{"ap-1"}}, []rotunda.Member{home, eu, ap}, "ap-1"},
		{"the current standby is kept", Choice{Current: "eu-1", SpeakerNodes: []rotunda.NodeID{"ap-1"}}, []rotunda.Member{home, eu, ap}, "eu-1"},
		{"another region beats the current standby", Choice{Current: "us-2"}, []rotunda.Member{home, near, ap}, "ap-1"},
		{"a suspect standby is kept", Choice{Current: "eu-1"}, []rotunda.Member{home, member("eu-1", "eu", rotunda.Suspect), ap}, "eu-1"},
		{"a suspect node is not chosen", Choice{StageNodes: []rotunda.NodeID{"eu-1"}}, []rotunda.Member{home, member("eu-1", "eu", rotunda.Suspect), near}, "us-2"},
		{"a draining standby is replaced", Choice{Current: "eu-1"}, []rotunda.Member{home, member("eu-1", "eu", rotunda.Draining), ap}, "ap-1"},
		{"a dead standby is removed", Choice{Current: "eu-1"}, []rotunda.Member{home, member("eu-1", "eu", rotunda.Dead)}, ""},
	} {
		c.c.Room, c.c.Home, c.c.Members = "r", "us-1", c.members
		if got := Choose(c.c); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestStandbysAreSpreadEvenly(t *testing.T) {
	const nodes, rooms = 12, 12_000
	var members []rotunda.Member
	for i := range nodes {
		members = append(members, rotunda.Member{ID: rotunda.NodeID(fmt.Sprint("node-", i+1)), State: rotunda.Alive})
	}
	chosen := map[rotunda.NodeID]int{}
	for i := range rooms {
		id := rotunda.RoomID(fmt.Sprint("room-", i))
		chosen[Choose(Choice{Room: id, Home: "home", Members: members})]++
	}
	for _, m := range members {
		if got, want := chosen[m.ID], rooms/nodes; got < want*85/100 || got > want*115/100 {
			t.Errorf("%s was chosen for %d rooms, want %d ± 15%%", m.ID, got, want)
		}
	}
}
