package operator

import (
	"fmt"
	"net/http"

	"rotunda"
	"rotunda/internal/problem"
	"rotunda/internal/wait"
	"rotunda/node/feature/operator/overview"
	"rotunda/node/ops/admin"
)

// problemsMax and problemTextMax limit the problems of a peer, which may be an untrusted edge.
const problemsMax, problemTextMax = 64, 1000

// peerProblems returns the problems in a peer's report.
func peerProblems(r overview.NodeReport) []problem.Problem {
	all := r.Problems[:min(len(r.Problems), problemsMax)]
	for i, p := range all {
		all[i].Kind, all[i].Text = truncate(p.Kind, p.Text)
	}
	return all
}

// peerEnded limits the ended problems in a peer's report.
func peerEnded(all []problem.Past) []problem.Past {
	all = all[:min(len(all), problemsMax)]
	for i, p := range all {
		all[i].Kind, all[i].Text = truncate(p.Kind, p.Text)
	}
	return all
}

func truncate(kind problem.Kind, text string) (problem.Kind, string) {
	return problem.Kind(fmt.Sprintf("%.32s", kind)), fmt.Sprintf("%.*s", problemTextMax, text)
}

// problems returns the problems of each node that has sent a report. It does not wait for the control log.
func (c *collector) problems(r *http.Request, _ admin.None) (map[rotunda.NodeID][]problem.Problem, error) {
	all, err := c.start()
	if err != nil {
		return nil, err
	}
	if !wait.Receive(r.Context(), all.reported) {
		return nil, r.Context().Err()
	}
	byNode := map[rotunda.NodeID][]problem.Problem{}
	for id, report := range all.reports {
		if all.answers[id] == overview.Answered {
			byNode[id] = nonNil(report.Problems)
		}
	}
	return byNode, nil
}
