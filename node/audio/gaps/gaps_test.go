package gaps

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"rotunda"
	"rotunda/control/room"
)

func frame(n rotunda.Seq) *rotunda.Frame {
	return &rotunda.Frame{Seq: n, Origin: int64(n) * frameMicros}
}

func span(first, end rotunda.Seq) Span {
	return Span{First: first, End: end, From: frame(first).Origin, Until: frame(end).Origin}
}

// drawUplink returns the numbers that a speaker's node sends, in order. Its uplink loses some frames, and repairs some of those late.
func drawUplink(t *rapid.T) (sent []rotunda.Seq) {
	next := rapid.Uint64Range(1, 1000).Draw(t, "first")
	for range rapid.IntRange(1, 300).Draw(t, "frames") {
		skipped := rapid.SampledFrom([]uint64{0, 0, 0, 0, 0, 0, 1, 2, 40}).Draw(t, "skipped")
		sent = append(sent, rotunda.Seq(next+skipped))
		if skipped > 0 && len(sent) > 1 && rapid.Bool().Draw(t, "repaired") {
			sent = append(sent, rotunda.Seq(next+skipped-1))
		}
		next += skipped + 1
	}
	return sent
}

func count(sent []rotunda.Seq) room.Run {
	var tally Tally
	for _, n := range sent {
		tally.Add(frame(n))
	}
	return tally.Run
}

func named(gaps []Span, n rotunda.Seq) bool {
	return slices.ContainsFunc(gaps, func(g Span) bool { return g.First <= n && n < g.End })
}

// Two holders store any of the sent frames, in any order.
func TestGapsAreWhatWasSentAndNotStored(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		sent := drawUplink(t)
		run := count(sent)
		var stored []Span
		var absent []rotunda.Seq
		for _, n := range sent {
			copies := 2
			if rapid.IntRange(0, 2*len(sent)).Draw(t, "harmed") == len(sent) {
				copies = rapid.IntRange(0, 1).Draw(t, "copies")
			}
			if stored = append(stored, slices.Repeat([]Span{span(n, n+1)}, copies)...); copies == 0 {
				absent = append(absent, n)
			}
		}
		got := Missing(run, rapid.Permutation(stored).Draw(t, "order"))
		if (len(got) > 0) != (len(absent) > 0) {
			t.Fatalf("the gaps are %v, and the frames %v are not stored", got, absent)
		}
		for _, g := range got {
			if g != span(g.First, g.End) || slices.ContainsFunc(stored, func(s Span) bool { return named([]Span{g}, s.First) }) {
				t.Fatalf("the gap %v has wrong times or a stored frame", g)
			}
		}
		// The frames that the uplink has lost within a long gap can be mistaken for as many others.
		long := slices.ContainsFunc(got, func(g Span) bool { return g.End-g.First > run.Longest })
		if i := slices.IndexFunc(absent, func(n rotunda.Seq) bool { return !named(got, n) }); i >= 0 && !long {
			t.Fatalf("frame %d is neither stored nor in the gaps %v", absent[i], got)
		}
	})
}

func TestMissing(t *testing.T) {
	run := room.Run{First: 100, End: 500, From: frame(100).Origin, Until: frame(500).Origin, Lost: 3, Longest: 2, Early: 10, Late: 20}
	for name, c := range map[string]struct{ stored, want []Span }{
		"all is stored, with other runs": {[]Span{span(1, 900)}, nil},
		"nothing is stored":              {[]Span{span(1, 100), span(500, 900)}, []Span{span(100, 500)}},
		"the uplink's loss":              {[]Span{span(100, 200), span(202, 300), span(301, 500)}, nil},
		"one frame more":                 {[]Span{span(100, 200), span(202, 300), span(302, 500)}, []Span{span(200, 202), span(300, 302)}},
		"the uplink's loss and a gap":    {[]Span{span(100, 200), span(202, 300), span(400, 500)}, []Span{span(300, 400)}},
		"frames in flight":               {[]Span{span(110, 480), span(485, 490)}, nil},
		"more than were in flight":       {[]Span{span(111, 479)}, []Span{span(100, 111), span(479, 500)}},
	} {
		if got := Missing(run, c.stored); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// A node that was frozen learns of a decision long after its last frame, so that frame cannot be in flight.
func TestOnlyRecentFramesMayBeInFlight(t *testing.T) {
	for now, want := range map[rotunda.Seq]rotunda.Seq{90: 50, 101: 50, 121: 30, 300: 0} {
		var tally Tally
		tally.Add(frame(100))
		if got := tally.Finish(time.UnixMicro(frame(now).Origin), 0, 50).Late; got != want {
			t.Errorf("at frame %d, %d frames may be in flight, want %d", now, got, want)
		}
	}
}

func TestOutageOfTheUplinkIsAGap(t *testing.T) {
	run := count([]rotunda.Seq{1, 3, 200, 199, 201})
	got := Missing(run, []Span{span(1, 2), span(3, 4), span(199, 202)})
	if want := []Span{span(4, 199)}; !slices.Equal(got, want) {
		t.Errorf("got %v from %+v, want %v", got, run, want)
	}
}

func TestFramesBeforeTheStartAreNotCounted(t *testing.T) {
	tally := Tally{Run: room.Run{From: frame(10).Origin}}
	for _, n := range []rotunda.Seq{7, 8, 11, 9, 12} {
		tally.Add(frame(n))
	}
	if want := (room.Run{First: 11, End: 13, From: frame(11).Origin, Until: frame(13).Origin}); tally.Run != want {
		t.Errorf("got %+v, want %+v", tally.Run, want)
	}
}
