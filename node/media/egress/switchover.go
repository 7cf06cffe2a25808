package egress

import (
	"bytes"
	"math"
	"time"

	"rotunda"
)

const (
	// switchoverWait is how long a new session's frames are compared with the old one's before they are placed by their times.
	switchoverWait = 250 * time.Millisecond
	// switchoverHeld bounds the frames of a new session that wait meanwhile, and those of the old one that they are compared with: 320 ms.
	switchoverHeld = 16
	// switchoverStall is how long an old session may bring nothing while the new one waits for it.
	switchoverStall = 3 * rotunda.FrameDuration
	// clocksMax is by how much two origins' clocks may seem to differ; beyond it the times of arrival are gone by.
	clocksMax = 250 * time.Millisecond
	// speakingMin is how long a packet is that is worth comparing, in bytes: those of silence are all alike.
	speakingMin = 8
)

// Switchover lets the frames of one speaker's sessions, one after another, count as one stream. Somebody who changes over to another
// node sends to both for a while: the old session's frames are passed on until the new one's are known to go on where they
// end. A sender that gives both sessions the same packets is matched by them, frame for frame. Others are matched by when the
// sound entered the mesh, to within half a frame. Nothing is passed twice, and frames of the old session that overlap the new
// one's are dropped.
//
// It is pure and not safe for concurrent use. Frame allocates nothing while one session is heard.
type Switchover struct {
	// Pass gets each frame of the one stream, and must not change it; Fresh is called before the first frame of a session that
	// cannot be joined to what was heard before; Joined before the first frame of any session that takes another's place. They must
	// not call back. Joined may be nil.
	Pass   rotunda.FrameWriter
	Fresh  func()
	Joined func()
	// ByTime, if not nil, is called before the first frame of a session that is placed by its time, because it has no packets in
	// common with the old one. Its sequence number follows without a gap, so only its timestamp shows what was lost.
	ByTime func()
	// Planned means that the old session is known to continue, as in a drain. The new session then waits for its delayed
	// frames for up to switchoverWait, instead of assuming after switchoverStall that it has ended.
	Planned bool

	cur, old source
	from     rotunda.Seq // the first number of cur since it took old's place
	any      bool
	newest   mark // of what was passed, numbered as it was passed
	step     uint32
	resume   resumption

	next  rotunda.Epoch // expected; 0: none
	since time.Time     // when its first frame came; zero: none has
	wait  []sample      // its frames
	past  []sample      // of cur since next was expected, numbered as they were passed

	out rotunda.Frame // the renumbered frame, kept here to avoid an allocation
}

// source is one session and what is added to the numbers of its frames.
type source struct {
	epoch rotunda.Epoch
	seq   rotunda.Seq
	ts    uint32
}

// mark is one frame without its payload.
type mark struct {
	seq    rotunda.Seq
	ts     uint32
	origin int64
	at     time.Time
}

type sample struct {
	mark
	level, loudness, recent uint8
	payload                 []byte
}

// Expect says that the session of that epoch is to take the place of the present one. Where there is none, it is the first.
func (s *Switchover) Expect(epoch rotunda.Epoch) {
	switch {
	case s.cur.epoch == 0:
		s.cur.epoch = epoch
	case epoch > s.cur.epoch && epoch > s.next:
		s.next, s.since, s.wait, s.past = epoch, time.Time{}, nil, nil
	}
}

// Frame takes a frame of the session of that epoch, which arrived now.
func (s *Switchover) Frame(now time.Time, epoch rotunda.Epoch, f *rotunda.Frame) {
	switch {
	case epoch == s.cur.epoch:
		if f = s.unplayed(f); f == nil {
			return
		}
		s.pass(now, f)
		if s.next != 0 && f.Seq+s.cur.seq == s.newest.seq { // late frames are not compared
			s.past = keep(s.past, sample{mark: s.newest, payload: bytes.Clone(f.Payload)})
			s.join(now)
		}
	case epoch == s.next:
		if s.since.IsZero() {
			s.since = now
		}
		s.wait = keep(s.wait, sample{mark{f.Seq, f.Timestamp, f.Origin, now}, f.Level, f.Loudness, f.Recent, bytes.Clone(f.Payload)})
		s.join(now)
	case epoch == s.old.epoch && s.before(f, s.old): // overtaken
		s.emit(f, s.old)
	}
}

// before reports whether a frame belongs before the first one of the present session.
func (s *Switchover) before(f *rotunda.Frame, by source) bool { return int64(f.Seq+by.seq-s.from) < 0 }

// keep appends to a list of switchoverHeld at most: the oldest goes.
func keep(list []sample, h sample) []sample {
	if len(list) == switchoverHeld {
		list = append(list[:0], list[1:]...)
	}
	return append(list, h)
}

// emit passes a frame on as one of the stream.
func (s *Switchover) emit(f *rotunda.Frame, by source) {
	if by.seq != 0 || by.ts != 0 {
		s.out = *f
		s.out.Seq += by.seq
		s.out.Timestamp += by.ts
		f = &s.out
	}
	s.Pass.WriteFrame(f)
}

// pass emits a frame of the present session.
func (s *Switchover) pass(now time.Time, f *rotunda.Frame) {
	m := mark{f.Seq + s.cur.seq, f.Timestamp + s.cur.ts, f.Origin, now}
	if !s.any || m.seq > s.newest.seq {
		if step := m.ts - s.newest.ts; s.any && m.seq == s.newest.seq+1 && step <= MergeMax*rotunda.FrameTicks && step%rotunda.FrameTicks == 0 {
			s.step = step
		}
		s.newest, s.any = m, true
	}
	s.emit(f, s.cur)
}

