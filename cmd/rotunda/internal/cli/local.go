package cli

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"rotunda/node/ops/admin"
	"rotunda/node/ops/join"
)

// The environment variables of a node that joins. They are not configuration keys.
const EnvJoin, EnvJoinToken, EnvJoinTokenFile = "ROTUNDA_JOIN", "ROTUNDA_JOIN_TOKEN", "ROTUNDA_JOIN_TOKEN_FILE"

// EnvDomain is the environment variable for --domain.
const EnvDomain = "ROTUNDA_DOMAIN"

// ConfigEnviron returns the environment without the variables that are not settings.
func ConfigEnviron() []string {
	return slices.DeleteFunc(os.Environ(), func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		return slices.Contains([]string{EnvJoin, EnvJoinToken, EnvJoinTokenFile, EnvDomain, EnvLink, EnvToken, admin.EnvKeyFile}, name)
	})
}

// LocalFlags adds the flags with which a command finds the node on this machine.
func LocalFlags(c *cobra.Command, file, data *string) {
	c.Flags().StringVar(file, "config", "", "configuration file (default: "+join.DefaultFile+", if it exists)")
	c.Flags().StringVar(data, "data", "", "data directory of the node (default: that of its configuration)")
}

// LocalSource returns the configuration that LocalFlags name.
func LocalSource(file, data string) join.Source {
	s := join.Source{File: file, Environ: ConfigEnviron(), Flags: map[string]string{}}
	if data != "" {
		s.Flags["data"] = AbsolutePath(data)
	}
	return s
}

// AbsolutePath returns path unchanged if the working directory is unknown.
func AbsolutePath(path string) string {
	abs, _ := filepath.Abs(path)
	return cmp.Or(abs, path)
}
