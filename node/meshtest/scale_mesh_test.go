package meshtest

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rotunda"
	"rotunda/internal/network/memnet"
	"rotunda/internal/replay"
	"rotunda/node/config"
	"rotunda/node/env"
	"rotunda/sim"
)

// shape is the size of a mesh. The nodes that are not core nodes are edges.
type shape struct{ size, cores, regions int }

// wideMesh is a mesh of a few core nodes, which are the only seeds, and many edges.
type wideMesh struct {
	*Mesh
	shape
	cpus     map[*Node]*cpuMeter
	audience *audience // nil until the room is open
}

// startWide starts all nodes at the same instant, and does not wait for them. Their logs are too long for the test's output.
// They go to a file, which `go test -artifacts` keeps.
func startWide(t *testing.T, s shape, atCores prices) *wideMesh {
	w := &wideMesh{shape: s, cpus: map[*Node]*cpuMeter{}}
	logs, err := os.Create(filepath.Join(t.ArtifactDir(), "nodes.log"))
	noError(t, err)
	t.Cleanup(func() { logs.Close() })
	w.Mesh = newMesh(t, Options{
		Configure: func(c *config.Config) { c.Gossip.Seeds = c.Gossip.Seeds[:min(len(c.Gossip.Seeds), s.cores)] },
		Env: func(n *Node, e *env.Env) {
			w.cpus[n] = &cpuMeter{since: time.Now()}
			e.CPU, e.Memory = w.cpus[n].read, func() int64 { return 0 }
			p := atCores
			if n.edge {
				p = ordinary
			}
			if n.hardware.Cost = int64(p.wake); replay.Enabled {
				e.Network = pricedNetwork{e.Network, p, &n.hardware}
			}
		},
	}, w.region(0))
	w.output, w.opts.OnHardware = logs, true
	for i := range s.cores {
		w.addNode(w.region(i*s.regions/s.cores), false)
	}
	w.addEdges(s.size - s.cores)
	return w
}

// region returns one of the mesh's regions, which are spread over all continents.
func (w *wideMesh) region(i int) rotunda.Region {
	return sim.Places[i*sim.RegionsMax/w.regions].Region
}

// addEdges starts edges, each in the region with the fewest running nodes, and does not wait for them.
func (w *wideMesh) addEdges(count int) (added []*Node) {
	sizes := map[rotunda.Region]int{}
	for _, n := range w.running() {
		sizes[n.Region]++
	}
	for range count {
		smallest := w.region(0)
		for i := range w.regions {
			if sizes[w.region(i)] < sizes[smallest] {
				smallest = w.region(i)
			}
		}
		sizes[smallest]++
		added = append(added, w.addNode(smallest, true))
	}
	return added
}

func (w *wideMesh) running() []*Node {
	return slices.DeleteFunc(w.Nodes(), func(n *Node) bool { return !n.Running() })
}

// unhealthy describes the running nodes that are not ready, report a problem, or have a wrong list of members.
func (w *wideMesh) unhealthy() (found []string) {
	running := map[rotunda.NodeID]bool{}
	for _, n := range w.running() {
		running[n.ID] = true
	}
	for _, n := range w.running() {
		if why := n.unhealthy(running); why != "" {
			found = append(found, fmt.Sprintf("%s: %s", n.ID, why))
		}
	}
	return found
}

func (n *Node) unhealthy(running map[rotunda.NodeID]bool) string {
	if !n.node.Started() {
		return "has not started"
	}
	if r := n.AdminGet("/readyz"); r.Status != http.StatusOK || strings.Contains(r.Body, `"problems"`) {
		return r.Body
	}
	up := 0
	for _, m := range n.Parts().Mesh.Members() {
		switch {
		case !m.State.Up():
		case !running[m.ID] || m.State != rotunda.Alive || m.Health != rotunda.Health{}:
			return fmt.Sprintf("lists %s (running: %t) as %s with %+v", m.ID, running[m.ID], m.State, m.Health)
		default:
			up++
		}
	}
	if up != len(running) {
		return fmt.Sprintf("lists %d of %d nodes as alive", up, len(running))
	}
	return ""
}

// awaitHealthy checks that all nodes become healthy within healthyMax, and remain so for a few seconds.
func (w *wideMesh) awaitHealthy(story string) (healthy bool) {
	const stable = 2 * time.Second
	began := time.Now()
	since := began
	for ; time.Since(since) <= stable; time.Sleep(time.Second) {
		found := w.unhealthy()
		if len(found) > 0 {
			since = time.Now().Add(time.Second)
		}
		if since.Sub(began) > healthyMax+10*time.Second {
			w.t.Errorf("%s: %d nodes are unhealthy after %v, such as\n%s", story, len(found), time.Since(began), strings.Join(found[:min(len(found), 4)], "\n"))
			return false
		}
	}
	WantAtMost(w.t, story+": all nodes are healthy after", since.Sub(began), healthyMax)
	return true
}

// knownEverywhere reports whether holds accepts the entries of all running nodes at all running nodes.
func (w *wideMesh) knownEverywhere(holds func(rotunda.Member) bool) bool {
	return !slices.ContainsFunc(w.running(), func(n *Node) bool {
		return slices.ContainsFunc(n.Parts().Mesh.Members(), func(m rotunda.Member) bool { return m.State.Up() && !holds(m) })
	})
}

// cpuMeter is the CPU clock of a machine with two cores, whose load a test sets.
type cpuMeter struct {
	mu    sync.Mutex
	load  float64
	since time.Time     // of the current load
	used  time.Duration // before that
}

func (c *cpuMeter) read() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.used + time.Duration(2*c.load*float64(time.Since(c.since)))
}

func (c *cpuMeter) set(load float64) {
	used := c.read()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.load, c.since, c.used = load, time.Now(), used
}

// traffic is what a node has received from other nodes, in kB.
type traffic struct{ gossipUDP, gossipTCP, links float64 }

var (
	gossipUDP = memnet.Port{Number: 7946}
	gossipTCP = memnet.Port{Number: 7946, TCP: true}
	linksUDP  = memnet.Port{Number: 7443}
)

func (a traffic) total() float64 { return a.gossipUDP + a.gossipTCP + a.links }

// plus returns a + factor × b.
func (a traffic) plus(factor float64, b traffic) traffic {
	return traffic{a.gossipUDP + factor*b.gossipUDP, a.gossipTCP + factor*b.gossipTCP, a.links + factor*b.links}
}

func (a traffic) times(factor float64) traffic { return traffic{}.plus(factor, a) }

func (a traffic) String() string {
	return fmt.Sprintf("%.1f kB (gossip %.1f over UDP and %.1f over TCP, links %.1f)", a.total(), a.gossipUDP, a.gossipTCP, a.links)
}

func (n *Node) traffic() traffic {
	t := n.host.Traffic()
	return traffic{float64(t[gossipUDP].Received), float64(t[gossipTCP].Received), float64(t[linksUDP].Received)}.times(1e-3)
}

// measure returns the traffic per second during a call: the mean of the nodes that were running before it, and the highest.
func (w *wideMesh) measure(during func()) (mean, busiest traffic) {
	began, before := time.Now(), map[*Node]traffic{}
	for _, n := range w.running() {
		before[n] = n.traffic()
	}
	during()
	for n, b := range before {
		rate := n.traffic().plus(-1, b).times(1 / time.Since(began).Seconds())
		if mean = mean.plus(1/float64(len(before)), rate); rate.total() > busiest.total() {
			busiest = rate
		}
	}
	return mean, busiest
}
