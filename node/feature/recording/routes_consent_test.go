package recording

import (
	"crypto/ed25519"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/api/apitest"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/node/feature/featuretest"
	"rotunda/node/feature/recording/store"
)

// recordedRoom starts a node with a live room that the user ada is recording. It returns the node, its fake recording
// store and the room's path.
func recordedRoom(t *testing.T, edit func(*api.Config)) (n *featuretest.Node, fake *fakeRecordings, path string) {
	t.Helper()
	fake = &fakeRecordings{file: filepath.Join(t.TempDir(), "recording.opus")}
	if err := os.WriteFile(fake.file, []byte("audio"), 0o600); err != nil {
		t.Fatal(err)
	}
	n = featuretest.NewNode(t, "us-east-1", new(eventlog.Memory), func(c *api.Config) {
		fake.serve(c, true)
		if edit != nil {
			edit(c)
		}
	})
	path = n.Room(apitest.Bearer(t, "ada", nil))
	n.Want(200, "POST", path+"/recording", apitest.Bearer(t, "ada", nil), "")
	return n, fake, path
}

func roomID(path string) rotunda.RoomID {
	return rotunda.RoomID(strings.TrimPrefix(path, "/v1/rooms/"))
}

func TestRecordingBelongsToItsStarter(t *testing.T) {
	n, _, path := recordedRoom(t, nil)
	ada, bob := apitest.Bearer(t, "ada", nil), apitest.Bearer(t, "bob", nil)
	n.Want(200, "POST", path+"/requests", bob, `{}`)
	for _, cmd := range []room.Command{room.Approve{User: "bob"}, room.SetRole{User: "bob", Role: rotunda.Host}} {
		if _, err := n.Control.Do(t.Context(), roomID(path), room.Actor{User: "ada"}, cmd); err != nil {
			t.Fatal(err)
		}
	}
	n.Want(200, "DELETE", path+"/participants/ada", bob, `{"ban":true}`)
	n.Want(200, "PUT", path+"/lock", bob, "")
	if a := n.Want(200, "POST", path+"/end", bob, ""); apitest.At(a.Body, "recording", "owner") != "ada" || apitest.At(a.Body, "recording", "access") != "private" {
		t.Errorf("a room that ended locked: got %s, want a private recording owned by ada", a.Raw)
	}
	n.Want(404, "GET", path+"/recording.opus", "", "")
	n.Want(404, "GET", path+"/recording.opus", bob, "")
	n.Want(403, "PATCH", path+"/recording", bob, `{"access":"public"}`)
	n.Want(403, "DELETE", path+"/recording.opus", bob, "")
	n.Want(403, "PATCH", path+"/recording", apitest.Bearer(t, "ada", func(c *token.Claims) { c.Role = rotunda.Listener }), `{"access":"public"}`)
	n.Want(200, "GET", path+"/recording.opus", apitest.Bearer(t, "backend", func(c *token.Claims) { c.Room, c.Manage = roomID(path), true }), "")
	n.Want(200, "GET", path+"/recording.opus", ada, "")
	n.Want(200, "PATCH", path+"/recording", ada, `{"access":"public"}`)
	if s, _ := n.Control.Directory.Room(roomID(path)); s.Host != "bob" || s.Publisher != "ada" {
		t.Errorf("host %q, publisher %q; want bob, ada", s.Host, s.Publisher)
	}
	n.Want(200, "DELETE", path+"/recording.opus", ada, "")
}

