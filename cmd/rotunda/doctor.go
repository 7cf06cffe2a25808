package main

import (
	"encoding/json"
	"fmt"
	"os"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"rotunda/internal/dependency"
	"rotunda/internal/english"
	"rotunda/node"
	"rotunda/node/config"
	"rotunda/node/env"
)

func newDoctor(t *terminal) *cobra.Command {
	var file string
	var asJSON bool
	c := &cobra.Command{
		Use:   "doctor --config FILE",
		Short: "Try the outside services that a node depends on",
		Long: `Try each outside service in a node's configuration with real requests, and print one line for each. A line
that fails names the likely cause and the remedy. Run it on the node's machine, as the node's user and with
its environment. The node may be running or stopped.

  rotunda doctor --config /etc/rotunda/node.yaml

It also warns if the socket buffers or the memory are too small. The exit status is 1 if any service fails.
See docs/operate/dependencies.md for what is tried.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			cfg, err := config.Load(file, configEnviron(), nil, node.CheckFiles, checkIdentity)
			if err != nil && file == "" && os.Getenv("ROTUNDA_ID") == "" {
				return usagef("--config is required")
			} else if err != nil {
				return err
			}
			return t.printResults(dependency.Examine(c.Context(), node.Probes(cfg, env.System())), asJSON)
		},
	}
	c.Flags().StringVar(&file, "config", "", "configuration file (YAML)")
	c.Flags().BoolVar(&asJSON, "json", false, "print one JSON object for each service")
	return c
}

// printResults prints one line for each result, and returns an error if any has failed.
func (t *terminal) printResults(results []dependency.Result, asJSON bool) error {
	table, lines, failed := tabwriter.NewWriter(t.out, 0, 0, 2, ' ', 0), json.NewEncoder(t.out), 0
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
