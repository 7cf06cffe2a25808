package recognize

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/coder/websocket"

	"rotunda/internal/dependency"
)

// Nextcloud's server needs a language, confirms it, and unloads its model with the last connection.
func TestNextcloudsVosk(t *testing.T) {
	var connections atomic.Int32
	held := make(chan struct{})
	base := serve(t, func(w http.ResponseWriter, r *http.Request) {
		conn, err := websocket.Accept(w, r, nil)
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.CloseNow()
		conn.SetReadLimit(1 << 20)
		send := func(text string) { _ = conn.Write(r.Context(), websocket.MessageText, []byte(text)) }
		var first struct{ Config struct{ Language string } }
		if _, b, _ := conn.Read(r.Context()); json.Unmarshal(b, &first) != nil {
			return
		}
		if send(fmt.Sprintf(`{"success" : %v}`, first.Config.Language == "pt")); connections.Add(1) == 2 {
			close(held)
		}
		for {
			switch kind, _, err := conn.Read(r.Context()); {
			case err != nil:
				return
			case kind == websocket.MessageBinary:
				send(`{"partial" : ""}`)
			default:
				<-held // the first utterance ends only after another connection holds the model
				send(`{"text" : "今日 は いい 天気 and 東京 タワー"}`)
				return
			}
		}
	})
	r := mustNew(t, Config{URL: "ws" + strings.TrimPrefix(base, "http")})
	got, err := transcribe(t, r, utterance())
	if err != nil || len(got) == 0 || got[len(got)-1].Text != "今日はいい天気 and 東京タワー" {
		t.Errorf("results %+v, %v", got, err)
	}
	if fault, ok := errors.AsType[*dependency.Fault](Check(t.Context(), r, "zu")); !ok || fault.Cause != dependency.Configuration {
		t.Errorf("a language without a model: %v", fault)
	}
}

// Speaches answers a language that Whisper lacks with a bare 500. That status is still a failure for a language that Whisper has.
func TestSpeachesLacksALanguage(t *testing.T) {
	var asked []string
	base := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if asked = append(asked, r.FormValue("language")); r.FormValue("language") != "" {
			http.Error(w, "Internal Server Error", http.StatusInternalServerError)
			return
		}
		fmt.Fprint(w, `{"text": "Sawubona."}`)
	})
	r := mustNew(t, Config{URL: base})
	if err := errors.Join(Check(t.Context(), r, "zu"), Check(t.Context(), r, "zu")); err != nil || strings.Join(asked, ",") != "zu,," {
		t.Errorf("the requests had the languages %q: %v", asked, err)
	}
	if _, _, err := r.(openAI).transcribe(t.Context(), "en", utterance()); err == nil || errors.Is(err, errLanguage) {
		t.Errorf("a failure in English: %v", err)
	}
}
