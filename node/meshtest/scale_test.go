package meshtest

import (
	"flag"
	"fmt"
	"maps"
	"net/http"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/control/auth/token"
	"rotunda/node/config"
	"rotunda/sim"
)

var meshNodes = flag.Int("mesh.nodes", Scale(12, 300), "the number of nodes in TestWideMesh")

const (
	healthyMax    = 30 * time.Second // after a story
	fullKnownMax  = 10 * time.Second
	idleMax       = 10.0 // kB/s, apart from uplinks
	uplinkMax     = 1.0  // kB/s for each edge of a core node
	idleMeanMax   = 4.0  // kB/s
	joinMax       = 50.0 // kB
	idleLinksMax  = 8    // of an edge
	growthMax     = 2.0  // of the traffic for a join or a ban, from referenceSize to a larger mesh
	referenceSize = 30
)

func shapeOf(nodes int) shape {
	if nodes < referenceSize {
		return shape{size: nodes, cores: 3, regions: 6}
	}
	return shape{size: nodes, cores: 5, regions: sim.RegionsMax}
}

// TestWideMesh takes one mesh through all stories, and logs the results in docs/internals/scale.md. A missed bound does not end it.
func TestWideMesh(t *testing.T) {
	t.Parallel()
	var reference costs
	if *meshNodes > referenceSize {
		defer debug.SetGCPercent(debug.SetGCPercent(100)) // the nodes keep gigabytes
		t.Run("reference", func(t *testing.T) {
			onMachine(t, func(t *testing.T) { reference = startAtOnce(t, referenceSize).measureCosts() })
		})
	}
	onMachine(t, func(t *testing.T) {
		w := startAtOnce(t, *meshNodes)
		if c := w.measureCosts(); reference != (costs{}) {
			wantNumber(t, "growth of the traffic for a join", c.join/reference.join, growthMax)
			wantNumber(t, "growth of the traffic for a ban", c.ban/reference.ban, growthMax)
		}
		w.edgesJoinLiveRoom()
		w.loadChanges()
		w.regionDies()
		w.coresStall()
		w.coresRestart()
	})
}

func wantNumber(t *testing.T, what string, got, limit float64) {
	t.Helper()
	if t.Logf("%s: %.1f", what, got); got > limit {
		t.Errorf("%s is %.1f, want at most %v", what, got, limit)
	}
}

func startAtOnce(t *testing.T, nodes int) *wideMesh {
	w := startWide(t, shapeOf(nodes), ordinary)
	if !w.awaitHealthy(fmt.Sprint(nodes, " nodes start at once")) {
		t.FailNow()
	}
	return w
}

// costs is the traffic that one event causes for a node, in kB above its idle traffic.
type costs struct{ join, ban float64 }

// measureCosts measures bans and joins in an idle mesh. The edges that join remain.
func (w *wideMesh) measureCosts() costs {
	const banEvery, joinEvery = time.Second, 5 * time.Second
	events, operator := min(6, w.size/4), w.NamedOperator(0)
	time.Sleep(20 * time.Second) // until the announcements of the start have ended
	before, _ := w.measure(func() { time.Sleep(time.Duration(events) * joinEvery) })
	rateOf := func(every time.Duration, event func(i int)) traffic {
		mean, _ := w.measure(func() {
			for i := range events {
				time.Sleep(every - Took(func() { event(i) }))
			}
		})
		return mean
	}
	join := rateOf(joinEvery, func(int) { w.addEdges(1) })
	// The first period includes late announcements of the start, and the second an exchange of lists. Either would hide a part of the costs.
	after := w.idle()
	ban := rateOf(banEvery, func(i int) {
		operator.Do("PUT", fmt.Sprint("/operator/bans/spammer", i), map[string]string{"reason": "Spam"}, nil, http.StatusNoContent)
	})
	w.wantFewLinks("an edge after bans")
	w.wantBanned(rotunda.UserID(fmt.Sprint("spammer", events-1)))
	idle := traffic{min(before.gossipUDP, after.gossipUDP), min(before.gossipTCP, after.gossipTCP), min(before.links, after.links)}
	ban, join = ban.plus(-1, idle).times(banEvery.Seconds()), join.plus(-1, idle).times(joinEvery.Seconds())
	w.t.Logf("one ban costs a node %v", ban)
	w.t.Logf("one join costs a node %v", join)
	wantNumber(w.t, "a node's traffic for one join in kB", join.total(), joinMax)
	return costs{join.total(), ban.links} // gossip carries no bans, and varies by more than a ban costs
}

// wantBanned checks that all nodes refuse a user.
func (w *wideMesh) wantBanned(user rotunda.UserID) {
	const room = "k3v9q7m2x4ab"
	raw := w.mint(token.Claims{ID: string(user), User: user, Room: room})
	header := []string{"Authorization", "Bearer " + raw, "Content-Type", "application/sdp"}
	for _, n := range w.running() {
		r := w.request(n.host, http.MethodPost, n.URL+api.RoomPath(room, "/whep?pin"), strings.NewReader("v=0"), header)
		if r.Status != http.StatusForbidden || !strings.Contains(r.Body, "banned") {
			w.t.Errorf("%s responds to a banned user with %d %s", n.ID, r.Status, r.Body)
		}
	}
}

