package operate

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/sim"
)

func newSimScale(t *cli.Terminal) *cobra.Command {
	o := scaleOptions{Nodes: 2000, Regions: sim.RegionsMax, Listeners: 1_000_000}
	c := &cobra.Command{
		Use:   "scale",
		Short: "Simulate and measure one very large room",
		Long: `Simulate one room on thousands of nodes. The command measures audio latency, copies between regions, copies
sent per node, and recovery from the loss of a region. With --out it writes a Markdown report with charts.

  rotunda sim scale
  rotunda sim scale --out report
  rotunda sim scale --nodes 300 --regions 6 --listeners 50000 --json

The exit status is 1 if a goal is missed.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error { return scale(c.Context(), t, o) },
	}
	simFlags(c, &o.Config, &o.json)
	c.Flags().StringVar(&o.out, "out", "", "directory for the report and its charts (default: only print the results)")
	return c
}

type scaleOptions struct {
	sim.Config
	json bool
	out  string
}

func scale(ctx context.Context, t *cli.Terminal, o scaleOptions) error {
	if o.Listeners < 0 {
		return cli.Usagef("--listeners %d is negative", o.Listeners)
	}
	var shown time.Time
	r, err := sim.Scale(sim.Large{Seed: o.Seed, Nodes: o.Nodes, Regions: o.Regions, Listeners: o.Listeners}, func(done float64) bool {
		if t.ErrIsTerminal && time.Since(shown) > simShow {
			shown = time.Now()
			fmt.Fprintf(t.Err, "\r%3.0f %% ", 100*done)
		}
		return ctx.Err() == nil
	})
	if t.ErrIsTerminal {
		fmt.Fprint(t.Err, "\r\033[K")
	}
	switch {
	case r == nil:
		return cli.UsageError{Err: err}
	case err != nil:
		return err
	}
	if o.out != "" {
		if err := writeFiles(o.out, r.Files()); err != nil {
			return err
		}
	}
	missed := 0
	rows := [][]string{{"METRIC", "RESULT", "GOAL", ""}}
	for _, g := range r.Goals() {
		met := "met"
		if !g.Met {
			met = "missed"
			missed++
		}
		rows = append(rows, []string{g.Name, g.Value, g.Target, met})
	}
	if o.json {
		err = t.PrintJSON(r)
	} else {
		err = t.PrintTable(rows)
	}
	if err == nil && missed > 0 {
		err = fmt.Errorf("%d goals were missed", missed)
	}
	return err
}

// writeFiles writes files by their names below dir.
func writeFiles(dir string, files map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(files)) {
		path := filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(files[name]), 0o644); err != nil {
			return err
		}
	}
	return nil
}
