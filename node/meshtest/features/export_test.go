package features_test

import (
	"cmp"
	"encoding/json"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/export"
	"rotunda/control/auth/token"
	"rotunda/control/caption"
	"rotunda/control/room"
	"rotunda/node"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/config"
	"rotunda/node/feature/recording/podcast"
	"rotunda/node/meshtest"
)

// recordTurns records a room in which each user pins a link and then speaks for three seconds, with a caption. The first user is the host,
// and speaks at 400 Hz, the next at 700 Hz, and so on. It returns the room's path and each turn.
func recordTurns(t *testing.T, details string, users ...*meshtest.User) (path string, turns []room.Cut) {
	host := users[0]
	id := host.CreateRoomWith(details)
	path = "/v1/rooms/" + string(id)
	host.FollowEvents(string(id))
	host.Expect(http.StatusOK, "POST", path+"/recording", "")
	time.Sleep(3 * time.Second)
	for i, u := range users {
		if u != host {
			u.JoinStage(id, host)
			u.Expect(http.StatusOK, "PUT", path+"/recording/agreement", "")
			host.Expect(http.StatusOK, "PUT", path+"/participants/"+u.ID()+"/role", `{"role":"cohost"}`)
		}
		from := time.Now()
		time.Sleep(time.Second)
		noError(t, u.Call(t.Context(), "POST", path+"/pins", map[string]string{"url": "example.org/" + u.ID(), "note": "Link of " + u.ID()}, nil))
		stop := u.SayTone(string(id), float64(400+300*i))
		u.Expect(http.StatusOK, "DELETE", path+"/participants/"+u.ID()+"/mute", "")
		time.Sleep(3 * time.Second)
		host.PostLines(string(id), http.StatusNoContent, caption.Post{Language: "en", Speaker: u.User, Text: "Words of " + u.ID(), DurationMs: 1000})
		stop()
		time.Sleep(8 * time.Second)
		turns = append(turns, room.Cut{From: from, Until: time.Now()})
	}
	host.Expect(http.StatusOK, "POST", path+"/end", "")
	time.Sleep(5 * time.Second)
	return path, turns
}

func signInAll(n *meshtest.Node, names ...string) (all []*meshtest.User) {
	for _, name := range names {
		all = append(all, n.WithToken(name, token.Claims{User: rotunda.UserID(strings.ToLower(name)), Name: name}))
	}
	return all
}

// The notes in the index and in the cached feed lose a speaker with a cut, a withdrawal, a ban and a deletion.
func TestShowNotes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodesWith(t, 1, meshtest.AllowRecording, node.Features()...)
		users, nobody := signInAll(m.Nth(0), "Ada", "Bob", "Cyd", "Dan", "Eve"), m.Nth(0).Bearer("")
		ada := users[0]
		path, turns := recordTurns(t, `{"title":"Tides"}`, users...)
		nobody.Expect(http.StatusNotFound, "GET", path+"/recording", "")
		ada.Expect(http.StatusOK, "PATCH", path+"/recording", `{"access":"public"}`)
		want := func(step string, present bool, texts ...string) {
			t.Helper()
			time.Sleep(3 * time.Second) // the node measures the changed audio
			var index struct{ Notes string }
			noError(t, nobody.Call(t.Context(), "GET", path+"/recording", nil, &index))
			feed := nobody.Expect(http.StatusOK, "GET", "/feeds/ada.xml", "")
			for _, notes := range []string{index.Notes, feed} {
				meshtest.WantText(t, step, notes, present, texts...)
				meshtest.WantText(t, step, notes, true, "Speakers", "Ada", "Link of ada", "https://example.org/ada")
			}
		}
		want("at first", true, "Bob", "Cyd", "Dan", "Eve", "Chapters", "00:00 ", "https://example.org/bob", "https://example.org/dan")
		noError(t, ada.Call(t.Context(), "PATCH", path+"/recording", map[string]any{"addCuts": turns[1:2]}, nil))
		want("after a cut", false, "Bob", "bob")
		users[2].Expect(http.StatusOK, "DELETE", path+"/recording/agreement", "")
		want("after a withdrawal", false, "Cyd")
		noError(t, m.Nth(0).Operator("olga").Call(t.Context(), "PUT", "/v1/operator/bans/dan", map[string]string{"reason": "Spam"}, nil))
		want("after a ban", false, "Dan", "/dan", "of dan")
		users[4].Expect(http.StatusNoContent, "DELETE", "/v1/profile", "")
		want("after a deletion", false, "Eve")
	})
}

