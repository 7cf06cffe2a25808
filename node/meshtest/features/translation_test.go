package features_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/control/caption"
	"rotunda/control/room"
	"rotunda/internal/dependency"
	"rotunda/internal/wait"
	"rotunda/node"
	"rotunda/node/config"
	"rotunda/node/feature"
	"rotunda/node/feature/captions"
	"rotunda/node/meshtest"
)

const translationDelay = 500 * time.Millisecond

var tenLanguages = []string{"es", "fr", "de", "it", "pt-BR", "ja", "zh-Hant", "ar", "hi", "ru"}

// fakeTranslator is a LibreTranslate server that takes translationDelay, and translates "Hello" into "es Hello".
type fakeTranslator struct {
	mu       sync.Mutex
	faults   map[string]string // by language: hang, fail, nonsense or lack
	requests []string          // the expected answer of each
	canceled int
}

func (f *fakeTranslator) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var q struct{ Q, Target string }
	_ = json.NewDecoder(r.Body).Decode(&q)
	answer, delay := q.Target+" "+q.Q, translationDelay
	f.mu.Lock()
	fault := f.faults[q.Target]
	f.requests = append(f.requests, answer)
	f.mu.Unlock()
	switch fault {
	case "hang":
		delay = time.Hour
	case "fail":
		w.WriteHeader(http.StatusInternalServerError)
	case "nonsense":
		answer = strings.Repeat(answer, 20)
	case "lack":
		http.Error(w, `{"error":"`+q.Target+` is not supported"}`, http.StatusBadRequest)
		return
	}
	if !wait.Sleep(r.Context(), delay) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.canceled++
		return
	}
	_ = json.NewEncoder(w).Encode(map[string]string{"translatedText": answer})
}

func (f *fakeTranslator) setFaults(faults map[string]string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.faults = faults
}

// seen returns the sorted requests, and how many of them were canceled.
func (f *fakeTranslator) seen() (requests []string, canceled int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Sorted(slices.Values(f.requests)), f.canceled
}

func (f *fakeTranslator) wantRequests(t *testing.T, want ...string) {
	t.Helper()
	if got, _ := f.seen(); !slices.Equal(got, want) {
		t.Errorf("the server was asked for %q, want %q", got, want)
	}
}

// startTranslation starts nodes with a server that is located in eu-west.
func startTranslation(t *testing.T, nodes int) (*meshtest.Mesh, *fakeTranslator) {
	f := new(fakeTranslator)
	return meshtest.StartNodesWith(t, nodes, func(cfg *config.Config, o *node.Options) {
		serveBeside(t, o.Env, "127.0.0.1:8000", f)
		cfg.Translation = config.Translation{URL: "http://127.0.0.1:8000/translate", Residency: "eu-west"}
	}, captions.Feature()), f
}

func chooseTranslations(host *meshtest.User, id string, status int, languages ...string) {
	host.T().Helper()
	host.Do("PATCH", "/rooms/"+id+"/captions/settings", map[string]any{"translations": append([]string{}, languages...)}, nil, status)
}

// translatedRoom creates an English room that is translated into some languages.
func translatedRoom(host *meshtest.User, languages ...string) string {
	id := string(host.CreateRoomWith(`{"title":"Tides","language":"en"}`))
	host.FollowEvents(id)
	chooseTranslations(host, id, http.StatusOK, languages...)
	return id
}

func awaitFailingTranslations(u *meshtest.User, id string, want ...string) {
	u.T().Helper()
	u.Mesh().Await(fmt.Sprintf("the failing translations are %q", want), func() bool {
		var view room.View
		u.Do("GET", "/rooms/"+id, nil, &view, http.StatusOK)
		return slices.Equal(view.Captions.FailingTranslations, want)
	})
}

