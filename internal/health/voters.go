package health

import (
	"slices"
	"time"

	"rotunda"
)

// noLogGrace is how long a running voter must lack the log before it counts as missing. At the start and the end of an outage,
// the voters that never failed lack it too, while the others appear to be running.
const noLogGrace = 30 * time.Second

// VoterWatch follows the voters of the control log over time. The zero value is ready to use. It is not safe for concurrent use.
type VoterWatch struct {
	risk  string
	since time.Time // when risk last changed
	lost  []rotunda.NodeID
}

// VoterStatus says which voters are responsible for a problem of the control log.
type VoterStatus struct {
	Risk string // as from [LogRisk]
	// Lost lists the voters that have been unreachable during the current outage, even if they have returned. It is sorted.
	Lost []rotunda.NodeID
}

// Update applies an observation. available says whether the observer can write to the log.
func (w *VoterWatch) Update(now time.Time, available bool, voters []rotunda.NodeID, members []rotunda.Member) VoterStatus {
	if risk := LogRisk(voters, members); risk != w.risk {
		w.risk, w.since = risk, now
	}
	status := VoterStatus{Risk: w.risk}
	for _, id := range voters {
		i := slices.IndexFunc(members, func(m rotunda.Member) bool { return m.ID == id })
		switch {
		case i < 0 || !Reachable(members[i]):
			w.lost = append(w.lost, id)
		case members[i].Health.NoLog && now.Sub(w.since) < noLogGrace:
			status.Risk = ""
		}
	}
	if available {
		w.lost = nil
	}
	slices.Sort(w.lost)
	w.lost = slices.Compact(w.lost)
	status.Lost = slices.Clone(w.lost)
	return status
}
