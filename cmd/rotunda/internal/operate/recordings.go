package operate

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"rotunda"
	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/node/ops/admin"
)

func init() { register(newRecordings) }

func newRecordings(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{
		Use:   "recordings",
		Short: "Show where recordings are stored",
		Long: `Show which nodes hold each recording, and whether it is in the bucket.

  rotunda recordings list
  rotunda recordings list --admin 127.0.0.1:9090 --json`,
	}
	list := &cobra.Command{
		Use:   "list",
		Short: "List the recordings of a mesh and their copies",
		Long: `List the recordings on all reachable nodes and in the bucket.

  rotunda recordings list

The states are:

  ok           on two nodes or in the bucket
  live         the room has not ended
  single       on one node only
  incomplete   an unreachable node may have audio that the others lack
  damaged      a part is unreadable on every holder, and is a gap in the replay
  unavailable  no copy is reachable, or every copy is missing
  unknown      the control log does not know the recording; it is kept and not served
  deleting     erased, deleted or expired, and not yet removed everywhere
  unchecked    the node at --admin cannot read the room's log`,
	}
	join := func(nodes []rotunda.NodeID) string {
		var names []string
		for _, node := range nodes {
			names = append(names, string(node))
		}
		return cmp.Or(strings.Join(names, ","), "-")
	}
	c.AddCommand(t.Listing(list, admin.Recordings, []string{"ROOM", "STATE", "SIZE", "BUCKET", "NODES", "UNREACHABLE"}, func(l admin.Recording) []string {
		inBucket := "no"
		if l.Bucket {
			inBucket = "yes"
		}
		return []string{string(l.Room), l.State, fmt.Sprintf("%.2f MB", float64(l.Bytes)/1e6), inBucket, join(l.Nodes), join(l.Unreachable)}
	}))
	return c
}
