package features_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/participant"
	"rotunda/client/source"
	"rotunda/node/meshtest"
)

func startSeries(host *meshtest.User) rotunda.RoomID {
	const details = `{"title":"Tides","startsAt":%q,"repeat":{"rule":"weekly","timeZone":"UTC"}}`
	id := host.CreateRoomWith(fmt.Sprintf(details, time.Now().Add(time.Hour).Format(time.RFC3339)))
	host.Expect(http.StatusOK, "POST", api.RoomPath(id, "/start"), "")
	return id
}

func awaitNext(u *meshtest.User, ended rotunda.RoomID) rotunda.RoomID {
	var found struct{ Next struct{ ID rotunda.RoomID } }
	u.Mesh().Await("the series continues", func() bool {
		u.Do("GET", "/rooms/"+string(ended)+"/next", nil, &found, http.StatusOK)
		return found.Next.ID != ""
	})
	return found.Next.ID
}

func TestSeriesKeepsItsCaptionURLAndBans(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, meshtest.Options{}, meshtest.Regions[:2]...)
		ada, eve := m.Nth(0).Guest("Ada"), m.Nth(1).Guest("Eve")
		id := startSeries(ada)
		var created struct{ URL string }
		ada.Do("POST", "/rooms/"+string(id)+"/captions/url", nil, &created, http.StatusOK)
		path := created.URL[strings.Index(created.URL, "/v1/"):] + "&lang=en"
		ada.Expect(http.StatusOK, "DELETE", api.RoomPath(id, "/participants/"+eve.ID()), `{"ban":true}`)
		for i := range 100 {
			time.Sleep(time.Second) // for the rate limit
			ada.Expect(http.StatusOK, "DELETE", api.RoomPath(id, fmt.Sprint("/participants/troll", i)), `{"ban":true}`)
		}
		post := func() int {
			return eve.Request("POST", path, "Good evening.", "Authorization", "", "Content-Type", "text/plain").Status
		}
		for week := 2; week <= 3; week++ {
			ada.EndRoom(id)
			id = awaitNext(ada, id)
			ada.Expect(http.StatusOK, "POST", api.RoomPath(id, "/start"), "")
			m.Await("the first week's URL accepts a line", func() bool { return post() == http.StatusOK })
			m.Await("the current room has captions", func() bool { return len(ada.View(id).Captions.Languages) == 1 })
			eve.Expect(http.StatusForbidden, "POST", api.RoomPath(id, "/requests"), "{}")
		}
		ada.Expect(http.StatusOK, "DELETE", api.RoomPath(id, "/captions/url"), "")
		m.Await("the revoked URL is refused", func() bool { return post() == http.StatusForbidden })
	})
}

func TestOperatorStopsASeries(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, meshtest.Options{}, meshtest.Regions[0])
		ada := m.Nth(0).Guest("Ada")
		first := startSeries(ada)
		end := func(body string, want ...string) {
			t.Helper()
			path := "/v1/moderation/rooms/" + string(first) + "/end"
			_, response := m.Nth(0).AdminRequest("POST", path, strings.NewReader(body), "Content-Type", "application/json")
			meshtest.WantText(t, "the result", string(response), true, want...)
		}
		end(`{}`, `"series":"continues"`, string(first))
		second := awaitNext(ada, first)
		end(`{"series":true}`, `"series":"stopped"`, string(second))
		time.Sleep(time.Minute) // several scans for unfinished series
		if v := ada.View(second); !v.Cancelled || len(m.Nth(0).Parts().Control.Directory.Occurrences(v.Series)) != 2 {
			t.Errorf("the second room is %s, and the series has not stopped", v.State)
		}
	})
}

func TestIntroFromTheTerminalCanBeKept(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, meshtest.Options{Edit: meshtest.AllowRecording}, meshtest.Regions[0])
		ada, intro := m.Nth(0).Guest("Ada"), m.Nth(0).Guest("Intro")
		id := ada.CreateRoom()
		ada.Expect(http.StatusOK, "POST", api.RoomPath(id, "/recording"), "")
		intro.JoinStage(id, ada)
		noError(t, intro.SpeakWith(id, participant.SpeakOptions{Source: source.Options{Tone: 440, Duration: 3 * time.Second}, Consent: true}).Wait())
		ada.EndRoom(id)
		m.Await("the recording is ready", func() bool { return ada.View(id).Recording.Ready })
		ada.Expect(http.StatusOK, "PATCH", api.RoomPath(id, "/recording"), `{"access":"public"}`)
		ada.Expect(http.StatusOK, "PUT", api.RoomPath(id, "/recording/keep"), "")
	})
}
