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

// A mesh has one control log: a room in another one is unknown to everybody else. So each node tells all others which log it has, and
// whoever hears of another one says so instead of taking people in.

const (
	// lookAtLog is how often a node looks whether there is something new to tell or to say, and lookAtNone the same while its log is not open.
	lookAtLog, lookAtNone = time.Second, 100 * time.Millisecond
	// tellLogAgain is how often a node tells the others again, should somebody have missed it: each time idle nodes connect for that. Newcomers are
	// told soon, by all nodes within tellLogEach for each of them.
	tellLogAgain = 10 * time.Minute
	tellLogEach  = 50 * time.Millisecond
	// splitTold is after how many looks in a row another log is said to be there: where one has taken the place of another, some nodes hear of it
	// a moment before the others, and which of two has rooms is heard a moment later.
	splitTold = 3
	// tellNoneEvery is how often a node whose log is not open tells that: others may wait for its word.
	tellNoneEvery = time.Second
	// silentFor is how long a member says nothing that is of the first release, which has no word for it.
	silentFor = 10 * time.Second
)

// logWord is what a node says of its control log.
type logWord struct {
	Log   string `json:"log"`   // its id; empty: it is not open yet
	Keeps bool   `json:"keeps"` // the node keeps it, alone or with others
	Empty bool   `json:"empty"` // there is nothing in it yet, and it may as well be another one
	Write string `json:"write"` // the section log of a configuration that leads to it
	Rooms int    `json:"rooms"`
	At    int64  `json:"at"`    // ms since 1970; an older word does not take the place of a newer one
	Began int64  `json:"began"` // when the node's process began to tell, in the same way

	Private bool `json:"private,omitempty"` // the node supports private rooms
}

// logWords are the newest words of all nodes, this one's own among them.
type logWords struct {
	mu   sync.Mutex // guards the rest
	said map[rotunda.NodeID]logWord
	met  map[rotunda.NodeID]time.Time // since when the other members are there
	came bool                         // somebody who may not have heard this node's word; newcomers resets it
}

// take notes a node's word. Who speaks for the first time has heard nothing yet.
func (l *logWords) take(node rotunda.NodeID, w logWord) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.said == nil {
		l.said = map[rotunda.NodeID]logWord{}
	}
	before, known := l.said[node]
	l.came = l.came || !known || w.Began != before.Began
	if w.At > before.At {
		l.said[node] = w
	}
}

// all reports whether every node that is up has said which log it has: those of the first release do not.
func (l *logWords) all(members []rotunda.Member) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range members {
		if _, said := l.said[m.ID]; m.State.Up() && !said {
			return false
		}
	}
	return true
}

// allPrivate reports whether every other node that is up supports private rooms.
func (l *logWords) allPrivate(self rotunda.NodeID, members []rotunda.Member) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !slices.ContainsFunc(members, func(m rotunda.Member) bool { return m.ID != self && m.State.Up() && !l.said[m.ID].Private })
}

// split says who has another log than this node.
func (l *logWords) split(self rotunda.NodeID, members []rotunda.Member) logSplit {
	l.mu.Lock()
	defer l.mu.Unlock()
	up := 1
	for _, m := range members {
		switch {
		case m.ID == self:
		case m.State.Up():
			up++
		default:
			delete(l.said, m.ID)
		}
	}
	return compareLogs(self, up, l.said)
}

// meet notes who is there, and forgets the words of those who are gone.
func (l *logWords) meet(members []rotunda.Member, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	met := map[rotunda.NodeID]time.Time{}
	for _, m := range members {
		if !m.State.Up() {
			continue
		}
		since, known := l.met[m.ID]
		if !known {
			since, l.came = now, true
		}
		met[m.ID] = since
	}
	for id := range l.met { // a word may come before gossip has heard of its node
		if _, there := met[id]; !there {
			delete(l.said, id)
		}
	}
	l.met = met
}

// newcomers reports whether somebody has come since the last time it was asked.
func (l *logWords) newcomers() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	came := l.came
	l.came = false
	return came
}

// mayBegin says why a control node with nothing in its log may not begin one with the others yet; empty: it may.
func (l *logWords) mayBegin(self rotunda.NodeID, control []config.ControlNode, now time.Time) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(l.said)) {
		if w := l.said[id]; id != self && w.Keeps && !w.Empty {
			return fmt.Sprintf("%s has a control log, and is not open to this node: start it with the same log.control, which has it in it", id)
		}
	}
	for _, c := range control {
		_, said := l.said[c.ID]
		since, there := l.met[c.ID]
		if c.ID != self && !said && (!there || now.Sub(since) < silentFor) {
			return fmt.Sprintf("%s has not said whether it has a control log: start it, or take it out of log.control", c.ID)
		}
	}
	return ""
}

// logSplit is a mesh whose nodes have several logs.
type logSplit struct {
	Others []rotunda.NodeID // have another log than this node; none: all is well
	Behind bool             // this node's log is not the one to stay with, or it is not clear which that is
	Write  string           // the section log that every node should have
}

