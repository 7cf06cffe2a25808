package operate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/console"
	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/internal/dependency"
	"rotunda/internal/problem"
)

// healthWithin bounds the question: who asks every few seconds does not want answers to queue.
const healthWithin = 3 * time.Second

func newHealth(t *cli.Terminal) *cobra.Command {
	var admin string
	var ready, all bool
	c := &cobra.Command{
		Use:   "health [--ready | --dependencies]",
		Short: "Check a node's liveness or readiness",
		Long: `Check that a node runs and that its media path is not stalled. With --ready, check that it accepts new
clients, which it does not while it starts or drains. Use the first form for liveness probes and the second
for readiness probes and load balancers. The command needs no shell, so it works in minimal container images.

  rotunda health
  rotunda health --ready --admin 127.0.0.1:9090

A node whose joins, mutes or audio are failing prints "unhealthy". That fails only the readiness check,
and only if another node is healthy. A node whose link to another one loses audio prints "degraded", and passes.
A failing outside service, such as a bucket, is printed with its likely cause but does not fail the check.
The exit status is 0 if the check passes. Otherwise it is 1 and the reason is printed.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			ctx, cancel := context.WithTimeout(c.Context(), healthWithin)
			defer cancel()
			path, failure := "/healthz", "needs a restart"
			if ready {
				path, failure = "/readyz", "is not ready"
			}
			var said struct {
				Reason, Degraded string
				Unhealthy        bool
				LosingAudio      bool
				Dependencies     []dependency.Status
			}
			err := cli.FromAdmin(ctx, admin, path, &said)
			var refused *api.Error
			switch {
			case errors.As(err, &refused) && refused.Status == http.StatusServiceUnavailable && refused.Reason != "":
				return fmt.Errorf("the node at %s %s: %s", admin, failure, refused.Reason)
			case err != nil:
				return err
			case said.Unhealthy:
				fmt.Fprintln(t.Out, "unhealthy: "+said.Degraded)
			case said.LosingAudio:
				fmt.Fprintln(t.Out, "degraded: "+said.Degraded)
			case said.Degraded != "":
				fmt.Fprintln(t.Out, "good, but "+said.Degraded)
			default:
				fmt.Fprintln(t.Out, "good")
			}
			for _, s := range said.Dependencies {
				if all && !s.Failing() { // the first line has the failing ones
					fmt.Fprintln(t.Out, s)
				}
			}
			return nil
		},
	}
	c.Flags().StringVar(&admin, "admin", cli.AdminDefault, "admin address of the node")
	c.Flags().BoolVar(&ready, "ready", false, "check readiness instead of liveness")
	c.Flags().BoolVar(&all, "dependencies", false, "also print the last success and the last error of each outside service")
	c.MarkFlagsMutuallyExclusive("ready", "dependencies")
	return c
}

// readiness is the response of /readyz on the admin port.
type readiness struct {
	Node             rotunda.NodeID
	Reason, Degraded string
	Problems         []problem.Problem
}

// readinessOf returns a node's readiness. It is not an error if the node is not ready.
func readinessOf(ctx context.Context, admin string) (ready readiness, err error) {
	err = cli.FromAdmin(ctx, admin, "/readyz", &ready)
	if refused, ok := errors.AsType[*api.Error](err); ok && refused.Status == http.StatusServiceUnavailable {
		err = json.Unmarshal(refused.Body, &ready)
	}
	return ready, err
}

// reportsOf returns the problems of the nodes that answer. An edge, a starting node and an earlier release know only their own.
func reportsOf(ctx context.Context, admin string) (reports console.Reports) {
	ctx, cancel := context.WithTimeout(ctx, 2*healthWithin)
	defer cancel()
	if cli.FromAdmin(ctx, admin, "/v1/problems", &reports) == nil {
		return reports
	}
	own, err := readinessOf(ctx, admin)
	if err != nil {
		return nil
	}
	if len(own.Problems) == 0 && own.Degraded != "" {
		own.Problems = []problem.Problem{{Kind: problem.Other, Text: own.Degraded}}
	}
	return console.Reports{own.Node: append([]problem.Problem{}, own.Problems...)}
}
