package e2e

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"rotunda"
	"rotunda/cascade/plan"
	"rotunda/internal/timing"
)

// wide is a mesh with a region, eu-west, that has nodes of every kind and none that keeps the control log: the first five do.
var wide = []string{"us-east", "sa-east", "ap-south", "us-east", "sa-east", "eu-west", "eu-west", "eu-west"}

// cast is who plays which part in a room of a wide mesh, by number.
type cast struct {
	room                      string
	relay, beside, edge       int // of eu-west: serves the primaries, serves the backups, and the node where somebody listens
	standby, plain, elsewhere int // the room's standby; a node with a listener of its own and no other part
}

// castOf finds the parts of a room that is mixed at node 0; ok is false where the standby has another part besides.
func (m *mesh) castOf(room, standby string) (c cast, ok bool) {
	c = cast{room: room, relay: -1, standby: slices.Index(m.ids, standby)}
	var members []rotunda.Member
	for i, id := range m.ids {
		members = append(members, rotunda.Member{ID: rotunda.NodeID(id), Region: rotunda.Region(wide[i]), State: rotunda.Alive})
	}
	ask := func(i int) (primary, backup []rotunda.NodeID) {
		return plan.Paths(plan.Request{Self: rotunda.NodeID(m.ids[i]), Members: members, Room: rotunda.RoomID(room), Origin: rotunda.NodeID(m.ids[0])})
	}
	index := func(id rotunda.NodeID) int { return slices.Index(m.ids, string(id)) }
	for i := 5; i < 8; i++ {
		if primary, backup := ask(i); len(primary) == 2 && len(backup) > 2 { // neither of the region's two relays
			c.edge, c.relay, c.beside = i, index(primary[0]), index(backup[0])
			c.elsewhere = index(backup[1])
		}
	}
	for i := 1; i < 5; i++ {
		if i != c.standby && i != c.elsewhere {
			c.plain = i
		}
	}
	return c, c.relay >= 0 && c.standby > 0 && !slices.Contains([]int{c.relay, c.beside, c.edge, c.elsewhere}, c.standby)
}

// perform opens rooms until one has all parts in different hands.
func (m *mesh) perform(t *testing.T, ada *caller, title, hitless string) cast {
	t.Helper()
	for range 40 {
		room := ada.hitlessRoom(title, hitless)
		standby := ""
		until(t, "somebody stands by", func() bool { _, standby = ada.placed(room); return standby != "" })
		if c, ok := m.castOf(room, standby); ok {
			return c
		}
		ada.call("POST", "/v1/rooms/"+room+"/end", "", 200, nil)
	}
	t.Fatal("no room has its parts in different hands")
	return cast{}
}

// heardBy listens at the edge to a tone while something happens to other nodes, and returns what was heard of it.
func (m *mesh) heardBy(t *testing.T, r *trial, ada *caller, c cast, happen func()) listened {
	t.Helper()
	speak := terminal(t, "speak", m.urls[0]+"/r/"+c.room, "--token", ada.Token, "--tone", "440", "--duration", "5m")
	until(t, "Ada speaks", func() bool { p, _ := ada.member(c.room, ada.User); return p.Live && !p.Muted })
	joins, played := m.series(t, c.edge, "rotunda_join_seconds_count"), m.series(t, c.edge, "rotunda_egress_packets_total")
	ear := terminal(t, "listen", m.urls[c.edge]+"/r/"+c.room, "--json", "--duration", "5m")
	defer r.listening()()
	until(t, "one more hears", func() bool {
		return m.series(t, c.edge, "rotunda_join_seconds_count") > joins && m.series(t, c.edge, "rotunda_egress_packets_total") > played+50
	})
	happen()
	played = m.series(t, c.edge, "rotunda_egress_packets_total")
	until(t, "a second more is heard", func() bool { return m.series(t, c.edge, "rotunda_egress_packets_total") > played+50 })
	h := ear.stopped()
	_ = speak.cmd.Process.Signal(syscall.SIGINT)
	if h.Expected < 50 {
		t.Errorf("the listener's stream had %d packets, want at least 50\n%s", h.Expected, ear.stderr.tail(1500))
	}
	if h.Sessions != 1 || h.Expected < 100 {
		timing.Errorf(t, "got %d sessions and %d packets, want 1 session and at least 100 packets\n%s", h.Sessions, h.Expected, ear.stderr.tail(1500))
	}
	return h
}

// copiesPerFrame returns how often node i has received each frame, on average.
func (m *mesh) copiesPerFrame(t *testing.T, i int) float64 {
	t.Helper()
	return m.series(t, i, "rotunda_cascade_copies_total") / m.series(t, i, "rotunda_cascade_taken_total")
}

