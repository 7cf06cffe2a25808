package store

import (
	"context"
	"slices"
	"sync"
	"time"

	"rotunda"
)

const (
	// A node that has no space for recordings notifies the other core nodes every fullNoticeEvery. A notice counts for fullNoticeTTL,
	// so a node that has space again sends nothing. Gossip has no room for another flag that released nodes would accept.
	fullNoticeEvery = 5 * time.Second
	fullNoticeTTL   = 3 * fullNoticeEvery
	// fullNodesMax limits the nodes whose notices are kept.
	fullNodesMax = 4096
)

// fullNodes is the set of nodes whose disks cannot take more recordings. The zero value is ready for concurrent use.
type fullNodes struct {
	mu    sync.Mutex // guards until
	until map[rotunda.NodeID]time.Time
}

func (f *fullNodes) add(node rotunda.NodeID, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.until == nil {
		f.until = map[rotunda.NodeID]time.Time{}
	}
	for other, until := range f.until {
		if now.After(until) {
			delete(f.until, other)
		}
	}
	if _, known := f.until[node]; known || len(f.until) < fullNodesMax {
		f.until[node] = now.Add(fullNoticeTTL)
	}
}

// Full reports whether a node's disk cannot take more recordings, or soon cannot.
func (s *Store) Full(node rotunda.NodeID) bool {
	s.full.mu.Lock()
	defer s.full.mu.Unlock()
	return time.Now().Before(s.full.until[node])
}

// WithSpace returns the members that are not full.
func (s *Store) WithSpace(members []rotunda.Member) []rotunda.Member {
	return slices.DeleteFunc(slices.Clone(members), func(m rotunda.Member) bool { return s.Full(m.ID) })
}

// nearlyFull reports whether this node should be replaced as a holder. It does so before recording fails, which leaves time to
// replace the node.
func (s *Store) nearlyFull() bool {
	if s.cfg.Unwritable != nil && s.cfg.Unwritable() || s.disk.atLimit(2) || s.disk.shortage(1) > -s.disk.reserved()/8 {
		return true
	}
	return slices.ContainsFunc(s.recorders.all(), (*Recorder).troubled)
}

// announceFull notifies the other nodes while this node is nearly full, until ctx ends.
func (s *Store) announceFull(ctx context.Context) {
	var calls sync.WaitGroup
	defer calls.Wait()
	var sent time.Time
	repeat(ctx, writeEvery, writeEvery, func() {
		now := time.Now()
		if now.Sub(sent) < fullNoticeEvery || !s.nearlyFull() {
			return
		}
		if !s.Full(s.cfg.Node) {
			s.cfg.Logger.Warn("this node cannot store more recordings; other nodes are preferred")
		}
		sent = now
		s.full.add(s.cfg.Node, now)
		for _, node := range s.cfg.Peers("", Room{}) {
			calls.Go(func() { _, _ = s.surveyor.call[[]byte](ctx, node, request{Full: s.cfg.Node}) }) // the next notice replaces a lost one
		}
	})
}