// measureTranslations posts a line each second. It returns the longest delay of an original and of a translation, for readers
// of the given languages in another region.
func measureTranslations(host *meshtest.User, id string, lines int, languages []string) (original, translation time.Duration) {
	streams := map[string]*meshtest.CaptionStream{}
	for _, language := range languages {
		streams[language] = host.AtNth(0).OpenCaptionStream(id, "lang="+language)
	}
	var posted []time.Time
	pace := time.NewTicker(time.Second)
	defer pace.Stop()
	for i := range lines {
		<-pace.C
		posted = append(posted, time.Now())
		host.PostLines(id, http.StatusNoContent, caption.Post{Text: fmt.Sprint("Line ", i)})
	}
	for language, stream := range streams {
		var want []string
		for i := range lines {
			want = append(want, fmt.Sprint("Line ", i), fmt.Sprint(language, " Line ", i))
		}
		stream.Expect(want...)
		for i, at := range posted {
			arrivals := stream.Arrivals()
			original, translation = max(original, arrivals[2*i].Sub(at)), max(translation, arrivals[2*i+1].Sub(at))
		}
	}
	host.T().Logf("the slowest original took %v, and the slowest translation %v", original, translation)
	return original, translation
}

func TestTenTranslationsArriveWithinASecond(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, _ := startTranslation(t, 2)
		ada := m.Nth(1).Guest("Ada")
		id := translatedRoom(ada, tenLanguages...)
		chooseTranslations(ada, id, http.StatusUnprocessableEntity, append(tenLanguages, "ko")...)
		chooseTranslations(ada, id, http.StatusUnprocessableEntity, "Spanish")
		if original, translation := measureTranslations(ada, id, 20, tenLanguages); original >= translationDelay || translation > time.Second {
			t.Error("want each original before the server's answer, and each translation within 1 s")
		}
	})
}

func TestFaultyTranslationsDelayNoOther(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, f := startTranslation(t, 2)
		f.setFaults(map[string]string{"es": "hang", "fr": "fail", "de": "nonsense", "it": "lack"})
		ada := m.Nth(1).Guest("Ada")
		id := translatedRoom(ada, tenLanguages...)
		german := ada.OpenCaptionStream(id, "lang=de")
		if original, translation := measureTranslations(ada, id, 12, tenLanguages[4:]); original >= translationDelay || translation > time.Second {
			t.Error("want each original before the server's answer, and each translation within 1 s")
		}
		if german.Await("Line 11"); len(german.Arrivals()) != 12 {
			t.Errorf("the German reader received %d lines, want only the 12 originals", len(german.Arrivals()))
		}
		awaitFailingTranslations(ada.AtNth(0), id, "de", "es", "fr", "it")
		for _, result := range []string{"translated", "failed", "rejected", "unsupported", "skipped"} {
			if m.Nth(1).Metric(`rotunda_caption_translations_total{result="`+result+`"}`) == 0 {
				t.Errorf("no translation is counted as %s", result)
			}
		}
		degraded := func() bool {
			return strings.Contains(m.Nth(1).AdminGet("/healthz").Body, "8000/translate has been failing")
		}
		if !degraded() {
			t.Error("the home's health does not name the server")
		}

		// A language that the server lacks is the host's problem, but not the operator's.
		f.setFaults(map[string]string{"it": "lack"})
		m.AwaitEvery(caption.TranslateWithin, "the home is healthy", func() bool {
			defer ada.PostLines(id, http.StatusNoContent, caption.Post{Text: "Again"})
			return !degraded()
		})
		awaitFailingTranslations(ada, id, "it")
	})
}

func TestTranslationRequestsDoNotGrowWithReaders(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, f := startTranslation(t, 1)
		ada := m.Nth(0).Guest("Ada")
		id := translatedRoom(ada, tenLanguages...)
		live, _ := feature.Find[feature.LiveCaptions](m.Nth(0).Parts().Features)
		for round, readers := range []int{100, 10_000} {
			ctx, leave := context.WithCancel(t.Context())
			text := fmt.Sprint("For ", readers)
			var served atomic.Int64
			for i := range readers { // they use the interface behind each caption stream, without its connection
				want := tenLanguages[i%len(tenLanguages)] + " " + text
				go live.FollowCaptions(ctx, rotunda.RoomID(id), func(_ *room.State, h caption.History) error {
					if slices.ContainsFunc(h.After(0), func(e *caption.Entry) bool { return e.Line.Text == want }) {
						want = ""
						served.Add(1)
					}
					return nil
				})
			}
			m.Await("the readers are connected", func() bool { return m.Nth(0).Metric("rotunda_caption_readers") == float64(readers) })
			ada.PostLines(id, http.StatusNoContent, caption.Post{Text: text})
			m.Await("each reader has their translation", func() bool { return served.Load() == int64(readers) })
			if requests, _ := f.seen(); len(requests) != (round+1)*len(tenLanguages) {
				t.Errorf("with %d readers, the server has had %d requests, want one for each line and language", readers, len(requests))
			}
			leave()
		}
	})
}

