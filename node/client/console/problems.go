package console

import (
	"fmt"
	"slices"
	"strings"

	"rotunda"
	"rotunda/node/internal/health"
	"rotunda/node/rooms/trace"
)

// problemLinesMax limits the lines that list problems above the tables.
const problemLinesMax = 6

// Problem describes what is wrong with a member. It returns "" if nothing is.
func Problem(m rotunda.Member) string { return health.Problem(m) }

// problems returns one line for each region that has a problem. A problem that all running nodes share belongs to no
// region, and gets a line of its own.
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
	return append(lines, problemLines(failed)...)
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
