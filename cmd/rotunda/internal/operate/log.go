package operate

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/control/eventlog"
	"rotunda/control/eventlog/etcd"
	"rotunda/node/ops/admin"
	"rotunda/node/ops/backup"
	"rotunda/node/ops/logadmin"
)

func init() { register(newLog, newVerify) }

func newVerify(t *cli.Terminal) *cobra.Command {
	var data string
	var mend bool
	c := &cobra.Command{
		Use:   "verify [--admin ADDRESS [--mend] | --data DIR]",
		Short: "Verify the integrity of the control log",
		Long: `Verify the control log. Each event of a room includes the hash of the previous one, so any lost, changed or
inserted event is detected. The exit status is 1 if a room's log is damaged.

Within about a minute, nodes automatically repair the rooms that they follow, using their own copy of the
latest events. --mend makes the node repair them immediately. A repair never overwrites a different history.

  rotunda verify                           # check through a running node
  rotunda verify --mend                    # also repair what the node has a copy of
  rotunda verify --data /var/lib/rotunda   # check the data directory of a stopped node`,
	}
	c.Flags().StringVar(&data, "data", "", "data directory of a stopped node")
	c.Flags().BoolVar(&mend, "mend", false, "repair damage from the node's own copy")
	t.NodeCommand(c, func(ctx context.Context, n cli.Node, _ []string) error {
		var verdicts []logadmin.Verdict
		take := func(v logadmin.Verdict) error { verdicts = append(verdicts, v); return nil }
		var err error
		if data != "" {
			err = verifyFolder(ctx, data, take)
		} else {
			err = verifyNode(ctx, n.Addr, mend, take)
		}
		if err != nil {
			return err
		}
		if err := printVerdicts(t, verdicts, n.JSON); err != nil {
			return err
		}
		broken := 0
		for _, v := range verdicts {
			if v.Error != "" {
				broken++
			}
		}
		if broken > 0 {
			return fmt.Errorf("%d of %d rooms have a damaged log", broken, len(verdicts))
		}
		return nil
	})
	c.MarkFlagsMutuallyExclusive("admin", "data")
	c.MarkFlagsMutuallyExclusive("mend", "data")
	return c
}

func printVerdicts(t *cli.Terminal, verdicts []logadmin.Verdict, asJSON bool) error {
	if asJSON {
		return t.PrintJSON(verdicts)
	}
	rows := [][]string{{"ROOM", "EVENTS", "HASH", "FOLDED", "SNAPSHOTS", "VERDICT"}}
	for _, v := range verdicts {
		verdict := "whole"
		if len(v.Mended) > 0 {
			verdict = "mended: " + strings.Join(v.Mended, ", ")
		}
		if v.Error != "" {
			verdict = v.Error
		}
		rows = append(rows, []string{v.Room, fmt.Sprint(v.Seq), v.Hash[:min(12, len(v.Hash))], fmt.Sprint(v.Folded), fmt.Sprint(v.Snapshots), verdict})
	}
	return t.PrintTable(rows)
}

// verifyFolder looks into the data folder of a node, or into its log's own.
func verifyFolder(ctx context.Context, data string, take func(logadmin.Verdict) error) error {
	dir := data
	if info, err := os.Stat(filepath.Join(data, "log")); err == nil && info.IsDir() {
		dir = filepath.Join(data, "log")
	}
	err := etcd.VerifyDir(ctx, dir, func(r eventlog.Report) error { return take(logadmin.VerdictOf(r)) })
	if errors.Is(err, eventlog.ErrBroken) {
		return nil // the verdicts say so
	}
	return err
}

func verifyNode(ctx context.Context, addr string, mend bool, take func(logadmin.Verdict) error) error {
	route := admin.VerifyLog
	if mend {
		route = admin.RepairLog
	}
	res, err := cli.Open(ctx, addr, route, admin.None{})
	if err != nil {
		return err
	}
	defer res.Body.Close()
	lines := json.NewDecoder(res.Body)
	for {
		var v logadmin.Verdict
		switch err := lines.Decode(&v); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("the node's response was interrupted: %w", err)
		}
		if err := take(v); err != nil {
			return err
		}
	}
}