// compareLogs compares what nodes say of their logs. Nodes of the first release say nothing, and count as having the same. A log with rooms
// in it is the one to stay with before one that has none, and then the one that most nodes have; of two halves neither is.
func compareLogs(self rotunda.NodeID, nodes int, said map[rotunda.NodeID]logWord) (s logSplit) {
	own := said[self]
	if own.Log == "" {
		return s
	}
	having, rooms := map[string]int{}, map[string]int{}
	ids := slices.DeleteFunc(slices.Sorted(maps.Keys(said)), func(id rotunda.NodeID) bool { return said[id].Log == "" })
	for _, id := range ids {
		w := said[id]
		having[w.Log]++
		rooms[w.Log] = max(rooms[w.Log], w.Rooms)
		if w.Log != own.Log {
			s.Others = append(s.Others, id)
		}
	}
	if len(s.Others) == 0 {
		return s
	}
	best := slices.MaxFunc(slices.Sorted(maps.Keys(having)), func(a, b string) int {
		return cmp.Or(cmp.Compare(min(rooms[a], 1), min(rooms[b], 1)), cmp.Compare(having[a], having[b]), cmp.Compare(rooms[a], rooms[b]))
	})
	s.Behind = own.Log != best || 2*len(s.Others) == nodes
	for _, id := range ids {
		if w := said[id]; w.Log == best && w.Write != "" {
			s.Write = w.Write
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
	return fmt.Sprintf("%s %s another control log than this node, so rooms of one are unknown to the other: write `log: %s` into the configuration of every node, and restart those that had something else",
		strings.Join(names, ", "), verb, s.Write)
}

// keepOneLog tells the other nodes which log this one has, and says when they have another, until ctx ends.
func (n *Node) keepOneLog(ctx context.Context) error {
	n.hear(floodLog, func(sealed []byte) error {
		by, w, err := heard[logWord](n, floodLog, sealed)
		if err == nil {
			n.logs.take(by, w)
		}
		return err
	})
	told, due := logWord{Began: time.Now().UnixMilli()}, time.Time{}
	splits := 0 // looks in a row that found another log
	for {
		members, now, again := n.mesh.Members(), time.Now(), lookAtLog
		n.logs.meet(members, now)
		log := n.log.Load()
		if log == nil || log.ID() == "" {
			again = lookAtNone
		}
		if soon := now.Add(rand.N(time.Duration(len(members)+1) * tellLogEach)); n.logs.newcomers() && soon.Before(due) {
			due = soon
		}
		if w := n.ownLog(told, !now.Before(due), now); w != told {
			n.tellLog(w)
			told, due = w, now.Add(tellLogAgain)
			if w.Log == "" {
				due = now.Add(tellNoneEvery)
			}
		}
		full := 0.0
		if log != nil {
			size, most, _ := log.Space()
			n.metrics.LogSize.Set(float64(size))
			n.metrics.LogSizeMax.Set(float64(most))
			if log.Trouble() != "" {
				full = 1
			}
		}
		n.metrics.LogDiskFull.Set(full)
		s := n.logs.split(n.cfg.ID, members)
		n.metrics.LogOthers.Set(float64(len(s.Others)))
		switch {
		case len(s.Others) > 0:
			if splits++; splits == splitTold {
				n.logger.Error("the mesh has more than one control log: " + s.String())
			}
		case splits >= splitTold:
			n.logger.Info("the mesh has one control log again")
			fallthrough
		default:
			splits = 0
		}
		if splits < splitTold {
			s = logSplit{}
		}
		n.split.Store(&s)
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(again):
		}
	}
}

// ownLog is what there is to say of this node's log: what was told last, where that is the same and not due again.
func (n *Node) ownLog(told logWord, due bool, now time.Time) logWord {
	log, control, begins := n.log.Load(), n.control.Load(), n.begins.Load()
	w := logWord{Private: true, Keeps: begins != nil, At: now.UnixMilli(), Began: told.Began}
	if log != nil && control != nil && log.ID() != "" {
		w.Log, w.Write = log.ID(), n.cfg.LogSection()
	} else if w.Keeps {
		w.Empty = *begins
	} else {
		return told
	}
	if w.Log != "" && (due || told.Rooms == 0) { // else there is no need to count them
		rooms := control.List("")
		w.Rooms = len(rooms.Entries())
	}
	if due || w.Log != told.Log || w.Empty != told.Empty || w.Rooms > 0 && told.Rooms == 0 {
		return w
	}
	return told
}

// mayBegin says why this node may not begin a control log yet; empty: it may.
func (n *Node) mayBegin() string { return n.logs.mayBegin(n.cfg.ID, n.cfg.Log.Control, time.Now()) }

// tellLog tells all nodes. Whoever does not hear it is told again.
func (n *Node) tellLog(w logWord) {
	n.logs.take(n.cfg.ID, w)
	if err := n.flood(floodLog, w); err != nil {
		n.logger.Warn("the other nodes are not told which control log this one has", "error", err)
	}
}
