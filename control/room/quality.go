package room

import (
	"cmp"
	"slices"
)

// Quality selects the bitrate of a room's audio.
type Quality string

// The values of Policy.Quality. The empty value means the operator's default.
const (
	Economy  Quality = "economy"
	Standard Quality = "standard"
	Studio   Quality = "studio"
)

// qualities lists the values from lowest to highest.
var qualities = []Quality{Economy, Standard, Studio}

// Above reports whether q is higher than other.
func (q Quality) Above(other Quality) bool {
	return slices.Index(qualities, q) > slices.Index(qualities, other)
}

// QualityLimits holds the operator's settings. The zero value means Standard, and no ceiling.
type QualityLimits struct{ Default, Max Quality }

// Ceiling returns the highest quality that a room can have.
func (l QualityLimits) Ceiling() Quality { return cmp.Or(l.Max, Studio) }

// Apply returns the quality of a room whose policy has q.
func (l QualityLimits) Apply(q Quality) Quality {
	if q = cmp.Or(q, l.Default, Standard); q.Above(l.Ceiling()) {
		return l.Ceiling()
	}
	return q
}

// Encoding holds the bitrates of a room, in bit/s. A zero field leaves the choice to the mixer or the sender.
type Encoding struct {
	Mix           int // of the program while it is encoded at the home
	ForwardMax    int // a speaker whose mean bitrate is higher is encoded again
	Speech, Music int // what speakers are asked to send
	Frames        int // the least number of frames in a listener's packet
}

// Encoding returns the bitrates of a room whose policy has q.
func (l QualityLimits) Encoding(q Quality) Encoding {
	switch q = l.Apply(q); {
	case q == Economy: // headers take 10 kbit/s at three frames per packet, so ForwardMax keeps a listener below 15 MB an hour
		return Encoding{Mix: 16_000, ForwardMax: 23_000, Speech: 16_000, Music: 16_000, Frames: 3}
	case q == Studio:
		return Encoding{Mix: 64_000, Speech: 64_000}
	case l.Ceiling() == Standard:
		return Encoding{ForwardMax: 64_000, Music: 48_000}
	}
	return Encoding{}
}