func TestWithdrawalToken(t *testing.T) {
	n, _, path := recordedRoom(t, nil)
	ada, bob, agreement := apitest.Bearer(t, "ada", nil), apitest.Bearer(t, "g_bob", func(c *token.Claims) { c.Issued = time.Now().Add(-time.Minute) }), path+"/recording/agreement"
	n.Want(200, "PUT", agreement, bob, "")
	var tokens []string
	for range 6 {
		tokens = append(tokens, n.Want(201, "POST", agreement, bob, "").Body["token"].(string))
	}
	legacy := apitest.Bearer(t, "g_bob", func(c *token.Claims) { c.Room, c.Role, c.Issued = roomID(path), rotunda.Listener, time.Time{} })
	for _, raw := range []string{tokens[0], legacy} {
		n.Want(401, "GET", "/v1/profile", raw, "")
		n.Want(401, "POST", "/v1/profile/sign-out", raw, "")
		n.Want(401, "PUT", agreement, raw, "")
		n.Want(401, "POST", agreement, raw, "")
		n.Want(401, "GET", path+"/recording.opus", raw, "")
	}
	n.Want(401, "DELETE", n.Room(ada)+"/recording/agreement", tokens[0], "")
	n.Want(401, "DELETE", agreement, strings.Replace(tokens[0], "g_bob", "ada", 1), "")
	n.Want(401, "DELETE", agreement, tokens[1], "") // only the first token and the latest three are valid
	n.Want(200, "POST", path+"/end", ada, "")

	n.Want(204, "POST", "/v1/profile/sign-out", bob, "")
	n.Want(401, "DELETE", agreement, bob, "")
	if a := n.Want(200, "DELETE", agreement, legacy, ""); fmt.Sprint(apitest.At(a.Body, "recording", "agreed")) != "[ada]" {
		t.Errorf("after the withdrawal: got %s, want only the consent of ada", a.Raw)
	}
	rotated, err := token.NewKeyring(map[string]ed25519.PublicKey{})
	if err != nil {
		t.Fatal(err)
	}
	if err := n.API.SetKeys(rotated, apitest.Signer(t)); err != nil {
		t.Fatal(err)
	}
	n.Want(200, "DELETE", agreement, tokens[0], "")
	n.Want(200, "DELETE", agreement, tokens[5], "")
}

func TestDownloadToken(t *testing.T) {
	for name, signs := range map[string]bool{"signing key": true, "no signing key": false} {
		t.Run(name, func(t *testing.T) {
			var ahead atomic.Int64
			n, _, path := recordedRoom(t, func(c *api.Config) {
				c.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
				if !signs {
					c.Signer, c.Guests = nil, false
				}
			})
			ada, bob := apitest.Bearer(t, "ada", nil), apitest.Bearer(t, "bob", nil)
			n.Want(200, "POST", path+"/end", ada, "")
			n.Want(200, "PATCH", path+"/recording", ada, `{"access":"link"}`)
			bobs := n.Want(201, "POST", path+"/recording/download-token", bob, "").Body["token"].(string)
			n.Want(200, "PATCH", path+"/recording", ada, `{"access":"private"}`)
			n.Want(404, "POST", path+"/recording/download-token", bob, "")
			n.Want(404, "GET", path+"/recording.opus?token="+bobs, "", "")

			raw := n.Want(201, "POST", path+"/recording/download-token", ada, "").Body["token"].(string)
			for _, file := range []string{".opus", ".m4a", "/files/talk.mp3"} {
				n.Want(200, "GET", path+"/recording"+file+"?token="+raw, "", "")
			}
			n.Want(403, "GET", n.Room(ada)+"/recording.opus", raw, "")
			n.Want(401, "GET", path+"/recording", raw, "")
			n.Want(401, "POST", path+"/recording/download-token", raw, "")
			n.Want(401, "DELETE", path+"/recording.opus", raw, "")
			n.Want(401, "DELETE", path+"/recording/agreement", raw, "")
			ahead.Store(int64(downloadTokenLifetime + time.Minute))
			if a := n.Want(401, "GET", path+"/recording.opus", raw, ""); a.Problem() != "expired-token" {
				t.Errorf("after an hour: got %s, want expired-token", a.Raw)
			}
		})
	}
}

