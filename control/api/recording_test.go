package api

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// fakeRecordings is a fake Recordings that serves the same file for every room.
type fakeRecordings struct {
	file string // path of the file; empty if there is no recording
	off  bool
	ada  rotunda.SSRC

	began time.Time
	skips []RecordedSkip
	err   error
}

func (s *fakeRecordings) Allowed() bool { return !s.off }

func (s *fakeRecordings) Export(_ context.Context, _ *room.State, format AudioFormat) (RecordedFile, string, error) {
	switch {
	case s.err != nil:
		return RecordedFile{}, "", s.err
	case s.file == "":
		return RecordedFile{}, "", fs.ErrNotExist
	}
	f, err := os.Open(s.file)
	return RecordedFile{File: f, ETag: "abc", Complete: true}, "Ebbe & Flüt" + string(format), err
}

func (s *fakeRecordings) Index(context.Context, rotunda.RoomID) (RecordedIndex, error) {
	return RecordedIndex{Began: s.began, Skips: s.skips, Length: time.Minute, Size: 10, Turns: []RecordedTurn{
		{SSRC: s.ada, From: time.Second, Until: 2500 * time.Millisecond}, {SSRC: s.ada + 1, Until: time.Second},
	}}, nil
}

func (s *fakeRecordings) Channel(string) Recordings { return s }

func (s *fakeRecordings) Kept() time.Duration { return time.Hour }

