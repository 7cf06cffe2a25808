package operate

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"rotunda/client/bench"
	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/node/audio/conversation"
	"rotunda/node/audio/loudness"
	"rotunda/node/audio/pcm"
)

// speechSamplesMax limits the speech that bench reads, in total and per file: five minutes at 48 kHz.
const speechSamplesMax = 300 * pcm.Rate

// pageLUFS is the loudness to which the web page levels speech.
const pageLUFS = -23

// talkOptions select what the speakers of a load test say.
type talkOptions struct {
	kind   string
	noise  bool
	speech []string
	lufs   float64 // 0 means pageLUFS
}

func (o *talkOptions) addFlags(c *cobra.Command) {
	c.Flags().StringVar(&o.kind, "talk", "", "how the speakers of a room talk: conversation, lively or monologue (default: all at once)")
	c.Flags().BoolVar(&o.noise, "noise", false, "add steady background noise to one microphone per room, with --talk")
	c.Flags().StringSliceVar(&o.speech, "speech", nil, "WAV files with the speech to send, with --talk (default: synthetic speech)")
	c.Flags().Float64Var(&o.lufs, "loudness", 0, "loudness of the speech on one channel in `LUFS`, with --talk (default -23, as the web page sends)")
}

func (o talkOptions) given() bool { return o.kind != "" || o.noise || len(o.speech) > 0 || o.lufs != 0 }

// voices encodes the audio for the speakers of one room.
func (o talkOptions) voices(speakers int) ([][]bench.SpeechPacket, error) {
	kind := strings.ToLower(o.kind)
	switch {
	case !o.given():
		voice, err := bench.Speech(1)
		return [][]bench.SpeechPacket{voice}, err
	case kind == "":
		return nil, cli.Usagef("--noise, --speech and --loudness require --talk")
	case kind != "conversation" && kind != "lively" && kind != "monologue":
		return nil, cli.Usagef("invalid --talk %q: must be conversation, lively or monologue", o.kind)
	case o.lufs != 0 && !(o.lufs >= -60 && o.lufs <= -5):
		return nil, cli.Usagef("invalid --loudness %v: must be between -60 and -5", o.lufs)
	case speakers < 1 || speakers > conversation.SpeakersMax:
		return nil, cli.Usagef("invalid --speakers %d: --talk needs 1 to %d", speakers, conversation.SpeakersMax)
	}
	speech, err := readSpeech(o.speech)
	if err != nil {
		return nil, err
	}
	loudness.Normalize(speech, cmp.Or(o.lufs, pageLUFS))
	return bench.Voices(conversation.Scene{Speakers: speakers, Monologue: kind == "monologue", Lively: kind == "lively", Noise: o.noise}, speech)
}

// readSpeech joins WAV files into one signal at 48 kHz. Without files it returns synthetic speech.
func readSpeech(files []string) (speech []float32, err error) {
	if len(files) == 0 {
		return pcm.Speech(1, 24*pcm.Rate), nil
	}
	for _, name := range files {
		f, err := os.Open(name)
		if err != nil {
			return nil, fmt.Errorf("--speech: %w", err)
		}
		wav, err := pcm.ReadWAV(f, speechSamplesMax+1)
		f.Close()
		if err != nil {
			return nil, fmt.Errorf("--speech: %s: %w", name, err)
		}
		if len(wav.Samples) > speechSamplesMax || len(speech)+len(wav.Samples)*pcm.Rate/wav.Rate > speechSamplesMax {
			return nil, cli.Usagef("--speech: %s: the speech is too long; the limit is five minutes at 48 kHz", name)
		}
		speech = append(speech, wav.At48k()...)
	}
	if len(speech) == 0 {
		return nil, cli.Usagef("--speech: the files contain no audio")
	}
	return speech, nil
}
