package meshtest_test

import (
	"testing"
	"testing/synctest"
	"time"

	"rotunda/node/client/sink"
	"rotunda/node/config"
	"rotunda/node/meshtest"
)

// takeoverMax is how long listeners may receive no audio when a room's home fails.
const takeoverMax = 500 * time.Millisecond

// scenario runs f as a parallel subtest in its own bubble.
func scenario(t *testing.T, name string, f func(*testing.T)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, f)
	})
}

// threeContinents starts a mesh of three nodes that allow recording. The control log is in the region of the first.
func threeContinents(t *testing.T) (m *meshtest.Mesh, us, eu, ap *meshtest.Node) {
	t.Helper()
	m = meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) { c.Recording.Allowed = true }}, "us-east", "eu-west", "ap-south")
	return m, m.Node("us-east"), m.Node("eu-west"), m.Node("ap-south")
}

// nodeFailures are the ways in which a node fails permanently.
var nodeFailures = map[string]func(*meshtest.Mesh, *meshtest.Node){
	"killed":  (*meshtest.Mesh).Kill,
	"crashed": (*meshtest.Mesh).Crash,
	"frozen":  func(m *meshtest.Mesh, n *meshtest.Node) { m.Freeze(n) },
}

func wantAtMost(t *testing.T, what string, got, limit time.Duration) {
	t.Helper()
	if got > limit {
		t.Errorf("%s: %v, want at most %v", what, got, limit)
	} else {
		t.Logf("%s: %v", what, got)
	}
}

// wantEndWithin checks that done is closed within the limit.
func wantEndWithin(t *testing.T, what string, done <-chan struct{}, limit time.Duration) {
	t.Helper()
	select {
	case <-done:
	case <-time.After(limit):
		t.Errorf("%s has not ended after %v", what, limit)
	}
}

func longestGapOf(s sink.Summary) time.Duration {
	return time.Duration(s.LongestGap * float64(time.Millisecond))
}
