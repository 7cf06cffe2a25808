package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"rotunda/node/client/api"
)

// healthWithin bounds the question: who asks every few seconds does not want answers to queue.
const healthWithin = 3 * time.Second

func newHealth(t *terminal) *cobra.Command {
	var admin string
	var ready bool
	c := &cobra.Command{
		Use:   "health [--ready]",
		Short: "Check a node's liveness or readiness",
		Long: `Check that a node's process is alive. With --ready, check that it accepts new clients, which it does not
while it starts or drains. Use the first form for liveness probes and the second for readiness probes and
load balancers. The command needs no shell, so it works in minimal container images.

  rotunda health
  rotunda health --ready --admin 127.0.0.1:9091

The exit status is 0 if the check passes. Otherwise it is 1 and the reason is printed.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			ctx, cancel := context.WithTimeout(c.Context(), healthWithin)
			defer cancel()
			path := "/healthz"
			if ready {
				path = "/readyz"
			}
			var said struct{ Reason, Degraded string }
			err := fromAdmin(ctx, admin, path, &said)
			var refused *api.Error
			switch {
			case errors.As(err, &refused) && refused.Status == http.StatusServiceUnavailable && refused.Reason != "":
				return fmt.Errorf("the node at %s is not ready: %s", admin, refused.Reason)
			case err != nil:
				return err
			case said.Degraded != "":
				fmt.Fprintln(t.out, "good, but "+said.Degraded)
			default:
				fmt.Fprintln(t.out, "good")
			}
			return nil
		},
	}
	c.Flags().StringVar(&admin, "admin", adminDefault, "admin address of the node")
	c.Flags().BoolVar(&ready, "ready", false, "check readiness instead of liveness")
	return c
}