func newLog(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{
		Use:   "log",
		Short: "Inspect, compact and resize the control log",
		Long: `Manage the control log, which stores the events of every room. A log replicated on three or more control
nodes survives the loss of one. Use "rotunda backup" in case you lose more.

  rotunda log space                  # show what fills the log
  rotunda log compact                # reclaim disk space, on one control node at a time
  rotunda log members
  rotunda log remove fra-2           # remove a dead or retired control node

With log.grow, a core node takes a free place by itself. That may be the removed node, unless you use
"rotunda remove" or lower log.voters. Without log.grow, list a new control node in its own log.control
and start it with an empty data directory.`,
	}
	c.AddCommand(newLogBackup(t), newLogRestore(t), newLogSpace(t), newLogErase(t), newLogCompact(t), newLogMembers(t), newLogAdd(t), newLogRemove(t))
	return c
}

func newLogCompact(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{
		Use:   "compact",
		Short: "Reclaim unused disk space on a control node",
		Long: `Reclaim disk space on a control node. Ended rooms are compacted automatically, but the log's file does not
shrink. This command copies the remaining data to a new file.

The node stores no events during the copy, which takes a few seconds per gigabyte. The other control nodes
keep working, so run it on one control node at a time.`,
	}
	return t.NodeCommand(c, func(ctx context.Context, n cli.Node, _ []string) error {
		return n.Show(ctx, admin.CompactLog, admin.None{}, func(done logadmin.Compacted) error {
			fmt.Fprintf(t.Out, "%.1f MiB of %.0f, before %.1f\n", float64(done.After)/(1<<20), float64(done.Most)/(1<<20), float64(done.Before)/(1<<20))
			return nil
		})
	})
}

func newLogBackup(t *cli.Terminal) *cobra.Command {
	var addr, out string
	c := &cobra.Command{
		Use:   "backup --out FILE",
		Short: "Back up the control log and the avatars while the mesh is running",
		Args:  cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if _, err := os.Lstat(out); err == nil && out != "-" {
				return fmt.Errorf("%s already exists and will not be overwritten", out)
			} else if err := cli.CheckBinary(t.Out); err != nil && out == "-" {
				return err
			}
			res, err := cli.Open(c.Context(), addr, admin.BackUpLog, admin.None{})
			if err != nil {
				return err
			}
			body := res.Body
			defer body.Close()
			if missing := res.Header.Get(logadmin.MissingAvatarsHeader); missing != "" {
				fmt.Fprintf(t.Err, "warning: avatars that could not be read and are not in the backup: %s\n", missing)
			}
			if out == "-" {
				if _, err := io.Copy(t.Out, body); err != nil {
					return fmt.Errorf("the backup is incomplete: %w", err)
				}
				return nil
			}
			var n int64
			if err := backup.WriteFile(out, func(w io.Writer) (err error) { n, err = io.Copy(w, body); return err }); err != nil {
				return fmt.Errorf("the backup was not written: %w", err)
			}
			fmt.Fprintf(t.Out, "%s  %d bytes\n", out, n)
			return nil
		},
	}
	adminFlag(c, &addr)
	c.Flags().StringVar(&out, "out", "", "new file to write, or - for stdout")
	c.MarkFlagRequired("out")
	return c
}

