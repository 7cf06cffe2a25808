package features_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/feature/recording"
	"rotunda/node/meshtest"
)

// recordedTones returns the tones of TestRecordedInterpretation that a file contains, ducked or not.
func recordedTones(p *meshtest.User, path string) (found []float64) {
	status, file := p.Try("GET", path, nil, "")
	if status != http.StatusOK {
		return nil
	}
	audio, err := opus.DecodeFile(bytes.NewReader(file), 600*pcm.Rate)
	noError(p.T(), err)
	for _, hertz := range []float64{440, 700, 1000, 1500} {
		tenths := 0
		for rest := audio; len(rest) >= pcm.Rate/10; rest = rest[pcm.Rate/10:] {
			if pcm.ToneAmplitude(rest[:pcm.Rate/10], hertz) > 0.012 {
				tenths++
			}
		}
		if tenths >= 3 {
			found = append(found, hertz)
		}
	}
	return found
}

// Ivy interprets Ada, and Joe takes over after Bob has begun to speak. Bob withdraws after the end.
func TestRecordedInterpretation(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodesWith(t, 1, meshtest.AllowRecording, recording.Feature())
		n, ada, bob, ivy, joe := m.Nth(0), m.Nth(0).Guest("Ada"), m.Nth(0).Guest("Bob"), m.Nth(0).Guest("Ivy"), m.Nth(0).Guest("Joe")
		id := ada.HostTone(440)
		path := "/rooms/" + id
		await := func(route string, want ...float64) {
			t.Helper()
			m.AwaitEvery(time.Second, fmt.Sprint(route, " has the tones ", want), func() bool { return slices.Equal(recordedTones(ada, path+route), want) })
		}
		join := func(p *meshtest.User, hertz float64) {
			p.Do("POST", path+"/invitations/"+p.ID()+"/accept", nil, nil, http.StatusOK)
			p.Do("PUT", path+"/recording/agreement", nil, nil, http.StatusOK)
			p.SayTone(id, hertz)
			p.Do("DELETE", path+"/participants/"+p.ID()+"/mute", nil, nil, http.StatusOK)
			// Count only audio from now on, and wait for it twice, so that the file has more than recordedTones needs.
			for range 2 {
				route := path + "/rewind.opus?recorded=true&lang=pt&since=" + time.Now().UTC().Format(time.RFC3339Nano)
				m.AwaitEvery(time.Second, "the tone is recorded", func() bool { return slices.Contains(recordedTones(p, route), hertz) })
			}
		}
		ada.Do("PUT", path+"/languages/pt-BR", nil, nil, http.StatusOK)
		ada.Do("POST", path+"/recording", nil, nil, http.StatusOK)
		ada.Do("PUT", path+"/interpreters/"+ivy.ID(), map[string]any{"language": "pt-BR"}, nil, http.StatusOK)
		join(ivy, 700)
		ada.Do("POST", path+"/invitations", map[string]any{"user": bob.ID()}, nil, http.StatusOK)
		join(bob, 1000)
		bobSpoke := time.Now()
		ada.Do("PUT", path+"/interpreters/"+joe.ID(), map[string]any{"language": "pt-BR"}, nil, http.StatusOK)
		join(joe, 1500)
		ada.Do("DELETE", path+"/languages/pt-BR", nil, nil, http.StatusOK)
		ada.Do("POST", path+"/end", nil, nil, http.StatusOK)

		await("/recording.opus", 440, 1000)
		await("/recording.opus?lang=PT_br", 440, 700, 1000, 1500)
		ada.Do("PATCH", path+"/recording", map[string]any{"ends": bobSpoke}, nil, http.StatusOK)
		await("/recording.opus?lang=pt", 440, 700, 1000)
		ada.Do("PATCH", path+"/recording", map[string]any{"whole": true, "access": "private"}, nil, http.StatusOK)
		checkRecordedChannelRoutes(t, ada, bob, path)

		s, err := n.Parts().Control.Get(t.Context(), rotunda.RoomID(id))
		noError(t, err)
		interpretationOfBob := func() []string {
			files, err := filepath.Glob(filepath.Join(n.Data, "recordings", id, "*", fmt.Sprintf("*_%d[_.]*", s.SSRC(bob.User))))
			noError(t, err)
			return files
		}
		if len(interpretationOfBob()) == 0 {
			t.Fatal("no segment is attributed to Bob")
		}
		bob.Do("DELETE", path+"/recording/agreement", nil, nil, http.StatusOK)
		await("/recording.opus?lang=pt-BR", 440, 700)
		await("/recording.opus", 440)
		m.Await("the interpretation of Bob is deleted", func() bool { return len(interpretationOfBob()) == 0 })
	})
}

// checkRecordedChannelRoutes checks the routes of a private recording that has the channel pt-BR.
func checkRecordedChannelRoutes(t *testing.T, owner, other *meshtest.User, path string) {
	var index struct {
		Languages []string
		Turns     []struct{ Name string }
	}
	owner.Do("GET", path+"/recording?lang=pt", nil, &index, http.StatusOK)
	if turns := fmt.Sprint(index.Turns); !slices.Equal(index.Languages, []string{"pt-BR"}) || !strings.Contains(turns, "Ada") || strings.Contains(turns, "Ivy") {
		t.Errorf("index = %+v, want pt-BR and the floor's speakers", index)
	}
	var problem json.RawMessage
	owner.Do("GET", path+"/recording.opus?lang=de", nil, &problem, http.StatusNotFound)
	if !bytes.Contains(problem, []byte("unknown-language")) || !bytes.Contains(problem, []byte("pt-BR")) {
		t.Errorf("unknown language: %s", problem)
	}
	other.Do("GET", path+"/recording.opus?lang=pt", nil, nil, http.StatusNotFound)
	var download struct{ Token string }
	owner.Do("POST", path+"/recording/download-token", nil, &download, http.StatusCreated)
	header := func(language string) http.Header {
		res, err := owner.HTTP.Get(owner.Base + "/v1" + path + "/recording/files/a.m4a?token=" + download.Token + "&lang=" + language)
		noError(t, err)
		noError(t, res.Body.Close())
		return res.Header
	}
	if h := header("pt_br"); !strings.Contains(h.Get("Content-Disposition"), "-pt-BR.m4a") || h.Get("ETag") == header("").Get("ETag") {
		t.Errorf("headers = %v, want the channel's own file name and ETag", h)
	}
}
