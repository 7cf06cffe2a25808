package recording

import (
	"context"
	"encoding/xml"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/api/apitest"
	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/internal/timing"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/env"
	"rotunda/node/feature"
	"rotunda/node/feature/featuretest"
	"rotunda/node/feature/recording/segment"
	"rotunda/node/feature/recording/store"
)

var began = time.Date(2026, 3, 4, 5, 6, 7, 0, time.UTC)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// station serves feeds and downloads from a real store and log.
type station struct {
	*testing.T
	node   *featuretest.Node
	dir    string // of the store
	store  *store.Store
	routes *routes
}

// tableLog gives a feature the tables of an in-memory log.
type tableLog struct {
	env.Log
	memory *eventlog.Memory
}

func (l tableLog) Table(id rotunda.RoomID) eventlog.Table { return l.memory.Table(id) }

func newStation(t *testing.T) *station {
	st, log := &station{T: t, dir: t.TempDir()}, new(eventlog.Memory)
	h := &feature.Host{Log: tableLog{memory: log}, Logger: slog.New(slog.DiscardHandler)}
	h.Config.Tokens.Guests = true
	st.store = st.open()
	st.routes = &routes{files: library{st.store}, feeds: newFeeds(h, st.store), plays: newPlayCounter(h)}
	st.routes.offer = api.RecordingOffer{Allowed: true, Keep: room.Retention{Period: time.Hour}}
	st.node = featuretest.NewNode(t, "a", log, func(c *api.Config) {
		c.Limits.Rooms, c.Limits.UserCommands = api.Rate{PerSecond: 1000, Burst: 1000}, api.Rate{PerSecond: 1000, Burst: 1000}
		c.Extensions = append(c.Extensions, st.routes.extension())
	})
	h.Control, h.People = st.node.Control, st.node.People
	return st
}

func (st *station) open() *store.Store {
	s, err := store.New(store.Config{Node: "a", Dir: st.dir, Max: 1 << 40, Codecs: opus.Codecs(), Logger: slog.New(slog.DiscardHandler), Room: st.room})
	must(st.T, err)
	return s
}

// stop makes a store write its buffered packets and cancel its builds.
func (st *station) stop(s *store.Store) {
	ctx, cancel := context.WithCancel(st.Context())
	cancel()
	must(st.T, s.Run(ctx))
}

// cached returns the paths of the files that the store has built.
func (st *station) cached() []string {
	paths, err := filepath.Glob(filepath.Join(st.dir, "*", "recording-*"))
	must(st.T, err)
	return paths
}

func (st *station) room(ctx context.Context, id rotunda.RoomID) (store.Room, error) {
	s, err := st.node.Control.Get(ctx, id)
	if err != nil {
		return store.Room{}, err
	}
	return store.Room{Speakers: map[rotunda.SSRC]bool{1: true}, Ended: true, Owner: s.Recording.Owner, TrimStart: s.Recording.Edit.Begins}, nil
}

// publish publishes a room without audio whose length is known to the log, as release 0.6.0 left it.
func (st *station) publish(host rotunda.UserID, length time.Duration) rotunda.RoomID {
	token := apitest.Bearer(st.T, host, nil)
	path := st.node.Room(token)
	st.node.Want(200, "POST", path+"/recording", token, "")
	st.node.Want(200, "POST", path+"/end", token, "")
	st.node.Want(200, "PATCH", path+"/recording", token, `{"access":"public"}`)
	st.do(roomID(path), room.Actor{System: true}, room.MarkRecordingReady{Duration: room.Seconds(length / time.Second), Seq: 100})
	return roomID(path)
}

func (st *station) do(id rotunda.RoomID, by room.Actor, cmd room.Command) {
	_, err := st.node.Control.Do(st.Context(), id, by, cmd)
	must(st.T, err)
}

// record stores the same audio in each room. The rooms share its files.
func (st *station) record(length time.Duration, rooms ...rotunda.RoomID) {
	enc, err := opus.NewEncoder(opus.EncoderConfig{})
	must(st.T, err)
	tone, samples, payload := pcm.Tone{Hertz: 450, Amplitude: .3}, make([]float32, rotunda.FrameTicks), make([]byte, opus.PacketMax)
	tone.Fill(samples)
	size, err := enc.Encode(samples, payload)
	must(st.T, err)
	const perSegment = 1500 // fits in a recorder's buffer
	for first, frames := 0, int(length/rotunda.FrameDuration); first < frames; first += perSegment {
		writer := st.open()
		for n := first; n < min(first+perSegment, frames); n++ {
			at := began.Add(time.Duration(n) * rotunda.FrameDuration)
			writer.Recorder(rooms[0]).Add(at, segment.Track{SSRC: 1, Epoch: 1}, &segment.Packet{
				Seq: rotunda.Seq(n + 1), Timestamp: uint32(n * rotunda.FrameTicks), Origin: at.UnixMicro(), Level: 14, Payload: payload[:size],
			})
		}
		st.stop(writer)
	}
	speakerDir := func(id rotunda.RoomID) string { return filepath.Join(st.dir, string(id), "1") }
	written, err := os.ReadDir(speakerDir(rooms[0]))
	must(st.T, err)
	for _, id := range rooms[1:] {
		must(st.T, os.MkdirAll(speakerDir(id), fs.ModePerm))
		for _, f := range written {
			must(st.T, os.Link(filepath.Join(speakerDir(rooms[0]), f.Name()), filepath.Join(speakerDir(id), f.Name())))
		}
	}
}

