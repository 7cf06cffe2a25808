package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"rotunda"
	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/internal/english"
	"rotunda/internal/textfile"
	"rotunda/node/config"
	"rotunda/node/ops/admin"
	"rotunda/node/ops/backup"
	"rotunda/node/ops/join"
)

// errIncomplete is returned after the missing parts of a backup or a restore have been printed.
var errIncomplete = errors.New("some data is missing; the rest is usable")

func newBackup(t *cli.Terminal) *cobra.Command {
	var addr string
	var recipients []string
	c := &cobra.Command{
		Use:   "backup FILE|-",
		Short: "Back up a node's keys and configuration, the log and all recordings",
		Long: `Write one file with this node's keys and configuration, the control log, and the mesh's recordings and
transcripts. Run it on a core node while that is running, as root or as the node's user.

  rotunda backup fra.backup
  rotunda backup --recipient age1ql3z7… - | ssh vault 'cat >fra.backup'

The file is encrypted if backup.recipients or --recipient is set. The exit status is 1 if anything could not
be included. See docs/operate/upgrade-and-backup.md for scheduled backups.`,
		Args: cli.OneArgument,
		RunE: func(c *cobra.Command, args []string) error {
			if err := backup.CheckRecipients(recipients); err != nil {
				return cli.Usagef("--recipient: %v", err)
			}
			return backUp(c.Context(), t, addr, args[0], recipients)
		},
	}
	c.Flags().StringVar(&addr, "admin", cli.AdminDefault, "admin address of the node on this machine")
	c.Flags().StringArrayVar(&recipients, "recipient", nil, "encrypt to this age public `KEY`; may be repeated")
	return c
}

func backUp(ctx context.Context, t *cli.Terminal, addr, file string, recipients []string) error {
	if _, err := os.Lstat(file); err == nil && file != "-" {
		return fmt.Errorf("%s already exists and will not be overwritten", file)
	} else if err := cli.CheckBinary(t.Out); err != nil && file == "-" {
		return err
	}
	res, err := cli.Open(ctx, addr, admin.BackUp, admin.None{})
	if err != nil {
		return err
	}
	defer res.Body.Close()
	var summary backup.Summary
	var encrypted bool
	write := func(out io.Writer) (err error) {
		summary, encrypted, err = backup.Complete(out, res.Body, recipients)
		return err
	}
	if file == "-" {
		err = write(t.Out)
	} else if err = backup.WriteFile(file, write); err == nil {
		fmt.Fprintf(t.Out, "wrote %s\n", file)
		fmt.Fprint(t.Err, cli.Advice("", "The file is in the container. Copy it out with `docker cp CONTAINER:"+cli.AbsolutePath(file)+" .`, or use `backup -`.\n"))
	}
	if err != nil {
		return err
	}
	if !encrypted {
		fmt.Fprintln(t.Err, "The backup is not encrypted and contains the mesh's keys, so keep it private.")
	}
	return printSummary(t, summary)
}

// printSummary prints the notes of a backup and what it lacks.
func printSummary(t *cli.Terminal, s backup.Summary) error {
	for _, note := range s.Notes {
		fmt.Fprintln(t.Err, note)
	}
	for _, what := range s.Missing {
		fmt.Fprintf(t.Err, "missing: %s\n", what)
	}
	if len(s.Missing) > 0 {
		return errIncomplete
	}
	return nil
}

type restoreOptions struct {
	config, data, key, node, host                   string
	newLog, service, check, complete, yes, rollback bool
}

