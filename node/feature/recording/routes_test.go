package recording

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/api/apitest"
	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/node/feature/featuretest"
	"rotunda/node/feature/recording/store"
)

// fakeRecordings implements files. It serves the same file for every room.
type fakeRecordings struct {
	file string // path of the file; empty if there is no recording
	ada  rotunda.SSRC

	began time.Time
	skips []store.Skip
	err   error
}

func (s *fakeRecordings) Export(_ context.Context, _ *room.State, _ string, format AudioFormat) (RecordedFile, string, error) {
	switch {
	case s.err != nil:
		return RecordedFile{}, "", s.err
	case s.file == "":
		return RecordedFile{}, "", store.ErrNone
	}
	f, err := os.Open(s.file)
	return RecordedFile{File: f, ETag: "abc", Complete: true}, "Ebbe & Flüt" + string(format), err
}

func (s *fakeRecordings) HasMP3(context.Context, *room.State, string) bool { return false }

func (s *fakeRecordings) Index(context.Context, rotunda.RoomID, string) (RecordedIndex, error) {
	return RecordedIndex{Began: s.began, Skips: s.skips, Length: time.Minute, Turns: []store.Turn{
		{SSRC: s.ada, From: time.Second, Until: 2500 * time.Millisecond}, {SSRC: s.ada + 1, Until: time.Second},
	}}, nil
}

func (s *fakeRecordings) Speakers(context.Context, rotunda.RoomID) (map[rotunda.SSRC]string, error) {
	return map[rotunda.SSRC]string{s.ada: ""}, s.err
}

func (s *fakeRecordings) Track(ctx context.Context, state *room.State, _ rotunda.UserID) (RecordedFile, string, error) {
	return s.Export(ctx, state, "", FormatOpus)
}

// serve adds the routes of recordings to an API.
func (s *fakeRecordings) serve(c *api.Config, allowed bool) {
	a := &routes{files: s, offer: api.RecordingOffer{Allowed: allowed, Keep: room.Retention{Period: time.Hour}}}
	c.Extensions = append(c.Extensions, a.extension())
}