func TestTranslationResumesAfterTheHomeIsKilled(t *testing.T) {
	t.Parallel()
	for _, audio := range []string{"no audio", "a speaker", "a speaker and a listener"} {
		meshtest.Scenario(t, audio, func(t *testing.T) {
			m, _ := startTranslation(t, 3)
			ada := m.Nth(1).Guest("Ada")
			id := translatedRoom(ada, "es")
			if strings.Contains(audio, "speaker") {
				ada.Speak(rotunda.RoomID(id), 440)
			}
			if strings.Contains(audio, "listener") {
				m.Nth(0).Guest("Bob").Receive(id, 1)
			}
			ada.Standby(rotunda.RoomID(id))
			reader := ada.AtNth(2).OpenCaptionStream(id, "lang=es")
			ada.PostLines(id, http.StatusNoContent, caption.Post{Text: "One"})
			reader.Await("es One")
			ada.PostLines(id, http.StatusNoContent, caption.Post{Text: "Two"})
			reader.Await("Two") // its translation is in progress
			killed := time.Now()
			m.Kill(m.Nth(1))
			recognizerBackend(m, 0, id).PostLines(id, http.StatusNoContent, caption.Post{Text: "Three"})
			reader.Await("es Two")
			reader.Await("es Three")
			took := time.Since(killed)
			if t.Logf("a new line was translated %v after the home was killed", took); took > 5*time.Second {
				t.Error("want at most 5 s")
			}
		})
	}
}

func TestWhatIsTranslated(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, f := startTranslation(t, 1)
		ada := m.Nth(0).Guest("Ada")
		id := translatedRoom(ada, "ES", "es")
		bob := m.SpeakerBot(0, "bob", id)
		bob.SayTone(id, 440)
		m.Await("Bob is on stage", func() bool { return ada.View(rotunda.RoomID(id)).Participants["bob"].Live })
		english, spanish := ada.OpenCaptionStream(id, "lang=en-GB"), ada.OpenCaptionStream(id, "lang=es-MX")
		post := func(lines ...caption.Post) { ada.PostLines(id, http.StatusNoContent, lines...) }
		inProgress := func(text string) {
			m.Await("the server is asked for "+text, func() bool { requests, _ := f.seen(); return slices.Contains(requests, text) })
		}

		post(caption.Post{ID: "1", Language: "es", Speaker: "bob", Text: "Hola"})
		if l := english.Await("en Hola"); l.ID != "1" || l.Speaker != "bob" || !l.Machine || *l.Original != (caption.Original{Language: "es", Text: "Hola"}) {
			t.Errorf("the translation is %+v", l)
		}
		post(caption.Post{ID: "2", Speaker: ada.User, Text: "Hello"}, caption.Post{ID: "2", Language: "es", Text: "Buenas"})
		post(caption.Post{ID: "3", Speaker: ada.User, Text: "Typo"}, caption.Post{ID: "4", Speaker: ada.User, Text: "Removed"})
		inProgress("es Typo")
		inProgress("es Removed")
		post(caption.Post{ID: "3", Text: "Corrected"}, caption.Post{ID: "4"})
		spanish.Await("es Corrected")
		post(caption.Post{ID: "5", Speaker: "bob", Text: "Insult"})
		inProgress("es Insult")
		ada.Do("DELETE", "/rooms/"+id+"/participants/bob", map[string]any{"ban": true}, nil, http.StatusOK)
		post(caption.Post{ID: "6", Speaker: ada.User, Text: "Bye"})

		spanish.Expect("Hola", "Hello", "Buenas", "Typo", "Removed", "Corrected", "", "es Corrected", "Insult", "Bye", "es Bye")
		english.Expect("Hola", "en Hola", "Hello", "Typo", "Removed", "Corrected", "", "Insult", "Bye")
		f.wantRequests(t, "en Hola", "es Bye", "es Corrected", "es Insult", "es Removed", "es Typo")
		if _, canceled := f.seen(); canceled != 3 {
			t.Errorf("%d requests were canceled, want those of the correction, the removal and the ban", canceled)
		}
	})
}

