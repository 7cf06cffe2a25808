package keys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"rotunda"
	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/internal/wait"
	"rotunda/node/ops/admin"
	"rotunda/node/ops/hostlink"
	"rotunda/node/ops/join"
)

// inviteWait limits the wait for a starting node.
const inviteWait = 20 * time.Second

// NewInvite returns "rotunda invite", which the help lists under "Run".
func NewInvite(t *cli.Terminal) *cobra.Command {
	var region, host, life, note string
	var edge, pool, renew bool
	c := &cobra.Command{
		Use:   "invite (--region REGION | --host NAME)",
		Short: "Invite a machine to join the mesh, or a colleague to host rooms",
		Long: `Print the command with which another machine joins the mesh, or a link for hosting rooms. Run this on a core node.

  rotunda invite --region us-east          # one core node
  rotunda invite --region us-east --edge   # one permanent edge
  rotunda invite --region us-east --pool   # any number of autoscaled edges
  rotunda invite --host "Ada Lovelace"     # a colleague who may create rooms

An invitation for one node works once, and for an hour. A core node receives all keys of the mesh, so treat its
invitation like a password. An edge receives no signing key, and cannot become a core node. A pool's token works
for a year; see docs/operate/autoscaling.md.

A link for hosting works for 30 days, and does not open the console. A second link for the same name
needs --renew, and gives access to that host's rooms.`,
	}
	c.Flags().StringVar(&region, "region", "", "region of the new node")
	c.Flags().StringVar(&host, "host", "", "print a link with which the person of this name can host rooms")
	c.Flags().BoolVar(&renew, "renew", false, "give an existing host a new link")
	c.Flags().BoolVar(&edge, "edge", false, "invite an edge instead of a core node")
	c.Flags().BoolVar(&pool, "pool", false, "create a reusable token for autoscaled edges")
	c.Flags().StringVar(&life, "life", "", "validity period, such as 15m, 90d or 1y (default: 1h; 1y with --pool; 30d with --host)")
	c.Flags().StringVar(&note, "note", "", "description to show in the list")
	c.MarkFlagsOneRequired("region", "host")
	for _, forNodes := range []string{"region", "edge", "pool"} {
		c.MarkFlagsMutuallyExclusive("host", forNodes)
		c.MarkFlagsMutuallyExclusive("renew", forNodes)
	}
	c.AddCommand(newInviteList(t), newJoinTokensRevoke(t))
	return t.NodeCommand(c, func(ctx context.Context, n cli.Node, _ []string) error {
		if c.Flags().Changed("host") {
			return inviteHost(ctx, t, n.Addr, hostlink.Request{Host: host, Life: cmp.Or(life, "30d"), Note: note, Renew: renew}, n.JSON)
		}
		region = strings.ToLower(region)
		d, err := parseLife(cmp.Or(life, map[bool]string{false: "1h", true: "1y"}[pool]))
		if err = errors.Join(err, rotunda.Region(region).Valid()); err != nil {
			return cli.UsageError{Err: err}
		}
		request := join.TokenRequest{Region: rotunda.Region(region), Life: d.String(), Note: note, Trusted: !edge && !pool, Permanent: !pool}
		created, err := callWhenStarted(ctx, n.Addr, admin.CreateJoinToken, request)
		if err != nil {
			return err
		}
		return printInvitation(t, created, n.JSON)
	})
}

func printInvitation(t *cli.Terminal, created join.CreatedToken, asJSON bool) error {
	if created.Warning != "" {
		fmt.Fprintf(t.Err, "warning: %s\n", created.Warning)
	}
	until := created.Expires.UTC().Format(time.RFC3339)
	switch {
	case asJSON:
		return t.PrintJSON(created)
	case created.Permanent:
		fmt.Fprintf(t.Err, "Run this on the new %s node before %s. Replace NAME with that machine's domain name.\n", cli.RoleName(!created.Trusted), until)
		fmt.Fprintf(t.Out, "rotunda node --join %s --domain NAME --service\n", created.Invitation)
		fmt.Fprint(t.Err, cli.Advice("", "For a container, pass the token in "+cli.EnvJoin+" and the name in "+cli.EnvDomain+" (docs/operate/containers.md).\n"))
	default:
		fmt.Fprintf(t.Err, "Run this on each machine of the pool. Token %s admits them until %s, and cannot be shown again.\n", created.ID, until)
		// The token is reusable, and every user of a machine can read the arguments of a running node.
		fmt.Fprintf(t.Out, "%s=%s rotunda node\n", cli.EnvJoin, created.Invitation)
	}
	return nil
}

// callWhenStarted calls a route, and repeats the call while the node is starting.
func callWhenStarted[In, Out any](ctx context.Context, addr string, route admin.Route[In, Out], in In) (Out, error) {
	for end := time.Now().Add(inviteWait); ; {
		out, err := cli.Call(ctx, addr, route, in)
		if !admin.HasStatus(err, http.StatusServiceUnavailable) || time.Now().After(end) || !wait.Sleep(ctx, 250*time.Millisecond) {
			return out, err
		}
	}
}

// inviteHost creates a link for hosting and prints it. request.Life has the format of --life.
func inviteHost(ctx context.Context, t *cli.Terminal, addr string, request hostlink.Request, asJSON bool) error {
	life, err := parseLife(request.Life)
	if err != nil {
		return cli.UsageError{Err: err}
	}
	request.Life = life.String()
	link, err := callWhenStarted(ctx, addr, admin.CreateHostLink, request)
	switch {
	case err != nil:
		return err
	case asJSON:
		return t.PrintJSON(link)
	}
	fmt.Fprintf(t.Err, "Send this link only to %s. It works until %s, and cannot be shown again.\nTo revoke it, run `rotunda invite revoke %s`.\n",
		link.Host, link.Expires.Format(time.RFC3339), link.ID)
	return t.PrintLines([]string{link.URL})
}

// warnOfOtherLinks prints a warning if the host of a revoked link still has an active one.
func warnOfOtherLinks(ctx context.Context, t *cli.Terminal, addr, id string) error {
	links, err := cli.Get(ctx, addr, admin.HostLinks)
	i := slices.IndexFunc(links, func(l hostlink.Status) bool { return l.ID == id })
	for _, l := range links {
		if i >= 0 && l.User == links[i].User && l.State == hostlink.Active {
			fmt.Fprintf(t.Err, "warning: %s still has the link %s. To revoke all of their links, run `rotunda hosts revoke %s`.\n", l.Host, l.ID, l.User)
		}
	}
	return err
}

func newInviteList(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{
		Use:   "list",
		Short: "List the tokens and the links for hosting, without their secrets",
	}
	return t.NodeCommand(c, func(ctx context.Context, n cli.Node, _ []string) error {
		tokens, err := cli.Get(ctx, n.Addr, admin.JoinTokens)
		if err != nil {
			return err
		}
		links, err := cli.Get(ctx, n.Addr, admin.HostLinks)
		if err != nil {
			return err
		}
		all, rows := []any{}, [][]string{joinTokenHeader()}
		for _, i := range tokens {
			all, rows = append(all, i), append(rows, joinTokenRow(i))
		}
		for _, l := range links {
			note := strings.TrimSuffix(l.Host+": "+l.Note, ": ")
			all, rows = append(all, l), append(rows, []string{l.ID, "-", l.State, l.Expires.Format(time.RFC3339), "host", note})
		}
		if n.JSON {
			return t.PrintJSON(all)
		}
		return t.PrintTable(rows)
	})
}
