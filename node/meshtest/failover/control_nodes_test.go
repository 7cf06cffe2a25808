package failover_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/node/config"
	"rotunda/node/meshtest"
)

func TestStoppedControlNodeIsMissed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) {
			for _, id := range []rotunda.NodeID{"us-east-1", "eu-west-1", "ap-south-1"} {
				c.Log.Control = append(c.Log.Control, config.ControlNode{ID: id})
			}
		}}, "us-east", "eu-west", "ap-south")
		n, stopped := m.Node("us-east"), m.Node("ap-south")
		time.Sleep(2 * time.Second)
		m.Terminate(stopped)
		awaitReadyz(m, n, "one more failure stops the control log (missing: ap-south-1)")
		time.Sleep(time.Second)
		n.Metric(`rotunda_peer_missing{peer="ap-south-1",peer_region="ap-south",role="control"}`)
		if n.Metric("rotunda_log_at_risk") != 1 || !strings.Contains(n.AdminGet("/v1/targets").Body, "ap-south-1") {
			t.Error("want the metric set, and the node among the scrape targets")
		}
		m.Restart(stopped)
		m.Await("the risk has ended", func() bool { return n.Metric("rotunda_log_at_risk") == 0 })
	})
}

func TestEdgeCountsReachableCoreNodes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east")
		edge := m.AddEdge("eu-west")
		time.Sleep(2 * time.Second)
		before := edge.Metric("rotunda_reachable_core_nodes")
		m.Kill(m.Node("us-east"))
		time.Sleep(15 * time.Second) // the alerts for the symptoms wait for 30 s or more
		if after := edge.Metric("rotunda_reachable_core_nodes"); before != 1 || after != 0 {
			t.Errorf("the edge counts %v and then %v core nodes, want 1 and 0", before, after)
		}
	})
}