func TestRecordingFiles(t *testing.T) {
	n, fake, path := recordedRoom(t, nil)
	n.Want(200, "POST", path+"/end", apitest.Bearer(t, "ada", nil), "")
	n.Want(200, "PATCH", path+"/recording", apitest.Bearer(t, "ada", nil), `{"access":"link"}`)
	for _, file := range []string{".opus", ".m4a", ".vtt", "/files/talk.opus"} {
		n.Want(200, "GET", path+"/recording"+file+"?_=1&fbclid=x", "", "")
	}
	n.Want(404, "GET", path+"/recording/files/talk.wav", "", "")
	h := n.Want(200, "GET", path+"/recording.opus", "", "").Header
	if h.Get("Content-Disposition") != `inline; filename="Ebbe & Flut.opus"; filename*=utf-8''Ebbe%20&%20Fl%C3%BCt.opus` || h.Get("ETag") != `"abc"` || h.Get("Last-Modified") != "" {
		t.Errorf("got headers %v, want the file name and ETag, and no Last-Modified", h)
	}
	for _, file := range []string{".opus", ".m4a", "/files/talk.opus"} {
		if got := n.Want(200, "GET", path+"/recording"+file+"?download=true", "", "").Header.Get("Content-Disposition"); !strings.HasPrefix(got, "attachment;") {
			t.Errorf("%s with download: Content-Disposition = %q, want an attachment", file, got)
		}
	}
	fake.file = ""
	if a := n.Want(404, "GET", path+"/recording.opus", "", ""); !strings.Contains(a.Raw, "no speaker who agreed") {
		t.Errorf("without consent: got %s, want an explanation that no speaker agreed", a.Raw)
	}
	fake.err = store.ErrUnavailable
	if a := n.Want(503, "GET", path+"/recording.opus", "", ""); a.Header.Get("Retry-After") == "" {
		t.Errorf("503 without Retry-After: %v", a.Header)
	}
}

func TestChaptersAccountForSkips(t *testing.T) {
	began := time.Unix(1e9, 0)
	skips := []store.Skip{{At: 10 * time.Second, Length: 180 * time.Second}, {At: 40 * time.Second, Length: time.Minute}}
	index := RecordedIndex{Began: began, Length: time.Minute, Skips: skips}
	var all []room.Chapter
	for _, s := range []time.Duration{-5, 5, 50, 100, 200, 290, 400} {
		all = append(all, room.Chapter{At: began.Add(s * time.Second), Title: fmt.Sprint(int(s))})
	}
	var got string
	for _, c := range index.Chapters(all) {
		got += fmt.Sprint(c.Title, "@", c.From, " ")
	}
	if want := "-5@0s 5@5s 100@10s 200@20s 290@50s "; got != want {
		t.Errorf("chapters = %q, want %q", got, want)
	}
}

