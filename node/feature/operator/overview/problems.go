package overview

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/internal/english"
	"rotunda/internal/problem"
)

const (
	// lossWarning is the packet loss from which a link is reported. Links repair lower loss inaudibly.
	lossWarning = 0.05
	// loadWarning is the load from which a node is reported.
	loadWarning = 0.85
	// reportWarning is the age from which an open report is a problem. It matches the alert RotundaReportsWaiting.
	reportWarning = time.Hour
)

// Backlog is the work that waits for an operator or for the control log.
type Backlog struct {
	OldestReport time.Time     // zero if no report is open
	Danger       int           // the open reports of danger
	Features     []MeshProblem // the problems that the node's features report
}

// Diagnose sets m.Problems, m.Recent and the health of each node. Nodes of one region with the same problem share an entry.
func (m *MeshOverview) Diagnose(b Backlog) {
	mesh := slices.Concat(m.logProblems(), m.availabilityProblems(), m.linkProblems())
	m.Problems = slices.Concat(mesh, m.nodeProblems(slices.Concat(mesh, b.Features)), m.backlogProblems(b))
	m.Recent = m.recentProblems()
	if m.Problems == nil {
		m.Problems = []MeshProblem{}
	}
	slices.SortStableFunc(m.Problems, func(a, b MeshProblem) int { return cmp.Compare(a.Severity, b.Severity) }) // critical sorts first
	for i := range m.Nodes {
		n := &m.Nodes[i]
		n.Health = Healthy
		if j := slices.IndexFunc(m.Problems, func(p MeshProblem) bool { return slices.Contains(p.Nodes, n.ID) }); j >= 0 {
			n.Health = m.Problems[j].Severity
		}
	}
}

// group is the nodes of one region that match a condition.
type group struct {
	region rotunda.Region
	nodes  []rotunda.NodeID
	whole  bool // the region has no other nodes, apart from those that have left
	silent int
}

func (m *MeshOverview) groups(match func(NodeOverview) bool) (groups []group) {
	byRegion, others := map[rotunda.Region]group{}, map[rotunda.Region]bool{}
	for _, n := range m.Nodes {
		switch {
		case n.State == rotunda.Left, n.Stopped && !match(n):
		case match(n):
			g := byRegion[n.Region]
			byRegion[n.Region] = group{region: n.Region, nodes: append(g.nodes, n.ID), silent: g.silent + n.Silent}
		default:
			others[n.Region] = true
		}
	}
	for _, region := range slices.Sorted(maps.Keys(byRegion)) {
		g := byRegion[region]
		g.whole = !others[region]
		groups = append(groups, g)
	}
	return groups
}

// problem returns a problem whose text is the group's nodes followed by the singular or the plural predicate.
func (g group) problem(severity Severity, kind, singular, plural string) MeshProblem {
	text := fmt.Sprintf("Node %s in %s %s", g.nodes[0], g.region, singular)
	if len(g.nodes) > 1 {
		text = fmt.Sprintf("Nodes %s in %s %s", english.List(g.nodes), g.region, plural)
	}
	return MeshProblem{Severity: severity, Kind: kind, Text: text, Region: g.region, Nodes: g.nodes}
}

