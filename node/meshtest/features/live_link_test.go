package features_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/node/config"
	"rotunda/node/meshtest"
)

// embeddedSeries is a recorded weekly room, and a visitor who sees it in embedded players.
type embeddedSeries struct {
	host, visitor *meshtest.User
	room          string // the scheduled or live occurrence
}

func startEmbeddedSeries(t *testing.T, fields string) *embeddedSeries {
	configure := func(c *config.Config) { c.Recording.Allowed, c.HTTP.Embed = true, []string{"*"} }
	m := meshtest.StartWith(t, meshtest.Options{Configure: configure}, "eu-west")
	s := &embeddedSeries{host: m.Nth(0).Guest("Ada"), visitor: m.Nth(0).Guest("Bob")}
	start := time.Now().Add(time.Hour).Format(time.RFC3339)
	s.room = string(s.host.CreateRoomWith(`{"title":"Tides","startsAt":"` + start + `","repeat":{"rule":"weekly","timeZone":"UTC"}` + fields + `}`))
	return s
}

func (s *embeddedSeries) start() {
	s.host.Expect(200, "POST", "/v1/rooms/"+s.room+"/start", "")
	s.host.Expect(200, "POST", "/v1/rooms/"+s.room+"/recording", "")
	s.host.Speak(rotunda.RoomID(s.room), 440)
	time.Sleep(3 * time.Second) // a replay needs audio
}

// end ends the live occurrence, gives its recording that access, and returns its ID.
func (s *embeddedSeries) end(access string) (ended string) {
	ended = s.room
	s.host.Expect(200, "POST", "/v1/rooms/"+ended+"/end", "")
	s.host.Expect(200, "PATCH", "/v1/rooms/"+ended+"/recording", `{"access":"`+access+`"}`)
	s.host.Mesh().Await("the next occurrence exists", func() bool {
		var found struct{ Next struct{ ID string } }
		s.host.Do("GET", "/rooms/"+ended+"/next", nil, &found, 200)
		s.room = found.Next.ID
		return s.room != ""
	})
	return ended
}

// shows waits until a player shows a room in one of these states: "scheduled", "live", "replay" or "ended", each with ", next" if it has a date.
func (s *embeddedSeries) shows(player, room, state string) {
	t := s.host.T()
	t.Helper()
	s.host.Mesh().AwaitEvery(time.Second, fmt.Sprintf("%s shows %s as %q", player, room, state), func() bool {
		var card struct {
			Room, State, Status string
			Playable            bool
		}
		if err := json.Unmarshal([]byte(s.visitor.Request("GET", player, "", "Accept", "application/json").Body), &card); err != nil {
			t.Fatal(err)
		}
		if card.Playable {
			card.State = "replay"
		}
		if strings.Contains(card.Status, "Next: ") {
			card.State += ", next"
		}
		return card.Room == room && card.State == state
	})
}

func TestOneEmbedFollowsASeriesOrAHost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startEmbeddedSeries(t, "")
		first, host := s.room, "/embed/u/"+s.host.ID()
		plain, series, pinned := "/embed/"+first, "/embed/"+first+"?live", "/embed/"+first+"?t=0"
		all := func(room, state string, players ...string) {
			t.Helper()
			for _, player := range players {
				s.shows(player, room, state)
			}
		}
		all(first, "scheduled", plain, series, host)
		s.start()
		s.end("public")
		all(first, "replay, next", plain, series, host, pinned)
		s.start()
		all(s.room, "live", plain, series, host)
		all(first, "replay", pinned)
		meshtest.WantText(t, "the live link", s.visitor.Expect(302, "GET", "/r/"+first+"?live", ""), true, "/r/"+s.room+"?live")
		meshtest.WantText(t, "its page", s.visitor.Expect(200, "GET", "/r/"+s.room+"?live", ""), true, "/embed/"+s.room+"?live")
		second := s.end("public")
		all(second, "replay, next", series, host)
		all(first, "replay, next", plain, pinned)

		// Neither a replay that is shared only by link nor an unlisted or private room is revealed.
		s.start()
		s.end("link")
		s.host.Expect(200, "PATCH", "/v1/rooms/"+s.room+"/admission", `{"visibility":"unlisted"}`)
		s.start()
		s.host.CreateRoomWith(`{"title":"Secret","visibility":"private"}`)
		all(second, "replay", series, host)
		all(first, "replay", plain)
		meshtest.WantText(t, "the live link", s.visitor.Expect(302, "GET", "/r/"+first+"?live", ""), true, second)

		meshtest.WantText(t, "oEmbed", s.visitor.Expect(200, "GET", "/oembed?url=/u/"+s.host.ID(), ""), true, host+`\"`)
		meshtest.WantText(t, "the host's page", s.visitor.Expect(200, "GET", "/u/"+s.host.ID(), ""), true, host+`"`)
		s.visitor.CreateRoomWith(`{"title":"Secret","visibility":"private"}`)
		if got, want := s.visitor.Expect(200, "GET", "/embed/u/"+s.visitor.ID(), ""), s.visitor.Expect(200, "GET", "/embed/u/nobody", ""); got != want {
			t.Errorf("the player of a user with a private room differs from that of an unknown user:\n%s", got)
		}
	})
}

func TestEmbedFollowsAPrivateSeriesOnlyWithItsKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const key = "the-invitation-key-of-the-series"
		s := startEmbeddedSeries(t, `,"visibility":"private","admission":{"key":"`+key+`"}`)
		first := s.room
		series := "/embed/" + first + "?live&key=" + key
		s.start()
		s.end("link")
		s.start()
		s.shows(series, s.room, "live")
		s.shows("/embed/"+first+"?live", "", "")
		s.shows("/embed/u/"+s.host.ID(), "", "")
		meshtest.WantText(t, "the live link", s.visitor.Expect(200, "GET", "/r/"+first+"?live", ""), false, s.room)
		second := s.end("link")
		s.shows(series, second, "replay, next")

		s.host.Expect(200, "PATCH", "/v1/rooms/"+s.room+"/admission", `{"key":"another-key-that-replaces-it"}`)
		s.start()
		s.shows(series, "", "")
	})
}
