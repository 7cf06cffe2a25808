// Package uplink decides how much a node may send to its listeners.
//
// A full uplink shows as loss on most client networks at once (RFC 8382). A Controller then estimates the capacity from the
// listeners' reports, and restricts as many listeners as necessary to stay below it. It keeps the restriction only if sending less
// reduces the loss (RFC 8083), and lifts it gradually.
//
// The package is pure. Its types are not safe for concurrent use.
package uplink

// Step is how far one listener is restricted. Each step includes the earlier ones.
type Step int

// The steps, in the order in which a node takes them.
const (
	Unrestricted Step = iota
	NoRedundancy
	Merged
	LowBitrate
)

// costs is the approximate traffic at each step, relative to single frames of standard quality. A Controller corrects the error,
// because it measures the real traffic.
var costs = [...]float64{Unrestricted: 1.2, NoRedundancy: 1, Merged: .7, LowBitrate: .36}

// Restriction is the mean step of all listeners. At 1.25, a quarter of them are at Merged, and the others at NoRedundancy.
type Restriction float64

// For returns the step of a listener. key is a random number in [0, 1) that stays the same for that listener.
func (r Restriction) For(key float64) Step { return min(Step(float64(r)+key), LowBitrate) }

// Reaches reports whether any listener is at a step.
func (r Restriction) Reaches(s Step) bool { return r > Restriction(s-1) }

func (r Restriction) cost() float64 {
	s := min(Step(r), LowBitrate-1)
	return costs[s] + (costs[s+1]-costs[s])*(float64(r)-float64(s))
}

// restrictionFor returns the least restriction whose cost is at most the given one, or the greatest if there is none.
func restrictionFor(cost float64) Restriction {
	for s := range LowBitrate {
		if cost >= costs[s+1] {
			return Restriction(float64(s) + max(costs[s]-cost, 0)/(costs[s]-costs[s+1]))
		}
	}
	return Restriction(LowBitrate)
}
