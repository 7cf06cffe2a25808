package node

import (
	"bytes"
	"compress/flate"
	"context"
	"encoding/json"
	"fmt"
	"image"
	"image/png"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/budget"
	"rotunda/control/eventlog"
	"rotunda/control/people"
	"rotunda/node/feature/push"
)

// usedRoom is an ended room in which every feature that stores data was used. Each text that a user wrote contains "Marker",
// and each of Bob's own texts contains "BobMarker".
type usedRoom struct {
	m              *testMesh
	ada, bob, olga *person
	id             rotunda.RoomID
	path, avatar   string
}

// storingFeatures lists what useEveryFeature covers. A feature that stores nothing has the value false.
var storingFeatures = map[string]bool{
	"operator": true, "webhooks": true, "push": true, "attendance": true, "transcripts": true, "recordings": true, "questions": true,
	"captions": false, "bots": false, "playback": false,
}

func useEveryFeature(t *testing.T, m *testMesh) usedRoom {
	for _, f := range Features() {
		if _, covered := storingFeatures[f.Name]; !covered {
			t.Fatalf("use the feature %s in useEveryFeature, and add it to storingFeatures", f.Name)
		}
	}
	last := len(m.nodes) - 1
	r := usedRoom{m: m, ada: m.signedIn(0, token.Claims{User: "ada", Name: "Ada"}), bob: m.signedIn(last, token.Claims{User: "bob", Name: "Bob"}), olga: m.operator()}
	ada, bob := r.ada, r.bob
	bob.do("PATCH", "/profile", map[string]any{"name": "BobMarker", "bio": "BobMarker sails."}, nil, http.StatusOK)
	r.avatar = bob.uploadAvatar()
	var created struct{ ID rotunda.RoomID }
	m.signedIn(0, token.Claims{User: "backend", AssignHost: true}).do("POST", "/rooms", map[string]any{
		"title": "Marker title", "description": "Marker description", "language": "en", "attendance": true, "host": map[string]string{"id": "ada", "name": "Ada"},
		"policy": map[string]string{"questions": "automatic"},
	}, &created, http.StatusCreated)
	r.id, r.path = created.ID, "/rooms/"+string(created.ID)
	r.olga.do("POST", "/operator/webhooks", map[string]any{"url": "https://hooks.invalid/", "events": []string{"unbanned"}}, nil, http.StatusCreated)
	bob.do("PUT", "/following/hosts/ada", nil, nil, http.StatusOK)
	ada.follow(string(r.id))
	bob.follow(string(r.id))
	bob.listenHere(string(r.id), 1)
	bob.do("POST", r.path+"/requests", map[string]any{"note": "BobMarker asks."}, nil, http.StatusOK)
	ada.do("POST", r.path+"/requests/bob/approve", map[string]any{}, nil, http.StatusOK)
	ada.do("POST", r.path+"/recording", nil, nil, http.StatusOK)
	bob.do("PUT", r.path+"/recording/agreement", nil, nil, http.StatusOK)
	stop := ada.sayTone(string(r.id), 440)
	ada.do("DELETE", r.path+"/participants/ada/mute", nil, nil, http.StatusOK)
	m.every(askAgain, "some audio is recorded", func() bool {
		status, body := ada.ask("GET", r.path+"/rewind.opus?recorded=true", nil, "")
		return status == http.StatusOK && len(body) > 4000
	})
	line := func(speaker, text string, delay int) map[string]any {
		return map[string]any{"lang": "en", "speaker": speaker, "text": text, "durationMs": 200, "delayMs": delay}
	}
	lines := []any{line("ada", "Marker one.", 600), line("ada", "Marker two.", 300), line("bob", "BobMarker speaks.", 0)}
	ada.do("POST", r.path+"/captions", map[string]any{"lines": lines}, nil, http.StatusNoContent)
	stop()
	r.askAndVote()
	m.signedIn(0, token.Claims{User: "cyd", Name: "Cyd"}).do("POST", r.path+"/reports", map[string]any{"reason": "Reported"}, nil, http.StatusCreated)
	r.olga.do("PUT", "/operator/bans/eve", map[string]any{"reason": "Spam"}, nil, http.StatusNoContent)
	ada.do("POST", r.path+"/end", nil, nil, http.StatusOK)
	ada.do("PATCH", r.path+"/recording", map[string]any{"access": "public"}, nil, http.StatusOK)
	m.every(askAgain, "the transcript is served", func() bool { return len(r.transcript().Lines) == len(lines) })
	return r
}

