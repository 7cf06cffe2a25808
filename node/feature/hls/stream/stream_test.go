package stream

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"

	"rotunda"
	"rotunda/internal/hlswire"
	"rotunda/internal/seed"
	"rotunda/node/media/egress"
	"rotunda/node/media/playout"
)

// speech returns a packet of 20 ms that carries its number.
func speech(n int, speaker rotunda.SSRC) *egress.Packet {
	return &egress.Packet{
		Sequence: uint16(n), Timestamp: uint32(n * rotunda.FrameTicks), Level: 30, Sources: rotunda.SourcesOf(speaker),
		Payload: fmt.Appendf([]byte{15 << 3}, "%06d", n),
	}
}

// Whatever is lost, segments follow each other without a gap or an overlap, are cut on time, and have each packet once.
func TestSegmentsAreContiguous(t *testing.T) {
	seed.Each(t, 20, 500, func(t *testing.T, seed uint64) {
		r, now := rand.New(rand.NewPCG(seed, 0)), time.Unix(1000, 0)
		c, loss := NewCutter(now, time.Duration(r.Int64N(int64(24*time.Hour))), now, nil), r.Float64()/4
		var sent, stored [][]byte
		next := int64(-1)
		for n := range 1500 {
			if p := speech(n, 7); n < 1200 && r.Float64() >= loss {
				c.Push(now, p)
				sent = append(sent, p.Payload)
			}
			due := c.Due()
			if a, ok := c.Cut(now); ok {
				var parts fmp4.Parts
				if err := parts.Unmarshal(a.Fragment()); err != nil {
					t.Fatal(err)
				}
				track := parts[0].Tracks[0]
				if next >= 0 && (int64(track.BaseTime) != next || now.Sub(due) > 200*time.Millisecond) || int64(track.BaseTime)/segmentTicks != a.Number {
					t.Fatalf("segment %d starts at %d instead of %d, %v after it was due", a.Number, track.BaseTime, next, now.Sub(due))
				}
				next = int64(track.BaseTime)
				for _, s := range track.Samples {
					if next += int64(s.Duration); len(s.Payload) == 7 {
						stored = append(stored, s.Payload)
					}
				}
			}
			now = now.Add(rotunda.FrameDuration)
		}
		if !slices.EqualFunc(sent, stored, bytes.Equal) {
			t.Errorf("the segments have %d packets, want the %d that were sent", len(stored), len(sent))
		}
	})
}

// A client can change between writers only if they give the same time the same number.
func TestWritersAgreeOnNumbers(t *testing.T) {
	began := time.Unix(1000, 0)
	first := NewCutter(began, 0, began, nil)
	for age := time.Duration(0); age < time.Minute; age += 70 * time.Millisecond {
		c := NewCutter(began.Add(age), age, began.Add(age), nil)
		if want := first.Due().Add(time.Duration(c.number-first.number) * hlswire.Length); !c.Due().Equal(want) || c.Due().After(began.Add(age)) {
			t.Fatalf("at the age of %v, segment %d is due at %v, want %v and not in the future", age, c.number, c.Due(), want)
		}
		if got := Position(c.number-1, c.Due().Sub(began.Add(age))); got != age+Listed*hlswire.Length {
			t.Fatalf("at the age of %v, the position is %v", age, got)
		}
	}
}

// A Cutter begins with buffered speech. Filler counts as missing before that, and where speech is cut off, but not in a pause.
func TestCutterTellsAnOutageFromAPause(t *testing.T) {
	began := time.Unix(1000, 0)
	at := func(n int) time.Time { return began.Add(time.Duration(n) * rotunda.FrameDuration) }
	var earlier []egress.Kept
	for n := 50; n < 400; n++ {
		if p := speech(n, 7); n < 100 || n >= 300 { // a rewind buffer has no packets of a pause
			earlier = append(earlier, egress.Kept{At: at(n), Timestamp: p.Timestamp, Level: p.Level, Sources: p.Sources, Payload: p.Payload})
		}
	}
	c := NewCutter(at(400), at(400).Sub(began), at(50), earlier)
	var got []string
	for n := 400; n < 820; n++ {
		switch p := speech(n, 7); {
		case n >= 500 && n < 600 && n%20 == 0: // DTX
			p.Level, p.Sources, p.Payload = silentLevel, rotunda.Sources{}, p.Payload[:1]
			c.Push(at(n), p)
		case n < 500 || n >= 600 && n < 630 || n >= 660:
			c.Push(at(n), p)
		}
		for a, ok := c.Cut(at(n)); ok; a, ok = c.Cut(at(n)) {
			missing, early := a.Missing()
			got = append(got, fmt.Sprint(missing.Round(200*time.Millisecond), " ", early, " ", len(a.Speech())))
		}
	}
	want := []string{"800ms true 1", "0s false 0", "0s false 0", "0s false 1", "0s false 1", "0s false 0", "600ms false 1", "0s false 1"}
	if !slices.Equal(got, want) || c.Begins != Listed {
		t.Errorf("the segments from %d have %q, want %q", c.Begins, got, want)
	}
}

