package node

import (
	"slices"
	"strings"

	"rotunda"
	"rotunda/node/internal/health"
)

// verdict is the latest judgment of this node's outcomes.
type verdict struct {
	failure     string // empty if the node serves its users
	warnings    []string
	replaceable bool // a healthy node can take its new clients
}

// judgeOutcomes updates n.verdict. silent counts the listeners without audio by their room's home.
func (n *Node) judgeOutcomes(s *services, v health.View, silent map[rotunda.NodeID]int) {
	audio := s.rooms.MeasureReception()
	for home, listeners := range silent {
		if audio.Silent += listeners; slices.ContainsFunc(v.Failed, func(m rotunda.Member) bool { return m.ID == home }) {
			audio.Orphaned += listeners
		}
	}
	replaceable := slices.ContainsFunc(v.Members, func(m rotunda.Member) bool {
		healthy := m.State == rotunda.Alive && !m.Unreachable && !m.Health.NotReady && !m.Health.NoLog && !m.Health.Isolated
		return healthy && m.ID != n.cfg.ID && (n.isEdge || !m.Edge) // an edge cannot serve the public name
	})
	judged := n.outcomes.Judge(audio, replaceable && n.Started() && !n.logAvailable())
	now := &verdict{strings.Join(judged.Failures, "; "), judged.Warnings, replaceable}
	switch before := n.verdict.Swap(now); {
	case before.failure == "" && now.failure != "":
		n.logger.Warn("this node is unhealthy", "reason", now.failure)
	case before.failure != "" && now.failure == "":
		n.logger.Info("this node is healthy again")
	}
}

// problems returns the failure, if any, and the warnings.
func (v *verdict) problems() []string {
	if v.failure == "" {
		return v.warnings
	}
	return append([]string{v.failure}, v.warnings...)
}
