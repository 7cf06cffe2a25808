package features_test

import (
	"bytes"
	"encoding/json"
	"image"
	"image/jpeg"
	"image/png"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/control/auth/token"
	"rotunda/control/expiry"
	"rotunda/control/room"
	"rotunda/node"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/config"
	"rotunda/node/meshtest"
)

// A kept replay plays a year later, with its transcript, its plays and its host's profile. A replay expires as usual if one
// of its speakers consented only to the retention period.
func TestKeptReplayPlaysAYearLater(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		edit := func(c *config.Config, _ *node.Options) { c.Recording.Allowed, c.HTTP.Embed = true, []string{"*"} }
		m := meshtest.StartWith(t, meshtest.Options{Edit: edit, CertLife: 1000 * day}, meshtest.Regions[0])
		ada, bob := m.Nth(0).Guest("Ada"), m.Nth(0).Guest("Bob")
		skip := func(d time.Duration) { // the node is stopped meanwhile, because its timers would take hours of CPU time
			m.Stop(m.Nth(0))
			time.Sleep(d)
			ada = m.SkipGrace(m.Restart(m.Nth(0))).SignIn(token.Claims{User: ada.User, Name: "Ada"})
			time.Sleep(65 * time.Second) // two rounds of retention
		}
		want := func(path string, texts ...string) {
			t.Helper()
			meshtest.WantText(t, path, ada.Expect(http.StatusOK, "GET", path, ""), true, texts...)
		}
		setShowProfile(t, ada)
		want("/v1/door", `"keepsPublished":true`)
		kept, ordinary := publishEpisode(ada, bob, "?whilePublished=true"), publishEpisode(ada, bob, "")
		path := api.RoomPath(kept, "/recording")
		ada.Expect(http.StatusOK, "PUT", path+"/keep", "")
		ada.Expect(http.StatusConflict, "PUT", api.RoomPath(ordinary, "/recording/keep"), "")
		want(api.RoomPath(ordinary, "/recording/keep"), `"obstacle":"consent"`, `"speakers":["Bob"]`)
		var withdrawal struct{ Token string }
		bob.Do("POST", "/rooms/"+string(kept)+"/recording/agreement", nil, &withdrawal, http.StatusCreated)

		for _, u := range []*meshtest.User{ada, bob, bob} {
			u.Expect(http.StatusNoContent, "POST", path+"/plays", "")
		}
		for _, step := range [][2]string{{"bytes=0-1", `"plays":1`}, {"bytes=0-", `"plays":2`}, {"bytes=100-", `"plays":2`}} {
			bob.Request("GET", path+"/files/tides-"+string(kept)+".opus", "", "Authorization", "", "Range", step[0])
			want(path+"/plays", step[1])
		}

		for range 3 {
			skip(122 * day)
		}
		wantEpisodeTones(t, ada, kept, true)
		wantExpired(t, ada, ordinary)
		want(path+"/plays", `"plays":2`)
		want(path+"/transcript", "Ada speaks.", "Bob speaks.")
		want("/v1/hosts/"+ada.ID(), string(kept))
		want("/v1/rooms?state=ended&replay=true", string(kept))
		want("/r/"+string(kept), "Listen · 1 min", "Sails &amp; talks")
		want("/embed/"+string(kept), "recording.opus")
		wantShowFeed(t, ada, kept)

		ada.Request("DELETE", path+"/agreement", "", "Authorization", "Bearer "+withdrawal.Token)
		wantEpisodeTones(t, ada, kept, false)
		meshtest.WantText(t, "the transcript", ada.Expect(http.StatusOK, "GET", path+"/transcript", ""), false, "Bob speaks.")
		recordedPackets(t, kept, m.Nth(0)) // fails if the disk has a second speaker

		ada.Expect(http.StatusOK, "PATCH", path, `{"access":"link"}`)
		skip(29 * day)
		wantEpisodeTones(t, ada, kept, false)
		skip(2 * day)
		wantExpired(t, ada, kept)
	})
}

