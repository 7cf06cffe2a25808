package talk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"rotunda/client/api"
	"rotunda/client/participant"
	"rotunda/client/source"
	"rotunda/cmd/rotunda/internal/cli"
)

type speakOptions struct {
	file, token, name, title string
	tone                     float64
	pcm                      int      // sample rate in Hz; 0: detect the format
	regions                  []string // of a new room; none: it may be anywhere
	hitless                  string   // of a new room; empty: as each node is configured
	visibility               string   // of a new room; empty: the mesh's default
	duration, retryFor       time.Duration
	keep, pin, agree, level  bool
}

const speakHelp = `Send audio to a room from a file, a pipe, or a test tone.

  rotunda speak http://127.0.0.1:8080/r/k3v9 --file talk.wav --level --name Ada
  espeak-ng --stdout "Good evening" | rotunda speak http://127.0.0.1:8080/r/k3v9 --file -
  rec -q -t s16 -r 16000 -c 1 - | rotunda speak http://127.0.0.1:8080/r/k3v9 --pcm 16000
  rotunda speak http://127.0.0.1:8080 --tone 440 --duration 30s
  rotunda speak http://127.0.0.1:8080 --tone 440 --regions eu-west,eu-central

WAV, MP3 and Ogg Opus are read directly. Other formats need ffmpeg in PATH. With --pcm, the input is
signed 16-bit little-endian mono PCM, from stdin unless --file is given. If live audio from a pipe falls
behind, the command catches up by shortening pauses.

If you are not on stage, the command asks to speak and waits for a host's approval. A speaker link
(ROOM_URL#speak=KEY) puts you on stage immediately. Without a token, you join
as a guest if the node allows guests.

Given a node's URL instead of a room's, the command creates a room with you as its host and prints its link.
The room ends when the command exits, unless you pass --keep. With --regions, the room's audio and data
never leave those regions.

With --level, speech is made as loud as that of the speakers who use the web page (-23 LUFS) and is sent in
mono. Do not use it for music. Without it, the file keeps its loudness, and the command warns you if the
room turns it down.

In a recorded room your audio is left out of the recording unless you give --agree. That accepts the same
terms as the web page: a published replay can stay until it is unpublished, if the operator allows that.

Speaking starts at the link's node and moves to the nearest one without a gap, unless --pin is given.

` + cli.SecretsHelp

func newSpeak(t *cli.Terminal) *cobra.Command {
	var o speakOptions
	c := &cobra.Command{
		Use:   "speak ROOM_URL (--file talk.wav | --pcm 16000 | --tone 440)",
		Short: "Speak in a room from the terminal",
		Long:  speakHelp,
		Args:  cli.OneLink,
		RunE: func(c *cobra.Command, args []string) error {
			if o.duration < 0 {
				return cli.Usagef("--duration %v is negative", o.duration)
			}
			if c.Flags().Changed("pcm") {
				if err := checkPCMRate(o.pcm); err != nil {
					return err
				}
				o.file = cmp.Or(o.file, "-")
			}
			if in, ok := t.In.(*os.File); ok && o.file == "-" && cli.IsTerminal(in) {
				return cli.Usagef("refusing to read audio from a terminal: use a pipe, as in `espeak-ng --stdout Hello | rotunda speak … --file -`")
			}
			return speak(c.Context(), t, cli.WithLink(args)[0], o)
		},
	}
	c.Flags().StringVar(&o.file, "file", "", "audio file or pipe to stream, or - for stdin; formats other than WAV, MP3 and Ogg Opus need ffmpeg")
	c.Flags().IntVar(&o.pcm, "pcm", 0, "read raw PCM (s16le, mono) at this sample `rate`, 8000 to 192000 Hz")
	c.Flags().BoolVar(&o.level, "level", false, "level the loudness of the speech in the input; not for music")
	c.Flags().Float64Var(&o.tone, "tone", 0, "frequency of a test tone, in Hz")
	c.Flags().DurationVar(&o.duration, "duration", 0, "maximum time to speak (default: until the file ends, or until Ctrl-C for a tone)")
	c.Flags().StringVar(&o.token, "token", "", "access token (default: join as a guest)")
	c.Flags().StringVar(&o.name, "name", "Terminal", "display name when joining as a guest")
	c.Flags().StringVar(&o.title, "title", "A room from the terminal", "title of a new room")
	c.Flags().StringVar(&o.hitless, "hitless", "", "redundancy of a new room's audio between nodes: program (two paths) or off (one path) (default: each node's cascade.hitless)")
	c.Flags().StringVar(&o.visibility, "visibility", "", "visibility of a new room: public, unlisted or private; a private room's link is its invitation (default: rooms.visibility)")
	c.Flags().StringSliceVar(&o.regions, "regions", nil, "permanently restrict a new room to these regions, which must include the node's (default: unrestricted)")
	c.Flags().BoolVar(&o.keep, "keep", false, "keep a new room open after the command exits")
	c.Flags().BoolVar(&o.agree, "agree", false, "consent to be recorded; the recording's owner may publish it, and keep it while it is published")
	c.Flags().BoolVar(&o.pin, "pin", false, pinUsage)
	c.Flags().DurationVar(&o.retryFor, "retry-for", 0, retryUsage)
	c.MarkFlagsMutuallyExclusive("file", "tone")
	c.MarkFlagsMutuallyExclusive("level", "tone")
	c.MarkFlagsMutuallyExclusive("pcm", "tone")
	c.MarkFlagsOneRequired("file", "pcm", "tone")
	return c
}

func speak(ctx context.Context, t *cli.Terminal, link string, o speakOptions) error {
	if o.retryFor < 0 {
		return cli.UsageError{Err: errors.New("--retry-for must not be negative")}
	}
	at, err := api.ParseLink(link)
	if err != nil {
		return cli.UsageError{Err: err}
	}
	switch {
	case at.Room != "" && len(o.regions) > 0:
		return cli.Usagef("--regions is for a new room, and %s already exists", at.Room)
	case at.Room != "" && o.visibility != "":
		return cli.Usagef("--visibility is for a new room, and %s already exists", at.Room)
	case at.Room != "" && o.hitless != "":
		return cli.Usagef("--hitless is for a new room, and %s already exists", at.Room)
	}
	at.Token = cmp.Or(o.token, at.Token, cli.EnvironToken())
	err = participant.Speak(ctx, participant.SpeakOptions{
		At: at, Name: o.name, Log: t.Logger(), Placement: placement(o.pin || at.Pin, o.retryFor),
		Source: source.Options{File: o.file, PCM: o.pcm, Stdin: t.In, Level: o.level, Tone: o.tone, Duration: o.duration},
		Title:  o.title, Regions: o.regions, Hitless: o.hitless, Visibility: strings.ToLower(o.visibility), Keep: o.keep, Consent: o.agree,
		Opened: func(link string) { fmt.Fprintln(t.Out, link) },
	})
	if errors.Is(err, source.ErrTone) {
		return cli.Usagef("--tone %v: want 20 to 20000 Hz", o.tone)
	}
	return err
}
