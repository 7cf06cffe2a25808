package recognize

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"slices"
	"strings"
	"time"

	"rotunda/internal/dependency"
	"rotunda/node/audio/pcm"
)

// sample is the words "one two three" at Rate. It was made with
//
//	espeak-ng -v en-us -s 150 --stdout 'one two three' | ffmpeg -i - -t 1.1 -ar 16000 -bitexact sample.wav
//
//go:embed sample.wav
var sample []byte

// keys are the configuration keys that the faults of a server name.
var keys = dependency.Keys{Address: "captions.url", Credentials: "captions.key_file"}

// RecognizeSample passes about a second of English speech to r, and returns the text. language is the only language that r
// understands, or empty. If r should understand English, it is an error if there is no text. Errors wrap a *dependency.Fault.
func RecognizeSample(ctx context.Context, r Recognizer, language string) (string, error) {
	wav, err := pcm.ReadWAV(bytes.NewReader(sample), 2*Rate)
	if err != nil {
		return "", err
	}
	// The sample is surrounded by silence, as a detected utterance is.
	pause := make([]float32, leadFrames*frameSamples)
	frames := slices.Collect(slices.Chunk(slices.Concat(pause, wav.Samples, pause), frameSamples))
	audio, start := make(chan Chunk, len(frames)), time.Now()
	for i, frame := range frames {
		audio <- Chunk{Samples: frame, At: start.Add(time.Duration(i) * frameDuration), Speech: pcm.Power(frame) > 0, Last: i == len(frames)-1}
	}
	close(audio)
	if language == "" {
		language = "en"
	}
	var words []string
	err = r.Recognize(ctx, language, audio, func(result Result) {
		if result.Final {
			words = append(words, strings.Fields(cleanText(result.Text))...)
		}
	})
	if primary, _, _ := strings.Cut(language, "-"); err == nil && len(words) == 0 && primary == "en" {
		err = errors.New("it recognized no words in a sample of speech")
	}
	if _, diagnosed := errors.AsType[*dependency.Fault](err); err != nil && !diagnosed {
		key := keys.Address
		if _, ok := r.(command); ok {
			key = commandKey
		}
		err = &dependency.Fault{Cause: dependency.Failing, Key: key, Remedy: "check " + key + " and the recognizer's model", Err: err}
	}
	return strings.Join(words, " "), err
}

// Name returns r's program, or its URL without secrets.
func Name(r Recognizer) string {
	if named, ok := r.(interface{ name() string }); ok {
		return named.name()
	}
	return ""
}
