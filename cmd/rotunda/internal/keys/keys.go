// Package keys implements the commands for keys, certificates, tokens and invitations.
package keys

import (
	"github.com/spf13/cobra"

	"rotunda/cmd/rotunda/internal/cli"
)

// Commands returns the commands that the help lists under "Keys and tokens".
func Commands(t *cli.Terminal) []*cobra.Command {
	return []*cobra.Command{newRotate(t), newCerts(t), newKeygen(t), newToken(t), newJoinTokens(t)}
}
