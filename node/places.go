package node

import (
	"fmt"
	"time"

	"rotunda"
	"rotunda/internal/english"
	"rotunda/node/rooms"
)

// measurePlaces publishes the node's free and awaited places, and sets them in load. It returns the awaited ones as a share of all places.
func (n *Node) measurePlaces(now time.Time, s *services, open rooms.Sessions, load *rotunda.Load) (awaited float64) {
	lines := s.lines.Report(now)
	s.rooms.SetWaiting(lines.ByRoom)

	limit, free := n.media.Places()
	load.Free, load.FreePlayers = uint32(max(0, free-lines.WebRTC)), uint32(max(0, s.rooms.FreePlayers()-lines.Players))
	load.Waiting = uint32(lines.WebRTC + lines.Players)
	s.waiting.Store(int64(load.Waiting))
	n.metrics.ListenersLimit.Set(float64(limit + open.Players + open.Sockets))
	if cause, _ := n.unready(now); cause == "" {
		n.metrics.ListenersFree.Set(float64(load.Free))
	} else { // other nodes learn that from the node's health
		n.metrics.ListenersFree.Set(0)
	}
	return max(float64(lines.WebRTC)/float64(max(limit, 1)), float64(lines.Players)/float64(n.settings.Load().cfg.Limits.Players))
}

// lineProblem says how many listeners wait for a place on this node, or returns "" if none do.
func (n *Node) lineProblem() string {
	s := n.services.Load()
	if s == nil || s.waiting.Load() == 0 {
		return ""
	}
	waiting := int(s.waiting.Load())
	return fmt.Sprintf("this node is full, and %s for a place: add an edge", english.Count(waiting, "listener")+english.Pick(waiting, " waits", " wait"))
}