func (r usedRoom) askAndVote() {
	var question struct{ ID string }
	r.bob.do("POST", r.path+"/questions", map[string]any{"text": "BobMarker wonders."}, nil, http.StatusCreated)
	r.ada.do("POST", r.path+"/questions", map[string]any{"text": "Marker question"}, &question, http.StatusCreated)
	r.bob.do("PUT", r.path+"/questions/"+question.ID+"/vote", nil, nil, http.StatusOK)
	r.ada.do("POST", r.path+"/questions/"+question.ID+"/answer", nil, nil, http.StatusOK)
	r.ada.do("POST", r.path+"/polls", map[string]any{"text": "Marker poll", "options": []string{"Marker yes", "Marker no"}}, nil, http.StatusOK)
	r.bob.do("PUT", r.path+"/polls/1/vote", map[string]any{"option": 1}, nil, http.StatusOK)
	r.ada.do("POST", r.path+"/polls/1/close", nil, nil, http.StatusOK)
}

func (p *person) uploadAvatar() (path string) {
	var file bytes.Buffer
	must(p.m.t, png.Encode(&file, image.NewGray(image.Rect(0, 0, 64, 64))))
	q, err := http.NewRequest("PUT", p.url+"/v1/profile/avatar", &file)
	must(p.m.t, err)
	q.Header.Set("Authorization", "Bearer "+p.Token)
	q.Header.Set("Content-Type", "image/png")
	res, err := p.m.client.Do(q)
	must(p.m.t, err)
	defer res.Body.Close()
	var profile struct{ Avatar string }
	must(p.m.t, json.NewDecoder(res.Body).Decode(&profile))
	return strings.TrimPrefix(profile.Avatar, "/v1")
}

func (r usedRoom) transcript() (got testTranscript) {
	if status, body := r.ada.at(len(r.m.nodes)-1).ask("GET", r.path+"/recording/transcript", nil, ""); status == http.StatusOK {
		must(r.m.t, json.Unmarshal(body, &got))
	}
	return got
}

// withInflated returns b, followed by its content if it is deflated after a short header.
func withInflated(b []byte) []byte {
	for _, header := range []int{0, 1} {
		plain, _ := io.ReadAll(flate.NewReader(bytes.NewReader(b[min(header, len(b)):])))
		b = append(bytes.Clone(b), plain...)
	}
	return b
}

// stored returns everything in the log, by stream, and every file of every node, by path.
func (m *testMesh) stored() map[string][]byte {
	t, ctx, log := m.t, m.t.Context(), m.nodes[0].services.Load().log
	all := map[string][]byte{}
	add := func(place string, b []byte) { all[place] = append(all[place], withInflated(b)...) }
	streams, err := log.Rooms(ctx, "")
	must(t, err)
	for _, id := range append(streams, people.Chain, budget.Stream, push.KeyStream, "_archive") {
		at := eventlog.Position{}
		segments, err := log.Segments(ctx, id, 0)
		must(t, err)
		for _, s := range segments {
			for _, e := range s.Kept {
				add(string(id), e.Data)
			}
			at, err = s.End(id)
			must(t, err)
		}
		entries, _, err := log.Read(ctx, id, at, eventlog.ReadMax)
		must(t, err)
		for _, e := range entries {
			add(string(id), e.Data)
		}
		snapshots, err := log.Snapshots(ctx, id)
		must(t, err)
		for _, s := range snapshots {
			add(string(id), s.Data)
		}
		rows, err := log.Table(id).Scan(ctx, "", "", eventlog.ScanMax)
		must(t, err)
		for _, row := range rows {
			add(string(id)+"/"+row.Key, row.Value)
		}
	}
	_ = log.Watch(ctx, func(_ bool, heads []eventlog.Head) error {
		for _, h := range heads {
			add(string(h.Room), h.Summary)
		}
		return context.Canceled
	})
	for _, n := range m.nodes {
		must(t, filepath.WalkDir(n.cfg.Data, func(path string, d fs.DirEntry, err error) error {
			if b, readErr := os.ReadFile(path); err == nil && readErr == nil {
				add(path, b)
			}
			return nil
		}))
	}
	return all
}

// placesOf returns the places whose name or content contains text.
func (m *testMesh) placesOf(text string) (places []string) {
	for place, content := range m.stored() {
		if strings.Contains(place, text) || bytes.Contains(content, []byte(text)) {
			places = append(places, place)
		}
	}
	return places
}

// awaitOnly waits until text is stored only in places whose names contain one of the exceptions.
func (m *testMesh) awaitOnly(text string, exceptions ...string) {
	m.t.Helper()
	var others []string
	for range 30 {
		others = nil
	places:
		for _, place := range m.placesOf(text) {
			for _, exception := range exceptions {
				if strings.Contains(place, exception) {
					continue places
				}
			}
			others = append(others, place)
		}
		if len(others) == 0 {
			return
		}
		time.Sleep(5 * time.Second)
	}
	m.t.Errorf("%q is still stored in %q", text, others)
}