// A podcast keeps its GUID when the mesh gets another name, and redirects to the address that its owner sets.
func TestFeedMoves(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		public := ""
		m := meshtest.StartNodesWith(t, 1, func(c *config.Config, o *node.Options) {
			meshtest.AllowRecording(c, o)
			c.HTTP.PublicURL = public
		}, node.Features()...)
		users := signInAll(m.Nth(0), "Ada", "Bob")
		ada, bob := users[0], users[1]
		path, _ := recordTurns(t, `{"title":"Tides"}`, ada)
		ada.Expect(http.StatusOK, "PATCH", path+"/recording", `{"access":"public"}`)
		time.Sleep(time.Second)
		guid := "<podcast:guid>" + podcast.GUID(m.Nth(0).URL+"/feeds/ada.xml") + "<"
		want := func(status int, movedTo string) {
			t.Helper()
			r := ada.Request("GET", "/feeds/ada.xml", "")
			tag := regexp.MustCompile(`<itunes:new-feed-url>(.*)</|\z`).FindStringSubmatch(r.Body)[1]
			if r.Status != status || tag != movedTo || !strings.Contains(r.Body, guid) || status == 301 && r.Header.Get("Location") != movedTo {
				t.Fatalf("got %d, Location %q and\n%s\nwant %d, %q and %s", r.Status, r.Header.Get("Location"), r.Body, status, movedTo, guid)
			}
		}
		redirect := func(u *meshtest.User, status int, to string) {
			u.Expect(status, "PATCH", "/v1/profile", `{"podcastRedirect":"`+to+`"}`)
		}
		want(http.StatusOK, "")
		redirect(ada, http.StatusUnprocessableEntity, "javascript:alert(1)")
		redirect(ada, http.StatusOK, " pod.example/tides.xml ")
		want(http.StatusMovedPermanently, "https://pod.example/tides.xml")
		redirect(ada, http.StatusOK, m.Nth(0).URL+"/feeds/ada.xml")
		want(http.StatusOK, m.Nth(0).URL+"/feeds/ada.xml")
		redirect(ada, http.StatusOK, "")
		want(http.StatusOK, "")
		redirect(bob, http.StatusOK, "https://evil.example/")
		bob.Expect(http.StatusOK, "GET", "/feeds/bob.xml", "")

		public = "https://new.example.org"
		m.Restart(m.Nth(0))
		m.Await("the feed is available", func() bool { return strings.Contains(ada.Request("GET", "/feeds/ada.xml", "").Body, "<item>") })
		want(map[bool]int{true: 301, false: 200}[strings.HasPrefix(m.Nth(0).URL, "https")], public+"/feeds/ada.xml")
	})
}

// exportFiles runs an export, and returns its files. Their names lack the dates and the IDs of rooms.
func exportFiles(t *testing.T, as *meshtest.User, user rotunda.UserID) (files map[string]string, s export.Summary, err error) {
	dir := filepath.Join(t.TempDir(), "out")
	s, err = export.Run(t.Context(), export.Options{Client: as.Client, User: user, Dir: dir, Progress: io.Discard})
	files = map[string]string{}
	_ = fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, failed error) error {
		if failed == nil && !d.IsDir() {
			data, err := os.ReadFile(filepath.Join(dir, name))
			noError(t, err)
			files[regexp.MustCompile(`^rooms/[\d-]{11}(\w+)[^/]*|^(voice)/\w+`).ReplaceAllString(name, "$1$2")] = string(data)
		}
		return nil
	})
	return files, s, err
}

// wantTones fails the test unless an Opus file has exactly the given ones of recordTurns's first two tones.
func wantTones(t *testing.T, file string, want ...float64) {
	t.Helper()
	audio, err := opus.DecodeFile(strings.NewReader(file), 60*pcm.Rate)
	noError(t, err)
	got := slices.DeleteFunc([]float64{400, 700}, func(hertz float64) bool {
		return !slices.ContainsFunc(slices.Collect(slices.Chunk(audio, pcm.Rate/2)), func(x []float32) bool { return pcm.ToneAmplitude(x, hertz) > 0.02 })
	})
	if !slices.Equal(got, want) {
		t.Errorf("the audio has the tones %v, want %v", got, want)
	}
}

