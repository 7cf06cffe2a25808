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
	"slices"
	"strings"

	"rotunda/internal/dependency"
	"rotunda/internal/wait"
	"rotunda/node/audio/pcm"
)

// openAI uploads each utterance as a WAV file. OpenAI's /v1/audio/transcriptions and whisper.cpp's /inference accept the
// same form.
type openAI struct {
	server
	model   string
	learned *dialect
}

func newOpenAI(s server, model string) openAI {
	switch path := strings.TrimRight(s.url.Path, "/"); {
	case path == "":
		s.url.Path = "/v1/audio/transcriptions"
	case strings.HasSuffix(path, "/v1"):
		s.url.Path = path + "/audio/transcriptions"
	}
	if host := strings.ToLower(s.url.Hostname()); host == "api.openai.com" || strings.HasSuffix(host, ".api.openai.com") {
		model = cmp.Or(model, "gpt-transcribe") // OpenAI removes whisper-1 on 26 February 2027
	}
	o := openAI{s, cmp.Or(model, "whisper-1"), new(dialect)}
	o.learned.whisperCPP.Store(strings.HasSuffix(strings.TrimRight(s.url.Path, "/"), "/inference"))
	return o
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
		if steadyTone(samples) { // Whisper invents words for it
			samples, speech = samples[:0], span{}
			continue
		}
		text, err := o.utterance(ctx, language, samples)
		if err != nil {
			return o.describe(err)
		}
		if !speech.start.IsZero() { // Whisper invents words for silence
			emit(Result{Text: text, Final: true, Start: speech.start, End: speech.end})
		}
		samples, speech = samples[:0], span{}
	}
}

// utterance transcribes one utterance. It retries once after a temporary failure, and once without the language if the server
// may have refused that.
func (o openAI) utterance(ctx context.Context, language string, samples []float32) (string, error) {
	code, whisperCPP := o.learned.code(language), o.learned.whisperCPP.Load()
	text, retry, err := o.transcribe(ctx, code, samples)
	if retry && wait.Sleep(ctx, retryMin) || code == "" && !whisperCPP && o.learned.whisperCPP.Load() { // it has assumed English
		text, _, err = o.transcribe(ctx, code, samples)
	}
	if code != "" && errors.Is(err, errLanguage) {
		if text, _, err = o.transcribe(ctx, "", samples); err == nil {
			o.learned.refused.Store(code, true)
		}
	}
	return text, err
}

// transcribe sends one request with a language code, which may be empty. If it fails, retry reports whether the failure may be
// temporary.
func (o openAI) transcribe(ctx context.Context, code string, samples []float32) (text string, retry bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	req, err := o.request(ctx, code, samples)
	if err != nil {
		return "", false, err
	}
	res, err := o.client.Do(req)
	if err != nil {
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			return "", false, fmt.Errorf("no response in time: %w", ctx.Err())
		}
		return "", ctx.Err() == nil, err
	}
	defer res.Body.Close()
	if res.Header.Get("Server") == "whisper.cpp" { // its path is configurable
		o.learned.whisperCPP.Store(true)
	}
	body, err := io.ReadAll(io.LimitReader(res.Body, responseMax))
	if err != nil {
		return "", ctx.Err() == nil, err
	}
	if text, err = parseTranscription(res.Header.Get("Content-Type"), body); res.StatusCode == http.StatusOK && err == nil {
		return text, false, nil
	}
	message := cleanText(o.redact(errorMessage(body)))
	fault := keys.Status(res.StatusCode, message)
	if res.StatusCode == http.StatusOK {
		fault.Err = err
	}
	switch message = strings.ToLower(message); {
	case fault.Cause == dependency.RateLimited, res.StatusCode == http.StatusUnauthorized:
	case code != "" && strings.Contains(message, "language"),
		code != "" && res.StatusCode == http.StatusInternalServerError && !slices.Contains(whisperLanguages, code): // Speaches gives no reason
		fault.Err = fmt.Errorf("%w: %w", errLanguage, fault.Err)
		return "", false, fault
	case strings.Contains(message, "model") && res.StatusCode < http.StatusInternalServerError:
		fault.Cause, fault.Key, fault.Remedy = dependency.Configuration, "captions.model", "set captions.model to a model that the server offers to this key"
	}
	return "", res.StatusCode >= 500 || res.StatusCode == http.StatusTooManyRequests, fault
}

func (o openAI) request(ctx context.Context, code string, samples []float32) (*http.Request, error) {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	err := errors.Join(form.WriteField("model", o.model), form.WriteField("response_format", "json"))
	switch {
	case o.learned.whisperCPP.Load():
		// Without a language it assumes English, and with timestamps some versions break lines inside words.
		err = errors.Join(err, form.WriteField("language", cmp.Or(code, "auto")), form.WriteField("no_timestamps", "true"))
	case code != "" && strings.HasPrefix(o.model, "gpt-transcribe"):
		err = errors.Join(err, form.WriteField("languages[]", code))
	case code != "":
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
