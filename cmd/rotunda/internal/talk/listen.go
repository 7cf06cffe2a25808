package talk

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"rotunda/client/api"
	"rotunda/client/participant"
	"rotunda/client/sink"
	"rotunda/cmd/rotunda/internal/cli"
)

type listenOptions struct {
	out, token, name   string
	language           string
	pcm                int // sample rate in Hz; 0: no PCM
	duration, retryFor time.Duration
	rewind             time.Duration
	force, json, pin   bool
}

func newListen(t *cli.Terminal) *cobra.Command {
	var o listenOptions
	c := &cobra.Command{
		Use:   "listen ROOM_URL [--out heard.opus]",
		Short: "Listen to a room from the terminal",
		Long: `Listen to a room. The command shows level, loss and latency while it runs, and prints a summary at the end.

  rotunda listen http://127.0.0.1:8081/r/k3v9 --out heard.opus --duration 30s
  rotunda listen http://127.0.0.1:8081/r/k3v9 --duration 30s --json
  rotunda listen http://127.0.0.1:8081/r/k3v9 --out - | ffplay -
  rotunda listen http://127.0.0.1:8081/r/k3v9 --pcm 16000 | sox -t s16 -r 16000 -c 1 - heard.flac

The output file starts with the first audio. Silence and lost audio keep their original length. An existing
file is overwritten only with --force. With --out -, audio goes to stdout and the summary to stderr.

With --pcm, the command writes signed 16-bit little-endian mono PCM to stdout and the summary to stderr. The
PCM is continuous: pauses and outages are written as silence. The command stops when the pipe is closed.

Summary fields:
  expected        packets that should have arrived
  missing         packets that never arrived
  late            packets too late for a player that buffers 60 ms and pauses when its buffer is empty
  longest_gap_ms  longest run of missing, late or cut-off audio, including an outage at the end
  age_ms          age of the audio on arrival, by the sender's clock and this machine's
  join_ms         time from the session request to the first packet
  sessions        1, plus one for each move to another node
  seconds         how long the command listened
  audio_seconds   length of the audio that arrived; a silent room sends little
  dropped_ms      audio that arrived but is not in the output: undecodable, too late for --pcm, or not written

The exit status is 1 if no audio arrived at all.

Listening starts at the link's node and moves to the nearest one without a gap, unless --pin is given.
If the node fails or is drained, the command switches to another one and counts any gap as missing.
Without a token, you join as a guest if the node allows guests.

` + cli.SecretsHelp,
		Args: cli.OneLink,
		RunE: func(c *cobra.Command, args []string) error {
			if c.Flags().Changed("pcm") {
				if err := checkPCMRate(o.pcm); err != nil {
					return err
				}
			}
			switch {
			case o.pcm != 0 && o.out != "":
				return cli.Usagef("--pcm writes to stdout and cannot be combined with --out: redirect it, as in `--pcm %d > heard.raw`", o.pcm)
			case o.duration < 0:
				return cli.Usagef("--duration %v is negative", o.duration)
			case o.rewind < 0 || o.rewind > time.Minute || o.rewind%time.Second != 0:
				return cli.Usagef("--rewind %v: must be whole seconds, at most 60", o.rewind)
			case o.rewind > 0 && o.out == "":
				return cli.Usagef("--rewind requires --out")
			}
			return listen(c.Context(), t, cli.WithLink(args)[0], o)
		},
	}
	c.Flags().StringVar(&o.out, "out", "", "Ogg Opus file to write, or - for stdout")
	c.Flags().IntVar(&o.pcm, "pcm", 0, "write raw PCM (s16le, mono) to stdout at this sample `rate`, 8000 to 192000 Hz")
	c.Flags().BoolVar(&o.force, "force", false, "overwrite the output file")
	c.Flags().DurationVar(&o.duration, "duration", 0, "how long to listen (default: until Ctrl-C or the end of the room)")
	c.Flags().DurationVar(&o.rewind, "rewind", 0, "start the file with up to 60s of earlier audio, if the node already has listeners; not counted in the summary")
	c.Flags().BoolVar(&o.json, "json", false, "print the summary as JSON")
	c.Flags().StringVar(&o.language, "lang", "", "listen to the interpretation channel for this language `tag`, such as es")
	c.Flags().BoolVar(&o.pin, "pin", false, pinUsage)
	c.Flags().DurationVar(&o.retryFor, "retry-for", 0, retryUsage)
	c.Flags().StringVar(&o.token, "token", "", "access token (default: join as a guest)")
	c.Flags().StringVar(&o.name, "name", "Terminal", "display name when joining as a guest")
	return c
}

func listen(ctx context.Context, t *cli.Terminal, link string, o listenOptions) error {
	if o.retryFor < 0 {
		return cli.UsageError{Err: errors.New("--retry-for must not be negative")}
	}
	at, err := api.ParseLink(link)
	if err == nil && at.Room == "" {
		err = fmt.Errorf("%q does not name a room: append /r/ROOM", link)
	}
	if err != nil {
		return cli.UsageError{Err: err}
	}
	log := t.Logger()
	output, report := sink.Options{File: o.out, PCM: o.pcm, Overwrite: o.force}, t.Out
	output.Overrun = func() { log.Warn("the reader of stdout is too slow: dropping audio", "backlog", sink.BacklogMax) }
	switch {
	case o.out == "-" && cli.IsTerminal(t.Out):
		return cli.Usagef("refusing to write Ogg Opus to a terminal: use a pipe, as in `rotunda listen … --out - | ffplay -`")
	case o.pcm != 0 && cli.IsTerminal(t.Out):
		return cli.Usagef("refusing to write PCM to a terminal: use a pipe, as in `rotunda listen … --pcm %[1]d | play -t s16 -r %[1]d -c 1 -`", o.pcm)
	case o.out == "-" || o.pcm != 0:
		var release func()
		ctx, output.Stdout, release = newAudioPipe(ctx, t.Out)
		defer release()
		report = t.Err
	}
	if t.ErrIsTerminal {
		output.Meter = t.Err
	}
	at.Token = cmp.Or(o.token, at.Token, cli.EnvironToken())
	summary, err := participant.Listen(ctx, participant.ListenOptions{
		At: at, Name: o.name, Language: o.language, Sink: output, Duration: o.duration, Rewind: o.rewind, Log: log,
		Placement: placement(o.pin || at.Pin, o.retryFor),
	})
	if errors.Is(context.Cause(ctx), errPipeClosed) && errors.Is(err, participant.ErrNoAudio) {
		err = nil // the reader may exit before the first packet
	}
	switch {
	case errors.Is(err, sink.ErrExists):
		return cli.Usagef("%s already exists: choose another file, or overwrite it with --force", o.out)
	case summary == nil:
		return err
	case o.json:
		return errors.Join(err, json.NewEncoder(report).Encode(summary))
	}
	fmt.Fprintln(report, summary)
	return err
}
