// Command rotunda is the whole of Rotunda in one file: the node, a mesh for trying it on one machine, the operator's tools,
// and a speaker and a listener for the terminal. Each verb has a file of its own; run is what main and the tests call.
//
// The invariant: what the user asked for goes to stdout, everything else to stderr; the exit status is 0 when it was done,
// 1 when it failed while running, and 2 when it was asked for in a wrong way.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"syscall"

	"github.com/spf13/cobra"

	"rotunda/client/api"
	"rotunda/node/config"
	nodedrain "rotunda/node/drain"
	"rotunda/node/settings"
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

// signalError is the cause of a context that a signal has canceled.
type signalError struct{ signal os.Signal }

func (e signalError) Error() string { return e.signal.String() + " signal received" }
func (signalError) Unwrap() error   { return context.Canceled }

// A node restarts from the main thread, because only that thread has the parent-death signal of `rotunda up`.
func init() {
	if len(os.Args) > 1 && os.Args[1] == nodeVerb {
		runtime.LockOSThread()
	}
}

func main() {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	reloads := len(os.Args) > 1 && os.Args[1] == nodeVerb // it reads its configuration again
	if !reloads && !signal.Ignored(syscall.SIGHUP) {      // nohup wants us to live on
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := context.WithCancelCause(context.Background())
	received := make(chan os.Signal, 1)
	signal.Notify(received, signals...)
	go func() {
		first := <-received
		signal.Stop(received) // a second signal ends the process at once
		stop(signalError{first})
	}()
	status := run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	if status == exitRestart {
		execInstalled()
	}
	os.Exit(status)
}

// run does what args ask for until it is done or ctx ends, and returns the exit status.
func run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	t := newTerminal(stdin, stdout, stderr)
	root := newRoot(t)
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	if err == nil {
		return exitDone
	}
	var problems config.Problems
	switch {
	case errors.Is(err, nodedrain.ErrRestart) && ctx.Err() != nil:
		return exitDone
	case errors.Is(err, nodedrain.ErrRestart):
		return exitRestart
	case errors.As(err, &problems):
		if t.errIsTerminal {
			fmt.Fprintln(t.err, problems.Explain())
		} else {
			fmt.Fprintln(t.err, problems)
		}
		return exitUsage
	case !t.began || errors.As(err, new(usageError)) || errors.As(err, new(api.TokenError)): // cobra refuses what it does not understand before a verb begins
		fmt.Fprintf(t.err, "rotunda: %v\n", err)
		fmt.Fprintln(t.err, "rotunda: run `rotunda help` for a list of commands, or `rotunda COMMAND --help` for usage")
		return exitUsage
	}
	fmt.Fprintf(t.err, "rotunda: %v\n", err)
	if errors.Is(err, settings.ErrRemoved) {
		return exitRemoved
	}
	return exitFailed
}

// usageError is a mistake in what was asked for, as opposed to a failure in doing it.
type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

func usagef(format string, a ...any) error { return usageError{fmt.Errorf(format, a...)} }

// oneArgument wants the one that the command's line of use names.
func oneArgument(c *cobra.Command, args []string) error {
	if len(args) == 1 {
		return nil
	}
	return usagef("want `%s`, got %d arguments", c.UseLine(), len(args))
}

const completionHelp = `Generate a shell completion script for commands, flags, live rooms and nodes.

  source <(rotunda completion bash)
  source <(rotunda completion zsh)
  rotunda completion fish | source

Run "rotunda completion SHELL --help" to see how to load it in every new shell.`

func newRoot(t *terminal) *cobra.Command {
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
			if err := errors.Join(normalizeFlags(c.Flags()), c.ValidateRequiredFlags(), c.ValidateFlagGroups()); err != nil { // cobra itself would look later
				return usageError{err}
			}
			t.began = true
			return nil
		},
	}
	root.SetOut(t.out)
	root.SetErr(t.err)
	root.SetIn(t.in)
	root.AddGroup(
		&cobra.Group{ID: "run", Title: "Run:"}, &cobra.Group{ID: "hear", Title: "Speak and listen:"},
		&cobra.Group{ID: "operate", Title: "Operate a mesh:"}, &cobra.Group{ID: "keys", Title: "Keys and tokens:"},
	)
	add := func(group string, verbs ...*cobra.Command) {
		for _, v := range verbs {
			v.GroupID = group
			root.AddCommand(v)
		}
	}
	add("run", newUp(t), newNode(t), newInvite(t), newConfig(t), newRestart(t), newRemove(t), newConsole(t), newBackup(t), newRestore(t))
	add("hear", newSpeak(t), newListen(t), newCaption(t))
	add("operate", newMembers(t), newRooms(t), newReports(t), newBans(t), newBudgets(t), newAudit(t), newRecordings(t), newTop(t), newTrace(t), newDrain(t), newHealth(t), newDoctor(t), newProbe(t), newWebhooks(t), newLog(t), newVerify(t), newBench(t), newSim(t), newVersion(t))
	add("keys", newRotate(t), newCerts(t), newKeygen(t), newToken(t), newJoinTokens(t))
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