func newLogRestore(t *cli.Terminal) *cobra.Command {
	var addr string
	var rollback bool
	c := &cobra.Command{
		Use:   "restore [FILE|-]",
		Short: "Restore a backup into the running log and verify it",
		Long: `Merge a file from "rotunda log backup" and the node's local backups into the running log. The newest version
of everything wins. Nodes also write back any newer events that they still have. The command lists what it skipped.

  rotunda log restore rooms.backup
  zstd --decompress --stdout rooms.zst | rotunda log restore -`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			from, name, route := t.In, "the backup", admin.RestoreLog
			if rollback {
				route.Pattern += "?rollback"
			}
			if len(args) == 0 {
				from = strings.NewReader("")
			} else if args[0] != "-" {
				f, err := os.Open(args[0])
				if err != nil {
					return err
				}
				defer f.Close()
				from, name = f, args[0]
			}
			if err := cli.CheckBinary(from); err != nil {
				return err
			}
			// An empty request selects the local backups, so a failed command before a pipe must not look like one.
			content := bufio.NewReader(from)
			if _, err := content.Peek(1); err != nil && len(args) > 0 {
				return fmt.Errorf("cannot read %s: %w", name, err)
			}
			res, err := cli.Open(c.Context(), addr, route, io.Reader(content))
			if err != nil {
				return err
			}
			defer res.Body.Close()
			said, err := io.ReadAll(io.LimitReader(res.Body, 1<<20))
			if err != nil {
				return err
			}
			fmt.Fprintln(t.Out, cmp.Or(string(said), "restored "+name))
			return nil
		},
	}
	c.Flags().BoolVar(&rollback, "rollback", false, "ignore the local backups, and list what that undoes; the log must be empty")
	adminFlag(c, &addr)
	return c
}

func newLogMembers(t *cli.Terminal) *cobra.Command {
	c := &cobra.Command{
		Use:   "members",
		Short: "List the control nodes, which of them respond, and which one leads",
		Long: `List the control nodes. ANSWERS shows whether a member responds to the node at --admin. The log accepts writes
while a majority of the voting members is running and has elected a leader. The command also works without one.`,
	}
	return t.NodeCommand(c, func(ctx context.Context, n cli.Node, _ []string) error {
		n.Timeout = cli.CallTimeout
		return n.Show(ctx, admin.LogMembers, admin.None{}, func(members []logadmin.Member) error { return printLogMembers(t, members) })
	})
}

func printLogMembers(t *cli.Terminal, members []logadmin.Member) error {
	yesNo := map[bool]string{true: "yes", false: "no"}
	rows := [][]string{{"NODE", "PEER", "STATE", "ANSWERS", "LEADER"}}
	voters, answering, leaderless := 0, 0, true
	for _, m := range members {
		state := "catching up"
		if !m.Learner {
			state, voters = "voting", voters+1
			if m.Answers {
				answering++
			}
		}
		leaderless = leaderless && !m.Leader
		rows = append(rows, []string{cmp.Or(m.Name, "-"), cmp.Or(m.Peer, "-"), state, yesNo[m.Answers], yesNo[m.Leader]})
	}
	err := t.PrintTable(rows)
	if leaderless && answering <= voters/2 {
		fmt.Fprintf(t.Err, "The control log is unavailable: it needs %d of its %d members, but %d responded.\n", voters/2+1, voters, answering)
	}
	return err
}

func newLogAdd(t *cli.Terminal) *cobra.Command {
	var addr string
	c := &cobra.Command{
		Use:   "add PEER",
		Short: "Register a new control node before it starts",
		Long: `Register a new control node before it starts. PEER has the form https://HOST:PORT.

This is rarely needed: a node that is listed in its own log.control and starts with an empty data directory
registers itself.`,
		Args: cli.OneArgument,
		RunE: func(c *cobra.Command, args []string) error {
			if _, err := cli.Await(c.Context(), addr, admin.AddLogMember, admin.LogPeer{Peer: args[0]}); err != nil {
				return err
			}
			fmt.Fprintf(t.Out, "%s may join; start it now, and add one node at a time\n", args[0])
			return nil
		},
	}
	adminFlag(c, &addr)
	return c
}

func newLogRemove(t *cli.Terminal) *cobra.Command {
	var addr string
	c := &cobra.Command{
		Use:   "remove NODE",
		Short: "Remove a running or dead node from the control nodes",
		Args:  cli.OneArgument,
		RunE: func(c *cobra.Command, args []string) error {
			if _, err := cli.Await(c.Context(), addr, admin.RemoveLogMember.At(args[0]), admin.None{}); err != nil {
				return err
			}
			fmt.Fprintf(t.Out, "%s is no longer a control node; unless log.grow is set, remove it from log.control on every node\n", args[0])
			return nil
		},
	}
	adminFlag(c, &addr)
	return c
}

func adminFlag(c *cobra.Command, addr *string) {
	c.Flags().StringVar(addr, "admin", cli.AdminDefault, "admin address of any control node")
}
