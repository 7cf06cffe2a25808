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
	if got := announceInterval(rotunda.Member{State: rotunda.Alive}, rotunda.Member{State: rotunda.Draining}, time.Hour, false); got != 0 {
		t.Errorf("a drain is announced after %v, want at once", got)
	}
}
