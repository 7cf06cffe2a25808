package operate

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"rotunda"
	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/control/delivery"
	"rotunda/node/feature/webhook"
)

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
	return cli.Listing(t, c, "/v1/webhooks", []string{"ID", "STATE", "WAITING", "SENDER", "URL", "REASON"}, func(s webhook.Status) []string {
		return []string{s.ID, s.State, fmt.Sprint(s.Waiting), cmp.Or(string(s.Sender), "-"), s.URL, s.Reason}
	})
}

// requireEndpointID requires exactly one argument, an endpoint ID.
func requireEndpointID(_ *cobra.Command, args []string) error {
	if len(args) != 1 {
		return cli.Usagef("specify one endpoint ID; `rotunda webhooks list` lists them")
	}
	return nil
}

func newWebhooksTest(t *cli.Terminal) *cobra.Command {
	var admin string
	var asJSON bool
	c := &cobra.Command{
		Use:   "test ID",
		Short: "Send one signed test message to an endpoint",
		Args:  requireEndpointID,
		RunE: func(c *cobra.Command, args []string) error {
			tried, err := testWebhook(c.Context(), admin, args[0])
			if err != nil {
				return err
			}
			if asJSON {
				if err := t.PrintJSON(tried); err != nil {
					return err
				}
			}
			if !tried.Accepted {
				return fmt.Errorf("the endpoint did not accept the message: %s", tried.Reason)
			}
			if !asJSON {
				fmt.Fprintf(t.Out, "accepted with %d after %.0f ms\n", tried.Status, tried.Seconds*1000)
			}
			return nil
		},
	}
	cli.AdminFlags(c, &admin, &asJSON)
	return c
}

// testWebhook makes a node send a test message. It waits longer than the node waits for the endpoint, so that the
// endpoint's timeout is not reported as a problem with the admin address.
func testWebhook(ctx context.Context, admin, id string) (tried webhook.Tried, err error) {
	ctx, cancel := context.WithTimeout(ctx, delivery.ResponseTimeout+15*time.Second)
	defer cancel()
	res, err := cli.AskAdmin(ctx, admin, http.MethodPost, "/v1/webhooks/"+url.PathEscape(id)+"/test", nil)
	if err != nil {
		return tried, err
	}
	defer res.Close()
	err = json.NewDecoder(res).Decode(&tried)
	return tried, err
}

func newWebhooksReplay(t *cli.Terminal) *cobra.Command {
	var admin, of string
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
			body, err := json.Marshal(map[string]any{"room": rotunda.RoomID(of), "after": after})
			if err != nil {
				return err
			}
			res, err := cli.AskAdmin(c.Context(), admin, http.MethodPost, "/v1/webhooks/"+url.PathEscape(args[0])+"/replay", bytes.NewReader(body))
			if err != nil {
				return err
			}
			defer res.Close()
			fmt.Fprintln(t.Out, "delivery starts within a second; run `rotunda webhooks list` to see its progress")
			return nil
		},
	}
	c.Flags().StringVar(&admin, "admin", cli.AdminDefault, "admin address of a core node")
	c.Flags().StringVar(&of, "room", "", "resend the events of this room")
	c.Flags().Uint64Var(&after, "after", 0, "resend only the events after this sequence number")
	return c
}
