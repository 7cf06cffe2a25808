package rooms

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/node/media/egress"
	"rotunda/node/rooms/desired"
)

const (
	// replacedMax is how long a speaker's old session is pulled while the new one is not heard.
	replacedMax = 2 * time.Second
	// overtakenMax is how long the old session is pulled after the new one is heard, for frames under way.
	overtakenMax = 300 * time.Millisecond
)

// pulls keeps subscriptions to a changing set of microphones. When a speaker moves to another session, it pulls both until the
// new one is heard, and joins them into one stream. Its owner serialises the calls.
type pulls struct {
	mesh   *cascade.Mesh
	ways   []cascade.Option // of each subscription
	logger *slog.Logger
	sink   func(now time.Time, p desired.Pull, f *rotunda.Frame) // receives the frames of speakers who are not muted, one at a time for each speaker
	tap    func(now time.Time, p *pulled, f *rotunda.Frame)      // receives every frame as it was sent, those of muted speakers too; nil: nobody does
	begin  func(desired.Pull)                                    // called for each speaker who is new or unmuted, before the first frame
	gone   func(desired.Pull)                                    // called for each speaker who is muted or no longer pulled, after the last frame
	have   map[rotunda.StreamID]*pulled
	old    []*pulled // being replaced by another session
}

// pulled is a subscription and its purpose.
type pulled struct {
	desired.Pull
	sub    *cascade.Subscription
	voice  *joined     // nil for the program
	over   *time.Timer // closes a replaced subscription
	closed atomic.Bool // set by over
}

func (p *pulled) close() {
	p.sub.Close()
	p.closed.Store(true)
}

// joined is one speaker's stream, across several sessions.
type joined struct {
	mu    sync.Mutex // guards what follows
	muted bool       // nothing passes, whatever the session
	now   time.Time  // when the frame came that is being passed
	seam  egress.Seam
	as    desired.Pull // the session to which the frames are attributed
	next  desired.Pull // the next session, if its frames do not continue the old ones
	old   *time.Timer  // timer of the subscription being replaced; nil: none is
}

func (ps *pulls) join(first desired.Pull) *joined {
	j := &joined{muted: first.Muted}
	ps.start(j, first)
	return j
}

// start makes j begin with a session as if nothing had been heard before.
func (ps *pulls) start(j *joined, first desired.Pull) {
	j.as, j.old = first, nil
	j.seam = egress.Seam{
		Pass: func(f *rotunda.Frame) { ps.sink(j.now, j.as, f) },
		Fresh: func() {
			j.as = j.next
			ps.begin(j.as)
		},
		Joined: func() {
			if j.old != nil {
				j.old.Reset(overtakenMax)
			}
		},
	}
	j.seam.Expect(first.Stream.Epoch)
	ps.begin(first)
}

func (j *joined) take(now time.Time, epoch rotunda.Epoch, f *rotunda.Frame) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.now = now; !j.muted {
		j.seam.Frame(now, epoch, f)
	}
}

// audible reports whether frames pass.
func (j *joined) audible() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return !j.muted
}

// expect announces the session that replaces old.
func (j *joined) expect(next desired.Pull, old *pulled) {
	old.over = time.AfterFunc(replacedMax, old.close)
	j.mu.Lock()
	defer j.mu.Unlock()
	j.next, j.old = next, old.over
	j.seam.Expect(next.Stream.Epoch)
}

// set makes want the set of microphones to pull. Subscriptions that stay are not touched.
func (ps *pulls) set(want []desired.Pull) {
	keep := map[rotunda.StreamID]*pulled{}
	for _, w := range want {
		p := ps.have[w.Stream]
		if p != nil && p.Origin == w.Origin && p.SSRC == w.SSRC {
			ps.mute(p, w.Muted)
			keep[w.Stream] = p
			continue
		}
		if p := ps.pull(w); p != nil {
			keep[w.Stream] = p
		}
	}
	stay := map[rotunda.SSRC]*joined{}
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
				ps.gone(p.Pull)
			}
		}
	}
	ps.have = keep
	ps.letGo(stay)
}

// pull subscribes to a microphone. If another session of the speaker is heard, the new one replaces it.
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
	voice, epoch := p.voice, w.Stream.Epoch // the closure stays within a cache line
	sub, err := ps.mesh.Subscribe(w.Stream, w.Origin, func(f *rotunda.Frame) {
		now := time.Now()
		if ps.tap != nil {
			ps.tap(now, p, f)
		}
		voice.take(now, epoch, f)
	}, ps.ways...)
	if err != nil {
		ps.logger.Error("a speaker cannot be pulled", "stream", w.Stream.String(), "origin", w.Origin, "error", err)
		return nil
	}
	p.sub = sub
	return p
}

// letGo closes the old sessions of speakers who are no longer pulled, and forgets the closed ones.
func (ps *pulls) letGo(stay map[rotunda.SSRC]*joined) {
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

// mute lets a speaker's frames pass or not. After a mute nothing passes that arrived earlier, and a session being replaced
// ends.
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
	ps.gone(p.Pull)
	for _, q := range ps.old {
		if q.voice == j {
			q.over.Stop()
			q.close()
		}
	}
}
