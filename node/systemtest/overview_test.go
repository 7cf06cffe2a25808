package systemtest_test

import (
	"testing"

	"rotunda/node/feature/operator"
	"rotunda/node/feature/operator/overview"
	"rotunda/node/meshtest"
)

// The overview on a node without the log lists etcd's members and its leader.
func TestOperatorSeesEtcd(t *testing.T) {
	t.Parallel()
	m := startRealNodes(t, 2, nil, operator.Feature())
	meshtest.Poll(m.NamedOperator(1), "/operator/mesh", "the log's only member is the leader and responds", func(o overview.MeshOverview) bool {
		return o.Log.Available && o.Log.Leader == "us-east-1" && len(o.Log.Members) == 1 && o.Log.Members[0].Answers
	})
}