// The host can record where recording is allowed, and each speaker decides whether to consent. After the room ends, users with access can
// download the whole file or ranges of it.
func TestRecording(t *testing.T) {
	store := &fakeRecordings{}
	node := func(guests bool) *featuretest.Node {
		return featuretest.NewNode(t, "us-east-1", new(eventlog.Memory), func(c *api.Config) { store.serve(c, true); c.Guests = guests })
	}
	n := node(true)
	ada, bob := apitest.Bearer(t, "ada", nil), apitest.Bearer(t, "bob", nil)
	room := n.Room(ada)
	off := featuretest.NewNode(t, "n2", new(eventlog.Memory), func(c *api.Config) { store.serve(c, false) })
	if a := off.Want(403, "POST", off.Room(ada)+"/recording", ada, ""); a.Problem() != "recording-off" {
		t.Errorf("with recording disabled: got %s, want recording-off", a.Raw)
	}
	n.Want(403, "POST", room+"/recording", bob, "")
	agreed := func(a apitest.Response) []any {
		list, _ := apitest.At(a.Body, "recording", "agreed").([]any)
		return list
	}
	if a := n.Want(200, "POST", room+"/recording", ada, ""); apitest.At(a.Body, "recording", "on") != true || len(agreed(a)) != 1 {
		t.Errorf("after starting: got %s, want recording on with 1 consent", a.Raw)
	}
	if a := n.Want(200, "PUT", room+"/recording/agreement", bob, ""); len(agreed(a)) != 2 {
		t.Errorf("after Bob consents: got %s, want 2 consents", a.Raw)
	}
	audio := room + "/recording.opus"
	if a := n.Want(409, "GET", audio, "", ""); a.Problem() != "not-over" {
		t.Errorf("download while live: got %s, want not-over", a.Raw)
	}
	gus := n.Want(201, "POST", "/v1/guests", "", `{"name":"Gus"}`).Body["token"].(string)
	n.Want(409, "POST", room+"/recording/agreement", gus, "")
	n.Want(200, "PUT", room+"/recording/agreement", gus, "")
	key := n.Want(201, "POST", room+"/recording/agreement", gus, "").Body["token"].(string)
	n.Want(401, "POST", n.Room(ada)+"/requests", key, `{}`) // the token is not valid for other rooms
	if a := n.Want(200, "DELETE", room+"/recording/agreement", key, ""); len(agreed(a)) != 2 {
		t.Errorf("after Gus withdraws with his token: got %s, want 2 consents", a.Raw)
	}
	n.Want(200, "POST", room+"/end", ada, "")
	if a := n.Want(200, "DELETE", room+"/recording/agreement", bob, ""); len(agreed(a)) != 1 {
		t.Errorf("after Bob withdraws in the ended room: got %s, want 1 consent", a.Raw)
	}
	if a := n.Want(404, "GET", audio, "", ""); !strings.Contains(a.Raw, "private") {
		t.Errorf("download before the owner has shared the recording: got %s, want that it is private", a.Raw)
	}
	n.Want(200, "PATCH", room+"/recording", ada, `{"access":"link"}`)
	if a := n.Want(404, "GET", audio, "", ""); a.Problem() != "nothing-kept" {
		t.Errorf("download without a file: got %s, want nothing-kept", a.Raw)
	}
	store.file = filepath.Join(t.TempDir(), "recording.opus")
	if err := os.WriteFile(store.file, []byte("0123456789"), 0o600); err != nil {
		t.Fatal(err)
	}
	whole := n.Want(200, "GET", audio, "", "")
	if whole.Raw != "0123456789" || whole.Header.Get("Content-Length") != "10" || whole.Header.Get("Content-Type") != "audio/ogg; codecs=opus" {
		t.Errorf("download = %q with headers %v, want the 10-byte Opus file", whole.Raw, whole.Header)
	}
	of, err := n.Control.Get(t.Context(), rotunda.RoomID(strings.TrimPrefix(room, "/v1/rooms/")))
	if err != nil {
		t.Fatal(err)
	}
	store.ada = of.SSRC("ada")
	a := n.Want(200, "GET", room+"/recording", "", "")
	if turns, _ := apitest.At(a.Body, "turns").([]any); len(turns) != 1 || apitest.At(turns[0], "user") != "ada" || apitest.At(turns[0], "from") != 1. || apitest.At(turns[0], "until") != 2.5 {
		t.Errorf("got index %s, want one turn of ada from 1 to 2.5", a.Raw)
	}
	if apitest.At(a.Body, "duration") != 60. || apitest.At(a.Body, "size") != 10. || apitest.At(a.Body, "access") != "link" || apitest.At(a.Body, "cut") != false || apitest.At(a.Body, "expires") == nil {
		t.Errorf("got index %s, want duration 60, size 10, link access, no cut and an expiry", a.Raw)
	}
	if a := n.Want(200, "GET", room+"/recording.vtt", "", ""); !strings.HasPrefix(a.Raw, "WEBVTT\n\n00:00:01.000 --> 00:00:02.500\n") || a.Header.Get("Content-Type") != "text/vtt; charset=utf-8" {
		t.Errorf("unexpected WebVTT track or content type: %q", a.Raw)
	}
	if got := track([]recordingTurn{{Name: "A <b> &\nB -->", From: 3723.5, Until: 3724}}); got != "WEBVTT\n\n01:02:03.500 --> 01:02:04.000\nA &lt;b&gt; &amp; B --&gt;\n" {
		t.Errorf("track with special characters = %q, want them escaped", got)
	}
	if a := n.Want(200, "GET", room+"/recording.m4a", "", ""); a.Raw != "0123456789" || a.Header.Get("Content-Type") != "audio/mp4" {
		t.Errorf("MP4 download = %q with headers %v, want the file as audio/mp4", a.Raw, a.Header)
	}
	if a := n.Want(206, "GET", audio, "", "", "Range", "bytes=2-4"); a.Raw != "234" {
		t.Errorf("range 2-4 = %q, want 234", a.Raw)
	}
	// A download resumes only within the same bytes. A date cannot identify them.
	for validator, status := range map[string]int{whole.Header.Get("ETag"): 206, `"another-version"`: 200, "Fri, 01 Jan 2100 00:00:00 GMT": 200} {
		if a := n.Want(status, "GET", audio, "", "", "Range", "bytes=2-", "If-Range", validator); a.Header.Get("Last-Modified") != "" {
			t.Errorf("got the headers %v, want no Last-Modified", a.Header)
		}
	}
	n.Want(304, "GET", audio, "", "", "If-None-Match", whole.Header.Get("ETag"))
	if a := n.Want(200, "HEAD", audio, "", ""); a.Raw != "" || a.Header.Get("Content-Length") != "10" {
		t.Errorf("HEAD = %q with headers %v, want no body and Content-Length 10", a.Raw, a.Header)
	}
	n.Want(403, "PATCH", room+"/recording", bob, `{"access":"public"}`)
	n.Want(200, "PATCH", room+"/recording", ada, `{"access":"private"}`)
	n.Want(404, "GET", audio, "", "")
	n.Want(404, "GET", room+"/recording", bob, "")
	n.Want(200, "GET", audio+"?token="+ada, "", "")
	n.Want(200, "PATCH", room+"/recording", ada, `{"access":"link"}`)
	n.Want(403, "DELETE", audio, bob, "")
	if a := n.Want(200, "DELETE", audio, ada, ""); apitest.At(a.Body, "recording") != nil {
		t.Errorf("after deletion: got %s, want no recording", a.Raw)
	}
	n.Want(404, "GET", audio, "", "")

	n = node(false)
	room = n.Room(ada)
	n.Want(200, "POST", room+"/recording", ada, "")
	n.Want(200, "DELETE", room+"/participants/bob", ada, `{"ban":true}`)
	n.Want(200, "POST", room+"/end", ada, "")
	audio = room + "/recording.opus"
	n.Want(401, "GET", audio, "", "")
	n.Want(200, "GET", audio, ada, "")
	n.Want(200, "GET", audio+"?token="+ada, "", "")
	n.Want(403, "GET", audio+"?token="+bob, "", "")
	n.Want(401, "GET", audio+"?token=nonsense", "", "")
}

