package operate

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/url"
	"path"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"rotunda"
	"rotunda/client/console"
	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/control/api"
	"rotunda/control/audit"
	"rotunda/node/feature/operator"
)

func init() { register(newReports, newBans, newAudit) }

// textWidth is the width to which tables cut titles and users' texts. --json prints them in full.
const textWidth = 60

// named returns "Name (id)", or whichever of the two is known.
func named[T ~string](name string, id T) string {
	if name == "" || id == "" {
		return cmp.Or(name, string(id), "-")
	}
	return console.Printable(fmt.Sprintf("%s (%s)", brief(name), id))
}

// brief puts a text on one line and cuts it to textWidth.
func brief(text string) string {
	return console.Cut(strings.Join(strings.Fields(text), " "), textWidth)
}

func timestamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// subjectOf describes whom or what a report is about.
func subjectOf(r operator.QueuedReport) string {
	owner := named(r.HostName, r.Host)
	if r.Owner.User != "" {
		owner = named(r.Owner.Name, r.Owner.User)
	}
	switch {
	case r.Subject == "host":
		return "page of " + named(r.Name, r.User)
	case r.Subject == "replay":
		return "replay of " + owner
	case r.Owner.User != "":
		return "room of " + owner + ", hosted by " + named(r.HostName, r.Host)
	case r.User == "":
		return "room of " + owner
	}
	return named(r.Name, r.User)
}

func newReports(t *cli.Terminal) *cobra.Command {
	c := newReportsList(t)
	c.Use, c.Short, c.Long = "reports", "List and answer abuse reports", `List and answer the reports that users send about rooms and other users.

  rotunda reports                   # list the open reports, oldest first
  rotunda reports list --answered
  rotunda reports list --json       # include the full notes
  rotunda reports answer REPORT "We have banned this user."`
	c.AddCommand(newReportsList(t), newReportsAnswer(t))
	return c
}

func newReportsList(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List the open or the answered reports"}
	answered := c.Flags().Bool("answered", false, "list the answered reports instead of the open ones")
	return t.NodeCommand(c, func(ctx context.Context, n cli.Node, _ []string) error {
		header := []string{"REPORT", "TIME", "FROM", "ABOUT", "ROOM", "REASON"}
		row := func(r operator.QueuedReport) []string {
			from := named(r.ByName, r.By)
			if r.Merged > 0 {
				from += fmt.Sprintf(" and %d more", r.Merged)
			}
			if r.Danger && strings.EqualFold(r.Reason, "danger") {
				r.Reason = "DANGER"
			} else if r.Danger {
				r.Reason = "DANGER: " + r.Reason
			}
			return []string{r.ID, timestamp(r.At), from, subjectOf(r), named(r.Title, r.Room), brief(strings.TrimSuffix(r.Reason+": "+r.Note, ": "))}
		}
		if !*answered {
			return n.List(ctx, operator.AdminReports, operator.QueueCall{}, "There are no open reports.", header, row)
		}
		query, header := operator.QueueCall{State: "answered"}, append(header, "ANSWERED BY", "ANSWER")
		return n.List(ctx, operator.AdminReports, query, "There are no answered reports.", header, func(r operator.QueuedReport) []string {
			return append(row(r), named(r.AnsweredByName, r.AnsweredBy), brief(r.Answer))
		})
	})
}

func newReportsAnswer(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{
		Use:   "answer REPORT [TEXT]",
		Short: "Close a report, with an answer for the reporter",
		Long: `Close a report. The reporter sees TEXT, which can have up to 280 characters. Answering again replaces the answer.

  rotunda reports answer REPORT "We have banned this user."`,
		Args: cli.Arguments(math.MaxInt, "specify a report ID; `rotunda reports` lists them"),
	}
	return t.NodeCommand(c, func(ctx context.Context, n cli.Node, args []string) error {
		request := operator.AckCall{Report: args[0], Body: &operator.AckBody{Answer: strings.Join(args[1:], " ")}}
		return n.Show(ctx, operator.AdminAnswer, request, func(r operator.QueuedReport) error {
			_, err := fmt.Fprintf(t.Out, "answered the report from %s about %s\n", named(r.ByName, r.By), subjectOf(r))
			if old := r.Replaced; old != nil {
				fmt.Fprintf(t.Err, "warning: this replaced the answer of %s: %q\n", named(old.ByName, old.By), old.Answer)
			}
			return err
		})
	})
}