func (st *station) request(ctx context.Context, method, path string, header ...string) *httptest.ResponseRecorder {
	r, w := httptest.NewRequestWithContext(ctx, method, path, nil), httptest.NewRecorder()
	for pair := range slices.Chunk(header, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	st.node.API.Handler().ServeHTTP(w, r)
	return w
}

func (st *station) get(path string) *httptest.ResponseRecorder {
	st.Helper()
	w := st.request(st.Context(), "GET", path)
	if w.Code != http.StatusOK {
		st.Fatalf("GET %s = %d: %s", path, w.Code, w.Body)
	}
	return w
}

type feedItem struct {
	Seconds int `xml:"duration"`
	File    struct {
		URL  string `xml:"url,attr"`
		Size int    `xml:"length,attr"`
	} `xml:"enclosure"`
}

// feed returns a host's episodes, once the room directory has all edits of the given rooms.
func (st *station) feed(host rotunda.UserID, rooms ...rotunda.RoomID) []feedItem {
	for _, id := range rooms {
		s, err := st.node.Control.Sync(st.Context(), id)
		must(st.T, err)
		for listed, _ := st.node.Control.Directory.Room(id); listed.Seq < s.Seq; listed, _ = st.node.Control.Directory.Room(id) {
			time.Sleep(time.Millisecond)
		}
	}
	st.routes.feeds.cache.Purge()
	var feed struct {
		Items []feedItem `xml:"channel>item"`
	}
	must(st.T, xml.Unmarshal(st.get("/feeds/"+string(host)+".xml").Body.Bytes(), &feed))
	return feed.Items
}

func TestFeedListsEveryEpisode(t *testing.T) {
	st := newStation(t)
	var episodes []rotunda.RoomID
	for range recentEpisodes + 30 {
		episodes = append(episodes, st.publish("ada", time.Second))
	}
	for range 2 { // the second time, the oldest come from the cache
		if n := len(st.feed("ada", episodes...)); n != len(episodes) {
			t.Fatalf("the feed has %d episodes, want %d", n, len(episodes))
		}
	}
	st.do(episodes[0], room.Actor{User: "ada"}, room.EditRecording{Title: new("The pilot")})
	st.do(episodes[1], room.Actor{User: "ada"}, room.EditRecording{Access: new(room.AccessPrivate)})
	if n := len(st.feed("ada", episodes[:2]...)); n != len(episodes)-1 || !strings.Contains(st.get("/feeds/ada.xml").Body.String(), "The pilot") {
		t.Errorf("after two edits of old episodes, the feed has %d episodes, want %d with the new title", n, len(episodes)-1)
	}
}

func TestFeedOmitsADeletedName(t *testing.T) {
	st := newStation(t)
	episode := st.publish("ada", time.Second)
	named := func() bool {
		return len(st.feed("ada", episode)) != 1 || strings.Contains(st.get("/feeds/ada.xml").Body.String(), "ADA")
	}
	before := named()
	must(t, st.node.People.Forget(t.Context(), "olga", "ada"))
	if after := named(); !before || after {
		t.Errorf("the feed names its host: %t before the deletion and %t after it", before, after)
	}
}

// With 100 episodes of an hour and an empty cache, a feed lists them all at once. Requests for all of them do not delay another host.
func TestHundredEpisodesDelayNobody(t *testing.T) {
	st := newStation(t)
	var episodes []rotunda.RoomID
	for range recentEpisodes {
		episodes = append(episodes, st.publish("ada", time.Hour))
	}
	st.record(time.Hour, episodes...)
	other := st.publish("bob", time.Second)
	st.record(time.Second, other)
	st.feed("bob", episodes...)

	start := time.Now()
	items := st.feed("ada")
	if took := time.Since(start); took > time.Second {
		timing.Errorf(t, "the feed took %v, want at most 1 s", took)
	}
	if len(items) != recentEpisodes || items[0].Seconds != 3600 || len(st.cached()) != 0 {
		t.Fatalf("the feed has %d episodes and built %v, want %d of an hour and no build", len(items), st.cached(), recentEpisodes)
	}

	// None of Ada's jobs ends before the test does, so a request that waited for one would never return.
	short := st.publish("ada", time.Second)
	st.record(time.Second, short)
	endless := func(ctx context.Context, _ io.Writer, _ *os.File) error { <-ctx.Done(); return ctx.Err() }
	for _, slow := range []bool{true, false} {
		must(t, st.store.Prepare(t.Context(), short, store.Derivation{Name: "endless", Slow: slow, Write: endless}))
	}
	const hostJobsMax = 16 // see docs/reference/guarantees.md
	statuses := make(chan int, len(items))
	for _, item := range items {
		go func() { statuses <- st.request(t.Context(), "GET", item.File.URL).Code }()
	}
	for range recentEpisodes - (hostJobsMax - 1) {
		if status := <-statuses; status != http.StatusServiceUnavailable {
			t.Errorf("a download beyond the host's share: status %d, want 503", status)
		}
	}
	for _, name := range []string{"a.opus", "a.m4a", "a.mp3"} {
		st.get("/v1/rooms/" + string(other) + "/recording/files/" + name)
	}
	st.stop(st.store)
	for range hostJobsMax - 1 {
		<-statuses
	}
}

// An episode's URL changes with its audio and not with its title. Its size is known without the file.
func TestEpisodeFollowsItsAudio(t *testing.T) {
	st := newStation(t)
	id := st.publish("ada", 3*time.Second)
	st.record(3*time.Second, id)
	episode := func() (url string) {
		t.Helper()
		url = st.feed("ada", id)[0].File.URL
		size := st.get(url).Body.Len()
		if item := st.feed("ada")[0]; item.File.URL != url || item.File.Size != size {
			t.Errorf("the feed has %+v, want %s with %d bytes", item.File, url, size)
		}
		return url
	}
	first := episode()
	cached := st.cached()
	st.do(id, room.Actor{User: "ada"}, room.EditRecording{Title: new("Spring floods")})
	if renamed := episode(); renamed != first || !strings.HasSuffix(first, "-"+string(id)+".mp3") {
		t.Errorf("a rename changed the URL %s to %s", first, renamed)
	}
	for _, url := range []string{first, strings.TrimSuffix(first, ".mp3") + ".opus"} {
		if !strings.Contains(st.get(url).Body.String(), "Spring floods") || !slices.Equal(st.cached(), cached) {
			t.Errorf("%s: want the new title without another build", url)
		}
	}
	st.do(id, room.Actor{User: "ada"}, room.EditRecording{Begins: new(began.Add(time.Second))})
	if episode() == first {
		t.Error("a trim kept the URL")
	}
	st.get(first)
	before := st.feed("ada")
	for _, path := range st.cached() {
		must(t, os.Remove(path))
	}
	if after := st.feed("ada"); !slices.Equal(before, after) || len(st.cached()) != 0 {
		t.Errorf("with an empty cache the feed has %v, want %v", after, before)
	}
}

func TestPlaysCountListeners(t *testing.T) {
	st := newStation(t)
	id := st.publish("ada", 3*time.Second)
	st.record(3*time.Second, id)
	url := fmt.Sprintf("/v1/rooms/%s/recording/files/%[1]s.opus", id)
	head := st.request(t.Context(), "HEAD", url).Header()
	for i, step := range []struct {
		app, header, value string
		plays              int64
	}{
		{"Mozilla/5.0 (compatible; Googlebot/2.1)", "", "", 0},
		{"iTMS", "", "", 0},
		{"Overcast", "If-None-Match", head.Get("ETag"), 0},
		{"Overcast", "Range", "bytes=0-1023", 0},
		{"Overcast", "Range", "bytes=1024-", 1},
		{"Overcast", "", "", 1},
		{"AntennaPod (CUBOT X30)", "", "", 2},
		{"Firefox", "Sec-Fetch-Site", "same-origin", 2},
	} {
		st.request(t.Context(), "GET", url, "User-Agent", step.app, step.header, step.value)
		if plays, err := st.routes.plays.Plays(t.Context(), id); err != nil || plays != step.plays {
			t.Errorf("step %d: %d plays (%v), want %d", i, plays, err, step.plays)
		}
	}
}

func TestRemovedQuestionIsNoChapter(t *testing.T) {
	at := func(seconds time.Duration) time.Time { return began.Add(seconds * time.Second) }
	cut := func(from, until time.Duration) room.Cuts { return room.Cuts{{From: at(from), Until: at(until)}} }
	own := []room.Chapter{{At: at(60), Title: "Why?"}, {At: at(62), Title: "Part 2"}}
	for i, c := range []struct {
		edit room.RecordingEdit
		want string
	}{
		{room.RecordingEdit{Cuts: cut(59, 62)}, "Tides"},
		{room.RecordingEdit{Cuts: cut(63, 90)}, "Tides"},
		{room.RecordingEdit{Cuts: cut(-1, 90)}, "Tides"},
		{room.RecordingEdit{Begins: at(90)}, "Tides"},
		{room.RecordingEdit{Begins: at(62), Cuts: cut(63, 66)}, "Tides Why?"},
		{room.RecordingEdit{Cuts: cut(59, 90), Chapters: own}, "Part 2"},
	} {
		s := &room.State{StartedAt: began, Recording: room.Recording{Title: "Tides", Edit: c.edit}}
		s.Questions.Answered = slices.Grow(s.Questions.Answered, 1)[:1]
		s.Questions.Answered[0].At, s.Questions.Answered[0].Text = at(60), "Why?"
		var titles []string
		for _, chapter := range publicChapters(s) {
			titles = append(titles, chapter.Title)
		}
		if got := strings.Join(titles, " "); got != c.want {
			t.Errorf("case %d: the chapters are %q, want %q", i, got, c.want)
		}
	}
}
