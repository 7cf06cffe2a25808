package audio_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/rtc"
	"rotunda/node/meshtest"
)

func holdMicrophone(t *testing.T, u *meshtest.User, id rotunda.RoomID) *rtc.Publisher {
	t.Helper()
	publisher, err := u.HoldMicrophone(id)
	noError(t, err)
	return publisher
}

// A guest speaks from the moment of two taps on Unmute, the first on a held session. Between them, the host mutes the guest, who notices that late.
func TestSpeechIsHeardFromTheTapOnUnmute(t *testing.T) {
	for _, remote := range []bool{false, true} {
		t.Run(fmt.Sprint("remote=", remote), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				const requestLag = 200 * time.Millisecond // such as a CORS preflight
				s := newStudio(t, remote)
				s.host.Expect(http.StatusOK, "PATCH", s.path(""), `{"policy":{"muteOnEntry":true}}`)
				mute, publisher := meshtest.MutePath(s.room, s.guest), holdMicrophone(t, s.guest, s.room)
				time.Sleep(time.Second)

				speaker := s.guest.SayOn(publisher, meshtest.MiddleVoice)
				s.guest.Expect(http.StatusOK, "DELETE", mute, "")
				time.Sleep(time.Until(speaker.Time(2 * time.Second)))
				s.host.Expect(http.StatusOK, "POST", mute, "")
				time.Sleep(time.Until(speaker.Time(3010 * time.Millisecond)))
				speaker.SetMuted(true)
				time.Sleep(400 * time.Millisecond)
				tap := speaker.SetMuted(false)
				time.Sleep(requestLag)
				s.guest.Expect(http.StatusOK, "DELETE", mute, "")
				time.Sleep(3 * time.Second)

				for _, o := range s.finish() {
					samples, from := o.decode(t), time.Duration(0)
					if o.name == "listen.opus" || o.name == "track" {
						from = rotunda.FrameDuration // these files begin with that frame, which Ogg's pre-skip shortens
					}
					wantWhole(t, o.name+" after the first tap", meshtest.MiddleVoice.Check(samples, from, 1500*time.Millisecond))
					wantWhole(t, o.name+" after the second tap", meshtest.MiddleVoice.Check(samples, tap, tap+1500*time.Millisecond))
					if leaked := meshtest.MiddleVoice.Check(samples, 2300*time.Millisecond, tap).Heard; len(leaked) > 0 {
						t.Errorf("%s has %d frames from before the second tap", o.name, len(leaked))
					}
				}
			})
		})
	}
}

func TestHoldingAMicrophoneGrantsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 1)
		node := m.Nth(0)
		host := node.Guest("host")
		id := host.CreateRoom()
		heard := host.Meter(id)
		refused := func(u *meshtest.User) {
			t.Helper()
			if _, err := u.HoldMicrophone(id); err == nil {
				t.Errorf("%s holds a session", u.ID())
			}
		}
		var queue []*meshtest.User
		for i := range 4 {
			queue = append(queue, node.Guest(fmt.Sprint("caller", i)))
			queue[i].Meter(id) // the room drops the requests of absent users
			refused(queue[i])
			queue[i].Expect(http.StatusOK, "POST", api.RoomPath(id, "/requests"), "{}")
		}
		refused(queue[3])
		invited := node.Guest("invited")
		invited.Meter(id)
		host.Expect(http.StatusOK, "POST", api.RoomPath(id, "/invitations"), `{"user":"`+invited.ID()+`"}`)
		time.Sleep(10 * time.Second)
		older, seq := holdMicrophone(t, queue[0], id), host.View(id).Seq
		held := []*rtc.Publisher{holdMicrophone(t, queue[0], id), holdMicrophone(t, queue[1], id), holdMicrophone(t, queue[2], id), holdMicrophone(t, invited, id)}
		meshtest.WantEndWithin(t, "a user's older held session", older.Done(), time.Second)
		time.Sleep(2 * time.Minute)
		if slices.ContainsFunc(held, func(p *rtc.Publisher) bool { return meshtest.HasEnded(p.Done()) }) {
			t.Fatal("a held session has ended by itself")
		}
		if got, speakers := host.View(id).Seq, node.Parts().Rooms.Sessions().Speakers; got != seq || speakers != 0 {
			t.Errorf("held sessions have caused %d events, and count as %d speakers", got-seq, speakers)
		}

		queue[1].SayOn(held[1], meshtest.HighVoice)
		meshtest.WantEndWithin(t, "a session that sends before the approval", held[1].Done(), time.Second)
		queue[2].Expect(http.StatusOK, "DELETE", api.RoomPath(id, "/requests"), "")
		meshtest.WantEndWithin(t, "the session of a withdrawn request", held[2].Done(), time.Second)
		host.Expect(http.StatusOK, "DELETE", api.RoomPath(id, "/participants/"+invited.ID()), `{"ban":true}`)
		meshtest.WantEndWithin(t, "the session of a banned user", held[3].Done(), time.Second)
		next := holdMicrophone(t, queue[3], id)

		host.Expect(http.StatusOK, "POST", api.RoomPath(id, "/requests/"+queue[0].ID()+"/approve"), "{}")
		queue[0].SayOn(held[0], meshtest.MiddleVoice)
		time.Sleep(3 * time.Second)
		caller := host.View(id).Participants[queue[0].User]
		if got := heard.Packets(caller.SSRC); !caller.Live || !caller.Muted || got > 0 {
			t.Errorf("before the unmute, the caller is %+v, and was heard in %d packets", caller, got)
		}
		queue[0].Expect(http.StatusOK, "DELETE", meshtest.MutePath(id, queue[0]), "")
		m.Await("the caller is heard", func() bool { return heard.Packets(caller.SSRC) > 0 })
		host.EndRoom(id)
		meshtest.WantEndWithin(t, "a held session in an ended room", next.Done(), time.Second)
	})
}

// The room starts while speech from backstage waits for an unmute.
func TestFirstWordsFromBackstageStayThere(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 1)
		host := m.Nth(0).Guest("host")
		var created struct{ ID rotunda.RoomID }
		host.Do("POST", "/rooms", map[string]any{"title": "Later", "startsAt": time.Now().Add(time.Hour)}, &created, http.StatusCreated)
		id := created.ID
		host.Expect(http.StatusOK, "PUT", api.RoomPath(id, "/backstage"), "")
		s := &studio{}
		player := m.Nth(0).Guest("listener").Play(id, "?pin&wait", s.receive)
		speaker := host.SayOn(holdMicrophone(t, host, id), meshtest.MiddleVoice)
		time.Sleep(time.Second)
		host.Expect(http.StatusOK, "POST", api.RoomPath(id, "/start"), "")
		host.Expect(http.StatusOK, "DELETE", meshtest.MutePath(id, host), "")
		time.Sleep(time.Until(speaker.Time(5 * time.Second)))
		noError(t, player.Close(t.Context()))
		samples := s.decodePackets(t)
		if leaked := meshtest.MiddleVoice.Check(samples, 0, time.Second).Heard; len(leaked) > 0 {
			t.Errorf("the listener has received %d frames from backstage", len(leaked))
		}
		wantWhole(t, "live", meshtest.MiddleVoice.Check(samples, 3*time.Second, 4*time.Second))
	})
}
