package membership

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/node/config"
)

// All nodes of a mesh must use the same control log, because a room in one log is unknown to the nodes that use
// another. Each node therefore announces which log it uses. A node that learns of a different log reports the split to
// the operator. If its own log is the one to abandon (see compareLogs), it also reports itself as not ready.

const (
	// logCheckEvery is how often a node checks whether it has a change to announce or a split to report. Until its log
	// is open, it checks every logCheckStarting instead.
	logCheckEvery, logCheckStarting = time.Second, 100 * time.Millisecond
	// announceEvery is how often a node repeats its announcement in case a peer missed it. The interval is long because
	// each announcement makes idle nodes connect to each other. When a node joins, the others announce again sooner:
	// within announcePerNode multiplied by the number of nodes.
	announceEvery   = 10 * time.Minute
	announcePerNode = 50 * time.Millisecond
	// splitChecks is how many consecutive checks must find a different log before a node reports a split. This avoids
	// false reports while a log is being replaced, because nodes learn of the new log at slightly different times, and
	// its room counts arrive later still.
	splitChecks = 3
	// announceStarting is how often a node announces while its log is not open, because others may be waiting for it.
	announceStarting = time.Second
	// silenceTimeout is how long a node waits for a member's announcement. After that, it assumes that the member runs
	// Rotunda's first release, which sends no announcements.
	silenceTimeout = 10 * time.Second
)

// logAnnouncement describes a node's control log to the other nodes.
type logAnnouncement struct {
	Log       string `json:"log"`   // the log's id; empty until it is open
	IsControl bool   `json:"keeps"` // the node is a control node
	Empty     bool   `json:"empty"` // the node has no log data yet, and could join any log
	Section   string `json:"write"` // the `log` configuration section that selects this log
	Rooms     int    `json:"rooms"`
	At        int64  `json:"at"`    // Unix milliseconds; an older announcement never replaces a newer one
	Started   int64  `json:"began"` // when the node's process started announcing, in Unix milliseconds

	Capability rotunda.Capability `json:"capability,omitempty"`

	Recognizer RecognizerScope `json:"recognizer,omitempty"`

	Metrics string `json:"metrics,omitempty"` // IP address and port of the node's metrics listener (targets.go)
}

// RecognizerScope says which rooms a node's speech recognizer accepts.
type RecognizerScope string

// The scopes of a recognizer.
const (
	RecognizeNone         RecognizerScope = "none"
	RecognizeUnrestricted RecognizerScope = "unrestricted" // rooms that are not restricted to regions
	RecognizeAll          RecognizerScope = "all"
)

// logAnnouncements holds the newest announcement of each node, including this one.
type logAnnouncements struct {
	scrape scrapeAddresses

	mu        sync.Mutex // guards the fields below
	latest    map[rotunda.NodeID]logAnnouncement
	firstSeen map[rotunda.NodeID]time.Time // when each live member was first seen
	newcomer  bool                         // a peer may have missed this node's announcement; reset by newcomers
}

// record stores a node's announcement. A node that announces for the first time since it started counts as a newcomer.
func (l *logAnnouncements) record(node rotunda.NodeID, w logAnnouncement) {
	l.scrape.record(node, w, time.Now())
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.latest == nil {
		l.latest = map[rotunda.NodeID]logAnnouncement{}
	}
	before, known := l.latest[node]
	l.newcomer = l.newcomer || !known || w.Started != before.Started
	if w.At > before.At {
		l.latest[node] = w
	}
}

// recognizer returns the scope that a node has announced. ok is false if the node has announced nothing.
func (l *logAnnouncements) recognizer(node rotunda.NodeID) (scope RecognizerScope, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	a, ok := l.latest[node]
	return a.Recognizer, ok
}

// split returns which nodes use a different log than this one.
func (l *logAnnouncements) split(self rotunda.NodeID, members []rotunda.Member) LogSplit {
	l.mu.Lock()
	defer l.mu.Unlock()
	up := 1
	for _, m := range members {
		switch {
		case m.ID == self:
		case m.State.Up():
			up++
		default:
			delete(l.latest, m.ID)
		}
	}
	return compareLogs(self, up, l.latest)
}

// updateMembers records the live members, and forgets the announcements of those that are gone.
func (l *logAnnouncements) updateMembers(members []rotunda.Member, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	seen := map[rotunda.NodeID]time.Time{}
	for _, m := range members {
		if !m.State.Up() {
			continue
		}
		since, known := l.firstSeen[m.ID]
		if !known {
			since, l.newcomer = now, true
		}
		seen[m.ID] = since
	}
	// Iterate over firstSeen rather than latest, to keep an announcement that arrived before gossip reported its node.
	for id := range l.firstSeen {
		if _, present := seen[id]; !present {
			delete(l.latest, id)
		}
	}
	l.firstSeen = seen
}

// newcomers reports whether a node has joined or restarted since the last call.
func (l *logAnnouncements) newcomers() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	joined := l.newcomer
	l.newcomer = false
	return joined
}

// bootstrapBlocker returns why a control node with an empty log may not bootstrap a new log yet, or "" if it may.
func (l *logAnnouncements) bootstrapBlocker(self rotunda.NodeID, control []config.ControlNode, now time.Time) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(l.latest)) {
		if w := l.latest[id]; id != self && w.IsControl && !w.Empty {
			return fmt.Sprintf("%s has a control log that this node cannot join: restart it with the same log.control, which must list it", id)
		}
	}
	for _, c := range control {
		_, announced := l.latest[c.ID]
		since, present := l.firstSeen[c.ID]
		if c.ID != self && !announced && (!present || now.Sub(since) < silenceTimeout) {
			return fmt.Sprintf("%s has not reported whether it has a control log: start it, or remove it from log.control", c.ID)
		}
	}
	return ""
}
