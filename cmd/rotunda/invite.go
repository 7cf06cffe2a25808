package main

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"rotunda"
	"rotunda/internal/wait"
	"rotunda/node/client/api"
	"rotunda/node/join"
)

// inviteWait limits the wait for a starting node.
const inviteWait = 20 * time.Second

func newInvite(t *terminal) *cobra.Command {
	var admin, region, life, note string
	var edge, pool, asJSON bool
	c := &cobra.Command{
		Use:   "invite --region REGION",
		Short: "Print the command with which another machine joins the mesh",
		Long: `Print the command with which another machine joins the mesh. Run this on a core node.

  rotunda invite --region us-east          # one core node
  rotunda invite --region us-east --edge   # one permanent edge
  rotunda invite --region us-east --pool   # any number of autoscaled edges

An invitation for one node works once, and for an hour. A core node receives all keys of the mesh, so treat its
invitation like a password. An edge receives no signing key, and cannot become a core node. A pool's token works
for a year; see docs/operate/autoscaling.md.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			region = strings.ToLower(region)
			d, err := parseLife(cmp.Or(life, map[bool]string{false: "1h", true: "1y"}[pool]))
			if err = errors.Join(err, rotunda.Region(region).Valid()); err != nil {
				return usageError{err}
			}
			var created join.CreatedToken
			at, request := adminOf(admin), map[string]any{"region": region, "life": d.String(), "note": note, "trusted": !edge && !pool, "permanent": !pool}
			for end := time.Now().Add(inviteWait); ; {
				err = at.Call(c.Context(), http.MethodPost, "/v1/join-tokens", request, &created)
				if !api.HasStatus(err, http.StatusServiceUnavailable) || time.Now().After(end) || !wait.Sleep(c.Context(), 250*time.Millisecond) {
					break
				}
			}
			if err != nil {
				return explain(at, err)
			}
			if created.Invitation == "" {
				return fmt.Errorf("the node at %s is too old for invitations: upgrade it, and run `rotunda invite revoke %s`", at.Base, created.ID)
			}
			return t.printInvitation(created, asJSON)
		},
	}
	c.Flags().StringVar(&region, "region", "", "region of the new node (required)")
	c.Flags().BoolVar(&edge, "edge", false, "invite an edge instead of a core node")
	c.Flags().BoolVar(&pool, "pool", false, "create a reusable token for autoscaled edges")
	c.Flags().StringVar(&life, "life", "", "how long the token admits nodes, such as 15m, 90d or 1y (default: 1h, or 1y with --pool)")
	c.Flags().StringVar(&note, "note", "", "description to show in the list")
	_ = c.MarkFlagRequired("region") // fails only if the flag does not exist
	adminFlags(c, &admin, &asJSON)
	c.AddCommand(newJoinTokensList(t), newJoinTokensRevoke(t))
	return c
}

func (t *terminal) printInvitation(created join.CreatedToken, asJSON bool) error {
	if created.Warning != "" {
		fmt.Fprintf(t.err, "warning: %s\n", created.Warning)
	}
	until := created.Expires.UTC().Format(time.RFC3339)
	switch {
	case asJSON:
		return t.printJSON(created)
	case created.Permanent:
		fmt.Fprintf(t.err, "Run this on the new %s node before %s. Replace NAME with that machine's domain name.\n", roleName(!created.Trusted), until)
		fmt.Fprintf(t.out, "rotunda node --join %s --domain NAME --service\n", created.Invitation)
	default:
		fmt.Fprintf(t.err, "Run this on each machine of the pool. Token %s admits them until %s, and cannot be shown again.\n", created.ID, until)
		fmt.Fprintf(t.out, "rotunda node --join %s\n", created.Invitation)
	}
	return nil
}
