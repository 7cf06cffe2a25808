package operate

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/control/api"
	"rotunda/control/room"
	"rotunda/node/feature/operator"
)

func newRoomsStats(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{
		Use:   "stats ROOM",
		Short: "Show how many listened to a room, and how many waited",
		Long: `Show the audience of any room, including a private or ended one: the peak listener count, the attendance, and
the waits for a place on a full node. ROOM is the room's ID or link. From 250 on, the numbers of users who
attended and reacted are estimates.

  rotunda rooms stats k3v9q7m2x4ab
  rotunda rooms stats k3v9q7m2x4ab --json`,
		Args: cli.OneArgument,
	}
	c.ValidArgsFunction = cli.CompleteRooms
	return t.NodeCommand(c, func(ctx context.Context, n cli.Node, args []string) error {
		id, err := roomArgument(args[0])
		if err != nil {
			return err
		}
		return n.Show(ctx, operator.AdminRoomStats, api.RoomCall{Room: string(id)}, func(s operator.RoomStats) error {
			return t.PrintTable(statsRows(s))
		})
	})
}

func statsRows(s operator.RoomStats) (rows [][]string) {
	add := func(name string, value any) { rows = append(rows, []string{name, fmt.Sprint(value)}) }
	add("Room", s.ID)
	add("Title", s.Title)
	add("State", s.State)
	if s.StartedAt.IsZero() {
		return rows
	}
	add("Started", s.StartedAt.UTC().Format(time.RFC3339))
	if s.State == room.Live {
		add("Listening now", s.Listeners)
		add("Of those by HLS", s.HLS)
		add("Waiting now", s.InLine)
	} else {
		add("Duration", s.EndedAt.Sub(s.StartedAt).Round(time.Second))
	}
	add("Peak listeners", s.Peak)
	add("Attended", s.Attended)
	add("Spoke", s.Spoke)
	add("Reacted", s.Reacted)
	add("Waited", s.Waits.Waited)
	add("Gave up", s.Waits.GaveUp)
	add("Longest wait", s.Waits.Longest.Duration())
	return rows
}
