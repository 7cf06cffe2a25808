package access_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/rtc"
	"rotunda/node/media/whip"
	"rotunda/node/meshtest"
)

// reconnect opens a microphone that replaces the session with the given name.
func reconnect(t *testing.T, u *meshtest.User, id rotunda.RoomID, name string) (*rtc.Publisher, error) {
	cfg := meshtest.SessionAt(u, id, "/whip")
	cfg.URL += "&replaces=" + name
	p, err := rtc.DialPublisher(t.Context(), cfg)
	if err == nil {
		t.Cleanup(func() { _ = p.Close(t.Context()) })
	}
	return p, err
}

// A device may reconnect until its user speaks from another one. After that it is refused, even at a node that has not
// received the takeover, and even when the other device has hung up.
func TestStaleReconnectIsRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, near, far := laggingPair(t)
		ada := near.Guest("ada")
		id := ada.CreateRoom()
		name := ada.OpenMicrophone(id).Name()
		moved, err := reconnect(t, ada.At(far), id, name)
		if err != nil || moved.Name() != name {
			t.Fatalf("a reconnect of the only device failed or changed its name: %v", err)
		}
		time.Sleep(5 * time.Second)
		if got := ada.AwaitSpeaker(id, ada).Node; got != far.ID {
			t.Fatalf("the microphone is at %s, want %s", got, far.ID)
		}

		laptop := ada.OpenMicrophone(id)
		time.Sleep(100 * time.Millisecond)
		late, err := reconnect(t, ada.At(far), id, name)
		if err != nil {
			t.Fatalf("the lagging node refused the offer: %v", err)
		}
		meshtest.WantEndWithin(t, "the stale session", late.Done(), 500*time.Millisecond)
		if why := late.Why(t.Context()); why != whip.Replaced {
			t.Errorf("the stale session ended because of %q, want %q", why, whip.Replaced)
		}
		time.Sleep(5 * time.Second)
		if p := ada.View(id).Participants[ada.User]; meshtest.HasEnded(laptop.Done()) || !p.Live || p.Node != near.ID {
			t.Errorf("the new device has lost the microphone: %+v", p)
		}

		if err := laptop.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		for value, want := range map[string]int{name: http.StatusConflict, "Not-a-name": http.StatusUnprocessableEntity} {
			if _, err := reconnect(t, ada, id, value); meshtest.StatusOf(err) != want {
				t.Errorf("replaces=%s gets %v, want the status %d", value, err, want)
			}
		}
	})
}

// `rotunda speak` loses its node at the moment when its user takes over on another device. It stops.
func TestTerminalSpeakerYieldsToAnotherDevice(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, us, eu, _ := meshtest.ThreeContinents(t)
		ada, bob := us.Guest("ada"), eu.Guest("bob")
		id := ada.CreateRoom()
		bob.JoinStage(id, ada)
		terminal := bob.SpeakWithFailover(id, 440)
		ada.AwaitSpeaker(id, bob)
		time.Sleep(time.Second)
		m.Kill(eu)
		phone := bob.At(us).OpenMicrophone(id) // the terminal reconnects meanwhile
		if err := terminal.Wait(); err == nil || !strings.Contains(err.Error(), "another device") {
			t.Errorf("the terminal ended with %v, want a message about another device", err)
		}
		if meshtest.HasEnded(phone.Done()) {
			t.Error("the terminal took the microphone back")
		}
	})
}

// An audio socket is fenced like a WHIP session.
func TestStaleSocketIsRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ada := meshtest.Start(t, "us-east").Node("us-east").Guest("ada")
		id := ada.CreateRoom()
		open := func(query string) (name string, err error) {
			conn, err := dialSocket(t.Context(), ada, id, "speak&receive=none&sendEncoding=opus"+query)
			if err != nil {
				return "", err
			}
			defer conn.CloseNow()
			var first struct{ Start struct{ Session string } }
			_, data, err := conn.Read(t.Context())
			if err == nil {
				err = json.Unmarshal(data, &first)
			}
			ada.AwaitSpeaker(id, ada)
			time.Sleep(time.Second)
			return first.Start.Session, err
		}
		name, err := open("")
		if err != nil || name == "" {
			t.Fatalf("the socket has the session name %q: %v", name, err)
		}
		if again, err := open("&replaces=" + name); err != nil || again != name {
			t.Errorf("the reconnect has the name %q (%v), want %q", again, err, name)
		}
		ada.OpenMicrophone(id)
		time.Sleep(time.Second)
		if _, err := open("&replaces=" + name); meshtest.StatusOf(err) != http.StatusConflict {
			t.Errorf("a stale reconnect gets %v, want 409", err)
		}
	})
}

// Three plain WHIP sessions outlast a partition in which their node is declared dead. The one that nothing has replaced
// continues, unmuted, although the room mutes speakers on entry.
func TestSessionsAfterALongPartition(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, us, _, ap := meshtest.ThreeContinents(t)
		ada, stays, moves, removed := us.Guest("ada"), ap.Guest("stays"), ap.Guest("moves"), ap.Guest("removed")
		id := ada.CreateRoom()
		sessions := map[*meshtest.User]*rtc.Publisher{}
		for _, u := range []*meshtest.User{stays, moves, removed} {
			u.JoinStage(id, ada)
			sessions[u] = u.OpenMicrophone(id)
			ada.AwaitSpeaker(id, u)
		}
		ada.Expect(http.StatusOK, "PATCH", "/v1/rooms/"+string(id), `{"policy":{"muteOnEntry":true}}`)
		heal := m.Partition(ap)
		m.Await("the majority has given up the sessions", func() bool { return !ada.View(id).Participants[stays.User].Live })
		newer := moves.At(us).OpenMicrophone(id)
		ada.Expect(http.StatusOK, "DELETE", "/v1/rooms/"+string(id)+"/participants/"+string(removed.User), "")
		heal()

		healed := time.Now()
		ada.AwaitSpeaker(id, stays)
		meshtest.WantAtMost(t, "the time until the session resumes", time.Since(healed), 10*time.Second)
		time.Sleep(10 * time.Second)
		if p := ada.View(id).Participants[stays.User]; !p.Live || meshtest.HasEnded(sessions[stays].Done()) || meshtest.HasEnded(newer.Done()) {
			t.Errorf("a current session has ended; the first speaker is %+v", p)
		}
		for u, want := range map[*meshtest.User]string{moves: whip.Replaced, removed: whip.Removed} {
			if !meshtest.HasEnded(sessions[u].Done()) {
				t.Errorf("a session is still open, want it ended with the reason %q", want)
			} else if got := sessions[u].Why(t.Context()); got != want {
				t.Errorf("a session ended with the reason %q, want %q", got, want)
			}
		}
	})
}
