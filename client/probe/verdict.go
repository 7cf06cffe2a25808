package probe

import (
	"fmt"
	"slices"
	"time"

	"rotunda/client/api"
)

// Report is the outcome of one round.
type Report struct {
	Speaker api.Edge // where the probe spoke
	Err     error    // why the probe could not speak; Regions is then empty
	Regions []Result // sorted by region
}

// Result is the outcome of listening in one region.
type Result struct {
	Region, Node string
	Join, Delay  time.Duration // valid if Err is nil
	Err          error         // nil: the tone was heard

	fault fault
}

// fault classifies a listener's failure.
type fault int

const (
	// inconclusive failures may be the speaker's fault: the node refused the session, or delivered no tone.
	inconclusive fault = iota
	// unreachable means that no node of the region answered over HTTP.
	unreachable
	// noMedia means that the node accepted the session, but the media connection failed.
	noMedia
)

// attemptsMax is how many speaker nodes a round tries.
const attemptsMax = 3

// count returns how many regions heard the tone, and how many failed in a way that the speaker may have caused.
func (r Report) count() (heard, doubtful int) {
	for _, result := range r.Regions {
		if result.Err == nil {
			heard++
		} else if result.fault == inconclusive {
			doubtful++
		}
	}
	return heard, doubtful
}

// convincing reports whether an attempt needs no second opinion from another speaker node. If a speaker is cut off from
// the mesh, only the regions on its own side hear it, and the others must not be blamed.
func (r Report) convincing() bool {
	heard, doubtful := r.count()
	return r.Err == nil && heard > doubtful
}

// newlyDoubtful reports whether a region that did not fail in the previous report now has an inconclusive failure.
func (r Report) newlyDoubtful(previous Report) bool {
	return slices.ContainsFunc(r.Regions, func(now Result) bool {
		failedBefore := func(before Result) bool { return before.Region == now.Region && before.Err != nil }
		return now.Err != nil && now.fault == inconclusive && !slices.ContainsFunc(previous.Regions, failedBefore)
	})
}

// verdict returns the report of a round with the given attempts, of which there is at least one. It uses the attempt
// that most regions heard. If the tone never left the speaker's region, the probe cannot tell which side is broken,
// and reports a failure of the speaker.
func verdict(attempts []Report) Report {
	best := attempts[0]
	for _, a := range attempts[1:] {
		heard, _ := a.count()
		if most, _ := best.count(); a.convincing() || a.Err == nil && (best.Err != nil || heard > most) {
			best = a
		}
	}
	crossed := slices.ContainsFunc(best.Regions, func(r Result) bool { return r.Err == nil && r.Region != best.Speaker.Region })
	if best.Err != nil || best.convincing() || crossed {
		return best
	}
	who := "no other region"
	if heard, _ := best.count(); heard == 0 {
		who = "no region"
	}
	failed := best.Regions[slices.IndexFunc(best.Regions, func(r Result) bool { return r.Err != nil })]
	return Report{Speaker: best.Speaker, Err: fmt.Errorf("%s heard the tone from %s (%s: %w)", who, best.Speaker.Node, failed.Region, failed.Err)}
}

// nextSpeaker chooses among the candidates the node for the next attempt. It prefers a region that has not been tried,
// and then one that did not hear the earlier attempts, because that region is on the other side of a partition.
func nextSpeaker(candidates []api.Edge, attempts []Report) (next api.Edge, ok bool) {
	lowest := 0
	for _, c := range candidates {
		if slices.ContainsFunc(attempts, func(a Report) bool { return a.Speaker.URL == c.URL }) {
			continue
		}
		penalty := 0
		for _, a := range attempts {
			if a.Speaker.Region == c.Region {
				penalty += 2 * attemptsMax
			}
			if slices.ContainsFunc(a.Regions, func(r Result) bool { return r.Region == c.Region && (r.Err == nil || r.fault != inconclusive) }) {
				penalty++
			}
		}
		if !ok || penalty < lowest {
			next, lowest, ok = c, penalty, true
		}
	}
	return next, ok
}