// The host can record where recording is allowed, and each speaker decides whether to consent. After the room ends, users with access can
// download the whole file or ranges of it.
func TestRecording(t *testing.T) {
	store := &fakeRecordings{off: true}
	node := func(guests bool) *node {
		return newNode(t, "us-east-1", new(eventlog.Memory), func(c *Config) { c.Recordings, c.Guests = store, guests })
	}
	n := node(true)
	ada, bob := bearer(t, "ada", nil), bearer(t, "bob", nil)
	room := n.room(ada)
	if a := n.want(403, "POST", room+"/recording", ada, ""); a.slug() != "recording-off" {
		t.Errorf("with recording disabled: got %s, want recording-off", a.raw)
	}
	store.off = false
	n.want(403, "POST", room+"/recording", bob, "")
	agreed := func(a answered) []any { list, _ := at(a.body, "recording", "agreed").([]any); return list }
	if a := n.want(200, "POST", room+"/recording", ada, ""); at(a.body, "recording", "on") != true || len(agreed(a)) != 1 {
		t.Errorf("after starting: got %s, want recording on with 1 consent", a.raw)
	}
	if a := n.want(200, "PUT", room+"/recording/agreement", bob, ""); len(agreed(a)) != 2 {
		t.Errorf("after Bob consents: got %s, want 2 consents", a.raw)
	}
	audio := room + "/recording.opus"
	if a := n.want(409, "GET", audio, "", ""); a.slug() != "not-over" {
		t.Errorf("download while live: got %s, want not-over", a.raw)
	}
	gus := n.want(201, "POST", "/v1/guests", "", `{"name":"Gus"}`).body["token"].(string)
	n.want(409, "POST", room+"/recording/agreement", gus, "")
	n.want(200, "PUT", room+"/recording/agreement", gus, "")
	key := n.want(201, "POST", room+"/recording/agreement", gus, "").body["token"].(string)
	n.want(401, "POST", n.room(ada)+"/requests", key, `{}`) // the token is not valid for other rooms
	if a := n.want(200, "DELETE", room+"/recording/agreement", key, ""); len(agreed(a)) != 2 {
		t.Errorf("after Gus withdraws with his token: got %s, want 2 consents", a.raw)
	}
	n.want(200, "POST", room+"/end", ada, "")
	if a := n.want(200, "DELETE", room+"/recording/agreement", bob, ""); len(agreed(a)) != 1 {
		t.Errorf("after Bob withdraws in the ended room: got %s, want 1 consent", a.raw)
	}
	if a := n.want(404, "GET", audio, "", ""); a.slug() != "nothing-kept" {
		t.Errorf("download without a file: got %s, want nothing-kept", a.raw)
	}
	store.file = filepath.Join(t.TempDir(), "recording.opus")
	if err := os.WriteFile(store.file, []byte("0123456789"), 0o600); err != nil {
		t.Fatal(err)
	}
	whole := n.want(200, "GET", audio, "", "")
	if whole.raw != "0123456789" || whole.header.Get("Content-Length") != "10" || whole.header.Get("Content-Type") != "audio/ogg; codecs=opus" {
		t.Errorf("download = %q with headers %v, want the 10-byte Opus file", whole.raw, whole.header)
	}
	of, err := n.control.Get(t.Context(), rotunda.RoomID(strings.TrimPrefix(room, "/v1/rooms/")))
	if err != nil {
		t.Fatal(err)
	}
	store.ada = of.SSRC("ada")
	a := n.want(200, "GET", room+"/recording", "", "")
	if turns, _ := at(a.body, "turns").([]any); len(turns) != 1 || at(turns[0], "user") != "ada" || at(turns[0], "from") != 1. || at(turns[0], "until") != 2.5 {
		t.Errorf("got index %s, want one turn of ada from 1 to 2.5", a.raw)
	}
	if at(a.body, "duration") != 60. || at(a.body, "size") != 10. || at(a.body, "access") != "link" || at(a.body, "cut") != false || at(a.body, "expires") == nil {
		t.Errorf("got index %s, want duration 60, size 10, link access, no cut and an expiry", a.raw)
	}
	if a := n.want(200, "GET", room+"/recording.vtt", "", ""); !strings.HasPrefix(a.raw, "WEBVTT\n\n00:00:01.000 --> 00:00:02.500\n") || a.header.Get("Content-Type") != "text/vtt; charset=utf-8" {
		t.Errorf("unexpected WebVTT track or content type: %q", a.raw)
	}
	if got := track([]recordingTurn{{Name: "A <b> &\nB -->", From: 3723.5, Until: 3724}}); got != "WEBVTT\n\n01:02:03.500 --> 01:02:04.000\nA &lt;b&gt; &amp; B --&gt;\n" {
		t.Errorf("track with special characters = %q, want them escaped", got)
	}
	if a := n.want(200, "GET", room+"/recording.m4a", "", ""); a.raw != "0123456789" || a.header.Get("Content-Type") != "audio/mp4" {
		t.Errorf("MP4 download = %q with headers %v, want the file as audio/mp4", a.raw, a.header)
	}
	if a := n.want(206, "GET", audio, "", "", "Range", "bytes=2-4"); a.raw != "234" {
		t.Errorf("range 2-4 = %q, want 234", a.raw)
	}
	n.want(304, "GET", audio, "", "", "If-None-Match", whole.header.Get("ETag"))
	if a := n.want(200, "HEAD", audio, "", ""); a.raw != "" || a.header.Get("Content-Length") != "10" {
		t.Errorf("HEAD = %q with headers %v, want no body and Content-Length 10", a.raw, a.header)
	}
	n.want(403, "PATCH", room+"/recording", bob, `{"access":"public"}`)
	n.want(200, "PATCH", room+"/recording", ada, `{"access":"private"}`)
	n.want(404, "GET", audio, "", "")
	n.want(404, "GET", room+"/recording", bob, "")
	n.want(200, "GET", audio+"?token="+ada, "", "")
	n.want(200, "PATCH", room+"/recording", ada, `{"access":"link"}`)
	n.want(403, "DELETE", audio, bob, "")
	if a := n.want(200, "DELETE", audio, ada, ""); at(a.body, "recording") != nil {
		t.Errorf("after deletion: got %s, want no recording", a.raw)
	}
	n.want(404, "GET", audio, "", "")

	n = node(false)
	room = n.room(ada)
	n.want(200, "POST", room+"/recording", ada, "")
	n.want(200, "DELETE", room+"/participants/bob", ada, `{"ban":true}`)
	n.want(200, "POST", room+"/end", ada, "")
	audio = room + "/recording.opus"
	n.want(401, "GET", audio, "", "")
	n.want(200, "GET", audio, ada, "")
	n.want(200, "GET", audio+"?token="+ada, "", "")
	n.want(403, "GET", audio+"?token="+bob, "", "")
	n.want(401, "GET", audio+"?token=nonsense", "", "")
}

