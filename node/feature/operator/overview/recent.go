package overview

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/internal/english"
)

// A node's failed joins are listed if there are at least failedJoinsMin, and their share exceeds the threshold of RotundaJoinsFail.
const failedJoinsMin, failedJoinsShare = 3, 0.0144

// RecentProblem is a problem of the last hour that may need no action any more.
type RecentProblem struct {
	Kind  string           `json:"kind" example:"joins-failed" doc:"joins-failed, or a kind of the metric rotunda_problems."`
	Text  string           `json:"text" example:"On fra-2, 169 of 204 joins failed." doc:"The problem in English sentences."`
	Nodes []rotunda.NodeID `json:"nodes" nullable:"false" doc:"The affected nodes."`
	Until time.Time        `json:"until" example:"2026-11-23T11:55:00Z" doc:"When the problem was last observed."`
}

// recentProblems returns the nodes' failed joins and ended problems, newest first. Nodes with identical texts share an entry.
func (m *MeshOverview) recentProblems() (recent []RecentProblem) {
	index := map[string]int{}
	add := func(n NodeOverview, kind, text string, until time.Time) {
		i, found := index[text]
		if !found {
			i, index[text], recent = len(recent), len(recent), append(recent, RecentProblem{Kind: kind, Text: text})
		}
		if recent[i].Nodes = append(recent[i].Nodes, n.ID); until.After(recent[i].Until) {
			recent[i].Until = until
		}
	}
	for _, n := range m.Nodes {
		if j := n.Joins; j.Failed >= failedJoinsMin && float64(j.Failed) > failedJoinsShare*float64(j.Attempted) {
			add(n, "joins-failed", fmt.Sprintf("%d of %d joins failed", j.Failed, j.Attempted), j.LastFailure)
		}
		for _, p := range n.Ended {
			add(n, string(p.Kind), strings.TrimRight(p.Text, ".?"), p.Until)
		}
	}
	for i, p := range recent {
		recent[i].Text = fmt.Sprintf("On %s, %s.", english.List(p.Nodes), p.Text)
	}
	slices.SortStableFunc(recent, func(a, b RecentProblem) int { return b.Until.Compare(a.Until) })
	return recent
}
