package features_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/control/auth/token"
	"rotunda/node/feature/statistics"
	"rotunda/node/meshtest"
)

type episodeRow struct {
	Room                                                           rotunda.RoomID
	PeakListeners, Listeners, MinutesListened, Plays, NewFollowers int
}

func episodesOf(u *meshtest.User, owner, query string) (rows []episodeRow, next string) {
	u.T().Helper()
	var page struct {
		Episodes   []episodeRow
		NextCursor string
	}
	u.Do("GET", "/hosts/"+owner+"/statistics"+query, nil, &page, http.StatusOK)
	return page.Episodes, page.NextCursor
}

// playAnonymously plays a room's HTTP stream without a token, from a machine of its own.
func playAnonymously(n *meshtest.Node, id rotunda.RoomID) (stop func()) {
	u := n.Guest("Player")
	stop, _ = meshtest.Drain(u.T(), func(ctx context.Context) (*http.Response, error) {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, n.URL+api.RoomPath(id, "/listen.opus"), nil)
		noError(u.T(), err)
		response, err := u.HTTP.Do(request)
		if err == nil && response.StatusCode != http.StatusOK {
			u.T().Fatalf("the stream has the status %d", response.StatusCode)
		}
		return response, err
	})
	return stop
}

// A guest listens for three minutes, and two players for one each. Two users speak. The room is silent, so the log has no report when the home is killed.
func TestStatisticsSurviveTheHome(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, us, eu, ap := meshtest.ThreeContinents(t)
		ada, bob, cyd := eu.Guest("Ada"), us.Guest("Bob"), ap.Guest("Cyd")
		id := ada.CreateRoom()
		if home := ada.Home(id); home != eu {
			t.Fatalf("the home is %s, want %s", home.ID, eu.ID)
		}
		ada = ada.At(us)
		bob.JoinStage(id, ada)
		defer ada.OpenMicrophone(id).Close(t.Context())
		defer bob.OpenMicrophone(id).Close(t.Context())
		cyd.ReceiveHere(string(id), 1)
		for _, n := range []*meshtest.Node{us, ap} {
			stop := playAnonymously(n, id)
			time.Sleep(time.Minute)
			stop()
			time.Sleep(10 * time.Second)
		}
		m.Kill(eu)
		m.Await("the room has another home", func() bool { return ada.View(id).Home != eu.ID })
		time.Sleep(35 * time.Second)
		ada.EndRoom(id)
		rows, _ := episodesOf(ada, ada.ID(), "")
		if want := []episodeRow{{Room: id, PeakListeners: 2, Listeners: 3, MinutesListened: 5}}; !slices.Equal(rows, want) {
			t.Errorf("the statistics are %+v, want %+v", rows, want)
		}
	})
}

