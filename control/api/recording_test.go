package api

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// shelf is a fake Recordings that serves the same file for every room.
type shelf struct {
	file string // "": none
	off  bool
	ada  rotunda.SSRC

	began time.Time
	skips []RecordedSkip
	err   error
}

func (s *shelf) Allowed() bool { return !s.off }

func (s *shelf) Export(_ context.Context, _ *room.State, format AudioFormat) (RecordedFile, string, error) {
	switch {
	case s.err != nil:
		return RecordedFile{}, "", s.err
	case s.file == "":
		return RecordedFile{}, "", fs.ErrNotExist
	}
	f, err := os.Open(s.file)
	return RecordedFile{File: f, ETag: "abc", Complete: true}, "Ebbe & Flüt" + string(format), err
}

func (s *shelf) Index(context.Context, rotunda.RoomID) (RecordedIndex, error) {
	return RecordedIndex{Began: s.began, Skips: s.skips, Length: time.Minute, Size: 10, Turns: []RecordedTurn{
		{SSRC: s.ada, From: time.Second, Until: 2500 * time.Millisecond}, {SSRC: s.ada + 1, Until: time.Second},
	}}, nil
}

func (s *shelf) Kept() time.Duration { return time.Hour }

// The host can record where recording is allowed, and each speaker decides whether to consent. After the room ends, users with access can
// download the whole file or ranges of it.
func TestRecording(t *testing.T) {
	has := &shelf{off: true}
	node := func(guests bool) *node {
		return newNode(t, "us-east-1", new(eventlog.Memory), func(c *Config) { c.Recordings, c.Guests = has, guests })
	}
	n := node(true)
	ada, bob := bearer(t, "ada", nil), bearer(t, "bob", nil)
	room := n.room(ada)
	if a := n.want(403, "POST", room+"/recording", ada, ""); a.slug() != "recording-off" {
		t.Errorf("where nothing is recorded: %s", a.raw)
	}
	has.off = false
	n.want(403, "POST", room+"/recording", bob, "")
	agreed := func(a answered) []any { list, _ := at(a.body, "recording", "agreed").([]any); return list }
	if a := n.want(200, "POST", room+"/recording", ada, ""); at(a.body, "recording", "on") != true || len(agreed(a)) != 1 {
		t.Errorf("begun: %s", a.raw)
	}
	if a := n.want(200, "PUT", room+"/recording/agreement", bob, ""); len(agreed(a)) != 2 {
		t.Errorf("Bob agrees: %s", a.raw)
	}
	sound := room + "/recording.opus"
	if a := n.want(409, "GET", sound, "", ""); a.slug() != "not-over" {
		t.Errorf("while it is live: %s", a.raw)
	}
	gus := n.want(201, "POST", "/v1/guests", "", `{"name":"Gus"}`).body["token"].(string)
	n.want(409, "POST", room+"/recording/agreement", gus, "")
	n.want(200, "PUT", room+"/recording/agreement", gus, "")
	key := n.want(201, "POST", room+"/recording/agreement", gus, "").body["token"].(string)
	n.want(401, "POST", n.room(ada)+"/requests", key, `{}`) // the token is not valid for other rooms
	if a := n.want(200, "DELETE", room+"/recording/agreement", key, ""); len(agreed(a)) != 2 {
		t.Errorf("Gus takes it back with the key: %s", a.raw)
	}
	n.want(200, "POST", room+"/end", ada, "")
	if a := n.want(200, "DELETE", room+"/recording/agreement", bob, ""); len(agreed(a)) != 1 {
		t.Errorf("Bob takes it back after the end: %s", a.raw)
	}
	if a := n.want(404, "GET", sound, "", ""); a.slug() != "nothing-kept" {
		t.Errorf("nothing is there: %s", a.raw)
	}
	has.file = filepath.Join(t.TempDir(), "recording.opus")
	if err := os.WriteFile(has.file, []byte("0123456789"), 0o600); err != nil {
		t.Fatal(err)
	}
	whole := n.want(200, "GET", sound, "", "")
	if whole.raw != "0123456789" || whole.header.Get("Content-Length") != "10" || whole.header.Get("Content-Type") != "audio/ogg; codecs=opus" {
		t.Errorf("%q, %v", whole.raw, whole.header)
	}
	of, err := n.control.Get(t.Context(), rotunda.RoomID(strings.TrimPrefix(room, "/v1/rooms/")))
	if err != nil {
		t.Fatal(err)
	}
	has.ada = of.SSRC("ada")
	a := n.want(200, "GET", room+"/recording", "", "")
	if turns, _ := at(a.body, "turns").([]any); len(turns) != 1 || at(turns[0], "user") != "ada" || at(turns[0], "from") != 1. || at(turns[0], "until") != 2.5 {
		t.Errorf("turns: %s", a.raw)
	}
	if at(a.body, "duration") != 60. || at(a.body, "size") != 10. || at(a.body, "access") != "link" || at(a.body, "cut") != false || at(a.body, "expires") == nil {
		t.Errorf("what is in it: %s", a.raw)
	}
	if a := n.want(200, "GET", room+"/recording.vtt", "", ""); !strings.HasPrefix(a.raw, "WEBVTT\n\n00:00:01.000 --> 00:00:02.500\n") || a.header.Get("Content-Type") != "text/vtt; charset=utf-8" {
		t.Errorf("chapters: %q", a.raw)
	}
	if got := track([]recordingTurn{{Name: "A <b> &\nB -->", From: 3723.5, Until: 3724}}); got != "WEBVTT\n\n01:02:03.500 --> 01:02:04.000\nA &lt;b&gt; &amp; B --&gt;\n" {
		t.Errorf("a name with signs: %q", got)
	}
	if a := n.want(200, "GET", room+"/recording.m4a", "", ""); a.raw != "0123456789" || a.header.Get("Content-Type") != "audio/mp4" {
		t.Errorf("in MP4: %q, %v", a.raw, a.header)
	}
	if a := n.want(206, "GET", sound, "", "", "Range", "bytes=2-4"); a.raw != "234" {
		t.Errorf("a part: %q", a.raw)
	}
	n.want(304, "GET", sound, "", "", "If-None-Match", whole.header.Get("ETag"))
	if a := n.want(200, "HEAD", sound, "", ""); a.raw != "" || a.header.Get("Content-Length") != "10" {
		t.Errorf("HEAD: %q, %v", a.raw, a.header)
	}
	n.want(403, "PATCH", room+"/recording", bob, `{"access":"public"}`)
	n.want(200, "PATCH", room+"/recording", ada, `{"access":"private"}`)
	n.want(404, "GET", sound, "", "")
	n.want(404, "GET", room+"/recording", bob, "")
	n.want(200, "GET", sound+"?token="+ada, "", "")
	n.want(200, "PATCH", room+"/recording", ada, `{"access":"link"}`)
	n.want(403, "DELETE", sound, bob, "")
	if a := n.want(200, "DELETE", sound, ada, ""); at(a.body, "recording") != nil {
		t.Errorf("deleted: %s", a.raw)
	}
	n.want(404, "GET", sound, "", "")

	n = node(false)
	room = n.room(ada)
	n.want(200, "POST", room+"/recording", ada, "")
	n.want(200, "DELETE", room+"/participants/bob", ada, `{"ban":true}`)
	n.want(200, "POST", room+"/end", ada, "")
	sound = room + "/recording.opus"
	n.want(401, "GET", sound, "", "")
	n.want(200, "GET", sound, ada, "")
	n.want(200, "GET", sound+"?token="+ada, "", "")
	n.want(403, "GET", sound+"?token="+bob, "", "")
	n.want(401, "GET", sound+"?token=nonsense", "", "")
}

