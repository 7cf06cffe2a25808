package sink

import (
	"encoding/binary"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/client/rtc"
)

// arriving is a packet of one of two sessions.
type arriving struct {
	at    time.Duration
	next  bool
	frame int

	planned bool // the switchover to this session is planned
	shift   int  // frames by which the node has advanced its timestamps
}

// take gives a turn the packets of two sessions that bring the same frames. It returns the frames in order of their numbers, and how many
// numbers are missing between them.
func take(t *testing.T, all []arriving, speech bool, period int) (frames []int, missing uint64, last packet) {
	t.Helper()
	slices.SortStableFunc(all, func(a, b arriving) int { return int(a.at - b.at) })
	u, start := newSplicer(), time.Unix(1000, 0)
	first, next := u.addSession(), (*Session)(nil)
	heard := map[uint64]packet{}
	joined := 0
	for _, a := range all {
		r := rtc.Received{Arrival: start.Add(a.at), Payload: binary.BigEndian.AppendUint64([]byte{15 << 3}, uint64(a.frame%period)+1<<60)}
		session := first
		r.Sequence, r.Timestamp = 65530+uint16(a.frame), 4294967000+uint32(a.frame*rotunda.FrameTicks)
		if a.next {
			if next == nil {
				next, u.switchover.Planned = u.addSession(), a.planned
			}
			session, r.Sequence, r.Timestamp = next, 7+uint16(a.frame), 99+uint32((a.frame+a.shift)*rotunda.FrameTicks)
		}
		if u.take(session, r, speech, func(p packet) {
			if _, twice := heard[p.seq]; twice {
				t.Errorf("number %d is given twice", p.seq)
			}
			heard[p.seq] = p
		}) {
			joined++
		}
	}
	if joined != 1 {
		t.Errorf("the second session took the first one's place %d times", joined)
	}
	var numbers []uint64
	for n := range heard {
		numbers = append(numbers, n)
	}
	slices.Sort(numbers)
	for i, n := range numbers {
		p := heard[n]
		frames = append(frames, int(binary.BigEndian.Uint64(p.payload[1:])-1<<60))
		if i > 0 {
			missing += n - numbers[i-1] - 1
			if step := p.at - last.at; step <= 0 || step%rotunda.FrameTicks != 0 {
				t.Errorf("packet %d is %d ticks after the one before", n, step)
			}
		}
		last = p
	}
	return frames, missing, last
}

// While both sessions live, every frame is heard once. The new session may have a longer or shorter delay than the old one, and this process
// may read either late.
func TestTurnLosesNothing(t *testing.T) {
	for what, late := range map[string]func(i int) time.Duration{
		"in step":             func(int) time.Duration { return 0 },
		"a longer way":        func(int) time.Duration { return 95 * time.Millisecond },
		"a shorter way":       func(int) time.Duration { return -95 * time.Millisecond },
		"jitter":              func(i int) time.Duration { return time.Duration(i*7919%40) * time.Millisecond },
		"two frames too late": func(i int) time.Duration { return max(0, 47-time.Duration(i-50)*20) * time.Millisecond },
	} {
		var all []arriving
		for i := range 100 {
			at := time.Duration(i) * rotunda.FrameDuration
			if i < 70 {
				all = append(all, arriving{at: at, frame: i})
			}
			if i >= 50 {
				all = append(all, arriving{at: at + late(i), next: true, frame: i})
			}
		}
		frames, missing, _ := take(t, all, true, 1000)
		if missing != 0 || len(frames) != 100 || !slices.IsSorted(frames) {
			t.Errorf("%s: %d missing, heard %v", what, missing, frames)
		}
	}
}

// In a drain, the old session's last packets may be delayed just as the new session begins.
func TestPlannedSwitchoverWaitsForDelayedPackets(t *testing.T) {
	var all []arriving
	for i := range 100 {
		at := time.Duration(i) * rotunda.FrameDuration
		if i >= 50 {
			all = append(all, arriving{at: at, next: true, frame: i, planned: true})
		}
		if i >= 47 {
			at = max(at, 57*rotunda.FrameDuration)
		}
		all = append(all, arriving{at: at, frame: i})
	}
	if frames, missing, _ := take(t, all, true, 1000); missing != 0 || len(frames) != 100 || !slices.IsSorted(frames) {
		t.Errorf("%d frames are missing from %v, want all 100 in order", missing, frames)
	}
}

// A node advances its timestamps if a new home's first frame is late. That is no loss, even if it happens during a switchover.
func TestSwitchoverDuringHandoverLosesNothing(t *testing.T) {
	var all []arriving
	for i := range 100 {
		at := time.Duration(i) * rotunda.FrameDuration
		if i >= 50 {
			all = append(all, arriving{at: at, next: true, frame: i, planned: true, shift: min(1, i/53)})
		}
		all = append(all, arriving{at: at + 50*time.Millisecond, frame: i})
	}
	if frames, missing, _ := take(t, all, true, 1000); missing != 0 || len(frames) != 100 {
		t.Errorf("%d of %d frames count as missing, want none of 100", missing, len(frames))
	}
}

// If the old session ended in the middle of speech, the stream has a hole as long as nothing was heard.
func TestTurnCountsWhatWasNotHeard(t *testing.T) {
	for _, c := range []struct {
		lost   int
		speech bool
		want   uint64
	}{{3, true, 3}, {25, true, 25}, {200, true, 200}, {25, false, 0}, {200, false, 0}} {
		var all []arriving
		for i := range 300 {
			if i < 20 || i >= 20+c.lost {
				all = append(all, arriving{at: time.Duration(i) * rotunda.FrameDuration, next: i >= 20, frame: i})
			}
		}
		for _, period := range []int{1000, 5} { // a tone of 440 Hz has every fifth packet again
			frames, missing, last := take(t, all, c.speech, period)
			if missing != c.want || len(frames) != 300-c.lost {
				t.Errorf("%d frames were lost, speech %t, period %d: %d missing, %d heard; want %d missing", c.lost, c.speech, period, missing, len(frames), c.want)
			}
			if at := int64(4294967000 + 299*rotunda.FrameTicks); last.at != at {
				t.Errorf("%d frames were lost, speech %t, period %d: the last packet is at %d, want %d", c.lost, c.speech, period, last.at, at)
			}
		}
	}
}

// A machine that stood still first gets all the packets that the system kept, then a new session. The hole between them has its true
// length.
func TestTurnAfterStandingStill(t *testing.T) {
	var all []arriving
	const stopped, kept, resumed = 50, 200, 2000 // frames: a second, four seconds of which are kept, and forty
	for i := range resumed + 50 {
		at := time.Duration(i) * rotunda.FrameDuration
		switch {
		case i < stopped:
			all = append(all, arriving{at: at, frame: i})
		case i < stopped+kept:
			all = append(all, arriving{at: resumed*rotunda.FrameDuration - time.Second, frame: i})
		case i >= resumed:
			all = append(all, arriving{at: at, next: true, frame: i})
		}
	}
	_, _, last := take(t, all, true, 1000)
	if at := int64(4294967000 + (resumed+49)*rotunda.FrameTicks); last.at != at {
		t.Errorf("the last packet is at %.2f s, want %.2f", float64(last.at-4294967000)/rotunda.ClockRate, float64(at-4294967000)/rotunda.ClockRate)
	}
}
