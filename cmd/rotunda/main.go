// Command rotunda is the whole of Rotunda in one file: the node, a mesh for trying it on one machine, the operator's tools,
// and a speaker and a listener for the terminal. The commands are in the packages under internal, grouped as in the help.
//
// The invariant: what the user asked for goes to stdout, everything else to stderr; the exit status is 0 when it was done,
// 1 when it failed while running, and 2 when it was asked for in a wrong way.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"syscall"

	"github.com/spf13/cobra"

	"rotunda"
	"rotunda/cascade/link"
	"rotunda/cascade/wire"
	"rotunda/client/api"
	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/cmd/rotunda/internal/keys"
	"rotunda/cmd/rotunda/internal/operate"
	"rotunda/cmd/rotunda/internal/serve"
	"rotunda/cmd/rotunda/internal/talk"
	"rotunda/cmd/rotunda/internal/up"
	"rotunda/node"
	"rotunda/node/config"
	nodedrain "rotunda/node/ops/drain"
	"rotunda/node/ops/settings"
)

// Exit statuses.
const (
	exitDone   = 0
	exitFailed = 1
	exitUsage  = 2
	// exitRestart (EX_TEMPFAIL) asks the service manager for a restart, where the process cannot replace itself.
	exitRestart = 75
	// exitRemoved (EX_CONFIG) tells the service manager not to restart a node that an operator has removed.
	exitRemoved = 78
)

// A node restarts from the main thread, because only that thread has the parent-death signal of `rotunda up`.
func init() {
	if len(os.Args) > 1 && os.Args[1] == serve.NodeVerb {
		runtime.LockOSThread()
	}
}

func main() {
	cli.HideSecrets()
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	reloads := len(os.Args) > 1 && os.Args[1] == serve.NodeVerb // it reads its configuration again
	if !reloads && !signal.Ignored(syscall.SIGHUP) {            // nohup wants us to live on
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := context.WithCancelCause(context.Background())
	received := make(chan os.Signal, 1)
	signal.Notify(received, signals...)
	go func() {
		first := <-received
		signal.Stop(received) // a second signal ends the process at once
		stop(cli.SignalError{Signal: first})
	}()
	status := run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	if status == exitRestart {
		serve.ExecInstalled()
	}
	os.Exit(status)
}

// run does what args ask for until it is done or ctx ends, and returns the exit status.
func run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	t := cli.NewTerminal(stdin, stdout, stderr)
	root := newRoot(t)
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	if err == nil {
		return exitDone
	}
	if advice := cli.ContainerAdvice(err); advice != "" {
		defer fmt.Fprintln(t.Err, "rotunda:", advice)
	}
	var problems config.Problems
	switch {
	case errors.Is(err, nodedrain.ErrRestart) && ctx.Err() != nil:
		return exitDone
	case errors.Is(err, nodedrain.ErrRestart):
		return exitRestart
	case errors.As(err, &problems):
		if t.ErrIsTerminal {
			fmt.Fprintln(t.Err, problems.Explain())
		} else {
			fmt.Fprintln(t.Err, problems)
		}
		return exitUsage
	case !t.Began || errors.As(err, new(cli.UsageError)) || errors.As(err, new(api.TokenError)): // cobra refuses what it does not understand before a verb begins
		fmt.Fprintf(t.Err, "rotunda: %v\n", err)
		fmt.Fprintln(t.Err, "rotunda: run `rotunda help` for a list of commands, or `rotunda COMMAND --help` for usage")
		return exitUsage
	}
	fmt.Fprintf(t.Err, "rotunda: %v\n", err)
	if errors.Is(err, settings.ErrRemoved) {
		fmt.Fprint(t.Err, cli.Advice("", "rotunda: remove the container, or its restart policy keeps starting it\n"))
		return exitRemoved
	}
	return exitFailed
}

const completionHelp = `Generate a shell completion script for commands, flags, live rooms and nodes.

  source <(rotunda completion bash)
  source <(rotunda completion zsh)
  rotunda completion fish | source

Run "rotunda completion SHELL --help" to see how to load it in every new shell.`

