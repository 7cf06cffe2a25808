package meshtest

import (
	"os"
	"runtime/debug"
	"testing"
	"testing/synctest"

	"rotunda"
	"rotunda/node"
	"rotunda/node/config"
	"rotunda/node/feature"
)

// Scenario runs f as a parallel subtest in its own bubble.
func Scenario(t *testing.T, name string, f func(*testing.T)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, f)
	})
}

// ThreeContinents starts a mesh of three nodes that allow recording. The control log is in the region of the first.
func ThreeContinents(t *testing.T) (m *Mesh, us, eu, ap *Node) {
	t.Helper()
	m = StartWith(t, Options{Configure: func(c *config.Config) { c.Recording.Allowed = true }}, "us-east", "eu-west", "ap-south")
	return m, m.Node("us-east"), m.Node("eu-west"), m.Node("ap-south")
}

// NodeFailures are the ways in which a node fails permanently.
var NodeFailures = map[string]func(*Mesh, *Node){
	"killed":  (*Mesh).Kill,
	"crashed": (*Mesh).Crash,
	"frozen":  func(m *Mesh, n *Node) { m.Freeze(n) },
}

// AllowRecording is an argument of startNodesWith.
func AllowRecording(c *config.Config, _ *node.Options) { c.Recording.Allowed = true }

// Stories are subtests, by name, that each get a mesh of their own.
type Stories map[string]func(*testing.T, *Mesh)

// RunStories runs each story in its own bubble, on a mesh from start.
func RunStories(t *testing.T, start func(*testing.T) *Mesh, all Stories) {
	t.Parallel()
	for name, story := range all {
		Scenario(t, name, func(t *testing.T) { story(t, start(t)) })
	}
}

// ThreeNodes is an argument of RunStories. It starts three nodes with the given features, and checks that they release all sessions.
func ThreeNodes(features ...feature.Definition) func(*testing.T) *Mesh {
	return func(t *testing.T) *Mesh {
		m := StartNodes(t, 3, features...)
		t.Cleanup(func() { // runs after the story's clients have closed
			m.Await("all sessions are released", func() bool {
				for i := range m.Nodes() {
					if m.Nth(i).Metric("rotunda_listeners")+m.Nth(i).Metric("rotunda_speakers") > 0 {
						return false
					}
				}
				return true
			})
		})
		return m
	}
}

// Regions are the regions of StartNodes, in order.
var Regions = []rotunda.Region{"us-east", "eu-west", "ap-south", "sa-east"}

// FirstNode is the ID of the first node of StartNodes.
const FirstNode rotunda.NodeID = "us-east-1"

// StartNodes is like Start for the first n of Regions. The nodes have only the given features, so that the core's tests
// prove that the core needs none. They are configured for a log that the first node embeds, and open the metrics port 9100.
func StartNodes(t *testing.T, n int, features ...feature.Definition) *Mesh {
	t.Helper()
	return StartNodesWith(t, n, nil, features...)
}

// StartNodesWith is like StartNodes, with Options.Edit.
func StartNodesWith(t *testing.T, n int, edit func(*config.Config, *node.Options), features ...feature.Definition) *Mesh {
	t.Helper()
	configure := func(c *config.Config) {
		c.Admin.MetricsListen, c.Log = ":9100", config.Log{}
		if n > 1 {
			c.Log.Control = []config.ControlNode{{ID: FirstNode, Peer: string(FirstNode) + ":2380", Client: string(FirstNode) + ":2379"}}
		}
	}
	return StartWith(t, Options{Configure: configure, Edit: edit, Features: append([]feature.Definition{}, features...)}, Regions[:n]...)
}

// Main runs a package's tests in virtual time. Meshes allocate quickly and keep little, so it makes garbage collection less frequent.
func Main(m *testing.M) {
	debug.SetGCPercent(400)
	m.Run()
}

// Scale returns full if ROTUNDA_THOROUGH is set, and otherwise small.
func Scale[T any](small, full T) T {
	if os.Getenv("ROTUNDA_THOROUGH") != "" {
		return full
	}
	return small
}

// Variants returns all variants of a test if ROTUNDA_THOROUGH is set, and otherwise the named ones.
func Variants[V any](all map[string]V, names ...string) map[string]V {
	small := map[string]V{}
	for _, name := range names {
		v, ok := all[name]
		if !ok {
			panic("meshtest: unknown variant " + name)
		}
		small[name] = v
	}
	return Scale(small, all)
}
