package operate

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"rotunda"
	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/control/delivery"
	"rotunda/node/feature/webhook"
)

func init() { register(newWebhooks) }

func newWebhooks(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{
		Use:   "webhooks",
		Short: "Inspect, test and replay webhooks",
		Long: `Inspect, test and replay webhooks. Rotunda sends room events in the Standard Webhooks format to the endpoints
in the configuration (webhooks) and to those created through the API (/v1/operator/webhooks).

  rotunda webhooks list                    # list the endpoints and their errors
  rotunda webhooks test ID                 # send a signed test message from the node at --admin
  rotunda webhooks replay ID               # send pending events now, even after a 410 response
  rotunda webhooks replay ID --room ROOM   # resend a room's events with the same IDs`,
	}
	c.AddCommand(newWebhooksList(t), newWebhooksTest(t), newWebhooksReplay(t))
	return c
}

func newWebhooksList(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List the endpoints and their delivery status"}
	return t.Listing(c, webhook.AdminList, []string{"ID", "STATE", "WAITING", "SENDER", "URL", "REASON"}, func(s webhook.Status) []string {
		return []string{s.ID, s.State, fmt.Sprint(s.Waiting), cmp.Or(string(s.Sender), "-"), s.URL, s.Reason}
	})
}

// requireEndpointID requires exactly one argument, an endpoint ID.
var requireEndpointID = cli.Arguments(1, "specify one endpoint ID; `rotunda webhooks list` lists them")

func newWebhooksTest(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{
		Use:   "test ID",
		Short: "Send one signed test message to an endpoint",
		Args:  requireEndpointID,
	}
	return t.NodeCommand(c, func(ctx context.Context, n cli.Node, args []string) error {
		tried, err := testWebhook(ctx, n.Addr, args[0])
		if err != nil {
			return err
		}
		if n.JSON {
			if err := t.PrintJSON(tried); err != nil {
				return err
			}
		}
		if !tried.Accepted {
			return fmt.Errorf("the endpoint did not accept the message: %s", tried.Reason)
		}
		if !n.JSON {
			fmt.Fprintf(t.Out, "accepted with %d after %.0f ms\n", tried.Status, tried.Seconds*1000)
		}
		return nil
	})
}

// testWebhook makes a node send a test message. It waits longer than the node waits for the endpoint, so that the
// endpoint's timeout is not reported as a problem with the admin address.
func testWebhook(ctx context.Context, addr, id string) (webhook.Tried, error) {
	ctx, cancel := context.WithTimeout(ctx, delivery.ResponseTimeout+15*time.Second)
	defer cancel()
	return cli.Await(ctx, addr, webhook.AdminTest, webhook.EndpointCall{ID: id})
}

func newWebhooksReplay(t *cli.Terminal) *cobra.Command {
	var addr, of string
	var after uint64
	c := &cobra.Command{
		Use:   "replay ID [--room ROOM [--after SEQ]]",
		Short: "Send pending events now, or resend a room's events",
		Long: `Send an endpoint's pending events now, regardless of its earlier responses.

With --room, resend that room's events. If the log no longer has the individual events, the endpoint receives
the room's full state instead.

  rotunda webhooks replay a7h2k9m4p3v8
  rotunda webhooks replay a7h2k9m4p3v8 --room k3v9q7m2x4ab --after 16`,
		Args: requireEndpointID,
		RunE: func(c *cobra.Command, args []string) error {
			if of == "" && after > 0 {
				return cli.Usagef("--after requires --room")
			}
			request := webhook.ReplayCall{ID: args[0], Body: &webhook.AgainBody{Room: rotunda.RoomID(of), After: after}}
			if _, err := cli.Await(c.Context(), addr, webhook.AdminReplay, request); err != nil {
				return err
			}
			fmt.Fprintln(t.Out, "delivery starts within a second; run `rotunda webhooks list` to see its progress")
			return nil
		},
	}
	c.Flags().StringVar(&addr, "admin", cli.AdminDefault, "admin address of a core node")
	c.Flags().StringVar(&of, "room", "", "resend the events of this room")
	c.Flags().Uint64Var(&after, "after", 0, "resend only the events after this sequence number")
	return c
}
