package overview

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/internal/problem"
)

var now = time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)

// healthy returns a mesh with the nodes a-1, a-2, b-1 and c-1. The first node of each region stores the log.
func healthy() *MeshOverview {
	m := &MeshOverview{At: now, Node: "a-1", Log: LogOverview{Available: true}}
	for _, id := range []string{"a-1", "a-2", "b-1", "c-1"} {
		n := NodeOverview{ID: rotunda.NodeID(id), Region: rotunda.Region(id[:1]), State: rotunda.Alive, Answer: Answered,
			Certificates: []NodeCertificate{{Kind: "node", Issued: now.AddDate(0, -1, 0), Expires: now.AddDate(1, 0, 0), WarnFrom: now.AddDate(0, 11, 0)}}}
		if m.Nodes = append(m.Nodes, n); id != "a-2" {
			m.Log.Members = append(m.Log.Members, LogMember{Name: id, Answers: true})
		}
	}
	return m
}

func TestDiagnose(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*MeshOverview, *Backlog)
		want   []string
		blamed string
	}{
		"older, departed and short-lived": {change: func(m *MeshOverview, _ *Backlog) {
			m.Nodes[1].State, m.Nodes[2].Answer = rotunda.Left, Unsupported
			m.Nodes[3].Certificates[0] = NodeCertificate{
				Kind: "node", Issued: now.Add(-time.Hour), Expires: now.Add(23 * time.Hour), WarnFrom: now.Add(19 * time.Hour),
			}
		}},
		"dead node": {
			func(m *MeshOverview, _ *Backlog) { m.Nodes[1].State = rotunda.Dead },
			[]string{"warning: Node a-2 in a is missing. Restart it, or forget it if it is gone permanently."}, " a-2",
		},
		"drained control node": {
			func(m *MeshOverview, _ *Backlog) { m.Nodes[2].State, m.Nodes[2].Stopped = rotunda.Dead, true },
			[]string{"warning: Node b-1 in b is stopped, but the control log still needs it. Start it, or remove it."}, " b-1",
		},
		"dead region with a control node": {
			func(m *MeshOverview, _ *Backlog) { m.Nodes[2].State, m.Log.Members[1].Answers = rotunda.Dead, false },
			[]string{
				"critical: Region b has no running node. Node b-1 in b is missing. Restart it, or forget it if it is gone permanently.",
				"warning: Control log member b-1 does not respond (1 of 3 members). One more failure would stop the log.",
			}, " b-1",
		},
		"forgotten control node": {
			func(m *MeshOverview, _ *Backlog) { m.Nodes, m.Log.Members[2].Answers = m.Nodes[:3], false },
			[]string{"warning: Control log member c-1 does not respond (1 of 3 members). One more failure would stop the log. " +
				"c-1 is not in the list of nodes, but keeps its vote until you run “rotunda remove c-1”."}, "",
		},
		"the nodes' own problems": {
			func(m *MeshOverview, _ *Backlog) {
				m.Nodes[0].Problems = []problem.Problem{{Kind: problem.Audio, Text: "listeners receive audio with gaps"}}
				m.Nodes[1].Problems = []problem.Problem{{Kind: problem.LogAtRisk, Text: "the log is at risk"}}
			},
			[]string{"warning: On a-1, listeners receive audio with gaps.", "warning: On a-2, the log is at risk."}, " a-1 a-2",
		},
		"lost majority": {
			func(m *MeshOverview, _ *Backlog) {
				m.Log.Available, m.Log.Members[1].Answers, m.Log.Members[2].Answers, m.Nodes[0].NoLog = false, false, false, true
			},
			[]string{"critical: The control log is unavailable. Live rooms continue, but new rooms cannot be opened. Members b-1 and c-1 do not respond (2 of 3 members)."}, " b-1 c-1",
		},
		"region without UDP": {
			func(m *MeshOverview, _ *Backlog) {
				m.Nodes[0].Links = []MeshLink{{Peer: "c-1", State: LinkDown}}
				m.Nodes[3].Links, m.Nodes[3].Isolated, m.Nodes[3].Silent = []MeshLink{{Peer: "a-1", State: LinkDown}}, true, 12
				m.Nodes[0].Problems = []problem.Problem{{Kind: problem.LinkDown, Text: "no link to c-1"}}
				m.Nodes[3].Problems = []problem.Problem{{Kind: problem.Isolated, Text: "isolated"}}
			},
			[]string{"critical: 12 listeners in c receive no audio in a live room (on c-1).", "critical: Node c-1 in c cannot reach most of the mesh."}, " c-1",
		},
		"lossy link": {
			func(m *MeshOverview, _ *Backlog) {
				m.Nodes[0].Links = []MeshLink{{Peer: "b-1", State: LinkUp, Loss: 0.12}}
			},
			[]string{"warning: Up to 12 % of the packets from a-1 to b-1 are lost."}, " b-1",
		},
		"certificates and backlog": {
			func(m *MeshOverview, b *Backlog) {
				for i, days := range []int{3, 3, -1} {
					m.Nodes[i].Certificates[0] = NodeCertificate{Kind: "node", Expires: now.AddDate(0, 0, days), WarnFrom: now.AddDate(0, 0, days-14)}
				}
				*b = Backlog{OldestReport: now.Add(-150 * time.Minute), Features: []MeshProblem{{Severity: Warning, Text: "Deliveries to webhook h1 are failing."}}}
			},
			[]string{
				"critical: On b-1, the node certificate expired on 2026-11-22.", "warning: On a-1 and a-2, the node certificate expires on 2026-11-26.",
				"warning: The oldest open report has waited for 2 hours.", "warning: Deliveries to webhook h1 are failing.",
			}, " a-1 a-2 b-1",
		},
	} {
		m, backlog := healthy(), Backlog{}
		c.change(m, &backlog)
		m.Diagnose(backlog)
		var got []string
		for _, p := range m.Problems {
			got = append(got, fmt.Sprintf("%s: %s", p.Severity, p.Text))
		}
		blamed := ""
		for _, n := range m.Nodes {
			if n.Health != Healthy {
				blamed += " " + string(n.ID)
			}
		}
		if !slices.Equal(got, c.want) || blamed != c.blamed {
			t.Errorf("%s: got %q, blaming%s\nwant %q, blaming%s", name, got, blamed, c.want, c.blamed)
		}
	}
}

func TestDiagnoseGroupsALargeMesh(t *testing.T) {
	m := &MeshOverview{At: now, Log: LogOverview{Available: true}}
	for i := range 60 {
		m.Nodes = append(m.Nodes, NodeOverview{ID: rotunda.NodeID(fmt.Sprint("n", i)), Region: rotunda.Region(fmt.Sprint("r", i/10)), State: rotunda.Alive})
		m.Nodes[i].Problems = []problem.Problem{{Kind: problem.Capacity, Text: "the limit of open files is too low"}}
	}
	m.Diagnose(Backlog{})
	const want = "On n0, n1, n2, n3, n4 and 55 others, the limit of open files is too low."
	if len(m.Problems) != 1 || m.Problems[0].Text != want || len(m.Problems[0].Nodes) != 60 || m.Problems[0].Region != "" {
		t.Errorf("problems %+v, want one: %s", m.Problems, want)
	}
}
