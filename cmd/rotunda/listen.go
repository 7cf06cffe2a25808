package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"rotunda/node/client/api"
	"rotunda/node/client/participant"
	"rotunda/node/client/sink"
)

type listenOptions struct {
	out, token, name string
	duration         time.Duration
	rewind           time.Duration
	force, json, pin bool
}

func newListen(t *terminal) *cobra.Command {
	var o listenOptions
	c := &cobra.Command{
		Use:   "listen ROOM_URL [--out heard.opus]",
		Short: "Listen to a room from the terminal",
		Long: `Listen to a room: level, loss and latency while it runs, a summary at the end.

  rotunda listen http://127.0.0.1:8081/r/k3v9 --out heard.opus --duration 30s
  rotunda listen http://127.0.0.1:8081/r/k3v9 --duration 30s --json
  rotunda listen http://127.0.0.1:8081/r/k3v9 --out - | ffplay -

The file begins with the first sound, and keeps time: what was lost or silent is as long in it as it was. One that is
there already is only overwritten with --force. With --out - the sound goes to stdout and the summary to stderr.
The summary's words:
  expected, missing   packets that should have come, and of these those that never did
  late                came too late for a player that buffers 60 ms, and waits when it has nothing
  longest_gap_ms      most audio in a row that was missing, late or cut off
  age_ms              how old audio was when it came, by the sender's and this machine's clocks
  join_ms             from asking for the session to the first packet
  sessions            1, and one more for each node that was left or died
Listening starts at the link's node and moves to the nearest one without a gap, unless --pin is given.
A node that dies or is drained is left for another one; what could not be heard meanwhile counts as missing.
Without a token, by --token or in the link, you are a guest, where the node takes guests.`,
		Args: oneArgument,
		RunE: func(c *cobra.Command, args []string) error {
			switch {
			case o.duration < 0:
				return usagef("--duration %v is negative", o.duration)
			case o.rewind < 0 || o.rewind > time.Minute || o.rewind%time.Second != 0:
				return usagef("--rewind %v: a node keeps a minute; whole seconds, at most 60", o.rewind)
			case o.rewind > 0 && o.out == "":
				return usagef("--rewind goes into a file: which --out?")
			}
			return listen(c.Context(), t, args[0], o)
		},
	}
	c.Flags().StringVar(&o.out, "out", "", "Ogg Opus file to write; - is stdout")
	c.Flags().BoolVar(&o.force, "force", false, "overwrite the file that --out names")
	c.Flags().DurationVar(&o.duration, "duration", 0, "how long to listen (default: until Ctrl-C, or the room's end)")
	c.Flags().DurationVar(&o.rewind, "rewind", 0, "begin the file with what was heard in the last seconds, at most 60, where others listen at the node; not in the summary")
	c.Flags().BoolVar(&o.json, "json", false, "print the summary as JSON")
	c.Flags().BoolVar(&o.pin, "pin", false, pinUsage)
	c.Flags().StringVar(&o.token, "token", "", "your token; without one you are a guest")
	c.Flags().StringVar(&o.name, "name", "Terminal", "your name, as a guest")
	return c
}

func listen(ctx context.Context, t *terminal, link string, o listenOptions) error {
	at, err := api.ReadLink(link)
	if err == nil && at.Room == "" {
		err = fmt.Errorf("%q is a node's address: which room? (after it comes /r/ and the room)", link)
	}
	if err != nil {
		return usageError{err}
	}
	ear, said := sink.Options{File: o.out, Stdout: t.out, Overwrite: o.force}, t.out
	if o.out == "-" {
		if isTerminal(t.out) {
			return usagef("--out - writes Ogg Opus, which no terminal shows: pipe it, as in `rotunda listen … --out - | ffplay -`")
		}
		said = t.err
	}
	if t.errIsTerminal {
		ear.Meter = t.err
	}
	at.Token = cmp.Or(o.token, at.Token)
	heard, err := participant.Listen(ctx, participant.ListenOptions{
		At: at, Name: o.name, Ear: ear, Duration: o.duration, Rewind: o.rewind, Log: t.logger(), Placement: placement(o.pin || at.Pin),
	})
	switch {
	case errors.Is(err, sink.ErrExists):
		return usagef("%s is there already: name another file, or overwrite it with --force", o.out)
	case heard == nil:
		return err
	case o.json:
		return errors.Join(err, json.NewEncoder(said).Encode(heard))
	}
	fmt.Fprintln(said, heard)
	return err
}
