package features_test

import (
	"bytes"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
	"rotunda/node/feature/captions"
	"rotunda/node/feature/recording"
	"rotunda/node/feature/transcript"
	"rotunda/node/meshtest"
)

func transcriptTexts(t meshtest.Transcript) (all []string) {
	for _, l := range t.Lines {
		all = append(all, l.Name+": "+l.Text)
	}
	return all
}

// Captions that are posted at one node are stored sealed, and served with the recording by another. The room is restricted
// to two of the three regions.
func TestTranscriptAcrossNodes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodesWith(t, 3, meshtest.AllowRecording, recording.Feature(), captions.Feature(), transcript.Feature())
		ada, bob := m.Nth(0).SignIn(token.Claims{User: "ada", Name: "Ada"}), m.Nth(1).SignIn(token.Claims{User: "bob", Name: "Bob"})
		var created struct{ ID rotunda.RoomID }
		ada.Do("POST", "/rooms", map[string]any{"title": "Tides", "language": "en", "regions": meshtest.Regions[:2]}, &created, http.StatusCreated)
		id, path := created.ID, "/rooms/"+string(created.ID)
		route := path + "/recording/transcript"
		manager, reader := m.Nth(1).SignIn(token.Claims{User: "backend", Room: id, Manage: true}), m.Nth(1).Bearer("")
		ada.FollowEvents(string(id))
		bob.FollowEvents(string(id))
		ada.Do("POST", path+"/invitations", map[string]any{"user": "bob"}, nil, http.StatusOK)
		bob.Do("POST", path+"/invitations/bob/accept", map[string]any{}, nil, http.StatusOK)
		ada.Do("POST", path+"/recording", nil, nil, http.StatusOK)
		bob.Do("PUT", path+"/recording/agreement", nil, nil, http.StatusOK)
		stop := ada.SayTone(string(id), 440)
		ada.Do("DELETE", path+"/participants/ada/mute", nil, nil, http.StatusOK)
		m.Await("some audio is recorded", func() bool {
			status, body := ada.Try("GET", path+"/rewind.opus?recorded=true", nil, "")
			return status == http.StatusOK && len(body) > 4000
		})
		stored := func() (plain string, rows []eventlog.Row) {
			rows, err := m.Nth(0).Parts().Log.Table(id).Scan(t.Context(), "", "", eventlog.ScanMax)
			noError(t, err)
			for _, r := range rows {
				value, err := m.Nth(0).Parts().Control.OpenRow(id, r.Value)
				noError(t, err)
				plain += string(value)
			}
			return plain, rows
		}
		line := func(id, lang, speaker, text string, delay int) map[string]any {
			return map[string]any{"id": id, "lang": lang, "speaker": speaker, "text": text, "durationMs": 300, "delayMs": delay}
		}
		lines := []any{line("1", "en", "ada", "High tied.", 600), line("1", "es", "ada", "Marea alta.", 600), line("2", "en", "bob", "Low tide.", 0)}
		manager.Do("POST", path+"/captions", map[string]any{"lines": lines}, nil, http.StatusNoContent)
		m.Await("the lines are stored", func() bool {
			plain, _ := stored()
			return strings.Contains(plain, "High tied.") && strings.Contains(plain, "Marea alta.") && strings.Contains(plain, "Low tide.")
		})
		stop()
		for _, rows := stored(); len(rows) > 0; rows = rows[1:] {
			if _, err := m.Nth(2).Parts().Control.OpenRow(id, rows[0].Value); err == nil || bytes.Contains(rows[0].Value, []byte("Low tide")) {
				t.Errorf("a node outside the room's regions can read row %s", rows[0].Key)
			}
		}
		manager.Do("PATCH", path+"/recording", map[string]any{"access": "link"}, nil, http.StatusOK)
		manager.Do("POST", path+"/end", nil, nil, http.StatusOK)

		get := func(route string) (body []byte) {
			m.Await(route+" is available", func() bool {
				var status int
				status, body = reader.Try("GET", route, nil, "")
				return status == http.StatusOK
			})
			return body
		}
		want := func(query string, texts ...string) (got meshtest.Transcript) {
			t.Helper()
			noError(t, json.Unmarshal(get(route+query), &got))
			if !slices.Equal(transcriptTexts(got), texts) {
				t.Fatalf("transcript%s = %+v, want %q", query, got, texts)
			}
			return got
		}
		want("?lang=ES_mx", "Ada: Marea alta.")
		first := route + "/" + want("", "Ada: High tied.", "Bob: Low tide.").Lines[0].ID
		reader.Do("GET", route+"?lang=fr", nil, nil, http.StatusNotFound)
		reader.Do("GET", route+"?lang=%3Cb%3E", nil, nil, http.StatusUnprocessableEntity)
		bob.Do("PATCH", first, map[string]any{"text": "Mine now."}, nil, http.StatusForbidden)
		manager.Do("PATCH", first, map[string]any{"text": " "}, nil, http.StatusUnprocessableEntity)
		manager.Do("PATCH", first, map[string]any{"text": "High <tide>."}, nil, http.StatusOK)
		manager.Do("DELETE", route+"/none", nil, nil, http.StatusNotFound)
		for extension, text := range map[string]string{".vtt": "\n<v Ada>High &lt;tide&gt;.</v>\n", ".txt": "] Ada: High <tide>.\n"} {
			if file := get(route + extension); !bytes.Contains(file, []byte(text)) {
				t.Errorf("transcript%s = %q, want it to contain %q", extension, file, text)
			}
		}

		m.Nth(0).SignIn(token.Claims{User: "bob"}).Do("DELETE", path+"/recording/agreement", nil, nil, http.StatusOK)
		want("", "Ada: High <tide>.")
		manager.Do("DELETE", path, nil, nil, http.StatusNoContent)
		m.Await("the erased room has no rows", func() bool { _, rows := stored(); return len(rows) == 0 })
	})
}