// Chapters default to the room's titles and links until the host sets others. A trimmed recording has only the chapters in its range.
func TestChapters(t *testing.T) {
	store := &fakeRecordings{file: filepath.Join(t.TempDir(), "recording.opus")}
	if err := os.WriteFile(store.file, []byte("sound"), 0o600); err != nil {
		t.Fatal(err)
	}
	n := featuretest.NewNode(t, "us-east-1", new(eventlog.Memory), func(c *api.Config) { store.serve(c, true) })
	ada := apitest.Bearer(t, "ada", nil)
	room := n.Room(ada)
	n.Want(200, "POST", room+"/recording", ada, "")
	for started := time.Now(); time.Since(started) < 2*time.Millisecond; { // chapters in the same millisecond are merged
		runtime.Gosched()
	}
	n.Want(200, "PATCH", room, ada, `{"title":"Ebb"}`)
	n.Want(200, "PATCH", room+"/recording", ada, `{"access":"link"}`)
	n.Want(200, "POST", room+"/end", ada, "")
	s, err := n.Control.Get(t.Context(), rotunda.RoomID(strings.TrimPrefix(room, "/v1/rooms/")))
	if err != nil {
		t.Fatal(err)
	}
	chapters := func() (all string) {
		for _, c := range apitest.At(n.Want(200, "GET", room+"/recording", "", "").Body, "chapters").([]any) {
			all += fmt.Sprint(apitest.At(c, "from"), " ", apitest.At(c, "title"), "; ")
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
	n.Want(200, "PATCH", room+"/recording", ada, `{"chapters":[{"at":"`+set(20*time.Second)+`","title":"Questions"},{"at":"`+set(2*time.Minute)+`","title":"Too late"},{"at":"`+set(0)+`","title":"Welcome"}]}`)
	if got := chapters(); got != "0 Welcome; 20 Questions; " {
		t.Errorf("the host's chapters = %q, want Welcome and Questions", got)
	}
	n.Want(200, "PATCH", room+"/recording", ada, `{"chapters":[]}`)
	if got := chapters(); got != "0 Ebb; " {
		t.Errorf("chapters after a reset = %q, want only Ebb", got)
	}
	n.Want(422, "PATCH", room+"/recording", ada, `{"begins":"`+set(time.Minute)+`","ends":"`+set(0)+`"}`)
	n.Want(200, "PATCH", room+"/recording", ada, `{"begins":"`+set(time.Second)+`"}`)
	if a := n.Want(200, "GET", room+"/recording", "", ""); apitest.At(a.Body, "cut") != true {
		t.Errorf("after trimming: got %s, want cut true", a.Raw)
	}
	n.Want(200, "PATCH", room+"/recording", ada, `{"whole":true}`)
	if a := n.Want(200, "GET", room+"/recording", "", ""); apitest.At(a.Body, "cut") != false {
		t.Errorf("after undoing the trim: got %s, want cut false", a.Raw)
	}
}

// A back end records the room that it manages. The recording belongs to the host, and starts without anyone's consent.
func TestManagerRecords(t *testing.T) {
	n := featuretest.NewNode(t, "n1", new(eventlog.Memory), func(c *api.Config) { new(fakeRecordings).serve(c, true) })
	path := n.Room(apitest.Bearer(t, "grace", nil))
	n.Want(200, "POST", path+"/recording", apitest.Manager(t, path), "")
	a := n.Want(200, "PATCH", path+"/recording", apitest.Manager(t, path), `{"access":"private"}`)
	if got := fmt.Sprintln(apitest.At(a.Body, "recording", "owner"), apitest.At(a.Body, "recording", "agreed")); got != "grace []\n" {
		t.Errorf("got %s, want a recording of grace without consents", a.Raw)
	}
}
