package media

import (
	"testing"
	"time"

	"rotunda/internal/clocktest"
	"rotunda/node/media/ingest"
	"rotunda/node/media/srtp"
)

// After a step of the time of day, a healthy session continues, and a silent one still times out.
func TestClockStep(t *testing.T) {
	for _, step := range []time.Duration{time.Minute, -time.Minute, 2 * time.Hour, -2 * time.Hour} {
		s, w := still(t, nil, 1)
		r := s.Room()
		e := join(t, s, w, r, offered(), srtp.GCM)
		s.work()
		now := time.Now()
		s.shards[0].lose(now.Add(-time.Hour))
		e.n.markHeard(now)
		now = clocktest.Stepped(now, step)
		s.sweep(now)
		if e.n.ended.Load() || e.n.paused(now, pausedAfter) || now.Sub(e.n.LastHeard()) != 0 {
			t.Errorf("step %v: a healthy session counts as silent", step)
		}
		if s.losesItself(now) {
			t.Errorf("step %v: a loss of an hour ago counts as recent", step)
		}
		s.sweep(now.Add(goneAfter + time.Second))
		if s.work(); !e.n.TimedOut() {
			t.Errorf("step %v: a silent session does not time out", step)
		}
	}
}

func TestSpeakerIsNotRevivedAfterALongStop(t *testing.T) {
	s, _ := still(t, nil, 1)
	n, now := &Session{server: s, mic: &microphone{}}, time.Now()
	n.markHeard(now)
	n.up.Store(true)
	if now = now.Add(ingest.LateMax); !n.markHeard(now) {
		t.Error("a packet that keeps its time of speech is refused")
	}
	if now = now.Add(ingest.LateMax + time.Second); n.markHeard(now) || !n.paused(now, missedAfter) {
		t.Error("a stale packet has revived the session")
	}
}
