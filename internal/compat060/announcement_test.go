package compat060

import (
	"testing"
	"time"

	"rotunda"
)

func TestAnnouncements(t *testing.T) {
	var l Announcements
	now := time.Unix(1e9, 0)
	members := []rotunda.Member{{ID: "a", State: rotunda.Alive, Info: rotunda.NodeInfo{Known: true}}}
	check := func(step string, want bool) {
		t.Helper()
		now = now.Add(time.Second)
		if _, got := l.Next(Announcement{Log: "1"}, members, now, 0); got != want {
			t.Errorf("%s: Next = %t, want %t", step, got, want)
		}
	}
	check("no node uses the old form", false)
	members = append(members, rotunda.Member{ID: "b", State: rotunda.Alive})
	l.Record("b", Announcement{Log: "1", At: 5, Started: 1}, now)
	check("an old node has joined", true)
	l.Record("b", Announcement{Log: "2", At: 4, Started: 1}, now)
	if check("nothing has changed", false); l.Of("b").Log != "1" {
		t.Errorf("an older announcement replaced a newer one: %+v", l.Of("b"))
	}
	l.Record("b", Announcement{StoresLog: true, EmptyLog: true, Metrics: "[::]:1", At: 6, Started: 6}, now)
	check("it has restarted", true)
	members[1].State = rotunda.Dead
	if check("it has failed", false); l.Of("b") != (Announcement{Metrics: "[::]:1"}) {
		t.Errorf("a failed node has %+v, want only its metrics address", l.Of("b"))
	}
}
