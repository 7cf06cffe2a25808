package ingest

import (
	"slices"
	"testing"
	"time"
)

func TestOnsets(t *testing.T) {
	const opens, released, total = 200, 205, 220 // in packets; the gate is shut from packet 50 on
	for name, c := range map[string]struct {
		silent    [][2]int // ranges of packets
		ungated   bool
		firstKept int
	}{
		"speech after a tap":                   {silent: [][2]int{{50, 180}}, firstKept: 180},
		"a sender that is not gated":           {silent: [][2]int{{50, 180}}, ungated: true, firstKept: opens},
		"speech that goes on after a mute":     {firstKept: opens},
		"a short pause after a mute":           {silent: [][2]int{{170, 175}}, firstKept: opens},
		"a short pause after a tap":            {silent: [][2]int{{50, 160}, {170, 175}}, firstKept: 160},
		"speech before a second tap":           {silent: [][2]int{{50, 150}, {170, 180}}, firstKept: 180},
		"speech before the user has muted":     {silent: [][2]int{{50, 150}, {170, total}}, firstKept: opens},
		"speech that is too old to be played":  {silent: [][2]int{{50, 60}}, firstKept: opens - 100},
		"speech that begins after the release": {silent: [][2]int{{50, 210}}, firstKept: opens},
	} {
		g := open()
		if g.Shut(Muted); !c.ungated {
			g.KeepOnsets()
		}
		g.Open(at(-time.Second))
		g.ReleaseAt(at(-time.Second))
		for i, p := range talk(total, func(i int, p *Packet) {
			if slices.ContainsFunc(c.silent, func(r [2]int) bool { return r[0] <= i && i < r[1] }) {
				p.Level = 127
			}
		}) {
			switch {
			case i >= 50 && i < opens:
				g.Shut(Muted) // every change of the room repeats it
			case i == opens:
				g.Open(p.Arrival)
				g.ReleaseAt(at(released * 20 * ms))
			}
			g.runUntil(p.Arrival)
			g.now = p.Arrival
			g.Push(p)
		}
		g.send()
		if err := g.irregularity(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if len(g.frames) != 50+total-c.firstKept {
			t.Errorf("%s: %d frames have passed after the mute, want %d", name, len(g.frames)-50, total-c.firstKept)
			continue
		}
		for i, f := range g.frames[50:] {
			if n := c.firstKept + i; f.number() != n || f.spoken != time.Duration(n)*20*ms || f.TooLate || !c.ungated && f.left < released*20*ms {
				t.Errorf("%s: packet %d, spoken at %v, has left at %v in place of packet %d", name, f.number(), f.spoken, f.left, n)
			}
		}
	}
}

func TestAMuteBeforeTheReleaseDiscardsTheOnset(t *testing.T) {
	g, packets := open(), talk(30, func(int, *Packet) {})
	g.Shut(Muted)
	g.KeepOnsets()
	g.send(packets[:10]...).Open(packets[10].Arrival)
	g.send(packets[10:20]...).Shut(Muted)
	g.Open(packets[20].Arrival)
	g.ReleaseAt(packets[20].Arrival)
	if g.send(packets[20:]...); len(g.frames) != 10 || g.frames[0].number() != 20 || g.drops[Muted] != 20 {
		t.Errorf("%d frames have passed and %d were dropped, want the last 10 and the first 20", len(g.frames), g.drops[Muted])
	}
}
