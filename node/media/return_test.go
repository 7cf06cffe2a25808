package media

import (
	"bytes"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/node/media/rtp"
	"rotunda/node/media/srtp"
)

// The only speaker of a room receives nothing on stage, while the program's sequence numbers advance.
func TestProgramResumesAfterALongSpeech(t *testing.T) {
	for _, frames := range []int{50, 1<<15 - 1, 1 << 15, 45_000, 1 << 16, 10_000_000} {
		synctest.Test(t, func(t *testing.T) {
			s, w := still(t, nil, 1)
			r := s.Room()
			e := join(t, s, w, r, offered(), srtp.GCM)
			s.work()
			r.Program(time.Now(), speech(100))
			s.work()
			e.got()
			e.n.Hear(false)
			e.n.shard.order(order{kind: orderAgain, session: e.n, missing: rtp.Missing{Sequence: 100}})
			s.work()
			e.got()
			e.n.Hear(true)
			s.work()
			want := speech(100 + frames)
			r.Program(time.Now(), want)
			s.work()
			if got := e.got(); len(got) != 1 || got[0].seq != 101 || got[0].ts != want.Timestamp || !bytes.Equal(got[0].payload, want.Payload) {
				t.Errorf("after %d frames on stage: got %+v, want the next frame as packet 101", frames, got)
			}
		})
	}
}

// Frame 101 never arrives, so its sequence number is unused when the track changes its source. A late frame must not take that number.
func TestLateFrameFromBeforeAChangeOfSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, w := still(t, nil, 1)
		r := s.Room()
		e := join(t, s, w, r, offered(), srtp.GCM)
		s.work()
		play := func(frames ...int) (sent []uint16) {
			for _, n := range frames {
				r.Program(time.Now(), speech(n))
				s.work()
			}
			for _, p := range e.got() {
				sent = append(sent, p.seq)
			}
			return sent
		}
		play(100, 102)
		for _, hears := range []bool{false, true} {
			e.n.Hear(hears)
			s.work()
		}
		if got, want := play(200, 202, 198, 201, 195), []uint16{103, 105, 104}; !slices.Equal(got, want) {
			t.Errorf("sent the packets %v, want %v", got, want)
		}
	})
}

// Sequence numbers wrap every 22 minutes.
func TestPacketsAreResentThroughoutALongSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, w := still(t, nil, 1)
		r := s.Room()
		e := join(t, s, w, r, offered(), srtp.GCM)
		s.work()
		for n, step := 100, 1000; n < 300_000; n, step = n+step, step+1000 {
			r.Program(time.Now(), speech(n))
			s.work()
			sent := e.got()
			e.n.shard.order(order{kind: orderAgain, session: e.n, missing: rtp.Missing{Sequence: uint16(n)}})
			s.work()
			if got := w.take(e.at); len(got) != 1 || !bytes.Equal(got[0], sent[0].encrypted) {
				t.Fatalf("packet %d was resent %d times, want one identical copy", n, len(got))
			}
		}
	})
}
