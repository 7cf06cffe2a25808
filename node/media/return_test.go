package media

import (
	"bytes"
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
