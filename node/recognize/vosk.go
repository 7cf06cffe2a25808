package recognize

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"

	"github.com/coder/websocket"

	"rotunda/internal/dependency"
)

const (
	voskBatch = Rate / 5 * 2  // bytes in a message: 200 ms
	voskEOF   = `{"eof" : 1}` // the server compares the text, including its spaces
)

// vosk streams audio to a Vosk server, which answers each message with a partial or a final result. Each utterance has
// its own connection, because the end of the stream is the only way to request a final result from every version.
type vosk struct{ server }

// voskSession is one call of Recognize.
type voskSession struct {
	server
	language string // Vosk's own server ignores it, and Nextcloud's has no model without it
	loaded   func() // called whenever the server confirms the language, as Nextcloud's does
}

func (v vosk) Recognize(ctx context.Context, language string, audio <-chan Chunk, emit func(Result)) error {
	var holder sync.WaitGroup
	defer holder.Wait()
	holding, release := context.WithCancel(ctx)
	defer release()
	primary, _, _ := strings.Cut(strings.ToLower(language), "-")
	s := voskSession{server: v.server, language: cmp.Or(primary, "en")}
	s.loaded = sync.OnceFunc(func() { holder.Go(func() { s.holdModel(holding) }) })
	for {
		first, ok := receive(ctx, audio)
		if !ok {
			return ctx.Err()
		}
		if err := s.utterance(ctx, first, audio, emit); err != nil {
			return v.describe(err)
		}
	}
}

// holdModel keeps an idle connection until ctx ends. Nextcloud's server unloads a model with its last connection, and would
// otherwise load it again for each utterance.
func (v voskSession) holdModel(ctx context.Context) {
	conn, err := v.dial(ctx)
	if err != nil {
		return // recognition is only slower
	}
	defer conn.CloseNow()
	for err == nil {
		_, _, err = conn.Read(ctx) // answers the server's pings
	}
}

// utterance recognizes the utterance that starts with c.
func (v voskSession) utterance(ctx context.Context, c Chunk, audio <-chan Chunk, emit func(Result)) error {
	conn, err := v.dial(ctx)
	if err != nil {
		return err
	}
	defer conn.CloseNow()
	var batch []byte
	var speech span
	send := func(kind websocket.MessageType, message []byte) error {
		r, err := v.exchange(ctx, conn, kind, message)
		if err != nil {
			return err
		}
		if r.Start, r.End = speech.start, speech.end; r.Start.IsZero() {
			r.Start, r.End = c.At, c.At
		}
		if emit(r); r.Final && r.Text != "" {
			speech = span{}
		}
		return nil
	}
	for {
		batch = appendPCM(batch, c.Samples)
		speech.add(c)
		// Waiting audio is sent in larger messages, so that a distant server does not fall behind.
		if len(batch) >= voskBatch && len(audio) == 0 || len(batch) >= 5*voskBatch || c.Last && len(batch) > 0 {
			if err := send(websocket.MessageBinary, batch); err != nil {
				return err
			}
			batch = batch[:0]
		}
		if c.Last {
			break
		}
		next, ok := receive(ctx, audio)
		if !ok {
			next = Chunk{At: c.At, Last: true}
		}
		c = next
	}
	if err := send(websocket.MessageText, []byte(voskEOF)); err != nil {
		return err
	}
	_ = conn.Close(websocket.StatusNormalClosure, "") // the server may have closed it already
	return nil
}

func (v voskSession) dial(ctx context.Context) (*websocket.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	conn, res, err := websocket.Dial(ctx, v.url.String(), &websocket.DialOptions{HTTPClient: v.client, HTTPHeader: v.header()})
	if err != nil && res != nil {
		return nil, keys.Status(res.StatusCode, "")
	}
	if err != nil {
		return nil, err
	}
	conn.SetReadLimit(responseMax)
	config := fmt.Appendf(nil, `{"config": {"sample_rate": %d, "language": %q}}`, Rate, v.language)
	if err := conn.Write(ctx, websocket.MessageText, config); err != nil {
		_ = conn.CloseNow() // the write error is the cause
		return nil, err
	}
	return conn, nil
}

// exchange sends one message and returns the server's answer.
func (v voskSession) exchange(ctx context.Context, conn *websocket.Conn, kind websocket.MessageType, message []byte) (Result, error) {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	if err := conn.Write(ctx, kind, message); err != nil {
		return Result{}, err
	}
	_, answer, err := conn.Read(ctx)
	if err != nil {
		return Result{}, err
	}
	var confirmation struct{ Success *bool } // of the configuration; it precedes the first result
	if json.Unmarshal(answer, &confirmation) == nil && confirmation.Success != nil {
		if !*confirmation.Success {
			return Result{}, &dependency.Fault{
				Cause: dependency.Configuration, Key: "captions.language", Remedy: "choose a spoken language for which the server has a model",
				Err: fmt.Errorf("%w %s", errLanguage, v.language),
			}
		}
		v.loaded()
		if _, answer, err = conn.Read(ctx); err != nil {
			return Result{}, err
		}
	}
	r, ok := parseResult(answer)
	if !ok {
		return r, errors.New(`the response has neither "text" nor "partial", so this may not be a Vosk server`)
	}
	return r, nil
}

// parseResult parses a result in Vosk's format: {"partial": "..."} or {"text": "..."}.
func parseResult(b []byte) (r Result, ok bool) {
	var m struct{ Text, Partial *string }
	switch err := json.Unmarshal(b, &m); {
	case err == nil && m.Text != nil:
		return Result{Text: joinWords(*m.Text), Final: true}, true
	case err == nil && m.Partial != nil:
		return Result{Text: joinWords(*m.Partial)}, true
	}
	return Result{}, false
}

// spacedWords matches Chinese or Japanese words with spaces between them.
var spacedWords = regexp.MustCompile(`[\p{Han}\p{Hiragana}\p{Katakana}ー]+(?: [\p{Han}\p{Hiragana}\p{Katakana}ー]+)+`)

// joinWords removes the spaces that Vosk puts between the words of languages that are written without any.
func joinWords(text string) string {
	return spacedWords.ReplaceAllStringFunc(text, func(words string) string { return strings.ReplaceAll(words, " ", "") })
}
