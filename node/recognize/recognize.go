// Package recognize turns speech into caption lines with an external speech recognizer.
//
// A [Pipeline] receives each speaker's audio separately, detects utterances and passes them to a [Recognizer]. [New]
// returns a Recognizer for a command, an OpenAI-compatible transcription server or a Vosk server. A slow or failing
// recognizer loses speech, but it never blocks the caller and never makes memory grow.
//
// Pipelines and Recognizers are safe for concurrent use.
package recognize

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"rotunda/internal/dependency"
	"rotunda/internal/network"
	"rotunda/node/audio/pcm"
)

// Rate is the sample rate of all audio in this package, in Hz. The audio is mono.
const Rate = 16000

const (
	frameDuration = 20 * time.Millisecond
	frameSamples  = Rate / 50

	responseTimeout = 30 * time.Second // how long a recognizer may take to accept audio or to respond
	responseMax     = 1 << 20          // bytes of one response from a server
	wordMargin      = 100 * time.Millisecond
)

// A Recognizer transcribes speech.
type Recognizer interface {
	// Recognize transcribes the utterances of one speaker. It returns when audio is closed and the remaining speech is
	// transcribed, when ctx ends, or when the recognizer fails. It never calls emit concurrently or after it returns.
	// The language is a BCP 47 tag, or empty if it is unknown.
	Recognize(ctx context.Context, language string, audio <-chan Chunk, emit func(Result)) error
}

// A Chunk is the next part of an utterance.
type Chunk struct {
	Samples []float32 // normally 20 ms; may be empty if Last is set
	At      time.Time // time of the first sample
	Speech  bool      // the samples contain voiced speech
	Last    bool      // the utterance ends with this chunk
}

// A Result is recognized text. A partial result is replaced by the next result.
type Result struct {
	Text       string
	Final      bool
	Start, End time.Time
}

// Config selects a recognizer. Exactly one of Command and URL must be set.
type Config struct {
	// Command is a program and its arguments. The program reads signed 16-bit little-endian PCM on standard input and
	// prints one line for each utterance.
	Command []string
	// URL is the http or https URL of an OpenAI-compatible transcription endpoint or of whisper.cpp's /inference, or the
	// ws or wss URL of a Vosk server. An http URL with no path, or one that ends in /v1, gets OpenAI's path.
	URL string
	// Model is the model that an OpenAI-compatible server is asked for. Default: gpt-transcribe at OpenAI, else whisper-1.
	Model string
	// APIKey is sent to the server as a bearer token. It never appears in errors.
	APIKey string
	// Network connects to the server. Default: the system's.
	Network network.Network
}

// New returns the recognizer that c describes. It validates c, but does not start or contact the recognizer.
func New(c Config) (Recognizer, error) {
	switch {
	case len(c.Command) > 0 && c.URL != "":
		return nil, errors.New("a recognizer is either a command or a URL, not both")
	case len(c.Command) > 0 && c.Command[0] != "":
		return command{c.Command}, nil
	case c.URL == "":
		return nil, errors.New("a recognizer needs a command or a URL")
	}
	u, err := url.Parse(strings.TrimSpace(c.URL))
	if err != nil || u.Host == "" {
		return nil, errBadURL
	}
	s := server{url: u, key: strings.TrimSpace(c.APIKey), client: newClient(c.Network)}
	if strings.ContainsFunc(s.key, func(r rune) bool { return r < ' ' || r > '~' }) {
		return nil, errors.New("the recognizer's API key must be one line of ASCII text")
	}
	switch u.Scheme {
	case "http", "https":
		return newOpenAI(s, c.Model), nil
	case "ws", "wss":
		return vosk{s}, nil
	}
	return nil, errBadURL
}

var errBadURL = errors.New("the recognizer's URL must start with http:// or https:// (OpenAI-compatible), or with ws:// or wss:// (Vosk), and name a host")

// Check reports whether r works, by passing it half a second of silence.
func Check(ctx context.Context, r Recognizer, language string) error {
	audio := make(chan Chunk, 1)
	audio <- Chunk{Samples: make([]float32, Rate/2), Last: true}
	close(audio)
	return r.Recognize(ctx, language, audio, func(Result) {})
}

// server is the address and the key of a recognition server.
type server struct {
	url    *url.URL
	key    string
	client *http.Client
}

// newClient returns a client that does not follow redirects, so that audio and keys go only to the configured server.
func newClient(n network.Network) *http.Client {
	return &http.Client{
		Transport:     network.Transport(n),
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

func (s server) header() http.Header {
	h := http.Header{}
	if s.key != "" {
		h.Set("Authorization", "Bearer "+s.key)
	}
	return h
}

func (s server) name() string { return s.url.Scheme + "://" + s.url.Host + s.url.Path }

// describe adds the server's address and the likely cause to err. It omits the key and the URL's password and query.
func (s server) describe(err error) error {
	fault, _ := errors.AsType[*dependency.Fault](keys.Fault(err))
	described := *fault
	described.Err = fmt.Errorf("recognizer %s: %s", s.name(), s.redact(fault.Error()))
	return &described
}

func (s server) redact(text string) string {
	if s.url.RawQuery != "" { // a server may repeat the request's URL
		text = strings.ReplaceAll(text, s.url.RawQuery, "[query]")
	}
	if s.key != "" {
		text = strings.ReplaceAll(text, s.key, "[API key]")
	}
	return text
}

// span is the time range of the speech in a sequence of chunks. It is zero if they contain no speech.
type span struct{ start, end time.Time }

// add extends the span. The margin covers unvoiced sounds before and after voiced speech.
func (s *span) add(c Chunk) {
	if !c.Speech {
		return
	}
	if s.start.IsZero() {
		s.start = c.At.Add(-wordMargin)
	}
	s.end = c.At.Add(duration(len(c.Samples)) + wordMargin)
}

func duration(samples int) time.Duration { return time.Duration(samples) * time.Second / Rate }

// receive returns the next chunk. It reports false if audio is closed or ctx has ended.
func receive(ctx context.Context, audio <-chan Chunk) (Chunk, bool) {
	select {
	case c, ok := <-audio:
		return c, ok
	case <-ctx.Done():
		return Chunk{}, false
	}
}

// appendPCM appends samples as signed 16-bit little-endian integers.
func appendPCM(b []byte, samples []float32) []byte {
	for _, x := range samples {
		b = binary.LittleEndian.AppendUint16(b, uint16(pcm.ToInt16(x)))
	}
	return b
}
