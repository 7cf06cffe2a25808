package recognize

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"

	"rotunda/node/audio/pcm"
)

func mustNew(t *testing.T, c Config) Recognizer {
	t.Helper()
	r, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// transcribe passes the utterances in audio to r and returns all results.
func transcribe(t *testing.T, r Recognizer, audio []float32) (results []Result, err error) {
	chunks := newDetector().add(epoch, audio)
	in := make(chan Chunk, len(chunks))
	for _, c := range chunks {
		in <- c
	}
	close(in)
	err = r.Recognize(t.Context(), "pt-BR", in, func(r Result) { results = append(results, r) })
	return results, err
}

func serve(t *testing.T, h http.HandlerFunc) string {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s.URL
}

func TestNewRejectsBadConfig(t *testing.T) {
	for _, c := range []Config{
		{}, {Command: []string{""}}, {Command: []string{"cat"}, URL: "ws://127.0.0.1"},
		{URL: "127.0.0.1:2700"}, {URL: "ftp://u:secret@127.0.0.1"}, {URL: "http://127.0.0.1", APIKey: "secret\nmore"},
	} {
		if _, err := New(c); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("New(%+v) = %v, want an error without the secret", c, err)
		}
	}
}

func TestOpenAI(t *testing.T) {
	for path, want := range map[string]string{"": "/v1/audio/transcriptions", "/api/v1/": "/api/v1/audio/transcriptions", "/inference": "/inference"} {
		var requests atomic.Int32
		base := serve(t, func(w http.ResponseWriter, r *http.Request) {
			file, _, err := r.FormFile("file")
			if err != nil {
				t.Error(err)
				return
			}
			wav, err := pcm.ReadWAV(file, 60*Rate)
			if d := duration(len(wav.Samples)); err != nil || wav.Rate != Rate || d < time.Second || d > 2500*time.Millisecond {
				t.Errorf("received %v at %d Hz (%v), want one utterance", d, wav.Rate, err)
			}
			if r.URL.Path != want || r.Header.Get("Authorization") != "Bearer secret" || r.FormValue("model") != "whisper-1" || r.FormValue("language") != "pt" {
				t.Errorf("request for %s with %v and %v", r.URL.Path, r.Header, r.Form)
			}
			if n := requests.Add(1); n == 1 && path == "" {
				w.WriteHeader(http.StatusServiceUnavailable)
				return
			}
			fmt.Fprint(w, `{"text": "Olá."}`)
		})
		got, err := transcribe(t, mustNew(t, Config{URL: base + path, APIKey: "secret\r\n"}), slices.Concat(utterance(), silence(8*time.Second), utterance()))
		if err != nil || len(got) != 2 || got[1].Text != "Olá." || !got[1].Final || !near(got[0].Start, epoch) || !near(got[1].End, epoch.Add(11*time.Second)) {
			t.Errorf("path %q: %+v, %v", path, got, err)
		}
	}
}

func TestServerErrors(t *testing.T) {
	for _, c := range []struct {
		scheme     string
		status     int
		body, want string
	}{
		{"http", 401, `{"error": {"message": "Incorrect API key: secret"}}`, "status 401: Incorrect API key: [API key]"},
		{"http", 200, `{"error": "failed to read WAV file"}`, "failed to read WAV file"},
		{"http", 200, `<html>whisper.cpp</html>`, "check the URL's path"},
		{"http", 307, ``, "status 307"},
		{"ws", 404, ``, "404"},
	} {
		base := serve(t, func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(c.status)
			fmt.Fprint(w, c.body)
		})
		err := Check(t.Context(), mustNew(t, Config{URL: c.scheme + strings.TrimPrefix(base, "http") + "/?key=hidden", APIKey: "secret"}), "")
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "secret") || strings.Contains(err.Error(), "hidden") {
			t.Errorf("error %v, want %q and no key", err, c.want)
		}
	}
}

func TestVosk(t *testing.T) {
	base := serve(t, func(w http.ResponseWriter, r *http.Request) {
		conn, err := websocket.Accept(w, r, nil)
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close(websocket.StatusNormalClosure, "")
		conn.SetReadLimit(1 << 20)
		if _, b, _ := conn.Read(r.Context()); string(b) != `{"config": {"sample_rate": 16000, "language": "pt"}}` {
			t.Errorf("the first message is %q", b)
		}
		for received := 0; ; {
			kind, b, err := conn.Read(r.Context())
			if received += len(b); kind == websocket.MessageBinary {
				_ = conn.Write(r.Context(), websocket.MessageText, []byte(`{"partial" : "bom"}`))
				continue
			}
			if string(b) != `{"eof" : 1}` || received < 2*Rate {
				t.Errorf("received %q (%v) after %d bytes", b, err, received)
			}
			_ = conn.Write(r.Context(), websocket.MessageText, []byte(`{"result": [], "text" : "bom dia"}`))
			return
		}
	})
	got, err := transcribe(t, mustNew(t, Config{URL: "ws" + strings.TrimPrefix(base, "http")}), append(utterance(), utterance()...))
	if err != nil || len(got) == 0 || got[0].Text != "bom" || got[0].Final {
		t.Fatalf("results %+v, %v: want a partial result first", got, err)
	}
	got = slices.DeleteFunc(got, func(r Result) bool { return !r.Final })
	if len(got) != 2 || got[1].Text != "bom dia" || !near(got[1].Start, epoch.Add(2*time.Second)) || !near(got[1].End, epoch.Add(3*time.Second)) {
		t.Errorf("final results %+v, want one for each utterance", got)
	}
}

func TestErrorsOmitTheQuery(t *testing.T) {
	s := server{url: &url.URL{Scheme: "http", Host: "stt", Path: "/v1", RawQuery: "key=s3cret"}}
	if got := s.describe(keys.Status(http.StatusNotFound, "Cannot POST /v1?key=s3cret")).Error(); strings.Contains(got, "s3cret") {
		t.Errorf("the error is %q", got)
	}
}
