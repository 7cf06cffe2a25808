package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"rotunda/control/eventlog"
	"rotunda/control/eventlog/etcd"
	"rotunda/node"
)

func newVerify(t *terminal) *cobra.Command {
	var admin, data string
	var asJSON, mend bool
	c := &cobra.Command{
		Use:   "verify [--admin ADDRESS [--mend] | --data DIR]",
		Short: "Check that the record of every room is whole",
		Long: `Check the control log: every event of every room carries the hash of the one before, so that nothing can
be lost, changed or put in without showing. The exit status is 1 where a room's record is not whole.

Nodes mend what they find damaged in rooms that they follow by themselves, within a minute or so, from their own copy of the
room's latest events; with --mend the node that is asked does it at once. Nothing is put over another history than its own.

  rotunda verify                           ask a running node
  rotunda verify --mend                    and have it put right what it has a copy of
  rotunda verify --data /var/lib/rotunda   look into the folder of a node that does not run`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			var verdicts []node.Verdict
			take := func(v node.Verdict) error { verdicts = append(verdicts, v); return nil }
			var err error
			if data != "" {
				err = verifyFolder(c.Context(), data, take)
			} else {
				err = verifyNode(c.Context(), admin, mend, take)
			}
			if err != nil {
				return err
			}
			if err := t.printVerdicts(verdicts, asJSON); err != nil {
				return err
			}
			broken := 0
			for _, v := range verdicts {
				if v.Error != "" {
					broken++
				}
			}
			if broken > 0 {
				return fmt.Errorf("%d of %d rooms have a record that is not whole", broken, len(verdicts))
			}
			return nil
		},
	}
	adminFlags(c, &admin, &asJSON)
	c.Flags().StringVar(&data, "data", "", "data folder of a node that does not run")
	c.Flags().BoolVar(&mend, "mend", false, "put right what the node has a copy of")
	c.MarkFlagsMutuallyExclusive("admin", "data")
	c.MarkFlagsMutuallyExclusive("mend", "data")
	return c
}

func (t *terminal) printVerdicts(verdicts []node.Verdict, asJSON bool) error {
	if asJSON {
		return t.printJSON(verdicts)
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
	return t.printTable(rows)
}

// verifyFolder looks into the data folder of a node, or into its log's own.
func verifyFolder(ctx context.Context, data string, take func(node.Verdict) error) error {
	dir := data
	if info, err := os.Stat(filepath.Join(data, "log")); err == nil && info.IsDir() {
		dir = filepath.Join(data, "log")
	}
	err := etcd.VerifyDir(ctx, dir, func(r eventlog.Report) error { return take(node.VerdictOf(r)) })
	if errors.Is(err, eventlog.ErrBroken) {
		return nil // the verdicts say so
	}
	return err
}

func verifyNode(ctx context.Context, admin string, mend bool, take func(node.Verdict) error) error {
	method := http.MethodGet
	if mend {
		method = http.MethodPost
	}
	body, err := askAdmin(ctx, admin, method, "/v1/log/verify", nil)
	if err != nil {
		return err
	}
	defer body.Close()
	lines := json.NewDecoder(bufio.NewReader(body))
	for {
		var v node.Verdict
		switch err := lines.Decode(&v); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("the node broke off: %w", err)
		}
		if err := take(v); err != nil {
			return err
		}
	}
}

func newLog(t *terminal) *cobra.Command {
	c := &cobra.Command{
		Use:   "log",
		Short: "Back up, restore, grow and shrink the control log",
		Long: `The control log holds the decisions of every room. Where three or more nodes keep it between them, one
of them may be lost; a backup is for when more are.

  rotunda log backup --out rooms.backup
  rotunda log backup --out - | zstd >rooms.zst
  rotunda log restore rooms.backup          into a mesh that has lost its log
  rotunda log compact                       gives the disk back what rooms no longer take, at one control node after another
  rotunda log members
  rotunda log remove fra-2                  a node that is dead, or keeps the log no longer

Another node keeps the log when it stands in its own log.control and starts with an empty data folder: the
others take it in, one after the other. In which order they start does not matter.`,
	}
	c.AddCommand(newBackup(t), newRestore(t), newLogCompact(t), newLogMembers(t), newLogAdd(t), newLogRemove(t))
	return c
}

