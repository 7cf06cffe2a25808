package node

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/feature/recording"
)

// recordedTones returns the tones of TestRecordedInterpretation that a file contains, ducked or not.
func recordedTones(p *person, path string) (found []float64) {
	status, file := p.ask("GET", path, nil, "")
	if status != http.StatusOK {
		return nil
	}
	audio, err := opus.DecodeFile(bytes.NewReader(file), 600*pcm.Rate)
	must(p.m.t, err)
	for _, hertz := range []float64{440, 700, 1000, 1500} {
		tenths := 0
		for rest := audio; len(rest) >= pcm.Rate/10; rest = rest[pcm.Rate/10:] {
			if pcm.ToneAmplitude(rest[:pcm.Rate/10], hertz) > .03 {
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
	virtual(t, func(t *testing.T) {
		m := startNodesWith(t, 1, allowRecording, recording.Feature())
		n, ada, bob, ivy, joe := m.nodes[0], m.guest(0, "Ada"), m.guest(0, "Bob"), m.guest(0, "Ivy"), m.guest(0, "Joe")
		id := ada.hostTone(440)
		path := "/rooms/" + id
		await := func(route string, want ...float64) {
			t.Helper()
			m.every(time.Second, fmt.Sprint(route, " has the tones ", want), func() bool { return slices.Equal(recordedTones(ada, path+route), want) })
		}
		join := func(p *person, hertz float64) {
			p.do("POST", path+"/invitations/"+p.User+"/accept", nil, nil, http.StatusOK)
			p.do("PUT", path+"/recording/agreement", nil, nil, http.StatusOK)
			p.sayTone(id, hertz)
			p.do("DELETE", path+"/participants/"+p.User+"/mute", nil, nil, http.StatusOK)
			// Count only audio from now on, and wait for it twice, so that the file has more than recordedTones needs.
			for range 2 {
				route := path + "/rewind.opus?recorded=true&lang=pt&since=" + time.Now().UTC().Format(time.RFC3339Nano)
				m.every(time.Second, "the tone is recorded", func() bool { return slices.Contains(recordedTones(p, route), hertz) })
			}
		}
		ada.do("PUT", path+"/languages/pt-BR", nil, nil, http.StatusOK)
		ada.do("POST", path+"/recording", nil, nil, http.StatusOK)
		ada.do("PUT", path+"/interpreters/"+ivy.User, map[string]any{"language": "pt-BR"}, nil, http.StatusOK)
		join(ivy, 700)
		ada.do("POST", path+"/invitations", map[string]any{"user": bob.User}, nil, http.StatusOK)
		join(bob, 1000)
		bobSpoke := time.Now()
		ada.do("PUT", path+"/interpreters/"+joe.User, map[string]any{"language": "pt-BR"}, nil, http.StatusOK)
		join(joe, 1500)
		ada.do("DELETE", path+"/languages/pt-BR", nil, nil, http.StatusOK)
		ada.do("POST", path+"/end", nil, nil, http.StatusOK)

		await("/recording.opus", 440, 1000)
		await("/recording.opus?lang=PT_br", 440, 700, 1000, 1500)
		ada.do("PATCH", path+"/recording", map[string]any{"ends": bobSpoke}, nil, http.StatusOK)
		await("/recording.opus?lang=pt", 440, 700, 1000)
		ada.do("PATCH", path+"/recording", map[string]any{"whole": true, "access": "private"}, nil, http.StatusOK)
		checkRecordedChannelRoutes(t, ada, bob, path)

		s, err := n.services.Load().control.Get(t.Context(), rotunda.RoomID(id))
		must(t, err)
		interpretationOfBob := func() []string {
			files, err := filepath.Glob(filepath.Join(n.cfg.Data, "recordings", id, "*", fmt.Sprintf("*_%d[_.]*", s.SSRC(rotunda.UserID(bob.User)))))
			must(t, err)
			return files
		}
		if len(interpretationOfBob()) == 0 {
			t.Fatal("no segment is attributed to Bob")
		}
		bob.do("DELETE", path+"/recording/agreement", nil, nil, http.StatusOK)
		await("/recording.opus?lang=pt-BR", 440, 700)
		await("/recording.opus", 440)
		m.eventually("the interpretation of Bob is deleted", func() bool { return len(interpretationOfBob()) == 0 })
	})
}

// checkRecordedChannelRoutes checks the routes of a private recording that has the channel pt-BR.
func checkRecordedChannelRoutes(t *testing.T, owner, other *person, path string) {
	var index struct {
		Languages []string
		Turns     []struct{ Name string }
	}
	owner.do("GET", path+"/recording?lang=pt", nil, &index, http.StatusOK)
	if turns := fmt.Sprint(index.Turns); !slices.Equal(index.Languages, []string{"pt-BR"}) || !strings.Contains(turns, "Ada") || strings.Contains(turns, "Ivy") {
		t.Errorf("index = %+v, want pt-BR and the floor's speakers", index)
	}
	var problem json.RawMessage
	owner.do("GET", path+"/recording.opus?lang=de", nil, &problem, http.StatusNotFound)
	if !bytes.Contains(problem, []byte("unknown-language")) || !bytes.Contains(problem, []byte("pt-BR")) {
		t.Errorf("unknown language: %s", problem)
	}
	other.do("GET", path+"/recording.opus?lang=pt", nil, nil, http.StatusNotFound)
	var download struct{ Token string }
	owner.do("POST", path+"/recording/download-token", nil, &download, http.StatusCreated)
	header := func(language string) http.Header {
		res, err := owner.m.client.Get(owner.url + "/v1" + path + "/recording/files/a.m4a?token=" + download.Token + "&lang=" + language)
		must(t, err)
		must(t, res.Body.Close())
		return res.Header
	}
	if h := header("pt_br"); !strings.Contains(h.Get("Content-Disposition"), "-pt-BR.m4a") || h.Get("ETag") == header("").Get("ETag") {
		t.Errorf("headers = %v, want the channel's own file name and ETag", h)
	}
}