func TestStatisticsOutlastTheRoomsListing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		m := meshtest.StartWith(t, meshtest.Options{Edit: meshtest.AllowRecording, CertLife: 100 * day}, meshtest.Regions[0])
		ada, bob, fay := m.Nth(0).Guest("Ada"), m.Nth(0).Guest("Bob"), m.Nth(0).Guest("Fay")
		path, follow := "/v1/hosts/"+ada.ID()+"/statistics", "/v1/following/hosts/"+ada.ID()
		ada.EndRoom(ada.CreateRoomWith(fmt.Sprintf(`{"title":"Cancelled","startsAt":%q}`, time.Now().Add(time.Hour).Format(time.RFC3339))))
		first := publishEpisode(ada, bob, "")
		fay.Expect(http.StatusNoContent, "POST", api.RoomPath(first, "/recording/plays"), "")
		for _, method := range []string{"PUT", "DELETE", "PUT"} {
			fay.Expect(http.StatusOK, method, follow, "")
		}
		bob.Expect(http.StatusOK, "PUT", follow, "")
		time.Sleep(15 * time.Second)
		second := ada.CreateRoomWith(`{"title":"=1+1"}`)
		m.Nth(0).Guest("Gus").Expect(http.StatusOK, "PUT", follow, "")
		stop := playAnonymously(m.Nth(0), second)
		time.Sleep(time.Minute)
		ada.EndRoom(second)
		stop()
		want := []episodeRow{{Room: second, PeakListeners: 1, Listeners: 1, MinutesListened: 1, NewFollowers: 1}, {Room: first, Plays: 1, NewFollowers: 2}}
		check := func(when string, want []episodeRow) {
			t.Helper()
			if rows, _ := episodesOf(ada, ada.ID(), ""); !slices.Equal(rows, want) {
				t.Errorf("%s, the statistics are %+v, want %+v", when, rows, want)
			}
		}
		check("at the end", want)
		bob.Expect(http.StatusForbidden, "GET", path, "")
		bob.Expect(http.StatusForbidden, "GET", path+".csv", "")
		if _, next := episodesOf(ada, ada.ID(), "?limit=1"); next == "" {
			t.Error("the first page has no cursor")
		} else if rows, next := episodesOf(ada, ada.ID(), "?limit=1&cursor="+next); !slices.Equal(rows, want[1:]) || next != "" {
			t.Errorf("the second page is %+v with the cursor %q", rows, next)
		}
		file := ada.Expect(http.StatusOK, "GET", path+".csv", "")
		meshtest.WantText(t, "the file", file, true, "minutesListened,plays", string(second)+",'=1+1,", "Z,1,1,1,0,1\r\n")
		for place, value := range stored(m) {
			if strings.HasPrefix(place, string(statistics.Stream)) && strings.Contains(place+string(value), fay.ID()) {
				t.Errorf("%s names a listener", place)
			}
		}

		time.Sleep(2 * time.Minute) // the rooms are compacted
		m.Stop(m.Nth(0))
		time.Sleep(40 * day)
		ada = m.SkipGrace(m.Restart(m.Nth(0))).SignIn(token.Claims{User: ada.User, Name: "Ada"})
		time.Sleep(65 * time.Second) // two rounds of retention
		wantExpired(t, ada, first)
		meshtest.WantText(t, "her page", ada.Expect(http.StatusOK, "GET", "/v1/hosts/"+ada.ID(), ""), true, `"replays":[]`)
		check("after 40 days", want)
		ada.Expect(http.StatusNoContent, "DELETE", api.RoomPath(second, ""), "")
		check("after a room's deletion", want[1:])
		ada.Expect(http.StatusNoContent, "DELETE", "/v1/profile", "")
		m.AwaitEvery(10*time.Second, "the table is empty", func() bool {
			rows, err := m.Log().Table(statistics.Stream).Scan(t.Context(), "", "", 1)
			return err == nil && len(rows) == 0
		})
	})
}

// An episode moves to a show with its room. An HLS player counts as a listener.
func TestStatisticsOfAShow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, meshtest.Options{}, meshtest.Regions[0])
		ada, bob := m.Nth(0).Guest("Ada"), m.Nth(0).Guest("Bob")
		var show struct{ User, Key string }
		ada.Do("POST", "/shows", map[string]string{"name": "Tides"}, &show, http.StatusCreated)
		id := ada.CreateRoom()
		stop := playAnonymously(m.Nth(0), id)
		time.Sleep(5 * time.Second)
		stop()
		for range 3 {
			object(m.Nth(0), id, fmt.Sprint(newest(t, m.Nth(0), id).Number, ".mp4"))
			time.Sleep(2 * time.Second)
		}
		ada.EndRoom(id)
		if own, _ := episodesOf(ada, ada.ID(), ""); len(own) != 1 || own[0].Listeners != 2 {
			t.Fatalf("Ada's statistics are %+v, want one room with two listeners", own)
		}
		ada.Expect(http.StatusOK, "POST", "/v1/shows/"+show.User+"/move", fmt.Sprintf(`{"rooms":[%q]}`, id))
		bob.Expect(http.StatusForbidden, "GET", "/v1/hosts/"+show.User+"/statistics", "")
		noError(t, json.Unmarshal([]byte(ada.Request("POST", "/v1/shows/"+show.User+"/invitation", "").Body), &show))
		bob.Expect(http.StatusOK, "POST", "/v1/shows/"+show.User+"/team", fmt.Sprintf(`{"key":%q}`, show.Key))
		shows, _ := episodesOf(bob, show.User, "")
		if own, _ := episodesOf(ada, ada.ID(), ""); len(own) != 0 || len(shows) != 1 || shows[0].Listeners != 2 {
			t.Errorf("after the move, Ada has %+v and the show %+v", own, shows)
		}
	})
}
