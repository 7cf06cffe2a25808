package console

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"rotunda"
	"rotunda/internal/english"
	"rotunda/internal/health"
	"rotunda/internal/problem"
	"rotunda/node/rooms/trace"
)

// problemLinesMax limits the lines that list problems above the tables.
const problemLinesMax = 6

// Problem describes what is wrong with a member. It returns "" if nothing is.
func Problem(m rotunda.Member) string { return health.Problem(m) }

// Reports holds the problems of each node that has reported them.
type Reports map[rotunda.NodeID][]problem.Problem

// Kinds lists the kinds of a node's problems.
func (r Reports) Kinds(node rotunda.NodeID) string {
	var kinds []string
	for _, p := range r[node] {
		kinds = append(kinds, string(p.Kind))
	}
	return strings.Join(slices.Compact(kinds), ", ")
}

// Lines returns one line for each problem. Nodes with the same problem share a line, which names them with list.
func (r Reports) Lines(list func([]string) string) (lines []string) {
	nodes := map[string][]string{}
	for _, id := range slices.Sorted(maps.Keys(r)) {
		for _, p := range r[id] {
			if nodes[p.Text] == nil {
				lines = append(lines, p.Text)
			}
			nodes[p.Text] = append(nodes[p.Text], string(id))
		}
	}
	for i, text := range lines {
		lines[i] = Printable(fmt.Sprintf("! %s: %s", list(nodes[text]), text))
	}
	return lines
}

// SetReports adds the nodes' own problems to t.
func (t *Top) SetReports(r Reports) {
	for i, n := range t.Nodes {
		t.Nodes[i].Problems = r[n.Node]
	}
}

// reportLines returns the lines for the nodes' own problems, except for those whose text is already in shown.
func (t Top) reportLines(shown []string) []string {
	r := Reports{}
	for _, n := range t.Nodes {
		r[n.Node] = slices.DeleteFunc(slices.Clone(n.Problems), func(p problem.Problem) bool { return slices.Contains(shown, "! "+p.Text) })
	}
	return clip(r.Lines(english.List[string]), problemLinesMax)
}

// problems returns one line for each region that has a problem. A problem that all running nodes share belongs to no
// region, and gets a line of its own. The nodes' own problems follow.
func (t Top) problems() []string {
	var lines []string
	noLog := len(t.Members) > 0 && !slices.ContainsFunc(t.Members, func(m rotunda.Member) bool { return m.State.Up() && !m.Health.NoLog })
	if noLog {
		lines = append(lines, "! no running node can write to the control log")
	} else if risk := health.LogRisk(health.ControlNodes(t.Members), t.Members); risk != "" {
		lines = append(lines, Printable("! "+risk))
	}
	var failed []trace.Failed
	for _, m := range t.Members {
		m.Health.NoLog = m.Health.NoLog && !noLog
		if problem := Problem(m); problem != "" {
			failed = append(failed, trace.Failed{Node: m.ID, Region: m.Region, Problem: problem})
		}
	}
	return slices.Concat(lines, problemLines(failed), t.reportLines(lines))
}

// traceProblems returns one line for each region whose listeners receive no audio or whose nodes could not answer.
func traceProblems(r trace.Room) []string {
	var failed []trace.Failed
	for _, p := range r.Nodes {
		if p.Silent > 0 {
			problem := fmt.Sprintf("%s without audio for %.0f s", plural(p.Silent, "listener", "listeners"), p.SilentFor)
			failed = append(failed, trace.Failed{Node: p.Node, Region: p.Region, Problem: problem})
		}
	}
	for _, f := range r.Failed {
		f.Problem += ", not traced"
		failed = append(failed, f)
	}
	return problemLines(failed)
}

// problemLines groups nodes by region, and within a region by problem.
func problemLines(failed []trace.Failed) (lines []string) {
	var regions []rotunda.Region
	for _, f := range failed {
		regions = append(regions, f.Region)
	}
	slices.Sort(regions)
	for _, region := range slices.Compact(regions) {
		var problems []string
		nodes := map[string][]string{}
		for _, f := range failed {
			if f.Region != region {
				continue
			}
			if nodes[f.Problem] == nil {
				problems = append(problems, f.Problem)
			}
			nodes[f.Problem] = append(nodes[f.Problem], string(f.Node))
		}
		for i, problem := range problems {
			problems[i] = fmt.Sprintf("%s (%s)", problem, strings.Join(nodes[problem], ", "))
		}
		lines = append(lines, Printable(fmt.Sprintf("! %s: %s", region, strings.Join(problems, "; "))))
	}
	return clip(lines, problemLinesMax)
}