// Chapters default to the room's titles and links until the host sets others. A trimmed recording has only the chapters in its range.
func TestChapters(t *testing.T) {
	has := &shelf{file: filepath.Join(t.TempDir(), "recording.opus")}
	if err := os.WriteFile(has.file, []byte("sound"), 0o600); err != nil {
		t.Fatal(err)
	}
	n := newNode(t, "us-east-1", new(eventlog.Memory), func(c *Config) { c.Recordings, c.Guests = has, true })
	ada := bearer(t, "ada", nil)
	room := n.room(ada)
	n.want(200, "POST", room+"/recording", ada, "")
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
	has.began = s.StartedAt.Add(-time.Second)
	if got := chapters(); !strings.Contains(got, "Ebb; ") || strings.Count(got, ";") != 2 {
		t.Errorf("by themselves: %q", got)
	}
	has.began = s.StartedAt.Add(time.Minute)
	if got := chapters(); got != "0 Ebb; " {
		t.Errorf("of what begins later: %q", got)
	}
	set := func(offset time.Duration) string { return has.began.Add(offset).Format(time.RFC3339Nano) }
	n.want(200, "PATCH", room+"/recording", ada, `{"chapters":[{"at":"`+set(20*time.Second)+`","title":"Questions"},{"at":"`+set(2*time.Minute)+`","title":"Too late"},{"at":"`+set(0)+`","title":"Welcome"}]}`)
	if got := chapters(); got != "0 Welcome; 20 Questions; " {
		t.Errorf("by the host: %q", got)
	}
	n.want(200, "PATCH", room+"/recording", ada, `{"chapters":[]}`)
	if got := chapters(); got != "0 Ebb; " {
		t.Errorf("by themselves again: %q", got)
	}
	n.want(422, "PATCH", room+"/recording", ada, `{"begins":"`+set(time.Minute)+`","ends":"`+set(0)+`"}`)
	n.want(200, "PATCH", room+"/recording", ada, `{"begins":"`+set(time.Second)+`"}`)
	if a := n.want(200, "GET", room+"/recording", "", ""); at(a.body, "cut") != true {
		t.Errorf("trimmed: %s", a.raw)
	}
	n.want(200, "PATCH", room+"/recording", ada, `{"whole":true}`)
	if a := n.want(200, "GET", room+"/recording", "", ""); at(a.body, "cut") != false {
		t.Errorf("whole again: %s", a.raw)
	}
}