func TestPlayersCountHoweverFarBehind(t *testing.T) {
	var players Players
	got := 0
	for n := range int64(20) {
		for _, behind := range []int64{0, 2, 5} {
			players.Add("192.0.2.1", n-behind)
		}
		if n%3 == 0 { // in bursts, with a retry
			for _, number := range []int64{n - 2, n - 1, n} {
				players.Add("192.0.2.2", number)
			}
		}
		if n == 18 {
			players.Add("192.0.2.2", n)
		}
		got = players.Close(256)
	}
	if got != 4 {
		t.Errorf("got %d players, want 4", got)
	}
	for range idlePeriods {
		got = players.Close(256)
	}
	if got != 0 {
		t.Errorf("got %d players after all have left", got)
	}
}

func TestWithdrawalSilencesOnlyThatSpeaker(t *testing.T) {
	a := Silent(9)
	for i, speaker := range []rotunda.SSRC{7, 8} {
		a.frames[i*50].Payload, a.frames[i*50].level, a.frames[i*50].sources = speech(i, speaker).Payload, 30, rotunda.SourcesOf(speaker)
	}
	a.Withdraw(7)
	if levels := a.Speech(); len(levels) != 1 || levels[8][10] != 30 || levels[8][9] != silentLevel {
		t.Errorf("got the levels %v, want speaker 8 after one second", levels)
	}
	if !bytes.Equal(a.frames[0].Payload, playout.Silence) || !bytes.Contains(a.Fragment(), speech(1, 8).Payload) {
		t.Error("the wrong frame was replaced")
	}
}

func TestOnlyTheLastPlaylistEnds(t *testing.T) {
	live := Playlist(6, 20, false)
	if !bytes.Contains(live, []byte("#EXT-X-MEDIA-SEQUENCE:15\n")) || !bytes.HasSuffix(live, []byte("\n20.mp4\n")) {
		t.Errorf("got:\n%s", live)
	}
	if young := Playlist(19, 20, false); !bytes.Contains(young, []byte("#EXT-X-MEDIA-SEQUENCE:19\n")) {
		t.Errorf("got:\n%s", young)
	}
	if last := Playlist(6, 20, true); string(last) != string(live)+"#EXT-X-ENDLIST\n" {
		t.Errorf("got:\n%s", last)
	}
}

// Audiences of any size send about 200 reports a second, and are counted within 5 % half a minute after a change.
func TestTallyFollowsTheAudience(t *testing.T) {
	r, weight := rand.New(rand.NewPCG(seed.Fixed(t, 1), 0)), 1
	var tally Tally
	for _, listeners := range []int{30, 10_000, 100_000, 40_000} {
		counted, reports := 0, 0
		for range 2 * periodsMax {
			reports = 0
			for i := range listeners {
				if r.IntN(weight) == 0 {
					reports++
					tally.Add(fmt.Sprint(i%1000), weight, 8192)
				}
			}
			counted = tally.Close()
			weight = NextWeight(weight, counted)
		}
		if math.Abs(float64(counted-listeners)) > 0.05*float64(listeners) || reports > 500 {
			t.Errorf("%d listeners are counted as %d, and send %d reports in 2 s", listeners, counted, reports)
		}
	}
}

func TestOneAddressCannotInflateTheTally(t *testing.T) {
	var tally Tally
	for range 100 {
		tally.Add("192.0.2.1", 1000, 2500)
	}
	if got := tally.Close(); got != 2500 {
		t.Errorf("got %d listeners, want the limit for an address", got)
	}
}
