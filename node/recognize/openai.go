package recognize

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"strings"

	"rotunda/internal/wait"
	"rotunda/node/audio/pcm"
)

// openAI uploads each utterance as a WAV file. OpenAI's /v1/audio/transcriptions and whisper.cpp's /inference accept the
// same form.
type openAI struct {
	server
	model string
}

func newOpenAI(s server, model string) openAI {
	switch path := strings.TrimRight(s.url.Path, "/"); {
	case path == "":
		s.url.Path = "/v1/audio/transcriptions"
	case strings.HasSuffix(path, "/v1"):
		s.url.Path = path + "/audio/transcriptions"
	}
	return openAI{s, cmp.Or(model, "whisper-1")}
}

func (o openAI) Recognize(ctx context.Context, language string, audio <-chan Chunk, emit func(Result)) error {
	var samples []float32
	var speech span
	for {
		c, ok := receive(ctx, audio)
		if !ok {
			return ctx.Err()
		}
		samples = append(samples, c.Samples...)
		speech.add(c)
		if !c.Last || len(samples) == 0 {
			continue
		}
		text, retry, err := o.transcribe(ctx, language, samples)
		if retry && wait.Sleep(ctx, retryMin) {
			text, _, err = o.transcribe(ctx, language, samples)
		}
		if err != nil {
			return o.describe(err)
		}
		if !speech.start.IsZero() { // Whisper invents words for silence
			emit(Result{Text: text, Final: true, Start: speech.start, End: speech.end})
		}
		samples, speech = samples[:0], span{}
	}
}

// transcribe sends one request. If it fails, retry reports whether the failure may be temporary.
func (o openAI) transcribe(ctx context.Context, language string, samples []float32) (text string, retry bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	req, err := o.request(ctx, language, samples)
	if err != nil {
		return "", false, err
	}
	res, err := o.client.Do(req)
	if err != nil {
		if ctx.Err() != nil {
			return "", false, fmt.Errorf("no response within %v", responseTimeout)
		}
		return "", true, err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(io.LimitReader(res.Body, responseMax))
	if err != nil {
		return "", ctx.Err() == nil, err
	}
	text, err = parseTranscription(res.Header.Get("Content-Type"), body)
	if res.StatusCode != http.StatusOK {
		err = fmt.Errorf("status %d: %.200s", res.StatusCode, cleanText(o.redact(errorMessage(body))))
		return "", res.StatusCode >= 500 || res.StatusCode == http.StatusTooManyRequests, err
	}
	return text, false, err
}

func (o openAI) request(ctx context.Context, language string, samples []float32) (*http.Request, error) {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	err := errors.Join(form.WriteField("model", o.model), form.WriteField("response_format", "json"))
	if code, _, _ := strings.Cut(language, "-"); code != "" && code != "und" { // these servers accept no region
		err = errors.Join(err, form.WriteField("language", code))
	}
	file, fileErr := form.CreateFormFile("file", "speech.wav")
	if err := errors.Join(err, fileErr); err != nil {
		return nil, err
	}
	if err := errors.Join(pcm.WriteWAV(file, Rate, samples), form.Close()); err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, o.url.String(), &body)
	if err != nil {
		return nil, err
	}
	req.Header = o.header()
	req.Header.Set("Content-Type", form.FormDataContentType())
	return req, nil
}

// parseTranscription returns the text of a successful response, which is JSON or plain text.
func parseTranscription(contentType string, body []byte) (string, error) {
	var m struct{ Text *string }
	switch err := json.Unmarshal(body, &m); {
	case err == nil && m.Text != nil:
		return *m.Text, nil
	case err == nil: // whisper.cpp reports errors with status 200
		return "", errors.New("the response has no text: " + cleanText(errorMessage(body)))
	case strings.HasPrefix(contentType, "text/plain"):
		return string(body), nil
	}
	return "", errors.New("the response is not a transcription; check the URL's path")
}

// errorMessage extracts the message from an error response of OpenAI or whisper.cpp. It returns other bodies unchanged.
func errorMessage(body []byte) string {
	var nested struct{ Error struct{ Message string } }
	var flat struct{ Error string }
	_, _ = json.Unmarshal(body, &nested), json.Unmarshal(body, &flat) // at most one of them fits
	return cmp.Or(nested.Error.Message, flat.Error, string(body))
}
