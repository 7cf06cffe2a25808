package meshtest

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"rotunda"
	"rotunda/client/rtc"
	"rotunda/control/eventlog"
)

const (
	// enforceWithin is how long after a restriction is acknowledged a listener may still hear its user.
	enforceWithin = time.Second
	// recoverWithin is how long after the end of a fault a node may still lag behind the log.
	recoverWithin = 10 * time.Second
)

// action is a kind of request.
type action string

const (
	retitle action = "retitle"
	mute    action = "mute"
	unmute  action = "unmute"
	demote  action = "demote"
	promote action = "promote"
)

// outcome is what a client knows about a request.
type outcome string

const (
	acknowledged outcome = "acknowledged"
	refused      outcome = "refused"
	unknown      outcome = "unknown" // the request may still take effect
)

// period is a closed interval of virtual time.
type period struct{ from, to time.Time }

func (p period) String() string {
	return p.from.Format("04:05.000") + " to " + p.to.Format("04:05.000")
}

// request is a request and its outcome.
type request struct {
	period
	action  action
	node    rotunda.NodeID
	ssrc    rotunda.SSRC // of the speaker that it concerns
	title   string       // unique; only for retitle
	outcome outcome
	err     error
}

// pastFault is a fault that has ended.
type pastFault struct {
	period
	faultKind
}

// history records what the clients of one room did and received. It is safe for concurrent use until it is checked.
type history struct {
	mu       sync.Mutex
	requests []request
	faults   []pastFault
	sessions [][]rtc.Received // without payloads

	heardHost map[rotunda.NodeID]time.Time // when the listener at each node last heard the host
}

func (h *history) addRequest(r request) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.requests = append(h.requests, r)
}

// addSession returns the function that records the packets of a new listening session.
func (h *history) addSession(at rotunda.NodeID, host rotunda.SSRC) func(rtc.Received) {
	h.mu.Lock()
	defer h.mu.Unlock()
	i := len(h.sessions)
	h.sessions = append(h.sessions, nil)
	return func(r rtc.Received) {
		h.mu.Lock()
		defer h.mu.Unlock()
		for i := range r.Sources.Len() {
			if r.Sources.At(i) == host {
				h.heardHost[at] = r.Arrival
			}
		}
		r.Payload = nil
		h.sessions[i] = append(h.sessions[i], r)
	}
}

// disturbed returns the period in which a fault may have kept a node from the others, if t is in one. If log is set, faults
// that keep a node only from the log count too.
func (h *history) disturbed(t time.Time, log bool) (p period, ok bool) {
	for _, f := range h.faults {
		if f.connected && !log {
			continue
		}
		f.to = f.to.Add(recoverWithin)
		if ok && !f.from.After(p.to) { // overlaps the period that was found
			p.to = f.to
		} else if !ok && !t.Before(f.from) && !t.After(f.to) {
			p, ok = f.period, true
		}
	}
	return p, ok
}

// silences returns the periods in which no listener may receive a speaker, up to end.
func (h *history) silences(ssrc rotunda.SSRC, end time.Time) (all []period) {
	for _, r := range h.requests {
		if r.ssrc != ssrc || r.outcome != acknowledged || r.action != mute && r.action != demote {
			continue
		}
		p := period{r.to.Add(enforceWithin), end}
		for _, t := range []time.Time{r.to, p.from} {
			if d, ok := h.disturbed(t, false); ok && d.to.After(p.from) {
				p.from = d.to
			}
		}
		for _, lift := range h.requests {
			lifts := lift.action == promote || lift.action == unmute && r.action == mute
			if lift.ssrc != ssrc || !lifts || lift.outcome == refused {
				continue
			}
			if d, ok := h.disturbed(lift.to, true); ok && lift.outcome == unknown {
				lift.to = d.to
			}
			if lift.to.After(r.from) && lift.from.Before(p.to) {
				p.to = lift.from
			}
		}
		if p.from.Before(p.to) {
			all = append(all, p)
		}
	}
	return all
}

// checkSilence checks that no listener received a speaker who was muted or off stage. It returns how many packets arrived
// while that applied.
func (h *history) checkSilence(ssrc rotunda.SSRC, end time.Time) (checked int, err error) {
	for _, p := range h.silences(ssrc, end) {
		for _, r := range slices.Concat(h.sessions...) {
			if r.Arrival.Before(p.from) || r.Arrival.After(p.to) {
				continue
			}
			checked++
			for i := range r.Sources.Len() {
				if r.Sources.At(i) == ssrc {
					return checked, fmt.Errorf("speaker %d was heard at %s, and must be silent from %v", ssrc, r.Arrival.Format("04:05.000"), p)
				}
			}
		}
	}
	return checked, nil
}

// checkOrder checks that no session received a frame twice, and that sequence numbers and timestamps agree on the order.
func (h *history) checkOrder() error {
	for i, packets := range h.sessions {
		packets = slices.Clone(packets)
		slices.SortStableFunc(packets, func(a, b rtc.Received) int { return int(int16(a.Sequence - b.Sequence)) })
		for j := 1; j < len(packets); j++ {
			if a, b := packets[j-1], packets[j]; a.Sequence == b.Sequence || int32(b.Timestamp-a.Timestamp) <= 0 {
				return fmt.Errorf("session %d received packet %d with timestamp %d at %s, and packet %d with timestamp %d at %s",
					i, a.Sequence, a.Timestamp, a.Arrival.Format("04:05.000"), b.Sequence, b.Timestamp, b.Arrival.Format("04:05.000"))
			}
		}
	}
	return nil
}

// checkLog checks that the log has each acknowledged title once and in order, no refused title, and no title twice. It
// returns the number of acknowledged titles.
func (h *history) checkLog(entries []eventlog.Entry) (checked int, err error) {
	var last uint64
	for _, r := range h.requests {
		if r.action != retitle {
			continue
		}
		var at []uint64
		for _, e := range entries {
			if bytes.Contains(e.Data, []byte(`"`+r.title+`"`)) {
				at = append(at, e.Seq)
			}
		}
		if len(at) > 1 || r.outcome == refused && len(at) > 0 || r.outcome == acknowledged && (len(at) == 0 || at[0] <= last) {
			return checked, fmt.Errorf("%q (%s) is in the log at %v, and the previous acknowledged title at %d", r.title, r.outcome, at, last)
		}
		if r.outcome == acknowledged {
			last, checked = at[0], checked+1
		}
	}
	return checked, nil
}

func (h *history) String() string {
	var lines []string
	for _, f := range h.faults {
		lines = append(lines, fmt.Sprintf("%v fault: %s", f.period, f.name))
	}
	for _, r := range h.requests {
		lines = append(lines, fmt.Sprintf("%v %s %d %q at %s: %s, error %v", r.period, r.action, r.ssrc, r.title, r.node, r.outcome, r.err))
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}
