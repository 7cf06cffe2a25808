package talk

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"rotunda/client/api"
	"rotunda/client/captioner"
	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/control/caption"
	"rotunda/control/sanitize"
	"rotunda/internal/textfile"
	"rotunda/node/recognize"
)

// envRecognizerKey has no ROTUNDA_ prefix, because a node rejects unknown variables with that prefix.
const envRecognizerKey = "RECOGNIZER_API_KEY"

const captionHelp = `Caption a room with a speech recognizer. The command recognizes each speaker separately, posts the lines as
machine captions and prints them.

  rotunda caption ROOM_URL -- pocketsphinx_continuous -infile /dev/stdin
  rotunda caption ROOM_URL --server http://127.0.0.1:8178/inference --lang de
  rotunda caption ROOM_URL --server https://api.openai.com/v1 --api-key-file openai.key
  rotunda caption ROOM_URL --server ws://127.0.0.1:2700

The recognizer is one of these:
  a command after --    reads 16 kHz signed 16-bit little-endian mono PCM and prints one line per utterance
  --server http(s)://   an OpenAI-compatible transcription server, or whisper.cpp's /inference
  --server ws(s)://     a Vosk server

A server's API key comes from --api-key-file or from the environment variable ` + envRecognizerKey + `.

The token needs the scope room:caption or room:manage, or must belong to a host or co-host. Its user is shown
as a bot, and that user's own speech is not captioned, so sign a token for a separate user:

  export ROTUNDA_TOKEN=$(rotunda token --sub captions --name Captions --room ROOM --caption)

The command waits for a scheduled room to start, changes nodes if its node fails or is drained, and exits with
status 0 when the room ends. See docs/use/captions.md.

` + cli.SecretsHelp

type captionOptions struct {
	recognizer           recognize.Config
	token, lang, keyFile string
	speakers             int
	json                 bool
}

func newCaption(t *cli.Terminal) *cobra.Command {
	var o captionOptions
	c := &cobra.Command{
		Use:   "caption ROOM_URL (--server URL | -- COMMAND [ARG...])",
		Short: "Caption a room with a speech recognizer",
		Long:  captionHelp,
		Args: func(c *cobra.Command, args []string) error {
			if dash := c.ArgsLenAtDash(); dash >= 0 {
				args = args[:dash]
			}
			return cli.OneLink(c, args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			if dash := c.ArgsLenAtDash(); dash >= 0 {
				args, o.recognizer.Command = args[:dash], args[dash:]
			}
			options, err := o.parse(cli.WithLink(args)[0])
			if err != nil {
				return cli.UsageError{Err: err}
			}
			options.Log = t.Logger()
			options.OnLine = func(l recognize.Line, name string) { printCaption(t, o.json, l, name) }
			return captioner.Run(c.Context(), options)
		},
	}
	c.Flags().StringVar(&o.recognizer.URL, "server", "", "`URL` of an OpenAI-compatible, whisper.cpp or Vosk server")
	c.Flags().StringVar(&o.recognizer.Model, "model", "", "model to request from an OpenAI-compatible server (default: gpt-transcribe at OpenAI, else whisper-1)")
	c.Flags().StringVar(&o.keyFile, "api-key-file", "", "`file` with the server's API key (default: $"+envRecognizerKey+")")
	c.Flags().StringVar(&o.lang, "lang", "", "language of the speech, as a BCP 47 `tag` such as en or pt-BR (default: the room's caption language)")
	c.Flags().IntVar(&o.speakers, "speakers", recognize.DefaultSpeakersMax, "how many speakers are recognized at once")
	c.Flags().StringVar(&o.token, "token", "", "access token (default: the token in the link, or $"+cli.EnvToken+")")
	c.Flags().BoolVar(&o.json, "json", false, "print each line as JSON")
	return c
}

// parse validates the room's link and the flags.
func (o captionOptions) parse(link string) (c captioner.Options, err error) {
	if c.At, err = api.ParseLink(link); err != nil {
		return c, err
	}
	c.At.Token, c.SpeakersMax = cmp.Or(o.token, c.At.Token, cli.EnvironToken()), o.speakers
	switch {
	case c.At.Room == "":
		return c, cli.Usagef("%q does not name a room: append /r/ROOM", link)
	case o.recognizer.URL == "" && len(o.recognizer.Command) == 0:
		return c, cli.Usagef("no recognizer: pass --server URL, or a command after --")
	case o.recognizer.URL == "" && (o.recognizer.Model != "" || o.keyFile != ""):
		return c, cli.Usagef("--model and --api-key-file require --server")
	case o.speakers < 1:
		return c, cli.Usagef("--speakers %d: must be at least 1", o.speakers)
	case c.At.Token == "":
		return c, cli.Usagef("posting captions requires --token or "+cli.EnvToken+": sign one with `rotunda token --sub captions --room %s --caption`", c.At.Room)
	}
	if o.lang != "" {
		if c.Language, err = caption.ParseLanguage(o.lang); err != nil {
			return c, fmt.Errorf("--lang: %w", err)
		}
	}
	o.recognizer.APIKey = os.Getenv(envRecognizerKey)
	if o.keyFile != "" {
		if o.recognizer.APIKey, err = textfile.Line(o.keyFile); err != nil {
			return c, fmt.Errorf("--api-key-file: %w", err)
		}
	}
	c.Recognizer, err = recognize.New(o.recognizer)
	return c, err
}

func printCaption(t *cli.Terminal, asJSON bool, l recognize.Line, name string) {
	if !asJSON {
		fmt.Fprintf(t.Out, "%s %s: %s\n", l.Start.Format(time.TimeOnly), cmp.Or(sanitize.Name(name), string(l.Speaker)), l.Text)
		return
	}
	_ = json.NewEncoder(t.Out).Encode(map[string]any{ // captioning continues if the output fails
		"id": l.ID, "speaker": l.Speaker, "name": name, "text": l.Text,
		"start": l.Start.UTC().Round(time.Millisecond), "end": l.End.UTC().Round(time.Millisecond),
	})
}
