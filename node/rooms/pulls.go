package rooms

import (
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/node/audio/ceiling"
	"rotunda/node/media/egress"
	"rotunda/node/rooms/desired"
)

const (
	// replacedMax is how long a speaker's old session is pulled while no frame of the new one arrives.
	replacedMax = 2 * time.Second
	// overtakenMax is how long the old session is pulled after the new one's first frame, for frames in flight.
	overtakenMax = 300 * time.Millisecond
)

// pulls keeps subscriptions to a changing set of microphones. When a speaker moves to another session, it pulls both
// until the new one delivers frames, and joins them into one stream. It also applies the loudness ceiling. Its owner serializes the calls.
type pulls struct {
	mesh    *cascade.Mesh
	options []cascade.Option // options of each subscription
	logger  *slog.Logger
	sink    speakerSink
	have    map[rotunda.StreamID]*pulled
	old     []*pulled     // being replaced by another session
	ceiling ceiling.Group // safe for concurrent use
}

// setSpare sets whether a full link may drop the current speakers' streams before any room.
func (ps *pulls) setSpare(spare bool) {
	for _, p := range ps.have {
		p.sub.SetSpare(spare)
	}
}

// speakerSink receives the speakers that a pulls subscribes to.
type speakerSink interface {
	// add is called for each speaker who is new or unmuted, before the first frame.
	add(desired.Pull)
	// remove is called for each speaker who is muted or no longer pulled, after the last frame.
	remove(desired.Pull)
	// frame receives the frames of speakers who are not muted, one at a time for each speaker.
	frame(now time.Time, p *desired.Pull, f *rotunda.Frame)
	// recordFrame receives every frame as it was sent, even of muted speakers, and those that are too late to be played.
	recordFrame(now time.Time, p *pulled, f *rotunda.Frame)
}

// pulled is a subscription and its purpose.
type pulled struct {
	desired.Pull
	sub    *cascade.Subscription
	voice  *speakerStream // nil for the program
	over   *time.Timer    // closes a replaced subscription
	closed atomic.Bool    // set by over
}

func (p *pulled) close() {
	p.sub.Close()
	p.closed.Store(true)
}

// speakerStream is one speaker's stream, across several sessions.
type speakerStream struct {
	sink speakerSink

	mu      sync.Mutex   // guards what follows
	muted   bool         // drop the frames of all sessions
	now     time.Time    // arrival time of the current frame
	as      desired.Pull // the session to which the frames are attributed
	seam    egress.Switchover
	limiter *ceiling.Limiter // of the joined stream
	next    desired.Pull     // the next session, if its frames do not continue the old ones
	old     *time.Timer      // timer of the subscription being replaced, or nil
}

func (ps *pulls) join(first desired.Pull) *speakerStream {
	j := &speakerStream{sink: ps.sink, muted: first.Muted}
	ps.start(j, first)
	return j
}

// start resets j to begin with the given session.
func (ps *pulls) start(j *speakerStream, first desired.Pull) {
	j.as, j.old, j.limiter = first, nil, ps.ceiling.NewLimiter(first.SSRC, first.Language)
	j.seam = egress.Switchover{
		Pass: j,
		Fresh: func() {
			j.as, j.limiter = j.next, ps.ceiling.NewLimiter(first.SSRC, first.Language)
			ps.sink.add(j.as)
		},
		Joined: func() {
			if j.limiter.Splice(); j.old != nil {
				j.old.Reset(overtakenMax)
			}
		},
	}
	j.seam.Expect(first.Stream.Epoch)
	ps.sink.add(first)
}

func (j *speakerStream) take(now time.Time, epoch rotunda.Epoch, f *rotunda.Frame) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.now = now; !j.muted {
		j.seam.Frame(now, epoch, f)
	}
}

// WriteFrame receives the joined stream from j.seam. The caller holds j.mu.
func (j *speakerStream) WriteFrame(f *rotunda.Frame) {
	if f = j.limiter.Limit(j.now, f); f != nil {
		j.sink.frame(j.now, &j.as, f)
	}
}

// audible reports whether frames pass.
func (j *speakerStream) audible() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return !j.muted
}

