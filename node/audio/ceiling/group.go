package ceiling

import (
	"slices"
	"sync"
	"time"

	"rotunda"
)

// A Group holds the recent loudness of a room's speakers. The zero value is ready to use. It is safe for concurrent use.
type Group struct {
	mu     sync.Mutex
	voices []voice
}

// voice is a speaker's part of the sum.
type voice struct {
	ssrc     rotunda.SSRC
	language string
	out      history  // of the frames that were played
	played   energies // the sums of out
	limited  bool
	heard    time.Time
}

// within reports whether v was heard in the given number of frames before now.
func (v *voice) within(now time.Time, frames int64) bool {
	return now.Sub(v.heard) < time.Duration(frames)*rotunda.FrameDuration
}

// NewLimiter returns a limiter for one stream of a speaker. Speakers of one language count towards each other's sum. The floor, whose
// language is empty, also counts towards an interpreter's, because it plays at full volume until the interpreter starts.
func (g *Group) NewLimiter(ssrc rotunda.SSRC, language string) *Limiter {
	return &Limiter{group: g, ssrc: ssrc, language: language}
}

// others returns the energies of the speakers who are heard together with v, and how many of those in its language are limited.
func (g *Group) others(v *voice) (played energies, limited int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for i := range g.voices {
		o := &g.voices[i]
		if o.ssrc == v.ssrc || o.language != v.language && o.language != "" {
			continue
		}
		for w, frames := range windows {
			if o.within(v.heard, frames) {
				played[w] += o.played[w]
			}
		}
		if o.limited && o.language == v.language && o.within(v.heard, momentary) {
			limited++
		}
	}
	return played, limited
}

// earlier returns the history of the previous stream of v's speaker, so that reconnecting does not empty the windows.
func (g *Group) earlier(v *voice) (h history) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for i := range g.voices {
		if o := &g.voices[i]; o.ssrc == v.ssrc {
			h = o.out
			h.advance(max(0, int64(v.heard.Sub(o.heard)/rotunda.FrameDuration)-1))
		}
	}
	return h
}

// update stores a speaker's part. A new speaker evicts those who have stopped.
func (g *Group) update(v *voice) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for i := range g.voices {
		if g.voices[i].ssrc == v.ssrc {
			g.voices[i] = *v
			return
		}
	}
	g.voices = append(slices.DeleteFunc(g.voices, func(o voice) bool { return !o.within(v.heard, shortTerm) }), *v)
}
