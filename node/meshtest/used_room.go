package meshtest

import (
	"bytes"
	"encoding/json"
	"image"
	"image/png"
	"net/http"
	"strings"
	"testing"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/node"
)

// UsedRoom is an ended room in which every feature that stores data was used. Each text that a user wrote contains "Marker",
// and each of Bob's own texts contains "BobMarker".
type UsedRoom struct {
	Mesh           *Mesh
	Ada, Bob, Olga *User
	ID             rotunda.RoomID
	Path, Avatar   string
}

// storingFeatures lists what UseEveryFeature covers. A feature that stores nothing has the value false.
var storingFeatures = map[string]bool{
	"operator": true, "webhooks": true, "push": true, "attendance": true, "transcripts": true, "recordings": true, "questions": true, "evidence": true,
	"statistics": true, "captions": false, "bots": false, "playback": false, "hls": false, "export": false,
}

// UseEveryFeature runs a room in which every feature stores data.
func UseEveryFeature(t *testing.T, m *Mesh) UsedRoom {
	for _, f := range node.Features() {
		if _, covered := storingFeatures[f.Name]; !covered {
			t.Fatalf("use the feature %s in UseEveryFeature, and add it to storingFeatures", f.Name)
		}
	}
	last := len(m.Nodes()) - 1
	ada, bob := m.Nth(0).SignIn(token.Claims{User: "ada", Name: "Ada"}), m.Nth(last).SignIn(token.Claims{User: "bob", Name: "Bob"})
	r := UsedRoom{Mesh: m, Ada: ada, Bob: bob, Olga: m.NamedOperator(0)}
	bob.Do("PATCH", "/profile", map[string]any{"name": "BobMarker", "bio": "BobMarker sails."}, nil, http.StatusOK)
	r.Avatar = bob.uploadAvatar()
	var created struct{ ID rotunda.RoomID }
	m.Nth(0).SignIn(token.Claims{User: "backend", AssignHost: true}).Do("POST", "/rooms", map[string]any{
		"title": "Marker title", "description": "Marker description", "language": "en", "attendance": true, "host": map[string]string{"id": "ada", "name": "Ada"},
		"policy": map[string]string{"questions": "automatic"},
	}, &created, http.StatusCreated)
	r.ID, r.Path = created.ID, "/rooms/"+string(created.ID)
	r.Olga.Do("POST", "/operator/webhooks", map[string]any{"url": "https://hooks.invalid/", "events": []string{"unbanned"}}, nil, http.StatusCreated)
	bob.Do("PUT", "/following/hosts/ada", nil, nil, http.StatusOK)
	ada.FollowEvents(string(r.ID))
	bob.FollowEvents(string(r.ID))
	bob.ReceiveHere(string(r.ID), 1)
	bob.Do("POST", r.Path+"/requests", map[string]any{"note": "BobMarker asks."}, nil, http.StatusOK)
	ada.Do("POST", r.Path+"/requests/bob/approve", map[string]any{}, nil, http.StatusOK)
	ada.Do("POST", r.Path+"/recording", nil, nil, http.StatusOK)
	bob.Do("PUT", r.Path+"/recording/agreement", nil, nil, http.StatusOK)
	stop := ada.SayTone(string(r.ID), 440)
	ada.Do("DELETE", r.Path+"/participants/ada/mute", nil, nil, http.StatusOK)
	m.Await("some audio is recorded", func() bool {
		status, body := ada.Try("GET", r.Path+"/rewind.opus?recorded=true", nil, "")
		return status == http.StatusOK && len(body) > 4000
	})
	line := func(speaker, text string, delay int) map[string]any {
		return map[string]any{"lang": "en", "speaker": speaker, "text": text, "durationMs": 200, "delayMs": delay}
	}
	lines := []any{line("ada", "Marker one.", 600), line("ada", "Marker two.", 300), line("bob", "BobMarker speaks.", 0)}
	ada.Do("POST", r.Path+"/captions", map[string]any{"lines": lines}, nil, http.StatusNoContent)
	stop()
	r.askAndVote()
	m.Nth(0).SignIn(token.Claims{User: "cyd", Name: "Cyd"}).Do("POST", r.Path+"/reports", map[string]any{"reason": "Reported"}, nil, http.StatusCreated)
	r.Olga.Do("PUT", "/operator/bans/eve", map[string]any{"reason": "Spam"}, nil, http.StatusNoContent)
	ada.Do("POST", r.Path+"/end", nil, nil, http.StatusOK)
	ada.Do("PATCH", r.Path+"/recording", map[string]any{"access": "public"}, nil, http.StatusOK)
	m.Await("the transcript is served", func() bool { return len(r.Transcript().Lines) == len(lines) })
	return r
}

func (r UsedRoom) askAndVote() {
	var question struct{ ID string }
	r.Bob.Do("POST", r.Path+"/questions", map[string]any{"text": "BobMarker wonders."}, nil, http.StatusCreated)
	r.Ada.Do("POST", r.Path+"/questions", map[string]any{"text": "Marker question"}, &question, http.StatusCreated)
	r.Bob.Do("PUT", r.Path+"/questions/"+question.ID+"/vote", nil, nil, http.StatusOK)
	r.Ada.Do("POST", r.Path+"/questions/"+question.ID+"/answer", nil, nil, http.StatusOK)
	r.Ada.Do("POST", r.Path+"/polls", map[string]any{"text": "Marker poll", "options": []string{"Marker yes", "Marker no"}}, nil, http.StatusOK)
	r.Bob.Do("PUT", r.Path+"/polls/1/vote", map[string]any{"option": 1}, nil, http.StatusOK)
	r.Ada.Do("POST", r.Path+"/polls/1/close", nil, nil, http.StatusOK)
}

func (u *User) uploadAvatar() (path string) {
	var file bytes.Buffer
	noError(u.T(), png.Encode(&file, image.NewGray(image.Rect(0, 0, 64, 64))))
	q, err := http.NewRequest("PUT", u.Base+"/v1/profile/avatar", &file)
	noError(u.T(), err)
	q.Header.Set("Authorization", "Bearer "+u.Token())
	q.Header.Set("Content-Type", "image/png")
	res, err := u.HTTP.Do(q)
	noError(u.T(), err)
	defer res.Body.Close()
	var profile struct{ Avatar string }
	noError(u.T(), json.NewDecoder(res.Body).Decode(&profile))
	return strings.TrimPrefix(profile.Avatar, "/v1")
}

// Transcript reads the room's transcript at the last node. It is empty if the request fails.
func (r UsedRoom) Transcript() (got Transcript) {
	if status, body := r.Ada.AtNth(len(r.Mesh.Nodes())-1).Try("GET", r.Path+"/recording/transcript", nil, ""); status == http.StatusOK {
		noError(r.Mesh.T(), json.Unmarshal(body, &got))
	}
	return got
}

// Transcript is the transcript of a recording.
type Transcript struct {
	Lang      string
	Languages []string
	Lines     []struct {
		ID, Name, Text string
		From, Until    float64
	}
}
