package operate

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"rotunda"
	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/control/api"
	"rotunda/control/people"
	"rotunda/node/feature/operator"
)

func init() { register(newShows) }

func newShows(t *cli.Terminal) *cobra.Command {
	c := newShowsList(t)
	c.Use, c.Short = "shows", "List the shows, and appoint their owners"
	c.Long = `List the shows with their teams, and appoint an owner for one whose owners cannot be reached.

  rotunda shows
  rotunda shows appoint show_k3v7q7m2x4abk3v7q7m2x4abcd g_7h2k9m4p`
	c.AddCommand(newShowsList(t), newShowsAppoint(t))
	return c
}

func newShowsList(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List the shows"}
	return t.NodeCommand(c, func(ctx context.Context, n cli.Node, _ []string) error {
		header := []string{"SHOW", "NAME", "OWNERS", "HOSTS"}
		return n.List(ctx, operator.AdminShows, api.PageCall{}, "There are no shows.", header, func(s operator.Show) []string {
			return []string{string(s.User), s.Name, membersWith(s, people.TeamOwner), membersWith(s, people.TeamHost)}
		})
	})
}

func membersWith(s operator.Show, role people.TeamRole) string {
	var names []string
	for _, m := range s.Team {
		if m.Role == role {
			names = append(names, named(m.Name, m.User))
		}
	}
	return strings.Join(names, ", ")
}

func newShowsAppoint(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{
		Use:   "appoint SHOW USER",
		Short: "Make a user an owner of a show",
		Long: `Make a user an owner of a show. SHOW is an ID from "rotunda shows", and USER is an ID from "rotunda users find".
The user need not be on the team, and can then remove the other owners.`,
		Args: cobra.ExactArgs(2),
	}
	return t.NodeCommand(c, func(ctx context.Context, n cli.Node, args []string) error {
		call := operator.AppointCall{Show: rotunda.UserID(strings.ToLower(args[0])), User: rotunda.UserID(args[1])}
		return n.Show(ctx, operator.AdminAppoint, call, func(s operator.Show) error {
			_, err := fmt.Fprintf(t.Out, "the owners of %s are now %s\n", named(s.Name, s.User), membersWith(s, people.TeamOwner))
			return err
		})
	})
}
