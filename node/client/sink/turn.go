package sink

import (
	"time"

	"rotunda"
	"rotunda/node/client/rtc"
	streams "rotunda/node/media/egress"
)

// turn joins the packets of one session after another into one stream. While two sessions are open it compares their packets (package
// edge, Seam). So a change loses nothing that either session brought and repeats nothing, whatever their delays are. If the old session
// ended before the new one was heard, the stream has a hole as long as the silence.
type turn struct {
	seam   streams.Seam
	latest rotunda.Epoch   // the newest session; they count from 1
	frames []rotunda.Frame // that the present packet makes due
	joined bool            // with it one session took another's place
	fresh  bool            // and had nothing in common with what was heard

	begun bool
	seq   uint64   // added to the seam's numbers
	at    uint32   // and to its times
	next  struct { // expected after the newest packet
		seq uint64
		at  int64
	}
	heard time.Time // when the newest came
}

func newTurn() *turn {
	u := &turn{}
	u.seam = streams.Seam{
		Pass:   func(f *rotunda.Frame) { u.frames = append(u.frames, *f) },
		Fresh:  func() { u.fresh = true },
		Joined: func() { u.joined = true },
	}
	return u
}

// Session is one of a listener's sessions. Ear.Follow makes it.
type Session struct {
	sender   SenderClock
	number   rotunda.Epoch
	counters unwrapper
	began    time.Time // when the sound of time 0 would have come with the least delay seen; zero: nothing has come
}

// staleMin is the least extra delay of a packet that the system kept while this machine stood still.
const staleMin = time.Second

// came returns when a packet came, or when it should have come if the system had kept it. It uses the wall clock, which goes on while a
// machine sleeps.
func (s *Session) came(arrival time.Time, at int64) time.Time {
	now := arrival.Round(0)
	began := now.Add(-ticksToDuration(at))
	if s.began.IsZero() || began.Before(s.began) {
		s.began = began
	}
	if began.Sub(s.began) > staleMin {
		return s.began.Add(ticksToDuration(at))
	}
	return now
}

// follow begins the first session, or one that is to take the present one's place.
func (u *turn) follow() *Session {
	u.latest++
	u.seam.Expect(u.latest)
	return &Session{number: u.latest}
}

// take takes a session's packet and calls play with the packets of the stream that it makes due. joined reports whether one session has
// just taken the other's place. speech says that the stream was not silent before: in silence packets are rare by design.
func (u *turn) take(s *Session, r rtc.Received, speech bool, play func(packet)) (joined bool) {
	seq, at := s.counters.unwrap(r.Sequence, r.Timestamp)
	came := s.came(r.Arrival, at)
	u.frames, u.joined = u.frames[:0], false
	u.seam.Frame(came, s.number, &rotunda.Frame{Seq: rotunda.Seq(seq), Timestamp: r.Timestamp, Origin: came.UnixMicro(), Payload: r.Payload})
	for _, f := range u.frames {
		play(u.place(came, f, speech))
	}
	return u.joined
}

// place numbers and times a packet in the stream.
func (u *turn) place(now time.Time, f rotunda.Frame, speech bool) packet {
	p := packet{payload: f.Payload, duration: durationOf(f.Payload)}
	switch {
	case !u.begun:
		u.begun, u.next.seq, u.next.at = true, uint64(f.Seq), int64(f.Timestamp)
	case u.fresh:
		silent := max(0, now.Sub(u.heard)-p.duration).Round(rotunda.FrameDuration)
		u.seq, u.at = u.next.seq-uint64(f.Seq), uint32(u.next.at+durationToTicks(silent))-f.Timestamp
	}
	u.fresh = false
	p.at = u.next.at + int64(int32(f.Timestamp+u.at-uint32(u.next.at)))
	if hole := ticksToDuration(p.at - u.next.at); u.joined && speech && hole > 0 {
		u.seq += uint64(hole / p.duration)
	}
	p.seq = uint64(f.Seq) + u.seq
	if p.seq >= u.next.seq {
		u.next.seq, u.next.at, u.heard = p.seq+1, p.at+durationToTicks(p.duration), now
	}
	return p
}