// A speaker who is wholly cut out does not prevent keeping. His audio expires with his consent, even if the cut is undone.
func TestKeptReplayOutlastsACutSpeaker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		edit := func(c *config.Config, _ *node.Options) { c.Recording.Allowed = true }
		m := meshtest.StartWith(t, meshtest.Options{Edit: edit, CertLife: 1000 * day}, meshtest.Regions[0])
		ada, began := m.Nth(0).Guest("Ada"), time.Now()
		id := publishEpisode(ada, m.Nth(0).Guest("Bob"), "")
		path, middle := api.RoomPath(id, "/recording"), began.Add(3*time.Second)
		cuts := []room.Cut{{From: began, Until: middle}, {From: middle, Until: time.Now()}}
		for i, status := range []int{http.StatusConflict, http.StatusOK} {
			ada.Do("PATCH", "/rooms/"+string(id)+"/recording", map[string]any{"addCuts": cuts[i : i+1]}, nil, http.StatusOK)
			ada.Expect(status, "PUT", path+"/keep", "")
		}
		ada.Do("PATCH", "/rooms/"+string(id)+"/recording", map[string]any{"removeCuts": cuts}, nil, http.StatusOK)
		wantBob := func(want bool) {
			t.Helper()
			wantEpisodeTones(t, ada, id, want)
			meshtest.WantText(t, "the transcript", ada.Expect(http.StatusOK, "GET", path+"/transcript", ""), want, "Bob speaks.")
		}
		m.Nth(0).LeapClock(31 * day)
		wantBob(false)
		m.Nth(0).LeapClock(-31 * day)
		wantBob(true)

		m.Stop(m.Nth(0))
		time.Sleep(31 * day)
		ada = m.SkipGrace(m.Restart(m.Nth(0))).SignIn(token.Claims{User: ada.User, Name: "Ada"})
		time.Sleep(65 * time.Second) // two rounds of retention
		wantBob(false)
		recordedPackets(t, id, m.Nth(0)) // fails if the disk has a second speaker
	})
}

// An expired recording is hidden, and returns when the setting is undone or the clock is corrected. A withdrawal does not wait for
// the grace, and a longer period does not extend a consent.
func TestExpiryCanBeUndone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		var keep config.Span
		edit := func(c *config.Config, _ *node.Options) { c.Recording.Allowed, c.Recording.Keep = true, keep }
		m := meshtest.StartWith(t, meshtest.Options{Edit: edit, CertLife: 1000 * day}, meshtest.Regions[0])
		ada, bob := m.Nth(0).Guest("Ada"), m.Nth(0).Guest("Bob")
		restart := func(downtime time.Duration, period config.Span) {
			m.Stop(m.Nth(0))
			time.Sleep(downtime)
			keep = period
			n := m.Restart(m.Nth(0))
			ada, bob = n.SignIn(token.Claims{User: ada.User, Name: "Ada"}), n.SignIn(token.Claims{User: bob.User, Name: "Bob"})
		}
		id := publishEpisode(ada, bob, "")
		path := api.RoomPath(id, "/recording")
		wantHidden := func() {
			t.Helper()
			time.Sleep(35 * time.Second) // a round of retention
			meshtest.WantText(t, "the refusal", ada.Expect(http.StatusNotFound, "GET", path+".opus", ""), true, "expired")
		}
		m.SkipGrace(m.Nth(0))
		restart(2*day, "")
		for period, want := range map[config.Span]expiry.Loss{"1d": {Recordings: 1}, "90d": {}} {
			next, _ := json.Marshal(config.Config{Recording: config.Recording{Keep: period}}.Retention())
			if got := previewExpiry(t, m.Nth(0), next); got != want {
				t.Errorf("recording.keep=%s would expire %v, want %v", period, got, want)
			}
		}

		m.Nth(0).LeapClock(60 * day)
		wantHidden()
		m.Nth(0).LeapClock(-60 * day)
		wantEpisodeTones(t, ada, id, true)

		restart(0, "1d")
		bob.Expect(http.StatusOK, "DELETE", path+"/agreement", "")
		wantHidden()
		recordedPackets(t, id, m.Nth(0)) // fails if the disk has a second speaker
		restart(0, "10y")
		wantEpisodeTones(t, ada, id, false)
		meshtest.WantText(t, "the transcript", ada.Expect(http.StatusOK, "GET", path+"/transcript", ""), true, "Ada speaks.")

		restart(29*day, "10y")
		wantHidden()
		m.SkipGrace(m.Nth(0))
		restart(0, "10y")
		wantHidden()
		wantExpired(t, ada, id)
	})
}

func previewExpiry(t *testing.T, n *meshtest.Node, next []byte) (loss expiry.Loss) {
	t.Helper()
	status, body := n.AdminRequest("POST", "/v1/expiry/preview", bytes.NewReader(next), "Content-Type", "application/json")
	if err := json.Unmarshal(body, &loss); err != nil || status != http.StatusOK {
		t.Fatalf("the preview returned %d %s: %v", status, body, err)
	}
	return loss
}

