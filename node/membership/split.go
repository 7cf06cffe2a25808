package membership

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"rotunda"
)

// LogSplit describes a mesh whose nodes use different logs.
type LogSplit struct {
	Others  []rotunda.NodeID // the nodes with a different log; empty if there is no split
	Abandon bool             // this node's log should be abandoned, or the mesh is split evenly
	Section string           // the `log` configuration section that every node should use
}

// compareLogs compares the nodes' announcements and decides which log the mesh should keep. It prefers a log that
// contains rooms, and then the log that most nodes use. If exactly half of the nodes use another log, Abandon is set on
// both sides. Nodes of the first release send no announcement, and count as using the same log as self.
func compareLogs(self rotunda.NodeID, nodes int, announced map[rotunda.NodeID]logAnnouncement) (s LogSplit) {
	own := announced[self]
	if own.Log == "" {
		return s
	}
	nodesByLog, rooms := map[string]int{}, map[string]int{}
	ids := slices.DeleteFunc(slices.Sorted(maps.Keys(announced)), func(id rotunda.NodeID) bool { return announced[id].Log == "" })
	for _, id := range ids {
		w := announced[id]
		nodesByLog[w.Log]++
		rooms[w.Log] = max(rooms[w.Log], w.Rooms)
		if w.Log != own.Log {
			s.Others = append(s.Others, id)
		}
	}
	if len(s.Others) == 0 {
		return s
	}
	best := slices.MaxFunc(slices.Sorted(maps.Keys(nodesByLog)), func(a, b string) int {
		return cmp.Or(cmp.Compare(min(rooms[a], 1), min(rooms[b], 1)), cmp.Compare(nodesByLog[a], nodesByLog[b]), cmp.Compare(rooms[a], rooms[b]))
	})
	s.Abandon = own.Log != best || 2*len(s.Others) == nodes
	for _, id := range ids {
		if w := announced[id]; w.Log == best && w.Section != "" {
			s.Section = w.Section
			break
		}
	}
	return s
}

func (s LogSplit) String() string {
	names := make([]string, len(s.Others))
	for i, id := range s.Others {
		names[i] = string(id)
	}
	verb := "has"
	if len(names) > 1 {
		verb = "have"
	}
	return fmt.Sprintf("%s %s another control log than this node, so they do not share rooms: set `log: %s` in the configuration of every node, and restart the nodes that you changed",
		strings.Join(names, ", "), verb, s.Section)
}
