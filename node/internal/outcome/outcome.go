// Package outcome judges a node by what its users experience: whether joins succeed, mutes take effect and audio arrives.
//
// One client's bad network or misbehavior never makes a node unhealthy. A Recorder is safe for concurrent use, and a nil one
// records nothing.
package outcome

import (
	"fmt"
	"maps"
	"sync"
	"time"
)

const (
	// window is the length of the sliding window.
	window = 30 * time.Second
	// At least failuresMin attempts, addresses or rooms must fail. Failed attempts must span seriesMin, so that one failover does not count.
	failuresMin, seriesMin = 3, 5 * time.Second
	// joinMax and enforcementMax are the times after which a join and a mute have failed.
	joinMax, enforcementMax = 5 * time.Second, 2 * time.Second
	// sustainedMin is the time without audio or without the log after which a node is unhealthy.
	sustainedMin = 10 * time.Second
	// addressesMax limits the remembered addresses of clients that could not connect.
	addressesMax = 64
)

// Recorder collects the outcomes of one node. The zero value is ready to use.
type Recorder struct {
	mu           sync.Mutex // guards the rest
	joins, mutes series
	opening      map[*time.Time]bool  // the start of each join in progress
	unconnected  map[string]time.Time // by client address, since the last successful join
	noAudio      sustained
	noLog        sustained
}

func (r *Recorder) record(update func(now time.Time)) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.opening == nil {
		r.opening, r.unconnected = map[*time.Time]bool{}, map[string]time.Time{}
	}
	update(time.Now())
}

// Opening records that the node has begun to open a session. The caller must call answered, passing true if the node caused
// a failure. A join also counts as failed once it has taken joinMax.
func (r *Recorder) Opening() (answered func(failed bool)) {
	began := new(time.Now())
	r.record(func(time.Time) { r.opening[began] = true })
	return func(failed bool) {
		r.record(func(now time.Time) {
			if failed && r.opening[began] {
				r.joins.add(now, true)
			}
			delete(r.opening, began)
		})
	}
}

// Connected records a successful join.
func (r *Recorder) Connected() {
	r.record(func(now time.Time) {
		r.joins.add(now, false)
		clear(r.unconnected)
	})
}

// NeverConnected records that the client at address was given a session, but did not connect to it.
func (r *Recorder) NeverConnected(address string) {
	r.record(func(now time.Time) {
		if len(r.unconnected) < addressesMax {
			r.unconnected[address] = now
		}
	})
}

// Enforced records the time from a mute or a removal to the speaker's last packet.
func (r *Recorder) Enforced(after time.Duration) {
	r.record(func(now time.Time) { r.mutes.add(now, after > enforcementMax) })
}

// Audio describes what the listeners of a node's live rooms receive.
type Audio struct {
	Listeners int
	// Silent listeners receive nothing. Orphaned counts those among them whose room's home has failed.
	Silent, Orphaned int
	// Choppy listeners miss a tenth of their audio or more. They are in ChoppyRooms rooms.
	Choppy, ChoppyRooms int
}

// failing reports whether the node is at fault for the missing audio of most listeners. Gaps in only a few rooms may come from their speakers.
func (a Audio) failing() bool {
	harmed := a.Silent - a.Orphaned
	if a.ChoppyRooms >= failuresMin {
		harmed += a.Choppy
	}
	return 2*harmed > a.Listeners
}

// Verdict describes a node's problems.
type Verdict struct {
	Failures []string // clients are better served at another node
	Warnings []string // users are harmed, but the cause may be elsewhere
}

// Judge returns the current verdict. noLog is set if other nodes can use the control log and this one cannot. Call Judge
// about once a second.
func (r *Recorder) Judge(audio Audio, noLog bool) (v Verdict) {
	if audio.Silent > 0 {
		v.Warnings = append(v.Warnings, fmt.Sprintf("%d of %d listeners receive no audio: run `rotunda top`", audio.Silent, audio.Listeners))
	}
	if audio.Choppy > 0 {
		v.Warnings = append(v.Warnings, fmt.Sprintf("%d of %d listeners receive audio with gaps: run `rotunda trace`", audio.Choppy, audio.Listeners))
	}
	r.record(func(now time.Time) {
		r.expire(now)
		if r.noAudio.update(now, audio.failing()) {
			v.Failures, v.Warnings = v.Warnings, nil
		}
		failed, succeeded, failing := r.joins.sum(now)
		if failing {
			v.Failures = append(v.Failures, fmt.Sprintf("%d of %d recent joins have failed", failed, failed+succeeded))
		}
		if n := len(r.unconnected); n >= failuresMin && succeeded == 0 {
			text := fmt.Sprintf("clients at %d addresses could not connect: check that the media port is open", n)
			if audio.Listeners == 0 {
				v.Failures = append(v.Failures, text)
			} else { // others are connected, so the clients may be at fault
				v.Warnings = append(v.Warnings, text)
			}
		}
		if failed, succeeded, failing := r.mutes.sum(now); failing {
			v.Failures = append(v.Failures, fmt.Sprintf("%d of %d recent mutes took more than %v", failed, failed+succeeded, enforcementMax))
		}
		if r.noLog.update(now, noLog) {
			v.Failures = append(v.Failures, "commands fail here but work at other nodes")
		}
	})
	return v
}

// expire counts the joins that hang as failed, and drops old addresses. The caller holds r.mu.
func (r *Recorder) expire(now time.Time) {
	for began := range r.opening {
		if now.Sub(*began) > joinMax {
			r.joins.add(now, true)
			delete(r.opening, began)
		}
	}
	maps.DeleteFunc(r.unconnected, func(_ string, at time.Time) bool { return now.Sub(at) > window })
}
