package audiosocket

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strconv"
	"strings"
)

// ErrOptions is wrapped by the errors of ParseOptions.
var ErrOptions = errors.New("invalid audio socket query")

// Receive selects the audio that a socket receives.
type Receive string

// The values of the query parameter receive.
const (
	ReceiveMix      Receive = "mix"      // one stream with all other speakers
	ReceiveSpeakers Receive = "speakers" // one stream for each other speaker
	ReceiveNone     Receive = "none"
)

// Options are the settings that a client selects in the query.
type Options struct {
	Format  Format // of the audio that the client receives
	Send    Format // of the audio that the client sends
	Receive Receive
	Speak   bool // the client wants a microphone
	Binary  bool // the client receives audio in binary messages
}

// misspelledRate matches the names that other audio APIs use for a sample rate, in lower case and without separators.
// Ignoring such a parameter would make the audio play at the wrong speed.
var misspelledRate = regexp.MustCompile(`^(send|receive|recv|in|input|out|output|audio)?((sample|samples|sampling|frame)?(rate|freq|frequency)(hz|hertz)?|sr|hz)$`)

// ParseOptions reads the query of a request. It ignores unknown parameters, except for likely misspellings of rate and
// sendRate. Names and values are case-insensitive, and names may contain underscores or hyphens, as in send_rate.
func ParseOptions(query url.Values) (Options, error) {
	q := map[string]string{}
	separators := strings.NewReplacer("_", "", "-", "")
	for name, values := range query {
		key := strings.ToLower(separators.Replace(name))
		if misspelledRate.MatchString(key) && key != "rate" && key != "sendrate" {
			return Options{}, fmt.Errorf("%w: unknown parameter %.40q; use rate, or sendRate for the audio that you send", ErrOptions, name)
		}
		if len(values) > 0 {
			q[key] = strings.ToLower(strings.TrimSpace(values[0]))
		}
	}
	o, err := parseOptions(q)
	if err != nil {
		return Options{}, fmt.Errorf("%w: %v", ErrOptions, err)
	}
	return o, nil
}

func parseOptions(q map[string]string) (o Options, err error) {
	if o.Format, err = parseFormat(q, "encoding", "rate", Format{PCM16, rateDefault}); err != nil {
		return o, err
	}
	if o.Send, err = parseFormat(q, "sendEncoding", "sendRate", o.Format); err != nil {
		return o, err
	}
	switch o.Receive = Receive(q["receive"]); o.Receive {
	case "":
		o.Receive = ReceiveMix
	case ReceiveMix, ReceiveSpeakers, ReceiveNone:
	default:
		return o, fmt.Errorf("receive is %.20q, want mix, speakers or none", o.Receive)
	}
	if o.Speak, err = parseFlag(q, "speak"); err != nil {
		return o, err
	}
	o.Binary, err = parseFlag(q, "binary")
	return o, err
}

// parseFormat reads a pair of parameters. f supplies the defaults.
func parseFormat(q map[string]string, encodingName, rateName string, f Format) (Format, error) {
	switch encoding := q[strings.ToLower(encodingName)]; strings.TrimPrefix(encoding, "audio/") {
	case "":
	case "pcm16", "pcm", "l16", "linear16", "s16le", "pcm_s16le":
		f.Encoding = PCM16
	case "mulaw", "ulaw", "x-mulaw", "pcmu", "g711_ulaw":
		f = Format{MuLaw, 8000}
	case "opus":
		f = Format{Opus, rateMax}
	default:
		return f, fmt.Errorf("%s is %.20q, want pcm16, mulaw or opus", encodingName, encoding)
	}
	text := q[strings.ToLower(rateName)]
	if text == "" {
		return f, nil
	}
	rate, err := strconv.Atoi(text)
	switch {
	case err != nil || rate < rateMin || rate > rateMax:
		return f, fmt.Errorf("%s is %.20q, want %d to %d", rateName, text, rateMin, rateMax)
	case f.Encoding != PCM16 && rate != f.Rate:
		return f, fmt.Errorf("%s is %d, but %s always has %d Hz", rateName, rate, f.Encoding, f.Rate)
	}
	f.Rate = rate
	return f, nil
}

// parseFlag reads a boolean parameter. A parameter without a value is true.
func parseFlag(q map[string]string, name string) (bool, error) {
	switch value, present := q[name]; value {
	case "":
		return present, nil
	case "true", "1", "yes", "on":
		return true, nil
	case "false", "0", "no", "off":
		return false, nil
	default:
		return false, fmt.Errorf("%s is %.20q, want true or false", name, value)
	}
}
