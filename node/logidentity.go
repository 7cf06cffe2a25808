package node

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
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

	Private    bool `json:"private,omitempty"`    // the node supports private rooms
	Attendance bool `json:"attendance,omitempty"` // the node keeps attendance
	Bots       bool `json:"bots,omitempty"`       // the node shows which bots receive separate voices
	Channels   bool `json:"channels,omitempty"`   // the node supports interpretation channels
	// UniqueWebhookIDs means that the node understands queue.Shard.UniqueFrom.
	UniqueWebhookIDs bool `json:"uniqueWebhookIds,omitempty"`

	Recognizer recognizerScope `json:"recognizer,omitempty"`

	Metrics string `json:"metrics,omitempty"` // IP address and port of the node's metrics listener (targets.go)
}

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

// allAnnounced reports whether every live node has announced its log. Nodes of the first release never do.
func (l *logAnnouncements) allAnnounced(members []rotunda.Member) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range members {
		if _, announced := l.latest[m.ID]; m.State.Up() && !announced {
			return false
		}
	}
	return true
}

// allSupport reports whether every other node that is up has announced a feature.
func (l *logAnnouncements) allSupport(self rotunda.NodeID, members []rotunda.Member, feature func(logAnnouncement) bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !slices.ContainsFunc(members, func(m rotunda.Member) bool { return m.ID != self && m.State.Up() && !feature(l.latest[m.ID]) })
}

// peersSupport returns a function that calls allSupport with the mesh's current members.
func (n *Node) peersSupport(feature func(logAnnouncement) bool) func() bool {
	return func() bool { return n.logs.allSupport(n.cfg.ID, n.mesh.Members(), feature) }
}

// split returns which nodes use a different log than this one.
func (l *logAnnouncements) split(self rotunda.NodeID, members []rotunda.Member) logSplit {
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

// logSplit describes a mesh whose nodes use different logs.
type logSplit struct {
	Others  []rotunda.NodeID // the nodes with a different log; empty if there is no split
	Abandon bool             // this node's log should be abandoned, or the mesh is split evenly
	Section string           // the `log` configuration section that every node should use
}

// compareLogs compares the nodes' announcements and decides which log the mesh should keep. It prefers a log that
// contains rooms, and then the log that most nodes use. If exactly half of the nodes use another log, Abandon is set on
// both sides. Nodes of the first release send no announcement, and count as using the same log as self.
func compareLogs(self rotunda.NodeID, nodes int, announced map[rotunda.NodeID]logAnnouncement) (s logSplit) {
	own := announced[self]
	if own.Log == "" {
		return s
	}
	nodesByLog, rooms := map[string]int{}, map[string]int{}
	ids := slices.DeleteFunc(slices.Sorted(maps.Keys(announced)), func(id rotunda.NodeID) bool { return announced[id].Log == "" })
	for _, id := range ids {
		w := announced[id]
		nodesByLog[w.Log]++
		rooms[w.Log] = max(rooms[w.Log], w.Rooms)
		if w.Log != own.Log {
			s.Others = append(s.Others, id)
		}
	}
	if len(s.Others) == 0 {
		return s
	}
	best := slices.MaxFunc(slices.Sorted(maps.Keys(nodesByLog)), func(a, b string) int {
		return cmp.Or(cmp.Compare(min(rooms[a], 1), min(rooms[b], 1)), cmp.Compare(nodesByLog[a], nodesByLog[b]), cmp.Compare(rooms[a], rooms[b]))
	})
	s.Abandon = own.Log != best || 2*len(s.Others) == nodes
	for _, id := range ids {
		if w := announced[id]; w.Log == best && w.Section != "" {
			s.Section = w.Section
			break
		}
	}
	return s
}

func (s logSplit) String() string {
	names := make([]string, len(s.Others))
	for i, id := range s.Others {
		names[i] = string(id)
	}
	verb := "has"
	if len(names) > 1 {
		verb = "have"
	}
	return fmt.Sprintf("%s %s another control log than this node, so they do not share rooms: set `log: %s` in the configuration of every node, and restart the nodes that you changed",
		strings.Join(names, ", "), verb, s.Section)
}

// watchLogIdentity announces this node's log and reports nodes with a different one, until ctx ends.
func (n *Node) watchLogIdentity(ctx context.Context) error {
	n.onFlood(floodLog, func(sealed []byte) error {
		by, w, err := decodeFlood[logAnnouncement](n, floodLog, sealed)
		if err == nil {
			n.logs.record(by, w)
		}
		return err
	})
	previous, due := logAnnouncement{Started: time.Now().UnixMilli()}, time.Time{}
	splits := 0 // consecutive checks that found another log
	for {
		members, now, interval := n.mesh.Members(), time.Now(), logCheckEvery
		n.logs.updateMembers(members, now)
		n.logs.scrape.prune(n.Members(), now)
		log := n.log.Load()
		if log == nil || log.ID() == "" {
			interval = logCheckStarting
		}
		if soon := now.Add(rand.N(time.Duration(len(members)+1) * announcePerNode)); n.logs.newcomers() && soon.Before(due) {
			due = soon
		}
		if w := n.ownLog(previous, !now.Before(due), now); w != previous {
			n.announceLog(w)
			previous, due = w, now.Add(announceEvery)
			if w.Log == "" {
				due = now.Add(announceStarting)
			}
		}
		full := 0.0
		if log != nil {
			size, most, _ := log.Space()
			n.metrics.LogSize.Set(float64(size))
			n.metrics.LogSizeMax.Set(float64(most))
			if log.StorageProblem() != "" {
				full = 1
			}
		}
		n.metrics.LogDiskFull.Set(full)
		s := n.logs.split(n.cfg.ID, members)
		n.metrics.LogOthers.Set(float64(len(s.Others)))
		switch {
		case len(s.Others) > 0:
			if splits++; splits == splitChecks {
				n.logger.Error("the mesh has more than one control log: " + s.String())
			}
		case splits >= splitChecks:
			n.logger.Info("the mesh has one control log again")
			fallthrough
		default:
			splits = 0
		}
		if splits < splitChecks {
			s = logSplit{}
		}
		n.split.Store(&s)
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(interval):
		}
	}
}