func TestTranslationOfRestrictedAndPrivateRooms(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, f := startTranslation(t, 2)
		create := func(node int, fields string) (*meshtest.User, string) {
			host := m.Nth(node).Guest("Ada")
			id := string(host.CreateRoomWith(`{"title":"Minutes","language":"en",` + fields + `}`))
			host.FollowEvents(id)
			return host, id
		}
		host, outside := create(0, `"regions":["us-east"]`)
		chooseTranslations(host, outside, http.StatusConflict, "es")
		// Translation can be on nevertheless, for example if the configuration has changed since.
		_, err := m.Nth(0).Parts().Control.Do(t.Context(), rotunda.RoomID(outside), room.Actor{User: host.User}, room.SetCaptions{Translations: &[]string{"es"}})
		noError(t, err)
		host.PostLines(outside, http.StatusNoContent, caption.Post{Text: "Outside"})
		awaitFailingTranslations(host, outside, "es")
		chooseTranslations(host, outside, http.StatusOK)

		host, inside := create(1, `"regions":["eu-west"]`)
		chooseTranslations(host, inside, http.StatusOK, "es")
		host.PostLines(inside, http.StatusNoContent, caption.Post{Text: "Inside"})
		host.OpenCaptionStream(inside, "lang=es").Await("es Inside")

		host, private := create(1, `"visibility":"private"`)
		for _, step := range []struct {
			text      string
			languages []string
		}{{"Before", nil}, {"During", []string{"es"}}, {"After", nil}, {"Again", []string{"es"}}} {
			chooseTranslations(host, private, http.StatusOK, step.languages...)
			host.PostLines(private, http.StatusNoContent, caption.Post{Text: step.text})
			if step.languages != nil {
				host.OpenCaptionStream(private, "lang=es").Await("es " + step.text)
			}
		}
		f.wantRequests(t, "es Again", "es During", "es Inside")
	})
}

func TestTranslationFaultsAreNamed(t *testing.T) {
	t.Parallel()
	meshtest.Scenario(t, "none", func(t *testing.T) {
		m := meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) { c.Translation.URL = "http://127.0.0.1:8000/translate" }}, "eu-west")
		home := m.Nodes()[0]
		serveBeside(t, home.Parts().Env, "127.0.0.1:8000", new(fakeTranslator))
		ada := home.Guest("ada")
		ada.PostLines(translatedRoom(ada, "es"), http.StatusNoContent, caption.Post{Text: "Hello"})
		wantDiagnosis(t, m, home, dependency.Translation, "", `"es Good evening."`)
	})
	for cause, status := range refusals {
		meshtest.Scenario(t, string(cause), func(t *testing.T) {
			m := meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) { c.Translation.URL = "http://127.0.0.1:8000" }}, "eu-west")
			home := m.Nodes()[0]
			refuseAt(t, home, status)
			ada := home.Guest("ada")
			id := translatedRoom(ada, "es")
			ada.PostLines(id, http.StatusNoContent, caption.Post{Text: "Hello"})
			wantDiagnosis(t, m, home, dependency.Translation, cause, "translation.")
			m.Await("the settings name the language", func() bool {
				return strings.Contains(ada.Expect(http.StatusOK, "GET", api.RoomPath(rotunda.RoomID(id), "/captions/settings"), ""), `"failingTranslations":["es"]`)
			})
		})
	}
}

// The history of three languages needs several responses from the home.
func TestLongCaptionHistoryIsReplicated(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ada := meshtest.StartNodes(t, 2, captions.Feature()).Nth(1).Guest("Ada")
		id := ada.CreateTitledRoom("Captions")
		ada.FollowEvents(id)
		pace := time.NewTicker(time.Second / 3)
		defer pace.Stop()
		var want []string
		for batch := range 12 {
			var lines []caption.Post
			for i := range caption.BatchMax {
				want = append(want, fmt.Sprint(batch, " ", i, strings.Repeat("<", caption.TextMax-10)))
				lines = append(lines, caption.Post{Language: tenLanguages[i%3], Text: want[len(want)-1]})
			}
			<-pace.C
			ada.PostLines(id, http.StatusNoContent, lines...)
		}
		ada.AtNth(0).OpenCaptionStream(id, "").Expect(want...)
	})
}