func newBans(t *cli.Terminal) *cobra.Command {
	c := newBansList(t)
	c.Use, c.Short, c.Long = "bans", "List, add and lift mesh-wide bans", `List, add and lift mesh-wide bans. Every node rejects a banned user's tokens. The user's sessions end, and
their live rooms pass to a successor. Their scheduled rooms are cancelled, and their pins are removed.
A ban also works while the control log is unavailable.

  rotunda bans
  rotunda bans add USER --reason Spam
  rotunda bans lift USER`
	c.AddCommand(newBansList(t), newBansAdd(t), newBansLift(t))
	return c
}

func newBansList(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List the banned users"}
	return t.NodeCommand(c, func(ctx context.Context, n cli.Node, _ []string) error {
		header := []string{"USER", "NAME", "TIME", "BY", "REASON"}
		return n.List(ctx, operator.AdminBans, api.PageCall{}, "There are no bans.", header, func(b operator.Ban) []string {
			return []string{string(b.User), cmp.Or(b.Name, "-"), timestamp(b.At), named(b.ByName, b.By), brief(b.Reason)}
		})
	})
}

func newBansAdd(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{Use: "add USER", Short: "Ban a user from the mesh", Args: requireUserID}
	reason := c.Flags().String("reason", "", "reason for the ban, which the user sees; at most 280 characters")
	return t.NodeCommand(c, func(ctx context.Context, n cli.Node, args []string) error {
		request := operator.BanCall{User: rotunda.UserID(args[0]), Body: &operator.BanBody{Reason: *reason}}
		return n.Show(ctx, operator.AdminBan, request, func(b operator.BanResult) error {
			_, err := fmt.Fprintf(t.Out, "banned %s\n", named(b.Name, b.User))
			if b.Name == "" {
				fmt.Fprintf(t.Err, "warning: no name is known for %[1]s. If the ID is mistyped, run `rotunda bans lift %[1]s`.\n", b.User)
			}
			return err
		})
	})
}

func newBansLift(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{Use: "lift USER", Short: "Lift a user's ban", Args: requireUserID}
	return t.NodeCommand(c, func(ctx context.Context, n cli.Node, args []string) error {
		return n.Show(ctx, operator.AdminUnban, operator.UserCall{User: rotunda.UserID(args[0])}, func(b operator.BanResult) error {
			_, err := fmt.Fprintf(t.Out, "lifted the ban of %s\n", named(b.Name, b.User))
			return err
		})
	})
}

// requireUserID requires exactly one argument, a user ID.
func requireUserID(c *cobra.Command, args []string) error {
	if err := cli.OneArgument(c, args); err != nil {
		return err
	}
	if err := rotunda.UserID(args[0]).Valid(); err != nil {
		return cli.Usagef("%v; USER is a user ID as in `rotunda reports`, not a name", err)
	}
	return nil
}

func newRoomsTakedown(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{
		Use:   "takedown ROOM",
		Short: "Take a replay down",
		Long: `Permanently delete the recording of an ended room on every node. ROOM is the room's ID or link.

  rotunda rooms takedown k3v9q7m2x4ab --reason "This replay breaks our terms."`,
		Args: cli.OneArgument,
	}
	reason := c.Flags().String("reason", "", "reason, stored in the audit log")
	return t.NodeCommand(c, func(ctx context.Context, n cli.Node, args []string) error {
		id, err := roomArgument(args[0])
		if err != nil {
			return err
		}
		return n.Show(ctx, operator.AdminTakeDown, operator.ReasonCall{Room: string(id), Body: &api.ReasonBody{Reason: *reason}}, func(operator.TakedownResult) error {
			_, err := fmt.Fprintf(t.Out, "deleted the replay of %s\n", id)
			return err
		})
	})
}