// ownLog returns the announcement of this node's log. It returns previous if nothing has changed and no repeat is due.
func (n *Node) ownLog(previous logAnnouncement, due bool, now time.Time) logAnnouncement {
	log, control, begins := n.log.Load(), n.control.Load(), n.begins.Load()
	w := logAnnouncement{Private: true, Attendance: true, Bots: true, Channels: true, UniqueWebhookIDs: true, IsControl: begins != nil, At: now.UnixMilli(), Started: previous.Started}
	w.Metrics, w.Recognizer = n.metricsAddress().String(), n.recognizerScope()
	if log != nil && control != nil && log.ID() != "" {
		w.Log, w.Section = log.ID(), n.cfg.LogSection()
	} else if w.IsControl {
		w.Empty = *begins
	} else {
		return previous
	}
	// Count the rooms only if the announcement may be sent: when a repeat is due, or the log had no rooms before.
	if w.Log != "" && (due || previous.Rooms == 0) {
		rooms := control.List("")
		w.Rooms = len(rooms.Entries())
	}
	if due || w.Log != previous.Log || w.Empty != previous.Empty || w.Rooms > 0 && previous.Rooms == 0 {
		return w
	}
	return previous
}

// bootstrapBlocker returns why this node may not bootstrap a control log yet, or "" if it may.
func (n *Node) bootstrapBlocker() string {
	return n.logs.bootstrapBlocker(n.cfg.ID, n.cfg.Log.Control, time.Now())
}

// announceLog floods an announcement. Nodes that miss it receive the next repeat.
func (n *Node) announceLog(w logAnnouncement) {
	n.logs.record(n.cfg.ID, w)
	if err := n.flood(floodLog, w); err != nil {
		n.logger.Warn("cannot announce this node's control log to the other nodes", "error", err)
	}
}