// alive is how many nodes of the mesh live, as node i sees it.
func (m *mesh) alive(t *testing.T, i int) (n int) {
	t.Helper()
	admin, _ := m.row(t, i)
	a, err := http.Get("http://" + admin + "/v1/members")
	if err != nil {
		t.Fatal(err)
	}
	defer a.Body.Close()
	var members []rotunda.Member
	if err := json.NewDecoder(a.Body).Decode(&members); err != nil {
		t.Fatal(err)
	}
	for _, member := range members {
		if member.State == rotunda.Alive {
			n++
		}
	}
	return n
}

// TestNodesFail: the relay that serves the region stands still for two seconds; then a node with listeners of its own, the room's standby
// and the relay are killed, one after another. Who listens at another node misses nothing, and decisions go on. What else may happen to a
// relay is in package cascade, in virtual time.
func TestNodesFail(t *testing.T) { trials(t, nodesFail) }

func nodesFail(t *testing.T, r *trial) {
	mesh := startMeshOf(t, builtBinary(t), wide)
	ada := newCaller(t, mesh.urls[0], "Ada")
	c := mesh.perform(t, ada, "Whoever fails", "")
	t.Logf("the listener is at %s, the relay is %s, the standby %s, a plain edge %s", mesh.ids[c.edge], mesh.ids[c.relay], mesh.ids[c.standby], mesh.ids[c.plain])
	terminal(t, "listen", mesh.urls[c.plain]+"/r/"+c.room, "--duration", "120s")
	calm := func(nodes int) {
		t.Helper()
		until(t, "every node sees who lives", func() bool {
			for i := range mesh.ids {
				if !mesh.ended(t, i) && mesh.alive(t, i) != nodes {
					return false
				}
			}
			return true
		})
	}
	calm(len(wide))
	killed := []int{c.plain, c.standby, c.relay}
	h := mesh.heardBy(t, r, ada, c, func() {
		until(t, "frames come by two ways", func() bool { return mesh.copiesPerFrame(t, c.edge) > 1.5 })
		resume := mesh.pause(t, c.relay)
		time.Sleep(2 * time.Second) // a node that stands still for a while: what this is about
		resume()
		calm(len(wide))
		for i, node := range killed {
			mesh.kill(t, node)
			calm(len(wide) - i - 1)
		}
	})
	// Few tries of half a minute pass without a stall. TestHitless in package cascade has the exact bound, in virtual time.
	r.heard("nodes_fail", h, rotunda.FrameDuration+r.stood())
	until(t, "rotunda up says who was killed", func() bool { return strings.Count(mesh.output.String(), "killed") >= len(killed) })
	ada.room("The others decide on")
	dead := []string{mesh.ids[c.plain], mesh.ids[c.standby], mesh.ids[c.relay]}
	var home string
	until(t, "the room is with those who live", func() bool {
		var standby string
		home, standby = ada.placed(c.room)
		return home != "" && standby != "" && !slices.Contains(dead, home) && !slices.Contains(dead, standby)
	})
	handed := strings.Contains(mesh.output.String(), "this node is overloaded") // then it gave the room away itself
	if home != mesh.ids[0] && !handed {
		t.Errorf("home is %q, want %s", home, mesh.ids[0])
	}
}

// TestRelayFailsOnSinglePath: where a room has one way (hitless off), what a relay that dies or stands still did not bring is sent once more
// by the next one. Each fault has a mesh of its own: a link that was silent and came back is given more time for five minutes.
func TestRelayFailsOnSinglePath(t *testing.T) {
	for name, fail := range map[string]func(*mesh, *testing.T, int){
		"killed": (*mesh).kill,
		"hung":   func(m *mesh, t *testing.T, relay int) { m.pause(t, relay) },
	} {
		t.Run(name, func(t *testing.T) {
			trials(t, func(t *testing.T, r *trial) {
				const gapMax = 150 * time.Millisecond
				mesh := startMeshOf(t, builtBinary(t), wide)
				ada := newCaller(t, mesh.urls[0], "Ada")
				c := mesh.perform(t, ada, "One way", "off")
				r.heard("one_way_relay_"+name, mesh.heardBy(t, r, ada, c, func() { fail(mesh, t, c.relay) }), gapMax)
				if copies := mesh.copiesPerFrame(t, c.edge); copies > 1.2 {
					t.Errorf("%.1f copies of each frame came to the listener's node: that is not one way", copies)
				}
			})
		})
	}
}
