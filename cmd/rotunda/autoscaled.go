package main

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"rotunda/internal/textfile"
	"rotunda/node"
	"rotunda/node/config"
	nodedrain "rotunda/node/drain"
	"rotunda/node/identity/autoscale"
)

// The environment variables of an autoscaled node. They are not configuration keys.
const envJoin, envJoinToken, envJoinTokenFile = "ROTUNDA_JOIN", "ROTUNDA_JOIN_TOKEN", "ROTUNDA_JOIN_TOKEN_FILE"

// autoscaledOptions are the flags of `rotunda node` for a node that joins with a reusable token.
type autoscaledOptions struct {
	addresses, tokenFile string
	drainTimeout         time.Duration
}

func (o *autoscaledOptions) addFlags(c *cobra.Command) {
	c.Flags().StringVar(&o.addresses, "join", "", "run as an autoscaled node: HOST[:PORT] of a node that admits it; separate several with commas ("+envJoin+")")
	c.Flags().StringVar(&o.tokenFile, "join-token-file", "", "file with the token for --join ("+envJoinTokenFile+", or the token itself in "+envJoinToken+")")
	c.Flags().DurationVar(&o.drainTimeout, "drain-timeout", nodedrain.TerminateTimeout, "maximum time to drain after SIGTERM; with --join, 1m unless set")
}

// configEnviron returns the environment without the variables for --join.
func configEnviron() []string {
	return slices.DeleteFunc(os.Environ(), func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		return name == envJoin || name == envJoinToken || name == envJoinTokenFile
	})
}

// client returns the client that fetches the node's files, or nil if the node is not autoscaled. It sets the data
// directory in flags, because a relative path would otherwise be resolved against the fetched configuration.
func (o *autoscaledOptions) client(configFile string, flags map[string]string, log *slog.Logger) (*autoscale.Client, error) {
	addresses, file, text := cmp.Or(o.addresses, os.Getenv(envJoin)), cmp.Or(o.tokenFile, os.Getenv(envJoinTokenFile)), os.Getenv(envJoinToken)
	switch {
	case o.drainTimeout < 0:
		return nil, usagef("--drain-timeout %v is negative", o.drainTimeout)
	case addresses == "" && file == "" && text == "":
		return nil, nil
	case addresses == "":
		return nil, usagef("a join token requires --join with the address of a node that admits this one")
	case file == "" && text == "":
		return nil, usagef("--join requires a token: set --join-token-file or %s", envJoinToken)
	case strings.HasPrefix(file, "rotunda-edge-"):
		return nil, usagef("--join-token-file must be a file path; pass the token itself in %s", envJoinToken)
	case configFile != "":
		return nil, usagef("--join cannot be combined with --config: override the fetched configuration with flags or environment variables")
	}
	data, err := filepath.Abs(cmp.Or(flags["data"], os.Getenv("ROTUNDA_DATA"), config.Config{}.WithDefaults().Data))
	if err != nil {
		return nil, err
	}
	flags["data"] = data
	c := &autoscale.Client{Host: cmp.Or(flags["host"], os.Getenv("ROTUNDA_HOST")), Dir: filepath.Join(data, "autoscaled"), Logger: log}
	c.Token = func() (string, error) {
		if file == "" {
			return text, nil
		}
		b, err := textfile.Read(file)
		return string(b), err
	}
	for address := range strings.SplitSeq(addresses, ",") {
		address = strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(address), "https://"), "/")
		if _, _, err := net.SplitHostPort(address); err != nil {
			address = net.JoinHostPort(strings.Trim(address, "[]"), config.JoinPort)
		}
		if strings.HasPrefix(address, ":") || strings.Contains(address, "/") {
			return nil, usagef("--join %q is not an address like fra-1.example.org or 192.0.2.7:%s", addresses, config.JoinPort)
		}
		c.Addresses = append(c.Addresses, address)
	}
	return c, nil
}

// joinError describes a failure to join. Being stopped while waiting is not a failure.
func joinError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return fmt.Errorf("cannot join the mesh: %w", err)
}

// run runs an autoscaled node.
func (o *autoscaledOptions) run(ctx context.Context, n *node.Node, cfg config.Config, c *autoscale.Client, reload func()) error {
	if ip, err := netip.ParseAddr(cfg.Host); err == nil && ip.IsPrivate() && c.Host == "" {
		c.Logger.Warn("this node advertises a private address; if clients cannot reach it, join through a public address or set --host", "host", cfg.Host)
	}
	return c.Run(ctx, n, o.drainTimeout, reload)
}