// After each deletion, no stored byte has the deleted text, apart from the exceptions in docs/operate/storage.md.
func TestDeletedDataLeavesAllStorage(t *testing.T) {
	virtual(t, func(t *testing.T) {
		m := startNodesWith(t, 3, allowRecording, Features()...)
		r := useEveryFeature(t, m)
		const attachment, report = "/attachment-", "_people/report/"
		m.awaitOnly("Marker two.", attachment)
		if copies := m.placesOf("Marker two."); len(copies) != 2 {
			t.Errorf("the finished transcript is in %q, want the disks of two nodes", copies)
		}

		lines := r.path + "/recording/transcript/"
		first := r.transcript()
		r.ada.do("PATCH", lines+first.Lines[0].ID, map[string]any{"text": "Marker corrected."}, nil, http.StatusOK)
		r.ada.at(1).do("DELETE", lines+first.Lines[1].ID, nil, nil, http.StatusOK)
		expect := func(want string) {
			t.Helper()
			if got := fmt.Sprint(r.transcript().texts()); got != want {
				t.Errorf("the transcript is %s, want %s", got, want)
			}
		}
		expect("[Ada: Marker corrected. BobMarker: BobMarker speaks.]")
		m.awaitOnly("Marker one.")
		m.awaitOnly("Marker two.")
		m.awaitOnly("Marker corrected.", attachment)
		expect("[Ada: Marker corrected. BobMarker: BobMarker speaks.]")

		r.bob.do("DELETE", "/profile", nil, nil, http.StatusNoContent)
		expect("[Ada: Marker corrected.]")
		for _, gone := range []string{"BobMarker sails.", "BobMarker speaks.", "BobMarker wonders.", strings.TrimPrefix(r.avatar, "/avatars/")} {
			m.awaitOnly(gone)
		}
		time.Sleep(10 * time.Minute) // until the history of push jobs is deleted
		m.awaitOnly("s/ada/bob")
		m.awaitOnly("BobMarker", string(r.id)) // a room keeps the names of its speakers

		r.ada.do("DELETE", r.path, nil, nil, http.StatusNoContent)
		m.awaitOnly("BobMarker")
		m.awaitOnly("Marker", report) // a report keeps the room's title
		m.awaitOnly("/recordings/" + string(r.id))
	})
}

// awaitEveryFeature returns a function that reads, at the first node, what each feature has stored about the room.
func (r usedRoom) awaitEveryFeature() (read func() map[string]string) {
	m, t := r.m, r.m.t
	r.bob = r.bob.at(0)
	m.every(askAgain, "the room is complete", func() bool {
		s, _ := m.nodes[0].services.Load().control.Room(r.id)
		head, err := m.nodes[0].services.Load().log.Table(r.id).Get(t.Context(), "transcript/head")
		return s.RecordingReady && !s.AttendancePending && err == nil && bytes.Contains(head[0].Value, []byte(`"clean":true`))
	})
	reads := map[string]*person{
		"/rooms": r.ada, r.path: r.ada, r.path + "/recording": r.ada, r.path + "/recording.opus": r.ada, r.path + "/recording/transcript": r.ada,
		r.path + "/attendance": r.ada, "/hosts/ada": r.ada, "/profile": r.bob, r.avatar: r.bob, "/following": r.bob, "/push/key": r.bob,
		r.path + "/questions.csv": r.ada, r.path + "/polls": r.ada,
		"/operator/reports?state=answered": r.olga, "/operator/bans": r.olga, "/reports": m.signedIn(0, token.Claims{User: "cyd"}),
	}
	var open struct{ Reports []struct{ ID string } }
	r.olga.do("GET", "/operator/reports", nil, &open, http.StatusOK)
	r.olga.do("POST", "/operator/reports/"+open.Reports[0].ID+"/ack", map[string]any{"answer": "Seen."}, nil, http.StatusOK)
	return func() map[string]string {
		all := map[string]string{}
		for path, p := range reads {
			m.every(askAgain, path+" is served", func() bool {
				status, body := p.ask("GET", path, nil, "")
				all[path] = string(body)
				return status == http.StatusOK
			})
		}
		var hooks struct{ Webhooks []struct{ ID, URL string } }
		var audit struct {
			Entries []struct{ Action, User string }
		}
		m.every(askAgain, "the webhook is listed", func() bool {
			r.olga.do("GET", "/operator/webhooks", nil, &hooks, http.StatusOK)
			return len(hooks.Webhooks) > 0
		})
		r.olga.do("GET", "/operator/audit?user=eve", nil, &audit, http.StatusOK)
		all["webhooks and audit"] = fmt.Sprint(hooks, audit)
		return all
	}
}