func newRoomsEnd(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{
		Use:   "end ROOM",
		Short: "End a room",
		Long: `End a room and disconnect its participants. ROOM is the room's ID or link. An ended room cannot be restarted.
A recurring room is followed by its next occurrence, unless you pass --series. Without that flag, the command also works
while the control log is unavailable.

  rotunda rooms end k3v9q7m2x4ab --reason "This room breaks our terms."`,
		Args: cli.OneArgument,
	}
	reason := c.Flags().String("reason", "", "reason, stored in the room's moderation record")
	series := c.Flags().Bool("series", false, "also stop the room's series; ROOM may be any of its occurrences")
	c.ValidArgsFunction = cli.CompleteRooms
	return t.NodeCommand(c, func(ctx context.Context, n cli.Node, args []string) error {
		id, err := roomArgument(args[0])
		if err != nil {
			return err
		}
		call := operator.EndCall{Room: string(id), Body: &operator.EndBody{Reason: *reason, Series: *series}}
		return n.Show(ctx, operator.AdminEndRoom, call, func(r operator.EndResult) error {
			if r.Pending {
				fmt.Fprintln(t.Err, "The control log is unavailable. The end is in effect, and is written to the log when it returns.")
			}
			done := "ended " + string(r.Room)
			if r.AlreadyEnded {
				done = string(r.Room) + " has already ended"
			}
			switch r.Series {
			case operator.SeriesStopped:
				done += " and stopped its series"
			case operator.SeriesContinues:
				done += "; its series continues. To stop that too, run: rotunda rooms end --series " + string(r.Room)
			}
			_, err := fmt.Fprintln(t.Out, done)
			return err
		})
	})
}

// roomArgument returns the room that an ID or a link names.
func roomArgument(arg string) (rotunda.RoomID, error) {
	if link, err := url.Parse(arg); err == nil && strings.Contains(link.Path, "/r/") {
		arg = path.Base(link.Path)
	}
	if err := rotunda.RoomID(arg).Valid(); err != nil {
		return "", cli.Usagef("%v; `rotunda rooms` lists the rooms", err)
	}
	return rotunda.RoomID(arg), nil
}

func newAudit(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{
		Use:   "audit",
		Short: "List the actions of operators",
		Long: fmt.Sprintf(`List the actions of operators on all nodes, newest first. The audit log keeps up to %d entries.

An action through the console or the API shows its operator. An action through a command shows "admin port" with
the local user, or with the caller's address and the beginning of the key's entry in admin.keys.

  rotunda audit
  rotunda audit --by olga --limit 0 --json`, audit.EntriesMax),
	}
	by := c.Flags().String("by", "", "list only the actions of this operator, key hash or uid:NUMBER, or admin-port for those of all commands")
	room := c.Flags().String("room", "", "list only the actions that affect this room")
	user := c.Flags().String("user", "", "list only the actions that affect this user")
	limit := c.Flags().Uint("limit", 50, "maximum number of entries, or 0 for all")
	return t.NodeCommand(c, func(ctx context.Context, n cli.Node, _ []string) error {
		query := operator.AuditCall{By: *by, User: *user, Limit: int(*limit)}
		if *room != "" {
			id, err := roomArgument(*room)
			if err != nil {
				return err
			}
			query.Room = string(id)
		}
		header := []string{"TIME", "BY", "NODE", "ACTION", "TARGET", "DETAIL"}
		return n.List(ctx, operator.AdminAudit, query, "There are no such entries.", header, auditRow)
	})
}

func auditRow(e operator.AuditEntry) []string {
	by := named(e.ByName, e.By)
	if e.Via == audit.ViaAdmin {
		by = named("admin port", strings.Join(strings.Fields(e.ByName+" "+string(e.By)+" "+e.Address), " "))
	}
	target := e.Target
	if e.User != "" {
		target += " " + named(e.UserName, e.User)
	}
	if e.Room != "" {
		target += " room " + string(e.Room)
	}
	detail := brief(e.Detail)
	if e.Unconfirmed {
		detail += " [unconfirmed]"
	}
	if e.Pending {
		detail += " [pending]"
	}
	return []string{timestamp(e.At), by, string(e.Node), e.Action, cmp.Or(strings.TrimSpace(target), "-"), strings.TrimSpace(detail)}
}
