package operate

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"rotunda"
	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/node/feature/operator"
	"rotunda/node/ops/admin"
	"rotunda/node/ops/hostlink"
)

func init() { register(newUsers, newHosts) }

func newUsers(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{Use: "users", Short: "Find and delete users", Long: `Find a user's ID by their name, and delete a user who has asked for it.

  rotunda users find lovelace
  rotunda users delete USER --yes`}
	c.AddCommand(newUsersFind(t), newUsersDelete(t))
	return c
}

func newUsersFind(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{Use: "find NAME", Short: "List up to 20 users whose name contains a text", Args: cli.OneArgument}
	return t.NodeCommand(c, func(ctx context.Context, n cli.Node, args []string) error {
		header := []string{"USER", "NAME", "IN ROOM"}
		return n.List(ctx, operator.AdminUsers, operator.UsersCall{Search: args[0]}, "No user was found.", header, func(u operator.KnownUser) []string {
			return []string{string(u.User), cmp.Or(u.Name, "-"), brief(u.RoomTitle)}
		})
	})
}

func newUsersDelete(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{
		Use:   "delete USER --yes",
		Short: "Delete a user",
		Long: `Permanently delete a user, as they can do themselves. This deletes their profile, follows and push subscriptions,
their name in all rooms and their voice in all recordings. It also revokes their tokens and links for hosting,
unpublishes their replays and cancels their scheduled rooms.`,
		Args: requireUserID,
	}
	yes := c.Flags().Bool("yes", false, "confirm the deletion")
	return t.NodeCommand(c, func(ctx context.Context, n cli.Node, args []string) error {
		if !*yes {
			return cli.Usagef("a deletion cannot be undone; check the ID with `rotunda users find %s`, and add --yes", args[0])
		}
		return n.Show(ctx, operator.AdminDeleteUser, operator.UserCall{User: rotunda.UserID(args[0])}, func(u operator.KnownUser) error {
			if u.Name == "" {
				fmt.Fprintf(t.Err, "warning: no name was known for %s. Check that the ID is not mistyped.\n", u.User)
			}
			_, err := fmt.Fprintf(t.Out, "deleted %s\n", named(u.Name, u.User))
			return err
		})
	})
}

func newHosts(t *cli.Terminal) *cobra.Command {
	c := newHostsList(t)
	c.Use, c.Short = "hosts", "List and revoke the colleagues who were invited to host rooms"
	c.Long = `List the colleagues who were invited with "rotunda invite --host", and revoke all links of one.

  rotunda hosts
  rotunda hosts revoke "Ada Lovelace"`
	c.AddCommand(newHostsList(t), newHostsRevoke(t))
	return c
}

func newHostsList(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List the hosts"}
	return t.NodeCommand(c, func(ctx context.Context, n cli.Node, _ []string) error {
		header := []string{"USER", "NAME", "STATE", "ACTIVE LINKS", "EXPIRES", "NOTE"}
		return n.List(ctx, admin.Hosts, admin.None{}, "There are no hosts.", header, func(h hostlink.Host) []string {
			return []string{string(h.User), h.Name, h.State, fmt.Sprint(h.ActiveLinks), timestamp(h.Expires), brief(h.Note)}
		})
	})
}

func newHostsRevoke(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{
		Use:   "revoke NAME",
		Short: "Revoke all links of a host",
		Long: `Revoke all links of a host, and sign out the browsers that have opened them. NAME is the host's name or user ID.
Their rooms and recordings stay, and "rotunda invite --host NAME --renew" gives them access again.`,
		Args: cli.OneArgument,
	}
	return t.NodeCommand(c, func(ctx context.Context, n cli.Node, args []string) error {
		return n.Show(ctx, admin.RevokeHost, hostlink.Revocation{Host: args[0]}, func(h hostlink.Host) error {
			_, err := fmt.Fprintf(t.Out, "revoked all links of %s\n", named(h.Name, h.User))
			return err
		})
	})
}