func TestExport(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodesWith(t, 1, meshtest.AllowRecording, node.Features()...)
		users, olga := signInAll(m.Nth(0), "Ada", "Bob"), m.Nth(0).Operator("olga")
		ada, bob := users[0], users[1]
		bob.Expect(http.StatusOK, "PATCH", "/v1/profile", `{"bio":"Sails."}`)
		tides, _ := recordTurns(t, `{"title":"../Tides: <1>"}`, ada, bob)
		recordTurns(t, `{"title":"Secret","visibility":"private"}`, ada)
		wantNames := func(files map[string]string, want ...string) {
			t.Helper()
			want = append(want, "export.json", "profile.json")
			if got := slices.Sorted(maps.Keys(files)); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
				t.Fatalf("the export has %q, want %q", got, want)
			}
		}

		files, _, err := exportFiles(t, ada, "ada")
		noError(t, err)
		var names []string
		for _, name := range []string{"audio.opus", "notes.md", "recording.json", "room.json", "transcript-en.json", "transcript-en.txt", "transcript-en.vtt"} {
			names = append(names, "tides/"+name, "secret/"+name)
		}
		wantNames(files, names...)
		wantTones(t, files["tides/audio.opus"], 400, 700)
		meshtest.WantText(t, "the texts", files["tides/notes.md"]+files["tides/transcript-en.txt"], true, "- Bob", "Bob: Words of bob")
		if files, _, err := exportFiles(t, bob, "ada"); meshtest.StatusOf(err) != http.StatusForbidden || len(files) > 0 {
			t.Errorf("another user got %d files and the error %v, want 403", len(files), err)
		}

		// Bob gets his own voice and words from Ada's private replay, and nothing of hers.
		files, _, err = exportFiles(t, olga, "bob")
		noError(t, err)
		wantNames(files, "personal-data.json", "voice.opus")
		wantTones(t, files["voice.opus"], 700)
		meshtest.WantText(t, "Bob's data", files["personal-data.json"]+files["profile.json"], true, "Sails.", "Words of bob", "Link of bob", "consent")
		meshtest.WantText(t, "Bob's data", files["personal-data.json"], false, "Ada", `"ada"`, "of ada", "Secret", "olga")
		meshtest.WantText(t, "the audit log", olga.Expect(http.StatusOK, "GET", "/v1/operator/audit?user=bob", ""), true,
			`"exportUser"`, `"exportUserData"`, `"exportUserVoice"`, strings.TrimPrefix(tides, "/v1/rooms/"))

		// A recording that is not available yet fails the export, and the rest is written.
		live := "/v1/rooms/" + ada.CreateTitledRoom("Live")
		ada.Expect(http.StatusOK, "POST", live+"/recording", "")
		time.Sleep(time.Second)
		files, _, err = exportFiles(t, ada, "ada")
		wantNames(files, append(names, "live/room.json")...)
		var written export.Summary
		noError(t, json.Unmarshal([]byte(files["export.json"]), &written))
		if err == nil || len(written.Missing) != 1 || !strings.Contains(cmp.Or(written.Missing...), "after the room ends") {
			t.Errorf("got the error %v and the missing files %q, want the live room's audio", err, written.Missing)
		}
	})
}

// An export reads all pages of the rooms and of the search for a user's data.
func TestExportOfManyRooms(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodesWith(t, 1, meshtest.AllowRecording, node.Features()...)
		ada := signInAll(m.Nth(0), "Ada")[0]
		const rooms = 60
		for range rooms {
			_, _, err := m.Nth(0).Parts().Control.Create(t.Context(), room.Actor{User: ada.User, Name: "Ada"}, room.Create{Title: "Tides", Node: m.Nth(0).ID})
			noError(t, err)
		}
		time.Sleep(time.Second)
		files, s, err := exportFiles(t, m.Nth(0).Operator("olga"), "ada")
		if n := strings.Count(files["personal-data.json"], `"host": true`); err != nil || s.Rooms != rooms || n != rooms {
			t.Errorf("got %d rooms, data from %d and the error %v, want %d", s.Rooms, n, err, rooms)
		}
	})
}

// A show's feed has the show's profile and distinct titles. Every member can export the show, and its rooms are not a host's own.
func TestExportOfAShow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := startShowMesh(t, "us-east").Nth(0)
		ada, bob, eve := n.Guest("Ada"), n.Guest("Bob"), n.Guest("Eve")
		show := ada.CreateShow("Tide Tables", bob)
		ada.Expect(http.StatusOK, "PATCH", "/v1/shows/"+string(show), `{"bio":"The sea, weekly."}`)
		feed := "/feeds/" + string(show) + ".xml"
		awaitTexts(eve, feed, "<title>Tide Tables</title>", "The sea, weekly.")
		first := weeklyRoom(ada, inShow(show))
		second := hostEpisode(ada, first, 400)
		hostEpisode(bob, second, 700)
		publishReplay(ada, first)
		publishReplay(ada, second)
		body := awaitTexts(eve, feed, "&gt;Ada&lt;", "&gt;Bob&lt;", "<itunes:author>Tide Tables<")
		if titles := regexp.MustCompile(`<title>Tides \(.*\)<`).FindAllString(body, -1); len(titles) != 2 || titles[0] == titles[1] {
			t.Errorf("the episodes have the titles %q, want two different ones", titles)
		}
		ada.CreateRoomWith(`{"title":"Planning","visibility":"private"` + inShow(show) + `}`)
		ada.Expect(http.StatusOK, "PATCH", "/v1/shows/"+string(show), `{"podcastRedirect":"https://pod.example/tides.xml"}`)
		time.Sleep(time.Second)
		eve.Expect(http.StatusMovedPermanently, "GET", feed, "")
		for _, member := range []*meshtest.User{bob, n.Operator("olga")} {
			if _, s, err := exportFiles(t, member, show); err != nil || s.Rooms != 4 || s.Recordings != 2 {
				t.Errorf("got %+v and the error %v, want 4 rooms and 2 recordings", s, err)
			}
		}
		if _, s, err := exportFiles(t, ada, ada.User); err != nil || s.Rooms != 0 {
			t.Errorf("a host's own export has %d rooms (%v), want none", s.Rooms, err)
		}
		ada.Expect(http.StatusNoContent, "DELETE", "/v1/shows/"+string(show)+"/team/"+bob.ID(), "")
		if _, _, err := exportFiles(t, bob, show); meshtest.StatusOf(err) != http.StatusForbidden {
			t.Errorf("a removed host got the error %v, want 403", err)
		}
	})
}