func newRestore(t *cli.Terminal) *cobra.Command {
	var o restoreOptions
	c := &cobra.Command{
		Use:   "restore [FILE|-|BUCKET_URL]",
		Short: "Restore a backup on this machine, before its node starts",
		Long: `Make this machine the node that a backup was taken from. The command checks the whole backup first. It moves
whatever the machine already has into a directory below the data directory, and deletes nothing.

  rotunda restore --service
  rotunda restore fra.backup --service
  rotunda restore fra.backup --key backup.key --check
  rotunda restore https://s3.example.org/rotunda/recordings --key backup.key

The node gets the newest intact data, keys and settings from all copies: the backup, later backups beside it, the
local backups in the data directory, and the disk itself. Without an argument, it uses the last two.
--rollback restores the backup as it is instead, and lists what that undoes.

Use --check to test a backup on any machine. A real restore is refused while the original node is running. It needs
--yes if the backup has paths outside the data directory and /etc/rotunda, or a command in its configuration.

A URL is that of recording.store, and selects the newest scheduled backup there. The credentials come from
AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or from the variables of the recording.store keys.

If other control nodes are running, the node gets the current log from them. A file from "rotunda log backup" is
restored into the node that is configured on this machine. The exit status is 1 if anything is missing.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error { return restore(c.Context(), t, args, o) },
	}
	cli.LocalFlags(c, &o.config, &o.data)
	c.Flags().Lookup("data").Usage = "data directory (default: that of the backup's node)"
	c.Flags().StringVar(&o.key, "key", "", "file with the secret key of an encrypted backup")
	c.Flags().StringVar(&o.node, "node", "", "node whose backup to take from a bucket")
	c.Flags().BoolVar(&o.newLog, "new-log", false, "restore the log although it had other members, because they are lost too")
	c.Flags().BoolVar(&o.service, "service", false, "stop the systemd service once the backup is checked, and enable and start it afterwards")
	c.Flags().BoolVar(&o.check, "check", false, "verify the backup and change nothing")
	c.Flags().BoolVar(&o.complete, "complete", false, "ignore the incomplete backups in a bucket")
	c.Flags().StringVar(&o.host, "host", "", "public `ADDRESS` of this machine, for a node that was started with --host")
	c.Flags().BoolVar(&o.rollback, "rollback", false, "discard all changes since the backup, including bans, deletions and key rotations")
	c.Flags().BoolVar(&o.yes, "yes", false, "accept the backup's paths and commands")
	return c
}

func restore(ctx context.Context, t *cli.Terminal, args []string, o restoreOptions) error {
	if o.service && cli.InContainer() {
		return errNoService
	}
	local := cli.LocalSource(o.config, o.data).WithDefaultFile()
	r := backup.Restore{Data: local.Flags["data"], NewLog: o.newLog, DefaultConfig: join.DefaultFile, Local: func() (backup.About, error) {
		cfg, err := local.Load()
		if err != nil {
			return backup.About{}, fmt.Errorf("a backup of the log alone needs the node's own keys and configuration (--config): %v", err)
		}
		return backup.Describe(cfg, local.File, "", time.Time{}), nil
	}}
	r.Host, r.Confirmed, r.StopsNode, r.LocalData, r.Rollback = o.host, o.yes, o.service, local.Given().Data, o.rollback
	if o.key != "" {
		text, err := textfile.Read(o.key)
		if r.Keys = string(text); err != nil {
			return fmt.Errorf("--key: %w", err)
		} else if r.Keys == "" {
			return fmt.Errorf("--key: %s is empty", o.key)
		}
	}
	in, done, err := openBackup(ctx, t, args, local.Given(), r.Keys, backup.Choice{Node: rotunda.NodeID(o.node), AnyNode: o.check, Complete: o.complete})
	if err != nil {
		return err
	}
	defer done()
	if r.Origin = in; len(args) == 0 || in.Name != args[0] {
		fmt.Fprintf(t.Err, "Reading %s.\n", in.Name)
	}
	if o.check {
		return checkBackup(ctx, t, r, in)
	}
	report, err := installBackup(ctx, r, in)
	if err != nil {
		return err
	}
	fmt.Fprintf(t.Out, "restored node %s in %s", report.About.Node, report.About.Data)
	if taken := report.About.Taken; !taken.IsZero() {
		fmt.Fprintf(t.Out, ", from its backup of %s", taken.Format(time.RFC3339))
	}
	fmt.Fprintln(t.Out)
	for _, name := range report.Written {
		fmt.Fprintf(t.Out, "restored %s\n", name)
	}
	incomplete := printSummary(t, report.Summary)
	if o.service {
		return cmp.Or(startService(ctx, t), incomplete)
	}
	fmt.Fprintln(t.Out, cli.Advice("Start the node with `systemctl enable --now rotunda`, or run `rotunda node` with its earlier flags.",
		"Start the node's container with this volume, and with its earlier ports and variables."))
	return incomplete
}

// installBackup restores a backup. If it is refused, the service stays as it was.
func installBackup(ctx context.Context, r backup.Restore, in io.Reader) (*backup.Staged, error) {
	staged, err := r.Stage(ctx, in)
	if err != nil {
		return nil, err
	}
	defer staged.Discard()
	wasActive := r.StopsNode && systemctl(ctx, "is-active") == nil
	if r.StopsNode {
		err = systemctl(ctx, "stop")
	}
	if err == nil {
		err = staged.CheckStopped(ctx)
	}
	if err != nil && wasActive {
		err = errors.Join(err, systemctl(context.WithoutCancel(ctx), "start"))
	}
	if err != nil {
		return nil, err
	}
	if err := staged.Install(ctx); err != nil {
		return nil, fmt.Errorf("the restore is unfinished, so repeat it before you start the node: %w", err)
	}
	return staged, adopt(staged.About.Data, r.StopsNode, staged.Written...)
}

// checkBackup serves "rotunda restore --check".
func checkBackup(ctx context.Context, t *cli.Terminal, r backup.Restore, in io.Reader) error {
	report, err := r.Check(ctx, in)
	if err != nil {
		return err
	}
	if a := report.About; a.Node != "" {
		fmt.Fprintf(t.Out, "backup of node %s, as of %s\n", a.Node, a.Taken.Format(time.RFC3339))
	}
	fmt.Fprintf(t.Out, "The backup is intact, and its log loads. It has %s and %s. Nothing was changed.\n",
		english.Count(report.Recordings, "recording"), english.Count(report.Avatars, "avatar"))
	if len(report.Risks) > 0 {
		fmt.Fprintf(t.Err, "A restore on this machine needs --yes, because it would\n  %s\n", strings.Join(report.Risks, "\n  "))
	}
	return printSummary(t, report.Summary)
}

// openBackup opens a file, standard input, the newest backup in a bucket, or a local backup if args is empty.
func openBackup(ctx context.Context, t *cli.Terminal, args []string, local config.Config, keys string, choice backup.Choice) (
	in backup.Origin, done func(), err error,
) {
	switch {
	case len(args) == 0:
		in, err = backup.OpenLocal(ctx, local.Data, keys)
	case args[0] == "-":
		in, err = backup.Origin{ReadCloser: io.NopCloser(t.In), Name: "-"}, cli.CheckBinary(t.In)
	case !strings.HasPrefix(args[0], "https://") && !strings.HasPrefix(args[0], "http://"):
		in, err = backup.OpenFile(args[0])
	default:
		store := local.Recording // it has the bucket's credentials, if any are configured
		if store.Store = args[0]; store.StoreKeyID == "" {
			store.StoreCredentials = cmp.Or(store.StoreCredentials, "environment")
		}
		b, err := store.OpenBucket(nil)
		if err != nil {
			return in, nil, err
		}
		if in, err = backup.OpenNewest(ctx, b, choice); err != nil {
			b.Close()
		}
		return in, b.Close, err
	}
	return in, func() { in.Close() }, err
}
