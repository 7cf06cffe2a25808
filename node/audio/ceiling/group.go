package ceiling

import (
	"slices"
	"sync"
	"time"

	"rotunda"
)

const (
	// audibleFor is how long a speaker's last frame counts towards the sum.
	audibleFor = windowFrames * rotunda.FrameDuration
	// reportFor is how long a speaker is reported after being too loud.
	reportFor = 3 * time.Second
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
	power    float64 // over the window
	limited  bool
	heard    time.Time
	exceeded time.Time // when the speaker was last too loud
}

// NewLimiter returns a limiter for one stream of a speaker. Only speakers of the same language count towards each other's sum.
func (g *Group) NewLimiter(ssrc rotunda.SSRC, language string) *Limiter {
	return &Limiter{group: g, voice: voice{ssrc: ssrc, language: language}}
}

// Limited returns the speakers who have been too loud in the last 3 s.
func (g *Group) Limited(now time.Time) (speakers []rotunda.SSRC) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, v := range g.voices {
		if now.Sub(v.exceeded) < reportFor {
			speakers = append(speakers, v.ssrc)
		}
	}
	return speakers
}

// others returns the total power of the speakers who are heard together with v, and how many of them are limited.
func (g *Group) others(v *voice) (power float64, limited int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for i := range g.voices {
		if o := &g.voices[i]; o.ssrc != v.ssrc && o.language == v.language && v.heard.Sub(o.heard) < audibleFor {
			if power += o.power; o.limited {
				limited++
			}
		}
	}
	return power, limited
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
	g.voices = append(slices.DeleteFunc(g.voices, func(o voice) bool { return v.heard.Sub(o.heard) >= reportFor }), *v)
}
