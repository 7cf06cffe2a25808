package system

import (
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"rotunda/tools/e2e"
)

// checkReplication creates a room at each node and appends it to rooms. It then waits until every node has every room.
func checkReplication(t *testing.T, step string, rooms *[]string, nodes ...*e2e.Machine) {
	t.Helper()
	for _, m := range nodes {
		*rooms = append(*rooms, e2e.NewCaller(t, m.URL(), "Ada").Room(step+" at "+m.ID))
	}
	for _, m := range nodes {
		c := e2e.NewCaller(t, m.URL(), "Cy")
		for _, id := range *rooms {
			e2e.Until(t, fmt.Sprintf("%s: %s has room %s", step, m.ID, id), func() bool { status, _ := c.Ask("GET", "/v1/rooms/"+id, "", ""); return status == http.StatusOK })
		}
	}
	t.Log(step, "good")
}

// Two nodes that list each other as seeds but configure no control log share gossip and have separate logs. Both report the split,
// and the configuration that they suggest merges them. The first node keeps its room.
func TestSplitLogIsReportedAndMerged(t *testing.T) {
	s := e2e.NewSite(t)
	first, second := s.Machine(1), s.Machine(2)
	first.Start("")
	var rooms []string
	checkReplication(t, "one node", &rooms, first)
	second.Launch("")
	var log string
	for _, m := range []*e2e.Machine{first, second} {
		e2e.Until(t, m.ID+" reports the split log", func() bool {
			status, ready := m.Health()
			write := regexp.MustCompile("`log: (.*)`").FindStringSubmatch(status)
			if write != nil {
				log = write[1]
			}
			return !ready && strings.Contains(status, "another control log") && strings.Contains(log, "id: node-1") // node-1 has the room
		})
	}
	if out := s.Run("node", "--config", filepath.Join(s.Dir, "node-2.yaml"), "--check"); !strings.Contains(out, "warning: log.control is not set") {
		t.Errorf("--check does not report the missing log.control: %s", out)
	}
	second.Stop()
	first.Stop()
	t.Log("log:", log)
	first.Start(log)
	second.Start(log)
	checkReplication(t, "two nodes", &rooms, first, second)
}

// Two nodes start with the list of three control nodes before the first node, which has rooms, is reconfigured. They report that
// they are waiting for it, and join once it restarts with the same list. The order does not matter.
func TestNewControlNodesStartFirst(t *testing.T) {
	s := e2e.NewSite(t)
	first, second, third := s.Machine(1), s.Machine(2), s.Machine(3)
	control := "{control: [" + strings.Join([]string{first.ControlEntry(), second.ControlEntry(), third.ControlEntry()}, ", ") + "]}"
	first.Start("")
	var rooms []string
	checkReplication(t, "one node", &rooms, first)
	second.Launch(control)
	third.Launch(control)
	for _, m := range []*e2e.Machine{second, third} {
		e2e.Until(t, m.ID+" waits for the first one", func() bool {
			status, ready := m.Health()
			return !ready && strings.Contains(status, "node-1 has a control log that this node cannot join")
		})
	}
	if status, ready := first.Health(); !ready || strings.Contains(status, "but") {
		t.Errorf("the first node reports %q, want it to be healthy", status)
	}
	first.Stop()
	first.Start(control)
	for _, m := range []*e2e.Machine{second, third} {
		e2e.Until(t, m.ID+" is ready", func() bool { status, ready := m.Health(); return ready && !strings.Contains(status, "but") })
	}
	checkReplication(t, "three nodes", &rooms, first, second, third)
}

// Three standalone nodes, one of them with rooms, start simultaneously with the same new list, as in an automated rollout. They form
// one mesh that has those rooms.
func TestControlNodesRestartTogether(t *testing.T) {
	s := e2e.NewSite(t)
	var m []*e2e.Machine
	var entries []string
	for n := range 3 {
		m = append(m, s.Machine(n+1))
		entries = append(entries, m[n].ControlEntry())
	}
	for _, node := range m {
		node.Launch("")
	}
	for _, node := range m {
		e2e.Until(t, node.ID+" runs", func() bool { status, _ := node.Health(); return strings.Contains(status, "another control log") })
	}
	rooms := []string{e2e.NewCaller(t, m[1].URL(), "Ada").Room("One of the three has it")}
	for _, node := range m {
		node.Stop()
	}
	for _, node := range m {
		node.Launch("{control: [" + strings.Join(entries, ", ") + "]}")
	}
	for _, node := range m {
		e2e.Until(t, node.ID+" is ready", func() bool { status, ready := node.Health(); return ready && !strings.Contains(status, "but") })
	}
	checkReplication(t, "one mesh", &rooms, m...)
}
