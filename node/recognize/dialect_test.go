package recognize

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda/internal/dependency"
	"rotunda/node/audio/pcm"
)

func TestDefaultModel(t *testing.T) {
	for url, want := range map[string]string{"https://api.openai.com/v1": "gpt-transcribe", "https://eu.api.openai.com": "gpt-transcribe", "https://speech.example.org/v1": "whisper-1"} {
		if got := mustNew(t, Config{URL: url}).(openAI).model; got != want {
			t.Errorf("the model for %s is %s, want %s", url, got, want)
		}
	}
}

// Each case recognizes two utterances. The server refuses Bengali, as OpenAI does.
func TestLanguageCodes(t *testing.T) {
	for _, c := range []struct{ path, header, model, language, want string }{
		{path: "/inference", want: "auto+ auto+"},
		{path: "/inference", language: "nb-NO", want: "no+ no+"},
		{path: "/inference", language: "zu", want: "auto+ auto+"},
		{path: "/inference", language: "bn", want: "bn+ auto+ auto+"},
		{path: "/v1", header: "whisper.cpp", want: "- auto+ auto+"},
		{path: "/v1", language: "und", want: "- -"},
		{path: "/v1", language: "fil", want: "tl tl"},
		{path: "/v1", language: "bn", want: "bn - -"},
		{path: "/v1", model: "gpt-transcribe", language: "pt-BR", want: "[pt] [pt]"},
	} {
		var asked []string
		base := serve(t, func(w http.ResponseWriter, r *http.Request) {
			code := r.FormValue("language")
			if list := r.Form["languages[]"]; list != nil {
				code += fmt.Sprint(list)
			} else if code == "" {
				code = "-"
			}
			asked = append(asked, code+map[string]string{"true": "+"}[r.FormValue("no_timestamps")])
			if w.Header().Set("Server", c.header); code == "bn" {
				http.Error(w, `{"error": {"message": "Language 'bn' is not supported."}}`, http.StatusBadRequest)
				return
			}
			fmt.Fprint(w, `{"text": "Hello."}`)
		})
		r := mustNew(t, Config{URL: base + c.path, Model: c.model})
		for range 2 {
			if err := Check(t.Context(), r, c.language); err != nil {
				t.Errorf("%+v: %v", c, err)
			}
		}
		if got := strings.Join(asked, " "); got != c.want {
			t.Errorf("%+v: the requests had %q", c, got)
		}
	}
}

func TestSteadyToneIsNotSent(t *testing.T) {
	wav, err := pcm.ReadWAV(bytes.NewReader(sample), 2*Rate)
	if err != nil {
		t.Fatal(err)
	}
	tone := func(hertz float64, d time.Duration, speech []float32) []float32 {
		x := make([]float32, d*pcm.Rate/time.Second)
		(&pcm.Tone{Hertz: hertz, Amplitude: 0.1}).Fill(x)
		x = pcm.Resample(x, pcm.Rate, Rate)
		for i, v := range speech {
			x[Rate/2+i] += v
		}
		return x
	}
	for name, c := range map[string]struct {
		audio []float32
		sent  bool
	}{
		"440 Hz": {tone(440, 6*time.Second, nil), false}, "a hum": {tone(120, 2*time.Second, nil), false},
		"speech": {wav.Samples, true}, "speech over a tone": {tone(440, 6*time.Second, wav.Samples), true},
	} {
		base := serve(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"text": "Thank you."}`) })
		audio, sent := make(chan Chunk, 1), false
		audio <- Chunk{Samples: slices.Concat(silence(time.Second), c.audio, silence(time.Second)), At: epoch, Speech: true, Last: true}
		close(audio)
		if err := mustNew(t, Config{URL: base}).Recognize(t.Context(), "en", audio, func(Result) { sent = true }); err != nil || sent != c.sent {
			t.Errorf("%s: sent %v, %v", name, sent, err)
		}
	}
}

func TestRecognizeSample(t *testing.T) {
	answer := func(status int, body string) Config {
		return Config{URL: serve(t, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, status) })}
	}
	for _, c := range []struct {
		config    Config
		text, key string
	}{
		{answer(200, `{"text": " One, two,\n three."}`), "One, two, three.", ""},
		{answer(200, `{"text": ""}`), "", "captions.url"},
		{answer(404, `{"error": {"message": "The model whisper-1 does not exist"}}`), "", "captions.model"},
		{answer(401, ""), "", "captions.key_file"},
		{Config{Command: []string{"sh", "-c", "cat >/dev/null; echo one two"}}, "one two", ""},
		{Config{Command: []string{"sh", "-c", "cat >/dev/null"}}, "", commandKey},
		{Config{Command: []string{"false"}}, "", commandKey},
	} {
		text, err := RecognizeSample(t.Context(), mustNew(t, c.config), "")
		if text != c.text || (err == nil) != (c.key == "") || err != nil && dependency.Diagnose(err).Key != c.key {
			t.Errorf("%+v: got %q, %v", c, text, err)
		}
	}
}
