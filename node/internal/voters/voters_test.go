package voters

import (
	"strings"
	"testing"
	"time"

	"rotunda"
)

// view builds a View from one word for each node: its name, which starts with its region, and the flags v (voter), l (leaving),
// d (dead) and e (ephemeral). Later nodes are farther away.
func view(wanted int, nodes string) View {
	leaving := map[rotunda.NodeID]bool{}
	v := View{Wanted: wanted, Leaving: func(id rotunda.NodeID) bool { return leaving[id] }}
	for i, word := range strings.Fields(nodes) {
		name, flags, _ := strings.Cut(word, ":")
		m := rotunda.Member{ID: rotunda.NodeID(name), Region: rotunda.Region(name[:1]), State: rotunda.Alive, RoundTrip: time.Duration(i)}
		m.Ephemeral, leaving[m.ID] = strings.Contains(flags, "e"), strings.Contains(flags, "l")
		if strings.Contains(flags, "d") {
			m.State = rotunda.Dead
		}
		if strings.Contains(flags, "v") {
			v.Voters = append(v.Voters, m.ID)
		}
		v.Cores = append(v.Cores, m)
	}
	return v
}

func TestMayJoin(t *testing.T) {
	for wanted, cases := range map[int]map[string]bool{
		3: {
			"a:v x": false, "a:v b x": true, "a:v b:l x": false, "a:v b:d x": false, "a:v b:e x": false, "a:vl x": true, "a:vl x:e": false,
			"a:v b:v x": true, "a:v b:v x:l": false, "a:v b:v c:v d x": false, "a:v b:v x:v": true, "a:v b:v x:vl": false,
		},
		5: {"a:v b:v c:v x": false, "a:v b:v c:v d x": true, "a:v b:v c:v d:v x": true, "a:v b:v c:v d:v e:v f x": false},
	} {
		for nodes, want := range cases {
			if got := view(wanted, nodes).MayJoin("x"); got != want {
				t.Errorf("%s with log.voters %d: MayJoin(x) = %v, want %v", nodes, wanted, got, want)
			}
		}
	}
}

func TestSurplus(t *testing.T) {
	for nodes, want := range map[string]rotunda.NodeID{
		"a:v b:vd x:v c": "", "a:v b:v c:v x:v": "c", "a1:v a2:v c:v x:v": "a2", "a:vl b:v c:v x:v": "a", "a:vl b:vd c:v x:v": "b",
	} {
		if got, ok := view(3, nodes).Surplus("x"); got != want || ok != (want != "") {
			t.Errorf("%s: Surplus(x) = %q, %v, want %q", nodes, got, ok, want)
		}
	}
}
