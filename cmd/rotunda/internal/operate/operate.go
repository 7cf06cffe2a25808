// Package operate implements the commands that inspect, moderate, maintain and test a mesh.
package operate

import (
	"github.com/spf13/cobra"

	"rotunda/cmd/rotunda/internal/cli"
)

// Commands returns the commands that the help lists under "Operate a mesh".
func Commands(t *cli.Terminal) []*cobra.Command {
	return []*cobra.Command{
		newMembers(t), newRooms(t), newReports(t), newBans(t), newBudgets(t), newAudit(t), newRecordings(t), newTop(t), newTrace(t),
		newDrain(t), newHealth(t), newProbe(t), newWebhooks(t), newLog(t), newVerify(t), newBench(t), newSim(t),
	}
}