// In a private room, download and withdrawal tokens are accepted only on their own routes.
func TestSpecialTokensInPrivateRoom(t *testing.T) {
	n, _, _ := recordedRoom(t, nil)
	mux := n.API.Handler()
	want := func(status int, method, path, raw string) string {
		t.Helper()
		r, w := httptest.NewRequest(method, path, nil), httptest.NewRecorder()
		r.Header.Set("Authorization", "Bearer "+raw)
		if mux.ServeHTTP(w, r); w.Code != status {
			t.Errorf("%s %s = %d, want %d: %s", method, path, w.Code, status, w.Body)
		}
		return w.Body.String()
	}
	ada := apitest.Bearer(t, "ada", nil)
	path := "/v1/rooms/" + n.Want(201, "POST", "/v1/rooms", ada, `{"title":"Secret","visibility":"private"}`).Body["id"].(string)
	n.Want(200, "POST", path+"/recording", ada, "")
	n.Want(200, "POST", path+"/end", ada, "")
	withdrawal := n.Want(201, "POST", path+"/recording/agreement", ada, "").Body["token"].(string)
	download := n.Want(201, "POST", path+"/recording/download-token", ada, "").Body["token"].(string)
	for _, raw := range []string{withdrawal, download} {
		for _, route := range []string{"", "/events", "/recording", "/recording.vtt"} {
			want(401, "GET", path+route, raw)
		}
	}
	want(401, "GET", path+"/recording.opus", withdrawal)
	want(200, "GET", path+"/recording.opus", download)
	want(401, "DELETE", path+"/recording/agreement", download)
	want(404, "DELETE", path+"/recording/agreement", withdrawal+"X")
	if body := want(200, "DELETE", path+"/recording/agreement", withdrawal); strings.Contains(body, "Secret") || strings.Contains(body, "ada") {
		t.Errorf("the response to a withdrawal token reveals private content: %s", body)
	}
}
func TestDownloadTokenEndsWithOperatorToken(t *testing.T) {
	n, _, path := recordedRoom(t, func(*api.Config) {})
	n.Want(200, "POST", path+"/end", apitest.Bearer(t, "ada", nil), "")
	expires := time.Now().Add(5 * time.Minute).Truncate(time.Second)
	olga := apitest.Bearer(t, "olga", func(c *token.Claims) { c.Operator, c.Expires = true, expires })
	c, err := apitest.Keyring(t).CheckDownload(time.Now(), n.Want(201, "POST", path+"/recording/download-token", olga, "").Body["token"].(string))
	if err != nil || !c.Expires.Equal(expires) {
		t.Errorf("the download token expires at %v, %v; want %v", c.Expires, err, expires)
	}
}

func TestOnlyTheOwnerGetsTracks(t *testing.T) {
	n, _, path := recordedRoom(t, nil)
	ada, list, file := apitest.Bearer(t, "ada", nil), path+"/recording/tracks", path+"/recording/tracks/ada"
	n.Want(409, "GET", list, ada, "")
	n.Want(200, "POST", path+"/end", ada, "")
	n.Want(200, "PATCH", path+"/recording", ada, `{"access":"link"}`)
	n.Want(401, "GET", list, "", "")
	n.Want(401, "GET", file, "", "")
	backEnd := apitest.Bearer(t, "backend", func(c *token.Claims) { c.Room, c.Manage = roomID(path), true })
	for bearer, status := range map[string]int{ada: http.StatusOK, backEnd: http.StatusOK, apitest.Bearer(t, "bob", nil): http.StatusForbidden, apitest.Operator(t): http.StatusForbidden} {
		n.Want(status, "GET", list, bearer, "")
		n.Want(status, "GET", file, bearer, "")
		link := n.Want(201, "POST", path+"/recording/download-token", bearer, "").Body["token"].(string)
		n.Want(401, "GET", list, link, "")
		h := n.Want(status, "GET", file+"?token="+link, "", "").Header
		if got := h.Get("Content-Disposition"); status == http.StatusOK && !strings.HasPrefix(got, "attachment; filename") {
			t.Errorf("Content-Disposition = %q, want an attachment", got)
		}
	}
}

// The page offers a banned user the withdrawal only if they have consented, and they cannot read the room to learn that.
func TestBannedUserReadsOwnConsent(t *testing.T) {
	n, _, path := recordedRoom(t, nil)
	ada := apitest.Bearer(t, "ada", nil)
	for user, agreed := range map[rotunda.UserID]bool{"xen": true, "yul": false} {
		own := apitest.Bearer(t, user, nil)
		n.Want(200, "POST", path+"/requests", own, "")
		n.Want(200, "POST", path+"/requests/"+string(user)+"/approve", ada, "")
		if agreed {
			n.Want(200, "PUT", path+"/recording/agreement", own, "")
		}
		n.Want(200, "DELETE", path+"/participants/"+string(user), ada, `{"ban":true}`)
		if a := n.Want(200, "GET", path+"/recording/agreement", own, ""); strings.Contains(a.Raw, "true") != agreed {
			t.Errorf("%s: got %s, want agreed %t", user, a.Raw, agreed)
		}
	}
}
