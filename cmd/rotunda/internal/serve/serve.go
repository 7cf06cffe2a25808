// Package serve implements the commands that set up, run, configure, back up and retire nodes.
package serve

import (
	"github.com/spf13/cobra"

	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/node"
)

// Commands returns the commands that the help lists under "Run". Nodes report build as their version.
func Commands(t *cli.Terminal, build node.Build) []*cobra.Command {
	return []*cobra.Command{newNode(t, build), newConfig(t), newRestart(t), newRemove(t), newConsole(t), newBackup(t), newRestore(t)}
}
