package keys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"rotunda"
	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/node/config"
	"rotunda/node/ops/admin"
	"rotunda/node/ops/hostlink"
	"rotunda/node/ops/join"
	"rotunda/node/ops/pki"
)

func newJoinTokens(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{
		Use:    "join-tokens",
		Short:  "Create, list and revoke reusable tokens for autoscaled nodes",
		Hidden: true,
		Long: `Manage the reusable tokens with which autoscaled nodes join one region. "rotunda invite" replaces this command,
except for pools of core nodes.

  rotunda join-tokens create --region eu-central --life 90d | install -m 600 /dev/stdin join.token
  rotunda node --join fra-1.example.org --join-token-file join.token

A token admits edges, which get none of the mesh's signing keys. One that was created with --trusted, or by
version 0.3.0, admits core nodes and gives access to all of them. Keep both kinds secret. See docs/operate/autoscaling.md.`,
	}
	c.AddCommand(newJoinTokensCreate(t), newJoinTokensList(t), newJoinTokensRevoke(t))
	return c
}

func newJoinTokensList(t *cli.Terminal) *cobra.Command {
	list := &cobra.Command{Use: "list", Short: "List the tokens, without their secrets"}
	return t.Listing(list, admin.JoinTokens, joinTokenHeader(), joinTokenRow)
}

func joinTokenHeader() []string { return []string{"ID", "REGION", "STATE", "EXPIRES", "KIND", "NOTE"} }

func joinTokenRow(i join.Info) []string {
	kind := "edge"
	if i.Permanent {
		kind = "one " + cli.RoleName(!i.Trusted)
	} else if i.Trusted {
		kind = "trusted"
	}
	return []string{i.ID, string(i.Region), i.State(time.Now()), i.Expires.UTC().Format(time.RFC3339), kind, cmp.Or(i.Note, string(i.Node), "-")}
}

func newJoinTokensCreate(t *cli.Terminal) *cobra.Command {
	var region, life, note string
	var trusted bool
	c := &cobra.Command{
		Use:   "create --region REGION",
		Short: "Create a token and print it",
	}
	c.Flags().StringVar(&region, "region", "", "region of the nodes (required)")
	c.Flags().StringVar(&life, "life", "30d", "how long the token admits new nodes, such as 12h, 90d or 1y")
	c.Flags().BoolVar(&trusted, "trusted", false, "admit core nodes, which get the mesh's secrets and can write to the control log")
	c.Flags().StringVar(&note, "note", "", "description to show in the list")
	_ = c.MarkFlagRequired("region") // fails only if the flag does not exist
	return t.NodeCommand(c, func(ctx context.Context, n cli.Node, _ []string) error {
		d, err := parseLife(life)
		if err = errors.Join(err, rotunda.Region(region).Valid()); err != nil {
			return cli.UsageError{Err: err}
		}
		request := join.TokenRequest{Region: rotunda.Region(region), Life: d.String(), Note: note, Trusted: trusted}
		created, err := cli.Call(ctx, n.Addr, admin.CreateJoinToken, request)
		if err != nil {
			return err
		}
		if created.Warning != "" {
			fmt.Fprintf(t.Err, "warning: %s\n", created.Warning)
		}
		if n.JSON {
			return t.PrintJSON(created)
		}
		fmt.Fprintln(t.Out, created.Token)
		fmt.Fprintf(t.Err, "Token %s admits %s nodes to %s until %s. It cannot be shown again.\n",
			created.ID, cli.RoleName(!created.Trusted), region, created.Expires.UTC().Format(time.RFC3339))
		return nil
	})
}

// parseLife parses a positive duration, which may be in days, weeks or years.
func parseLife(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	if err != nil {
		d, err = config.Span(text).Duration()
	}
	if err != nil || d <= 0 {
		return 0, fmt.Errorf("--life %q is not a duration such as 12h, 90d or 1y", text)
	}
	return d, nil
}

func newJoinTokensRevoke(t *cli.Terminal) *cobra.Command {
	var addr string
	c := &cobra.Command{
		Use:   "revoke ID",
		Short: "Revoke a link for hosting, or a token and the nodes that use it",
		Long: `Revoke a token. It admits no more nodes and renews no more certificates. The nodes that use it start to drain
within a minute and then exit. A node that ignores the revocation is removed when its certificate expires
(autoscale.cert_life). A permanent node that has already used an invitation is not affected.

A link for hosting stops working at once, also in browsers that have already opened it.`,
		Args: cli.OneArgument,
		RunE: func(c *cobra.Command, args []string) error {
			if strings.HasPrefix(args[0], "rotunda-") || strings.Contains(args[0], "token=") {
				return cli.Usagef("specify the token's ID, not the token; `rotunda invite list` shows the IDs")
			}
			route, id := admin.RevokeJoinToken, strings.ToLower(strings.TrimSpace(args[0]))
			if strings.HasPrefix(id, hostlink.IDPrefix) {
				route = admin.RevokeHostLink
			}
			if _, err := cli.Call(c.Context(), addr, route.At(id), admin.None{}); err != nil {
				return err
			}
			fmt.Fprintf(t.Out, "revoked %s\n", args[0])
			if strings.HasPrefix(id, hostlink.IDPrefix) {
				return warnOfOtherLinks(c.Context(), t, addr, id)
			}
			return nil
		},
	}
	c.Flags().StringVar(&addr, "admin", cli.AdminDefault, "admin address of a permanent node")
	return c
}

func newCertsIssuer(t *cli.Terminal) *cobra.Command {
	var dir, authority, region, life string
	c := &cobra.Command{
		Use:   "issuer --region REGION",
		Short: "Create the issuer for a region's autoscaled nodes: REGION.issuer",
		Long: `Create REGION.issuer, an intermediate CA that can certify only autoscaled nodes of that region. Copy it to
the region's permanent nodes and list it in autoscale.issuers. The CA key can then stay offline.`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			d, err := parseLife(life)
			if err = errors.Join(err, rotunda.Region(region).Valid()); err != nil {
				return cli.UsageError{Err: err}
			}
			a, err := pki.LoadAuthority(cmp.Or(authority, dir))
			if err != nil {
				return fmt.Errorf("cannot load the CA (create one with `rotunda certs init`): %w", err)
			}
			fingerprint, err := a.CreateIssuer(dir, rotunda.Region(region), d, time.Now())
			if err != nil {
				return err
			}
			fmt.Fprintf(t.Out, "%s  %s\n", filepath.Join(dir, region+pki.IssuerSuffix), fingerprint)
			return nil
		},
	}
	c.Flags().StringVar(&dir, "dir", "certs", "directory of the certificates and keys")
	c.Flags().StringVar(&authority, "authority", "", "directory of the CA (default: --dir)")
	c.Flags().StringVar(&region, "region", "", "region of the autoscaled nodes (required)")
	c.Flags().StringVar(&life, "life", "10y", "validity period of the issuer; it ends with the CA's at the latest")
	_ = c.MarkFlagRequired("region") // fails only if the flag does not exist
	return c
}