func newRoot(t *cli.Terminal) *cobra.Command {
	version := build().Version
	root := &cobra.Command{
		Use:   "rotunda",
		Short: "Live audio rooms for a global audience, on your own edge nodes",
		Long: `Rotunda runs live audio rooms. Speakers and listeners each connect to their nearest node.

To try it, run a three-region mesh on this machine and open http://127.0.0.1:8080, or use the terminal:

  rotunda up                                       # start the mesh
  rotunda speak http://127.0.0.1:8080 --tone 440   # create a room and print its link
  rotunda listen LINK --out heard.opus             # save the room's audio

Inspect the running mesh from another terminal:

  rotunda members                                  # list the nodes
  rotunda top                                      # watch nodes and rooms
  rotunda trace ROOM                               # show a room's latency and loss per hop
  rotunda drain eu-west-1                          # move a node's sessions away and stop it

To deploy on your own servers, read the help of "rotunda node". "rotunda certs" manages an offline CA.

The exit status is 0 on success, 1 on a runtime error, and 2 on invalid usage or configuration.`,
		Version:       version,
		SilenceUsage:  true,
		SilenceErrors: true,
		PersistentPreRunE: func(c *cobra.Command, _ []string) error {
			if err := errors.Join(cli.NormalizeFlags(c.Flags()), c.ValidateRequiredFlags(), c.ValidateFlagGroups()); err != nil { // cobra itself would look later
				return cli.UsageError{Err: err}
			}
			t.Began = true
			return nil
		},
	}
	root.SetOut(t.Out)
	root.SetErr(t.Err)
	root.SetIn(t.In)
	root.AddGroup(
		&cobra.Group{ID: "run", Title: "Run:"}, &cobra.Group{ID: "hear", Title: "Speak, listen and export:"},
		&cobra.Group{ID: "operate", Title: "Operate a mesh:"}, &cobra.Group{ID: "keys", Title: "Keys and tokens:"},
	)
	add := func(group string, verbs ...*cobra.Command) {
		for _, v := range verbs {
			v.GroupID = group
			root.AddCommand(v)
		}
	}
	add("run", serve.Commands(t, build())...)
	add("run", up.NewCommand(t), keys.NewInvite(t))
	add("hear", talk.Commands(t)...)
	add("operate", operate.Commands(t)...)
	add("operate", serve.NewDoctor(t), newVersion(t))
	add("keys", keys.Commands(t)...)
	root.SetHelpCommandGroupID("operate")
	root.SetCompletionCommandGroupID("operate")
	root.InitDefaultCompletionCmd()
	for _, c := range root.Commands() {
		if c.Name() == "completion" {
			c.Short, c.Long = "Generate a shell completion script", completionHelp
		}
		if !c.Runnable() { // it has commands of its own; cobra would take an unknown one for a wish for help
			c.Args, c.RunE = cobra.NoArgs, func(c *cobra.Command, _ []string) error { return c.Help() }
		}
	}
	return root
}

// versions is what a binary is and speaks.
type versions struct {
	Version  string `json:"version"`
	Revision string `json:"revision"` // commit
	Go       string `json:"go"`
	OS       string `json:"os"`
	Arch     string `json:"arch"`
	Links    struct {
		ALPN     string `json:"alpn"`
		Revision uint8  `json:"revision"` // of the messages between nodes
		Oldest   uint8  `json:"oldest"`   // that a peer may speak
	} `json:"links"`
}

func newVersion(t *cli.Terminal) *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "version",
		Short: "Print the version, commit and protocol revision",
		Long: `Print the version, the commit, and the revision of the protocol between nodes. Two nodes are compatible if
each one's revision is at least the oldest revision that the other supports.

  rotunda version
  rotunda version --json`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			v := versions{Version: rotunda.Version(), Revision: build().Revision, Go: runtime.Version(), OS: runtime.GOOS, Arch: runtime.GOARCH}
			v.Links.ALPN, v.Links.Revision, v.Links.Oldest = link.ALPN, wire.Revision, wire.RevisionMin
			if asJSON {
				return t.PrintJSON(v)
			}
			fmt.Fprintf(t.Out, "rotunda %s (%s, %s, %s/%s)\n", v.Version, v.Revision, v.Go, v.OS, v.Arch)
			fmt.Fprintf(t.Out, "links   %s, revision %d, supports %d and later\n", v.Links.ALPN, v.Links.Revision, v.Links.Oldest)
			return nil
		},
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return c
}

// linkedRevision is set by the Makefile with -X. Other builds have the commit in their build information, if at all.
var linkedRevision string

// build returns what this binary was built from.
func build() node.Build {
	b := node.Build{Version: rotunda.Version(), Revision: cmp.Or(linkedRevision, node.UnknownRevision)}
	if info, ok := debug.ReadBuildInfo(); ok && linkedRevision == "" {
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" {
				b.Revision = fmt.Sprintf("%.12s", s.Value)
			}
		}
	}
	return b
}