func setShowProfile(t *testing.T, host *meshtest.User) {
	var file bytes.Buffer
	if err := png.Encode(&file, image.NewGray(image.Rect(0, 0, 64, 64))); err != nil {
		t.Fatal(err)
	}
	host.Expect(http.StatusOK, "PATCH", "/v1/profile", `{"bio":"Sails & talks"}`)
	if r := host.Request("PUT", "/v1/profile/avatar", file.String(), "Content-Type", "image/png"); r.Status != http.StatusOK {
		t.Fatalf("avatar: %+v", r)
	}
}

// publishEpisode records and publishes a room in which Ada speaks at 440 Hz and Bob at 700 Hz. Bob consents with the query.
func publishEpisode(ada, bob *meshtest.User, query string) rotunda.RoomID {
	id := ada.CreateRoomWith(`{"title":"Tides","language":"en"}`)
	ada.Expect(http.StatusOK, "POST", api.RoomPath(id, "/recording"), "")
	bob.JoinStage(id, ada)
	bob.Expect(http.StatusOK, "PUT", api.RoomPath(id, "/recording/agreement"+query), "")
	defer ada.Speak(id, 440).Close(ada.T().Context())
	defer bob.Speak(id, 700).Close(ada.T().Context())
	time.Sleep(5 * time.Second)
	for name, u := range map[string]*meshtest.User{"Ada": ada, "Bob": bob} {
		line := map[string]any{"lang": "en", "speaker": u.ID(), "text": name + " speaks.", "durationMs": 200, "delayMs": 600}
		ada.Do("POST", "/rooms/"+string(id)+"/captions", map[string]any{"lines": []any{line}}, nil, http.StatusNoContent)
	}
	ada.EndRoom(id)
	ada.Mesh().Await("the recording is ready", func() bool { return ada.View(id).Recording.Ready })
	ada.Expect(http.StatusOK, "PATCH", api.RoomPath(id, "/recording"), `{"access":"public"}`)
	return id
}

func wantEpisodeTones(t *testing.T, u *meshtest.User, id rotunda.RoomID, withBob bool) {
	t.Helper()
	r := u.Request("GET", api.RoomPath(id, "/recording.opus"), "", "Authorization", "")
	audio, err := opus.DecodeFile(strings.NewReader(r.Body), 60*pcm.Rate)
	if err != nil || len(audio) < 2*pcm.Rate {
		t.Fatalf("status %d, %d samples, %v; want at least 2 s", r.Status, len(audio), err)
	}
	part := audio[len(audio)/2:][:pcm.Rate/10]
	if ada, bob := pcm.ToneAmplitude(part, 440), pcm.ToneAmplitude(part, 700); ada < 0.008 || (bob > 0.008) != withBob {
		t.Errorf("Ada's amplitude is %.3f and Bob's %.3f; want Bob: %v", ada, bob, withBob)
	}
}

func wantExpired(t *testing.T, owner *meshtest.User, id rotunda.RoomID) {
	t.Helper()
	meshtest.WantText(t, "the refusal", owner.Expect(http.StatusNotFound, "GET", api.RoomPath(id, "/recording.opus"), ""), true, "expired")
	owner.Expect(http.StatusNotFound, "PUT", api.RoomPath(id, "/recording/keep"), "")
	if left, _ := os.ReadDir(filepath.Join(owner.Mesh().Nth(0).Data, "recordings", string(id))); len(left) > 0 {
		t.Errorf("the files %v remain after the expiry", left)
	}
}

// wantShowFeed checks that a feed has only one episode, and the profile of setShowProfile.
func wantShowFeed(t *testing.T, host *meshtest.User, episode rotunda.RoomID) {
	t.Helper()
	feed := host.Expect(http.StatusOK, "GET", "/feeds/"+host.ID()+".xml", "")
	meshtest.WantText(t, "the feed", feed, true, string(episode), "<description>Sails &amp;amp; talks</description>")
	cover := regexp.MustCompile(`/u/\w+/covers/\w+\.jpg`).FindString(feed)
	if cover == "" || strings.Count(feed, "<item>") != 1 {
		t.Fatalf("want the host's cover and one episode: %s", feed)
	}
	for _, path := range []string{cover, "/cover.png"} {
		if host.Request("HEAD", path, "").Header.Get("Last-Modified") == "" {
			t.Errorf("%s has no Last-Modified", path)
		}
	}
	if c, err := jpeg.DecodeConfig(strings.NewReader(host.Expect(http.StatusOK, "GET", cover, ""))); err != nil || c.Width != 1400 || c.Height != 1400 {
		t.Errorf("the cover is %+v (%v), want a JPEG of 1400 × 1400 pixels", c, err)
	}
}
