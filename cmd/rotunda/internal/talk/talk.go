// Package talk implements the commands that speak, listen and post captions in a room.
package talk

import (
	"github.com/spf13/cobra"

	"rotunda/cmd/rotunda/internal/cli"
)

// Commands returns the commands that the help lists under "Speak and listen".
func Commands(t *cli.Terminal) []*cobra.Command {
	return []*cobra.Command{newSpeak(t), newListen(t), newCaption(t)}
}
