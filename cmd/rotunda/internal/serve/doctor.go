package serve

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/internal/dependency"
	"rotunda/internal/english"
	"rotunda/node"
	"rotunda/node/config"
	"rotunda/node/env"
	"rotunda/node/ops/admin"
	"rotunda/node/ops/join"
	"rotunda/node/ops/tlsreload"
)

// NewDoctor returns "rotunda doctor", which the help lists under "Operate a mesh".
func NewDoctor(t *cli.Terminal) *cobra.Command {
	var file, data string
	var asJSON bool
	c := &cobra.Command{
		Use:   "doctor [--config FILE]",
		Short: "Try the outside services that a node depends on",
		Long: `Try each outside service in a node's configuration with real requests, and print one line for each. A line
that fails names the likely cause and the remedy. Run it on the node's machine, as the node's user and with
its environment. The node may be running or stopped.

  rotunda doctor --config /etc/rotunda/node.yaml

It also warns if the socket buffers or the memory are too small, and of certificates and join tokens that expire
soon. The exit status is 1 if any service fails. See docs/operate/monitoring.md for what is tried.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			source := cli.LocalSource(file, data)
			if file == "" && os.Getenv("ROTUNDA_ID") == "" {
				source = source.WithDefaultFile()
			}
			cfg, err := source.Load(node.CheckFiles)
			if err != nil && source.File == "" && os.Getenv("ROTUNDA_ID") == "" && !source.Generated() {
				return cli.Usagef("--config is required, unless the data directory has a node that you may read")
			} else if err != nil {
				return err
			}
			probes := append(node.Probes(cfg, env.System()), node.ExpiryProbes(expiries(c.Context(), cfg))...)
			results := dependency.Examine(c.Context(), probes)
			addSignInFault(c.Context(), cfg, results)
			return printResults(t, results, asJSON)
		},
	}
	cli.LocalFlags(c, &file, &data)
	c.Flags().BoolVar(&asJSON, "json", false, "print one JSON object for each service")
	return c
}

// addSignInFault turns a successful check of the identity provider into a warning if sign-ins fail at the running node. Some faults appear
// only after a user has entered their password. It is not a failure, because the operator may have just repaired it.
func addSignInFault(ctx context.Context, cfg config.Config, results []dependency.Result) {
	i := slices.IndexFunc(results, func(r dependency.Result) bool { return r.Kind == dependency.SignIn && r.OK })
	if i < 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	health, _ := cli.Get(ctx, cfg.Admin.Listen, admin.Healthz) // the node may be stopped
	for _, s := range health.Dependencies {
		if s.Kind == dependency.SignIn && s.Name == results[i].Name && s.Failing() {
			results[i].Warning, results[i].Diagnosis = true, s.Diagnosis
			results[i].Error = "the running node reports: " + s.Error
		}
	}
}

// expiries returns the ends of a node's certificates, and of the join tokens if the node is running.
func expiries(ctx context.Context, cfg config.Config) []tlsreload.Expiry {
	var tokens []join.Info
	if cfg.Admits() {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		tokens, _ = cli.Get(ctx, cfg.Admin.Listen, admin.JoinTokens) // the node may be stopped
	}
	return append(node.Expiries(cfg), join.TokenExpiries(tokens, time.Now())...)
}

// printResults prints one line for each result, and returns an error if any has failed.
func printResults(t *cli.Terminal, results []dependency.Result, asJSON bool) error {
	table, lines, failed := tabwriter.NewWriter(t.Out, 0, 0, 2, ' ', 0), json.NewEncoder(t.Out), 0
	for _, r := range results {
		verdict, detail := "ok", r.Done
		if !r.OK {
			verdict, detail, failed = "FAILED", r.Explain(), failed+1
		} else if r.Warning {
			verdict, detail = "warning", r.Explain()
		}
		if !asJSON {
			fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", verdict, r.Kind, r.Name, detail)
		} else if err := lines.Encode(r); err != nil {
			return err
		}
	}
	if err := table.Flush(); err != nil || failed == 0 {
		return err
	}
	return fmt.Errorf("%d of %s failed", failed, english.Count(len(results), "check"))
}