// join lets the next session take the place of the present one, if that can be done now.
func (s *Switchover) join(now time.Time) {
	if len(s.wait) == 0 {
		return
	}
	quiet := now.Sub(s.newest.at)
	if !s.any || quiet > QuietMax {
		s.begin(now)
		return
	}
	if by, ok := s.matched(s.wait, s.past); ok {
		s.turn(now, by, 0, resumption{})
		return
	}
	merged := s.hasMerged()
	if merged {
		if by, ok := s.matched(perFrame(s.wait), perFrame(s.past)); ok {
			s.cutOver(now, by.ts, false)
			return
		}
	}
	continues := quiet < switchoverStall || s.Planned && quiet < switchoverWait
	if now.Sub(s.since) < switchoverWait && continues {
		return
	}
	shift, end := s.byTime(), s.end()
	for i, h := range s.wait {
		late := int32(h.ts + shift - end) // behind where the present session's next frame would be
		switch {
		case late < -rotunda.FrameTicks/2 && (merged || s.Planned): // the old session may stay ahead for as long as it lasts
			s.cutOver(now, shift, true)
			return
		case late < -rotunda.FrameTicks/2: // it has been said
			continue
		case late > rotunda.FrameTicks/2 && i == 0 && continues && len(s.wait) < switchoverHeld:
			return // the old session has what comes before
		case late <= rotunda.FrameTicks/2:
			shift -= uint32(late)
		}
		if s.ByTime != nil {
			s.ByTime()
		}
		s.turn(now, source{s.next, s.newest.seq + 1 - h.seq, shift}, i, resumption{})
		return
	}
}

// begin starts with the next session as if nothing had been heard.
func (s *Switchover) begin(now time.Time) {
	s.Fresh()
	s.any = false
	s.turn(now, source{epoch: s.next}, 0, resumption{})
	s.old, s.from = source{}, 0
}

// turn goes over to the next session, from the i-th of the frames that wait. Those that were passed already are left out.
func (s *Switchover) turn(now time.Time, to source, i int, how resumption) {
	wait := s.wait[i:]
	how.pending, how.at = s.any, s.end()
	s.resume = how
	s.old, s.cur = s.cur, to
	s.next, s.since, s.wait, s.past = 0, time.Time{}, nil, nil
	s.from = wait[0].seq + to.seq
	if s.any {
		s.from = max(s.from, s.newest.seq+1)
	}
	if s.Joined != nil {
		s.Joined()
	}
	for _, h := range wait {
		held := rotunda.Frame{Seq: h.seq, Timestamp: h.ts, Origin: h.origin, Level: h.level, Loudness: h.loudness, Recent: h.recent, Payload: h.payload}
		if f := s.unplayed(&held); f != nil {
			s.pass(now, f)
		}
	}
}

// matched finds two packets in a row that both sessions have had, and what the new one's numbers are to be moved by. A steady
// sound may have the same packets again and again: of several places the one that fits the times best counts, unless the next one after
// all that was heard would fit better.
func (s *Switchover) matched(wait, past []sample) (by source, ok bool) {
	best, again := int32(0), int32(math.MaxInt32) // off the times; from there to the nearest other place
	shift := s.byTime()
	for i := 1; i < len(wait); i++ {
		b, a := wait[i], wait[i-1]
		if b.seq != a.seq+1 || len(a.payload) < speakingMin || bytes.Equal(a.payload, b.payload) {
			continue
		}
		for j := 1; j < len(past); j++ {
			y, x := past[j], past[j-1]
			if y.seq != x.seq+1 || y.ts-x.ts != b.ts-a.ts || !bytes.Equal(y.payload, b.payload) || !bytes.Equal(x.payload, a.payload) {
				continue
			}
			off := int32(y.ts - b.ts - shift)
			if ok && off != best {
				again = min(again, distance(off, best))
			}
			if !ok || distance(off, 0) < distance(best, 0) {
				by, best, ok = source{s.next, y.seq - b.seq, y.ts - b.ts}, off, true
			}
		}
	}
	return by, ok && distance(best, 0) <= again/2
}

func distance(a, b int32) int32 { return max(a-b, b-a) }

// byTime is what makes the new session's timestamps the stream's, by when the sound entered the mesh, or where the two
// origins' clocks differ by too much, by when it arrived here. Of each session the quickest frame counts.
func (s *Switchover) byTime() uint32 {
	olds := s.past
	if len(olds) == 0 {
		olds = []sample{{mark: s.newest}}
	}
	o, n := olds[len(olds)-1].ts, s.wait[0].ts
	entered := quickest(s.wait, n, entering) - quickest(olds, o, entering)
	arriving := func(m mark) time.Duration { return m.at.Sub(s.wait[0].at) }
	arrived := quickest(s.wait, n, arriving) - quickest(olds, o, arriving)
	if d := entered - arrived; d > clocksMax || d < -clocksMax {
		entered = arrived
	}
	return o + uint32(int32(rotunda.TicksIn(entered))) - n
}

func entering(m mark) time.Duration { return time.Duration(m.origin) * time.Microsecond }

// quickest is when the sound of the timestamp ts came at the earliest.
func quickest(list []sample, ts uint32, when func(mark) time.Duration) (least time.Duration) {
	for i, h := range list {
		at := when(h.mark) - rotunda.DurationOf(int32(h.ts-ts))
		if i == 0 || at < least {
			least = at
		}
	}
	return least
}
