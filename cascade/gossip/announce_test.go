package gossip

import (
	"math"
	"testing"
	"time"

	"rotunda"
)

func TestAnnounceInterval(t *testing.T) {
	type load = rotunda.Load
	for _, c := range []struct {
		name         string
		was, is      load
		stable, want time.Duration
	}{
		{"just started", load{}, load{}, 0, 2 * time.Second},
		{"started a minute ago", load{}, load{}, time.Minute, 30 * time.Second},
		{"idle", load{Utilization: .01}, load{Utilization: .04}, time.Hour, time.Minute},
		{"load rises", load{Utilization: .1}, load{Utilization: .25}, time.Hour, 2 * time.Second},
		{"load becomes critical", load{Utilization: .83}, load{Utilization: .86}, time.Hour, 2 * time.Second},
		{"load recovers", load{Utilization: .52}, load{Utilization: .48}, time.Hour, 2 * time.Second},
		{"first speaker", load{}, load{Speakers: 1}, time.Hour, 2 * time.Second},
		{"last listener leaves", load{Listeners: 1}, load{}, time.Hour, 2 * time.Second},
		{"audience grows by a fifth", load{Listeners: 1000}, load{Listeners: 1200}, time.Hour, 2 * time.Second},
		{"audience fluctuates", load{Listeners: 1000}, load{Listeners: 1003}, time.Hour, 15 * time.Second},
		{"largest count", load{}, load{Listeners: math.MaxUint32}, time.Hour, 2 * time.Second},
	} {
		if got := announceInterval(rotunda.Member{Load: c.was}, rotunda.Member{Load: c.is}, c.stable, false); got != c.want {
			t.Errorf("%s: interval %v, want %v", c.name, got, c.want)
		}
	}
}

func TestSchedule(t *testing.T) {
	type member = rotunda.Member
	type health = rotunda.Health
	busy := func(u float32) member { return member{Load: rotunda.Load{Utilization: u}} }
	const never, paced = time.Hour, 58 * time.Second
	for _, c := range []struct {
		name         string
		was, is      member
		small, large time.Duration // the delay among 3 and 300 nodes, for a median draw
	}{
		{"drain", member{State: rotunda.Alive}, member{State: rotunda.Draining}, 0, 0},
		{"ready", member{Health: health{NotReady: true}}, member{}, 0, 0},
		{"log opened", member{Info: rotunda.NodeInfo{Known: true}}, member{Info: rotunda.NodeInfo{Known: true, Log: 1}}, 0, 0},
		{"to the old form", member{Info: rotunda.NodeInfo{Known: true}}, member{}, 0, 0},
		{"to the new form", member{}, member{Info: rotunda.NodeInfo{Known: true, Log: 1}}, announceMin, paced},
		{"isolated", member{}, member{Health: health{Isolated: true}}, announceMin, announceMin},
		{"full", busy(.8), busy(.86), announceMin, announceMin},
		{"recovered", busy(.9), busy(.3), announceMin, announceMin},
		{"log is back", member{Health: health{NoLog: true}}, member{}, announceMin, announceMin},
		{"busier", busy(.2), busy(.6), announceMin, paced},
		{"silent", member{}, member{Health: health{Silent: 1}}, announceMin, paced},
		{"one more silent", member{Health: health{Silent: 1000}}, member{Health: health{Silent: 1001}}, countsEvery, never},
		{"idle", member{}, member{}, announceMax, never},
	} {
		for members, want := range map[int]time.Duration{3: c.small, 300: c.large} {
			start := time.Unix(1e9, 0)
			s, got := schedule{announced: record{member: c.was}, at: start}, time.Duration(0)
			for got < never && !s.due(start.Add(got), c.is, census{members: members}, .5) {
				got += time.Second
			}
			if got != want {
				t.Errorf("%s among %d: announced after %v, want %v", c.name, members, got, want)
			}
		}
	}
}