func newLogCompact(t *terminal) *cobra.Command {
	var admin string
	var asJSON bool
	c := &cobra.Command{
		Use:   "compact",
		Short: "Give the disk of a control node back what the log does not use any more",
		Long: `Rooms that are over shrink by themselves, but the log's file keeps its size. This copies what is left into a new one. The node that
is asked keeps no decisions meanwhile: some seconds for a gigabyte, while the others go on. Do it at one control node after another.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			body, err := askAdmin(c.Context(), admin, http.MethodPost, "/v1/log/compact", nil)
			if err != nil {
				return err
			}
			defer body.Close()
			var done node.Compacted
			if err := json.NewDecoder(body).Decode(&done); err != nil {
				return err
			}
			if asJSON {
				return t.printJSON(done)
			}
			fmt.Fprintf(t.out, "%.1f MiB of %.0f, before %.1f\n", float64(done.After)/(1<<20), float64(done.Most)/(1<<20), float64(done.Before)/(1<<20))
			return nil
		},
	}
	adminFlags(c, &admin, &asJSON)
	return c
}

func newBackup(t *terminal) *cobra.Command {
	var admin, out string
	c := &cobra.Command{
		Use:   "backup --out FILE",
		Short: "Write everything that the log holds, while it goes on",
		Args:  cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			body, err := askAdmin(c.Context(), admin, http.MethodGet, "/v1/log/backup", nil)
			if err != nil {
				return err
			}
			defer body.Close()
			if out == "-" {
				if _, err := io.Copy(t.out, body); err != nil {
					return fmt.Errorf("the backup is not whole: %w", err)
				}
				return nil
			}
			n, err := writeNew(out, body)
			if err != nil {
				return err
			}
			fmt.Fprintf(t.out, "%s  %d bytes\n", out, n)
			return nil
		},
	}
	adminFlag(c, &admin)
	c.Flags().StringVar(&out, "out", "", "file to write, which must not exist; -: standard output")
	c.MarkFlagRequired("out")
	return c
}

// writeNew writes a file that did not exist, whole or not at all.
func writeNew(name string, r io.Reader) (n int64, err error) {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return 0, err
	}
	defer func() {
		if err = errors.Join(err, f.Close()); err != nil {
			os.Remove(name)
		}
	}()
	if n, err = io.Copy(f, r); err != nil {
		return n, fmt.Errorf("the node broke off: %w", err)
	}
	return n, f.Sync()
}

func newRestore(t *terminal) *cobra.Command {
	var admin string
	c := &cobra.Command{
		Use:   "restore FILE|-",
		Short: "Put a backup into a log that is empty, and verify it",
		Long: `Put a backup into a log that is empty, and verify it. Every node takes up the rooms as they are in it, and
puts back what it knows of newer decisions.

  rotunda log restore rooms.backup
  zstd --decompress --stdout rooms.zst | rotunda log restore -`,
		Args: oneArgument,
		RunE: func(c *cobra.Command, args []string) error {
			from, name := t.in, "the backup"
			if args[0] != "-" {
				f, err := os.Open(args[0])
				if err != nil {
					return err
				}
				defer f.Close()
				from, name = f, args[0]
			}
			body, err := askAdmin(c.Context(), admin, http.MethodPost, "/v1/log/restore", from)
			if err != nil {
				return err
			}
			defer body.Close()
			said, err := io.ReadAll(io.LimitReader(body, 1<<10))
			if err != nil {
				return err
			}
			fmt.Fprintln(t.out, cmp.Or(string(said), "restored "+name))
			return nil
		},
	}
	adminFlag(c, &admin)
	return c
}

func newLogMembers(t *terminal) *cobra.Command {
	type member struct {
		Name    string `json:"name"`
		Peer    string `json:"peer"`
		Learner bool   `json:"learner"`
	}
	c := &cobra.Command{Use: "members", Short: "List the nodes that keep the log"}
	return listing(t, c, "/v1/log/members", []string{"NODE", "PEER", "STATE"}, func(m member) []string {
		if m.Learner {
			return []string{m.Name, m.Peer, "is taking it over"}
		}
		return []string{m.Name, m.Peer, "keeps the log"}
	})
}

func newLogAdd(t *terminal) *cobra.Command {
	var admin string
	c := &cobra.Command{
		Use:   "add PEER",
		Short: "Prepare the log for one more node, at https://HOST:PORT, before it starts",
		Long: `Prepare the log for one more node, at https://HOST:PORT, before it starts. A node that is in its own log.control and
starts with an empty data folder does that by itself.`,
		Args: oneArgument,
		RunE: func(c *cobra.Command, args []string) error {
			member, err := json.Marshal(map[string]string{"peer": args[0]})
			if err != nil {
				return err
			}
			body, err := askAdmin(c.Context(), admin, http.MethodPost, "/v1/log/members", bytes.NewReader(member))
			if err != nil {
				return err
			}
			fmt.Fprintf(t.out, "%s may join; start it now, and add one node at a time\n", args[0])
			return body.Close()
		},
	}
	adminFlag(c, &admin)
	return c
}

func newLogRemove(t *terminal) *cobra.Command {
	var admin string
	c := &cobra.Command{
		Use:   "remove NODE",
		Short: "Take a node, alive or dead, out of those that keep the log",
		Args:  oneArgument,
		RunE: func(c *cobra.Command, args []string) error {
			body, err := askAdmin(c.Context(), admin, http.MethodDelete, "/v1/log/members/"+url.PathEscape(args[0]), nil)
			if err != nil {
				return err
			}
			fmt.Fprintf(t.out, "%s keeps the log no more; take it out of log.control everywhere\n", args[0])
			return body.Close()
		},
	}
	adminFlag(c, &admin)
	return c
}

func adminFlag(c *cobra.Command, admin *string) {
	c.Flags().StringVar(admin, "admin", adminDefault, "admin address of any node that keeps the log")
}
