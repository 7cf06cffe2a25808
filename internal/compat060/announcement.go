package compat060

import (
	"maps"
	"slices"
	"sync"
	"time"

	"rotunda"
)

// The record of 0.6.0 has no room for a rotunda.NodeInfo. While any node uses that form, every node floods an Announcement instead.
const (
	// announceEvery is the interval between repeats, and announceStarting that while the node's log is not open.
	announceEvery, announceStarting = 10 * time.Minute, time.Second
	// After a node has joined, the others repeat theirs within announcePerNode multiplied by the number of nodes.
	announcePerNode = 50 * time.Millisecond
	// strangerTimeout is how long an announcement is kept if its node is not listed. It may arrive before gossip reports the node.
	strangerTimeout = time.Minute
	// recordDelay is how much earlier an announcement may arrive than its node's record in the old form.
	recordDelay = 10 * time.Second
)

// Announcement describes a node's control log and services.
type Announcement struct {
	Log        string             `json:"log"`   // the log's ID; empty until it is open
	StoresLog  bool               `json:"keeps"` // this and the next are those of rotunda.NodeInfo
	EmptyLog   bool               `json:"empty"`
	Section    string             `json:"write"` // the `log` configuration section that selects this log
	Rooms      uint32             `json:"rooms"`
	At         int64              `json:"at"`    // Unix milliseconds; an older announcement never replaces a newer one
	Started    int64              `json:"began"` // when the node's process started, in Unix milliseconds
	Capability rotunda.Capability `json:"capability,omitempty"`
	Recognizer string             `json:"recognizer,omitempty"` // one of Recognizers
	Metrics    string             `json:"metrics,omitempty"`
}

// Recognizers holds the name of each value of rotunda.NodeInfo.Recognizer.
var Recognizers = []string{"", "none", "unrestricted", "all"}

// Announcements stores the other nodes' announcements, and schedules this node's. The zero value is ready for concurrent use.
type Announcements struct {
	mu       sync.Mutex
	latest   map[rotunda.NodeID]received
	up       map[rotunda.NodeID]bool
	newcomer bool // a node has joined or restarted, and may have missed this node's announcement
	sent     Announcement
	due      time.Time
}

type received struct {
	Announcement
	at time.Time
}

// Record stores a node's announcement.
func (l *Announcements) Record(node rotunda.NodeID, a Announcement, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.latest == nil {
		l.latest = map[rotunda.NodeID]received{}
	}
	if before := l.latest[node]; a.At > before.At {
		l.newcomer = l.newcomer || a.Started != before.Started
		l.latest[node] = received{a, now}
	}
}

// Of returns a node's newest announcement. Of a node that has stopped since, only the metrics address remains.
func (l *Announcements) Of(node rotunda.NodeID) Announcement {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.latest[node].Announcement
}

// Next reports whether to flood this node's announcement now, and returns it with its time. draw is random in [0, 1).
func (l *Announcements) Next(own Announcement, members []rotunda.Member, now time.Time, draw float64) (Announcement, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	needed := slices.ContainsFunc(members, func(m rotunda.Member) bool { return m.State.Up() && !m.Info.Known })
	if needed || len(l.latest) > 0 {
		l.follow(members, now)
	}
	if !needed || own.Log == "" && !own.StoresLog {
		l.sent = Announcement{}
		return own, false
	}
	if soon := now.Add(time.Duration(draw * float64(len(members)+1) * float64(announcePerNode))); l.newcomer && soon.Before(l.due) {
		l.due = soon
	}
	if l.newcomer = false; own == l.sent && now.Before(l.due) {
		return own, false
	}
	if l.sent, l.due = own, now.Add(announceEvery); own.Log == "" {
		l.due = now.Add(announceStarting)
	}
	own.At = now.UnixMilli()
	return own, true
}

// follow notes the nodes that have joined, and forgets what those that have stopped said about their logs.
func (l *Announcements) follow(members []rotunda.Member, now time.Time) {
	up := map[rotunda.NodeID]bool{}
	for _, m := range members {
		up[m.ID] = m.State.Up()
		l.newcomer = l.newcomer || up[m.ID] && !l.up[m.ID]
		if m.Info.Known && now.Sub(l.latest[m.ID].at) > recordDelay { // it would be stale if the node returned to the old form
			delete(l.latest, m.ID)
		}
	}
	for id, a := range l.latest {
		if l.up[id] && !up[id] {
			l.latest[id] = received{Announcement{Metrics: a.Metrics}, a.at}
		}
	}
	maps.DeleteFunc(l.latest, func(id rotunda.NodeID, a received) bool {
		_, listed := up[id]
		return !listed && now.Sub(a.at) > strangerTimeout
	})
	l.up = up
}