// Chapters default to the room's titles and links until the host sets others. A trimmed recording has only the chapters in its range.
func TestChapters(t *testing.T) {
	store := &fakeRecordings{file: filepath.Join(t.TempDir(), "recording.opus")}
	if err := os.WriteFile(store.file, []byte("sound"), 0o600); err != nil {
		t.Fatal(err)
	}
	n := newNode(t, "us-east-1", new(eventlog.Memory), func(c *Config) { c.Recordings, c.Guests = store, true })
	ada := bearer(t, "ada", nil)
	room := n.room(ada)
	n.want(200, "POST", room+"/recording", ada, "")
	for started := time.Now(); time.Since(started) < 2*time.Millisecond; { // chapters in the same millisecond are merged
		runtime.Gosched()
	}
	n.want(200, "PATCH", room, ada, `{"title":"Ebb"}`)
	n.want(200, "POST", room+"/end", ada, "")
	s, err := n.control.Get(t.Context(), rotunda.RoomID(strings.TrimPrefix(room, "/v1/rooms/")))
	if err != nil {
		t.Fatal(err)
	}
	chapters := func() (all string) {
		for _, c := range at(n.want(200, "GET", room+"/recording", "", "").body, "chapters").([]any) {
			all += fmt.Sprint(at(c, "from"), " ", at(c, "title"), "; ")
		}
		return all
	}
	store.began = s.StartedAt.Add(-time.Second)
	if got := chapters(); !strings.Contains(got, "Ebb; ") || strings.Count(got, ";") != 2 {
		t.Errorf("default chapters = %q, want one for each title", got)
	}
	store.began = s.StartedAt.Add(time.Minute)
	if got := chapters(); got != "0 Ebb; " {
		t.Errorf("chapters of a recording that starts later = %q, want only Ebb", got)
	}
	set := func(offset time.Duration) string { return store.began.Add(offset).Format(time.RFC3339Nano) }
	n.want(200, "PATCH", room+"/recording", ada, `{"chapters":[{"at":"`+set(20*time.Second)+`","title":"Questions"},{"at":"`+set(2*time.Minute)+`","title":"Too late"},{"at":"`+set(0)+`","title":"Welcome"}]}`)
	if got := chapters(); got != "0 Welcome; 20 Questions; " {
		t.Errorf("the host's chapters = %q, want Welcome and Questions", got)
	}
	n.want(200, "PATCH", room+"/recording", ada, `{"chapters":[]}`)
	if got := chapters(); got != "0 Ebb; " {
		t.Errorf("chapters after a reset = %q, want only Ebb", got)
	}
	n.want(422, "PATCH", room+"/recording", ada, `{"begins":"`+set(time.Minute)+`","ends":"`+set(0)+`"}`)
	n.want(200, "PATCH", room+"/recording", ada, `{"begins":"`+set(time.Second)+`"}`)
	if a := n.want(200, "GET", room+"/recording", "", ""); at(a.body, "cut") != true {
		t.Errorf("after trimming: got %s, want cut true", a.raw)
	}
	n.want(200, "PATCH", room+"/recording", ada, `{"whole":true}`)
	if a := n.want(200, "GET", room+"/recording", "", ""); at(a.body, "cut") != false {
		t.Errorf("after undoing the trim: got %s, want cut false", a.raw)
	}
}