func (m *MeshOverview) availabilityProblems() (problems []MeshProblem) {
	for _, g := range m.groups(func(n NodeOverview) bool { return n.State == rotunda.Dead && n.Stopped }) {
		const advice = "stopped, but the control log still needs "
		problems = append(problems, g.problem(Warning, "node-missing", "is "+advice+"it. Start it, or remove it.", "are "+advice+"them. Start them, or remove them."))
	}
	for _, g := range m.groups(func(n NodeOverview) bool { return n.State == rotunda.Dead && !n.Stopped }) {
		p := g.problem(Warning, "node-missing", "is missing. Restart it, or forget it if it is gone permanently.", "are missing. Restart them, or forget them if they are gone permanently.")
		if g.whole {
			p.Severity, p.Kind, p.Text = Critical, "region-missing", fmt.Sprintf("Region %s has no running node. %s", g.region, p.Text)
		}
		problems = append(problems, p)
	}
	for _, g := range m.groups(func(n NodeOverview) bool { return n.State.Up() && n.Silent > 0 }) {
		text := fmt.Sprintf("%s in %s %s no audio in a live room (on %s).", english.Count(g.silent, "listener"), g.region, english.Pick(g.silent, "receives", "receive"), english.List(g.nodes))
		problems = append(problems, MeshProblem{Severity: Critical, Kind: "silent", Text: text, Region: g.region, Nodes: g.nodes})
	}
	up := func(match func(NodeOverview) bool) []group {
		return m.groups(func(n NodeOverview) bool { return n.State.Up() && match(n) })
	}
	for _, g := range up(func(n NodeOverview) bool { return n.Isolated }) {
		problems = append(problems, g.problem(Critical, "isolated", "cannot reach most of the mesh.", "cannot reach most of the mesh."))
	}
	for _, g := range up(func(n NodeOverview) bool { return n.NotReady }) {
		problems = append(problems, g.problem(Critical, "not-ready", "is not ready and accepts no clients.", "are not ready and accept no clients."))
	}
	for _, g := range up(func(n NodeOverview) bool { return n.Answer == Unreachable && !n.Isolated }) {
		advice := fmt.Sprintf("not respond to %s. If this lasts, check that the cascade port is open to UDP.", m.Node)
		problems = append(problems, g.problem(Warning, "unreachable", "does "+advice, "do "+advice))
	}
	for _, g := range up(func(n NodeOverview) bool { return m.Log.Available && n.NoLog && !n.NotReady }) {
		const effect = "cannot write to the control log, so users there cannot open rooms or join the stage."
		problems = append(problems, g.problem(Critical, "node-without-log", effect, effect))
	}
	for _, g := range up(func(n NodeOverview) bool { return n.Waiting > 0 }) {
		const effect = "no free place, and listeners wait in line. Add an edge."
		problems = append(problems, g.problem(Critical, "full", "has "+effect, "have "+effect))
	}
	for _, g := range up(func(n NodeOverview) bool { return n.Load >= loadWarning && n.Waiting == 0 }) {
		effect := fmt.Sprintf("more than %.0f %% of the CPU, bandwidth, memory or places. Add a node to the region.", 100*loadWarning)
		problems = append(problems, g.problem(Warning, "overloaded", "uses "+effect, "use "+effect))
	}
	return problems
}

func (m *MeshOverview) logProblems() []MeshProblem {
	var silent, forgotten []string
	var nodes []rotunda.NodeID
	voters, answering := 0, 0
	for _, member := range m.Log.Members {
		if member.Learner {
			continue
		}
		if voters++; member.Answers {
			answering++
			continue
		}
		silent = append(silent, cmp.Or(member.Name, member.Peer))
		switch id := rotunda.NodeID(member.Name); {
		case m.Log.External || id == "":
		case slices.ContainsFunc(m.Nodes, func(n NodeOverview) bool { return n.ID == id }):
			nodes = append(nodes, id)
		default:
			forgotten = append(forgotten, member.Name)
		}
	}
	who := ""
	if len(silent) > 0 {
		who = fmt.Sprintf("%s not respond (%d of %s).", english.List(silent)+english.Pick(len(silent), " does", " do"), len(silent), english.Count(voters, "member"))
	}
	switch {
	case !m.Log.Available:
		text := "The control log is unavailable. Live rooms continue, but new rooms cannot be opened."
		if who != "" {
			text += " " + english.Pick(len(silent), "Member ", "Members ") + who
		}
		return []MeshProblem{{Severity: Critical, Kind: "log-unavailable", Text: text, Nodes: nodes}}
	case who != "":
		text := "Control log " + english.Pick(len(silent), "member ", "members ") + who
		if answering <= voters/2+1 {
			text += " One more failure would stop the log."
		}
		for _, id := range forgotten {
			text += fmt.Sprintf(" %s is not in the list of nodes, but keeps its vote until you run “rotunda remove %[1]s”.", id)
		}
		return []MeshProblem{{Severity: Warning, Kind: "log-degraded", Text: text, Nodes: nodes}}
	}
	return nil
}