// idle checks the traffic and the links of an idle mesh. Nodes exchange their lists of members less often in a larger mesh, and
// at about the same time if they have started together. The measurement lasts long enough to include that exchange.
func (w *wideMesh) idle() traffic {
	mean, busiest := w.measure(func() { time.Sleep(max(30*time.Second, time.Duration(w.size)*time.Second/3)) })
	w.t.Logf("an idle node receives %v a second, and the busiest %v", mean, busiest)
	edges := map[rotunda.NodeID]int{}
	for _, n := range w.nodes[w.cores:] {
		edges[n.Parts().Core]++
	}
	w.t.Logf("edges of each core node: %v", edges)
	uplinks := min(busiest.links, uplinkMax*float64(slices.Max(slices.Collect(maps.Values(edges)))))
	wantNumber(w.t, "the busiest idle node's traffic apart from uplinks in kB/s", busiest.total()-uplinks, idleMax)
	wantNumber(w.t, "an idle node's mean traffic in kB/s", mean.total(), idleMeanMax)
	w.wantFewLinks("an idle edge")
	return mean
}

func (w *wideMesh) wantFewLinks(of string) {
	links := 0
	for _, n := range w.nodes[w.cores:] {
		links = max(links, len(n.Parts().Mesh.Links()))
	}
	wantNumber(w.t, "the most links of "+of, float64(links), idleLinksMax)
}

// edgesJoinLiveRoom drains a third of the mesh, opens a room, and restores the mesh's size with new edges.
func (w *wideMesh) edgesJoinLiveRoom() {
	count := w.size / 3
	leaving := w.nodes[w.size-count:]
	for _, n := range leaving {
		n.node.Leave(WaitMax)
	}
	for _, n := range leaving {
		n.await("drained", n.done)
	}
	w.awaitHealthy(fmt.Sprint(len(leaving), " edges leave"))
	w.openRoom()

	story, joining := fmt.Sprint(count, " edges join a live room"), w.addEdges(count)
	listening := WhenDone(func() { w.listenAt(joining) })
	w.awaitHealthy(story)
	<-listening
	w.wantNoLoss(story)
}

// loadChanges gives every node a new load twice, and fills one edge during the second change.
func (w *wideMesh) loadChanges() {
	const story = "the load changes on every node"
	random, full := w.Rand("load"), w.nodes[len(w.nodes)-1]
	change := func(from float64) {
		for _, n := range w.running() {
			w.cpus[n].set(from + .1*random.Float64())
		}
		time.Sleep(2 * time.Second)
	}
	mean, _ := w.measure(func() {
		change(.25)
		change(.55)
		full.SetLimits(func(l *config.Limits) { l.Listeners = 1 })
		took := w.until(func(m rotunda.Member) bool { return m.ID != full.ID || m.Load.Utilization >= .99 })
		WantAtMost(w.t, story+": a full node is known everywhere after", took, fullKnownMax)
	})
	w.t.Logf("%s: a node receives %v a second, including audio", story, mean)
	full.SetLimits(func(*config.Limits) {})
	w.awaitHealthy(story)
	took := w.until(func(m rotunda.Member) bool { return m.Load.Utilization < .7 })
	WantAtMost(w.t, story+": the node's recovery is known everywhere after another", took, fullKnownMax)
	w.wantNoLoss(story)
}

// until returns how long it takes until knownEverywhere is true. It gives up shortly after healthyMax.
func (w *wideMesh) until(holds func(rotunda.Member) bool) time.Duration {
	began := time.Now()
	for !w.knownEverywhere(holds) && time.Since(began) <= healthyMax {
		time.Sleep(500 * time.Millisecond)
	}
	return time.Since(began)
}

func (w *wideMesh) coresStall() {
	const story = "all core nodes stall for 10 s"
	cores := slices.DeleteFunc(w.running(), func(n *Node) bool { return n.edge })
	var thaws []func()
	for _, n := range cores {
		thaws = append(thaws, w.Freeze(n))
	}
	time.Sleep(10 * time.Second)
	for _, thaw := range thaws {
		thaw()
	}
	w.awaitHealthy(story)
	w.wantNoLoss(story, cores...) // their clients give up after 10 s without a packet
}

// coresRestart kills all core nodes, and starts them again before gossip has noticed.
func (w *wideMesh) coresRestart() {
	cores := slices.DeleteFunc(w.running(), func(n *Node) bool { return n.edge })
	for _, n := range cores {
		w.Kill(n)
	}
	for _, n := range cores {
		n.await("stopped", n.done)
		n.host.Reboot()
		w.nodes[slices.Index(w.nodes, n)] = w.startNode(n.ID, n.Region, n.machine)
	}
	w.awaitHealthy("all core nodes restart")
}

// regionDies kills the region that forwards the most audio, apart from those of the home and the log.
func (w *wideMesh) regionDies() {
	sent := map[rotunda.Region]int{}
	for _, n := range w.running() {
		sent[n.Region] -= n.host.Traffic()[linksUDP].Sent
	}
	time.Sleep(time.Second)
	for _, n := range w.running() {
		sent[n.Region] += n.host.Traffic()[linksUDP].Sent
	}
	others := slices.DeleteFunc(w.running(), func(n *Node) bool { return n.Region == w.audience.home.Region || n.Region == w.logRegion })
	region := slices.MaxFunc(others, func(a, b *Node) int { return sent[a.Region] - sent[b.Region] }).Region
	for _, n := range others {
		if n.Region == region {
			w.Kill(n)
		}
	}
	story := fmt.Sprintf("the region %s dies", region)
	w.awaitHealthy(story)
	w.wantNoLoss(story)
}
