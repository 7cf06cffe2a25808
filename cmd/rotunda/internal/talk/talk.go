// Package talk implements the commands that speak, listen and post captions in a room, and export rooms.
package talk

import (
	"github.com/spf13/cobra"

	"rotunda/cmd/rotunda/internal/cli"
)

// Commands returns the commands that the help lists under "Speak, listen and export".
func Commands(t *cli.Terminal) []*cobra.Command {
	return []*cobra.Command{newSpeak(t), newListen(t), newCaption(t), newExport(t)}
}