// linkProblems reports bad links by the node that they lead to. It skips nodes that are already reported as a whole, so
// that their healthy peers are not blamed.
func (m *MeshOverview) linkProblems() (problems []MeshProblem) {
	down, lossy, worst := map[rotunda.NodeID][]rotunda.NodeID{}, map[rotunda.NodeID][]rotunda.NodeID{}, map[rotunda.NodeID]float64{}
	for _, n := range m.Nodes {
		for _, l := range n.Links {
			switch {
			case n.Isolated:
			case l.State == LinkDown:
				down[l.Peer] = append(down[l.Peer], n.ID)
			case l.Loss >= lossWarning:
				lossy[l.Peer], worst[l.Peer] = append(lossy[l.Peer], n.ID), max(worst[l.Peer], l.Loss)
			}
		}
	}
	for _, n := range m.Nodes {
		if !n.State.Up() || n.Isolated || n.Answer == Unreachable {
			continue
		}
		if from := down[n.ID]; len(from) > 0 {
			problems = append(problems, n.problem(Warning, "link-down", fmt.Sprintf("Node %s cannot be reached from %s. Check that its cascade port is open to UDP.", n.ID, english.List(from))))
		}
		if from := lossy[n.ID]; len(from) > 0 {
			problems = append(problems, n.problem(Warning, "link-loss", fmt.Sprintf("Up to %.0f %% of the packets from %s to %s are lost.", 100*worst[n.ID], english.List(from), n.ID)))
		}
	}
	return problems
}

func (n NodeOverview) problem(severity Severity, kind, text string) MeshProblem {
	return MeshProblem{Severity: severity, Kind: kind, Text: text, Region: n.Region, Nodes: []rotunda.NodeID{n.ID}}
}

// covers reports whether p already describes a node's own problem of a kind.
func (p MeshProblem) covers(node rotunda.NodeID, kind problem.Kind) bool {
	named := slices.Contains(p.Nodes, node)
	switch p.Kind {
	case "log-unavailable":
		return kind == problem.LogUnavailable || kind == problem.LogAtRisk
	case "log-degraded":
		return kind == problem.LogAtRisk
	case "node-without-log":
		return kind == problem.LogUnavailable && named
	case "isolated":
		return kind == problem.LinkDown || kind == problem.Isolated && named
	case "link-down", "unreachable", "node-missing", "region-missing":
		return kind == problem.LinkDown
	case "certificate-expired", "certificate-expiring":
		return kind == problem.Certificate && named
	case "full":
		return kind == problem.Full && named
	case "webhook-failing":
		return kind == problem.Webhook
	}
	return false
}

// nodeProblems reports certificates, and those of the nodes' own problems that known does not cover. Nodes with identical texts share an entry.
func (m *MeshOverview) nodeProblems(known []MeshProblem) (problems []MeshProblem) {
	index := map[string]int{}
	add := func(n NodeOverview, severity Severity, kind, text string) {
		i, found := index[text]
		if !found {
			index[text], problems = len(problems), append(problems, n.problem(severity, kind, text))
			return
		}
		if problems[i].Nodes = append(problems[i].Nodes, n.ID); problems[i].Region != n.Region {
			problems[i].Region = ""
		}
	}
	for _, n := range m.Nodes {
		for _, c := range n.Certificates {
			date := c.Expires.UTC().Format(time.DateOnly)
			switch {
			case !m.At.Before(c.Expires):
				add(n, Critical, "certificate-expired", fmt.Sprintf("the %s certificate expired on %s", c.Kind, date))
			case m.At.After(c.WarnFrom):
				add(n, Warning, "certificate-expiring", fmt.Sprintf("the %s certificate expires on %s", c.Kind, date))
			}
		}
		for _, own := range n.Problems {
			covers := func(p MeshProblem) bool { return p.covers(n.ID, own.Kind) }
			if !slices.ContainsFunc(known, covers) && !slices.ContainsFunc(problems, covers) {
				add(n, Warning, "node-warning", strings.TrimRight(own.Text, ".?"))
			}
		}
	}
	for i, p := range problems {
		problems[i].Text = fmt.Sprintf("On %s, %s.", english.List(p.Nodes), p.Text)
	}
	return problems
}

func (m *MeshOverview) backlogProblems(b Backlog) (problems []MeshProblem) {
	if b.Danger > 0 {
		text := fmt.Sprintf("Someone may be in danger, according to %s.", english.Count(b.Danger, "open report"))
		problems = append(problems, MeshProblem{Severity: Critical, Kind: "reports-danger", Text: text})
	}
	if waited := m.At.Sub(b.OldestReport); !b.OldestReport.IsZero() && waited >= reportWarning {
		text := fmt.Sprintf("The oldest open report has waited for %s.", english.Count(int(waited.Hours()), "hour"))
		problems = append(problems, MeshProblem{Severity: Warning, Kind: "reports-waiting", Text: text})
	}
	return append(problems, b.Features...)
}
