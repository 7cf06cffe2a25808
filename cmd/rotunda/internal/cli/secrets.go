package cli

import (
	"os"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"rotunda/node/ops/join"
)

// The environment variables that pass a link and a token. Unlike arguments, the machine's other users cannot read them.
const EnvLink, EnvToken = "ROTUNDA_LINK", "ROTUNDA_TOKEN"

// WithLink returns the link in EnvLink if args is empty, and otherwise args.
func WithLink(args []string) []string {
	if link := os.Getenv(EnvLink); len(args) == 0 && link != "" {
		return []string{link}
	}
	return args
}

// OneLink requires one argument, unless EnvLink replaces it.
func OneLink(c *cobra.Command, args []string) error { return OneArgument(c, WithLink(args)) }

// SecretsHelp is a paragraph for the help of a command that uses OneLink and EnvironToken.
const SecretsHelp = "Pass a link with a key in " + EnvLink + " instead of the argument, and a token in " + EnvToken + `. The
machine's other users can read arguments for a moment, until the command has overwritten their secrets.`

// EnvironToken returns the token in EnvToken, or "".
func EnvironToken() string { return cleanToken(os.Getenv(EnvToken)) }

// secretInLink matches a URL up to its query or its fragment, which a mail filter may have percent-encoded.
var secretInLink = regexp.MustCompile(`(?i)https?://.*?(?:[?#]|%(?:25)*23)`)

// secretStart returns the index from which an argument may be secret, or its length.
func secretStart(previous, arg string) int {
	name, value, _ := strings.Cut(arg, "=")
	switch link := secretInLink.FindStringIndex(arg); {
	case previous == "--token" || join.IsToken(arg):
		return 0
	case name == "--token" || join.IsToken(value):
		return len(arg) - len(value)
	case link != nil:
		return link[1]
	}
	return len(arg)
}