// expect announces the session that replaces old.
func (j *speakerStream) expect(next desired.Pull, old *pulled) {
	old.over = time.AfterFunc(replacedMax, old.close)
	j.mu.Lock()
	defer j.mu.Unlock()
	j.next, j.old = next, old.over
	j.seam.Expect(next.Stream.Epoch)
}

// set makes want the set of microphones to pull. Subscriptions that stay are not touched.
func (ps *pulls) set(want []desired.Pull) {
	ps.dropReassigned(want)
	keep := map[rotunda.StreamID]*pulled{}
	for _, w := range want {
		p := ps.have[w.Stream]
		if p != nil && p.Origin == w.Origin && p.SSRC == w.SSRC && p.Session == w.Session {
			ps.mute(p, w.Muted)
			keep[w.Stream] = p
			continue
		}
		if p := ps.pull(w); p != nil {
			keep[w.Stream] = p
		}
	}
	stay := map[rotunda.SSRC]*speakerStream{}
	for _, p := range keep {
		stay[p.SSRC] = p.voice
	}
	for stream, p := range ps.have {
		switch {
		case keep[stream] == p:
		case stay[p.SSRC] == p.voice:
			ps.old = append(ps.old, p)
		default:
			p.sub.Close()
			if stay[p.SSRC] == nil {
				ps.sink.remove(p.Pull)
			}
		}
	}
	ps.have = keep
	ps.pruneOld(stay)
}

// dropReassigned unsubscribes from the speakers who have moved to another channel, or between a channel and the floor.
// set then treats them as new speakers.
func (ps *pulls) dropReassigned(want []desired.Pull) {
	for stream, p := range ps.have {
		if slices.ContainsFunc(want, func(w desired.Pull) bool { return w.SSRC == p.SSRC && w.Language != p.Language }) {
			ps.mute(p, true)
			p.sub.Close()
			delete(ps.have, stream)
		}
	}
}

// pull subscribes to a microphone. If the speaker has an older audible session, the new one replaces it.
func (ps *pulls) pull(w desired.Pull) *pulled {
	p := &pulled{Pull: w}
	var before *pulled
	for _, q := range ps.have {
		if q.SSRC == w.SSRC && q.Stream.Epoch < w.Stream.Epoch && !w.Muted && q.voice.audible() {
			before = q
		}
	}
	if before != nil {
		p.voice = before.voice
		p.voice.expect(w, before)
	} else {
		p.voice = ps.join(w)
	}
	sink, voice, epoch := ps.sink, p.voice, w.Stream.Epoch // the closure stays within a cache line
	sub, err := ps.mesh.Subscribe(w.Stream, w.Origin, func(f *rotunda.Frame) {
		now := time.Now()
		if sink.recordFrame(now, p, f); !f.TooLate {
			voice.take(now, epoch, f)
		}
	}, ps.options...)
	if err != nil {
		ps.logger.Error("cannot subscribe to a speaker's stream", "stream", w.Stream.String(), "origin", w.Origin, "error", err)
		return nil
	}
	p.sub = sub
	return p
}

// replacing reports whether an old session is still pulled.
func (ps *pulls) replacing() bool {
	return slices.ContainsFunc(ps.old, func(p *pulled) bool { return !p.closed.Load() })
}

// pruneOld closes the old sessions of speakers who are no longer pulled, and forgets the closed ones.
func (ps *pulls) pruneOld(stay map[rotunda.SSRC]*speakerStream) {
	var old []*pulled
	for _, p := range ps.old {
		switch {
		case stay[p.SSRC] != p.voice:
			p.over.Stop()
			p.sub.Close()
		case !p.closed.Load():
			old = append(old, p)
		}
	}
	ps.old = old
}

// mute blocks or unblocks a speaker's frames. Muting also discards buffered frames and ends a session that is being
// replaced.
func (ps *pulls) mute(p *pulled, muted bool) {
	j := p.voice
	j.mu.Lock()
	was := j.muted
	j.muted = muted
	if was && !muted {
		ps.start(j, p.Pull)
	}
	j.mu.Unlock()
	if was || !muted {
		return
	}
	ps.sink.remove(p.Pull)
	for _, q := range ps.old {
		if q.voice == j {
			q.over.Stop()
			q.close()
		}
	}
}
