package features_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/control/auth/token"
	"rotunda/control/room"
	"rotunda/node"
	"rotunda/node/config"
	"rotunda/node/feature/operator"
	"rotunda/node/meshtest"
)

func startShowMesh(t *testing.T, regions ...rotunda.Region) *meshtest.Mesh {
	return meshtest.StartWith(t, meshtest.Options{Edit: func(c *config.Config, _ *node.Options) {
		c.Recording.Allowed, c.Push.Services = true, []string{"https://push.invalid"}
	}}, regions...)
}

// weeklyRoom creates a recorded series. fields are further fields of the request.
func weeklyRoom(u *meshtest.User, fields string) rotunda.RoomID {
	start := time.Now().Add(time.Hour).Format(time.RFC3339)
	return u.CreateRoomWith(fmt.Sprintf(`{"title":"Tides","record":true,"startsAt":%q,"repeat":{"rule":"weekly","timeZone":"UTC"}%s}`, start, fields))
}

func inShow(show rotunda.UserID) string { return fmt.Sprintf(`,"show":%q`, show) }

// hostEpisode starts a room, records the host's tone and ends the room. It returns the next occurrence.
func hostEpisode(host *meshtest.User, id rotunda.RoomID, hertz int, guests ...*meshtest.User) rotunda.RoomID {
	host.Expect(http.StatusOK, "POST", api.RoomPath(id, "/start"), "")
	for i, u := range append([]*meshtest.User{host}, guests...) {
		if u != host {
			u.Expect(http.StatusOK, "PUT", api.RoomPath(id, "/participants/"+u.ID()+"/role"), `{"role":"cohost"}`)
		}
		u.Expect(http.StatusOK, "PUT", api.RoomPath(id, "/recording/agreement"), "")
		defer u.Speak(id, hertz+260*i).Close(u.T().Context())
	}
	time.Sleep(4 * time.Second)
	host.EndRoom(id)
	host.Mesh().Await("the recording is ready", func() bool { return host.View(id).Recording.Ready })
	return nextOccurrence(host, id)
}

func nextOccurrence(u *meshtest.User, id rotunda.RoomID) rotunda.RoomID {
	var found struct{ Next struct{ ID rotunda.RoomID } }
	u.Mesh().Await("the next occurrence exists", func() bool {
		u.Do("GET", "/rooms/"+string(id)+"/next", nil, &found, http.StatusOK)
		return found.Next.ID != ""
	})
	return found.Next.ID
}

func publishReplay(u *meshtest.User, id rotunda.RoomID) {
	u.Expect(http.StatusOK, "PATCH", api.RoomPath(id, "/recording"), `{"access":"public"}`)
}

// awaitTexts waits until a response has all of the texts, and returns it.
func awaitTexts(u *meshtest.User, path string, texts ...string) (body string) {
	u.T().Helper()
	u.Mesh().Await(fmt.Sprintf("%s has %q", path, texts), func() bool {
		body = u.Request("GET", path, "").Body
		return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(body, text) })
	})
	return body
}

// teamOf returns the roles in a show's team, such as "ada:owner bob:host".
func teamOf(u *meshtest.User, show rotunda.UserID) string {
	u.T().Helper()
	var got struct{ Team []struct{ Name, Role string } }
	if err := json.Unmarshal([]byte(u.Expect(http.StatusOK, "GET", "/v1/shows/"+string(show), "")), &got); err != nil {
		u.T().Fatal(err)
	}
	var roles []string
	for _, m := range got.Team {
		roles = append(roles, m.Name+":"+m.Role)
	}
	return strings.Join(roles, " ")
}

func wantTeam(u *meshtest.User, show rotunda.UserID, want string) {
	u.T().Helper()
	if got := teamOf(u, show); got != want {
		u.T().Errorf("the team is %q, want %q", got, want)
	}
}

func TestShowOutlivesItsFounder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := startShowMesh(t, "us-east", "eu-west")
		ada, bob, cy, fan := m.Nth(0).Guest("Lovelace"), m.Nth(1).Guest("Bob"), m.Nth(0).Guest("Cy"), m.Nth(1).Guest("Fan")
		show := ada.CreateShow("Tide Tables", bob, cy)
		page, feed := "/v1/hosts/"+string(show), "/feeds/"+string(show)+".xml"
		awaitTexts(fan, page, `"name":"Tide Tables"`, `"show":true`)
		fan.Expect(http.StatusOK, "PUT", "/v1/following/hosts/"+string(show), "")

		first := weeklyRoom(ada, inShow(show))
		cy.Expect(http.StatusOK, "PATCH", api.RoomPath(first, ""), `{"description":"From the whole team."}`)
		second := hostEpisode(bob, first, 440, ada) // Bob's tone is 440 Hz, and the founder's 700 Hz
		publishReplay(cy, first)
		wantEpisodeTones(t, fan, first, true)
		third := hostEpisode(ada, second, 700)
		publishReplay(bob, second)
		awaitTexts(fan, feed, "<title>Tide Tables</title>", string(first), string(second))
		if v := fan.View(third); v.Host != ada.User || v.Show != show || v.Description != "From the whole team." {
			t.Fatalf("the third occurrence has the host %s, the show %s and the description %q", v.Host, v.Show, v.Description)
		}
		fan.Expect(http.StatusNotFound, "GET", "/v1/hosts/"+ada.ID(), "")

		ada.Expect(http.StatusNoContent, "DELETE", "/v1/profile", "")
		time.Sleep(time.Minute)
		wantTeam(cy, show, "Bob:owner Cy:host")
		if v := fan.View(third); v.State != room.Scheduled || v.Host != bob.User || v.Participants[bob.User].Name != "Bob" {
			t.Errorf("after the deletion, the third occurrence is %s with the host %s and the stage %v", v.State, v.Host, v.Participants)
		}
		wantEpisodeTones(t, fan, first, false)
		fourth := hostEpisode(cy, third, 440)
		publishReplay(cy, third)
		meshtest.WantText(t, "the feed", awaitTexts(fan, feed, string(first), string(third)), false, string(second))
		awaitTexts(fan, page+"/calendar.ics", "NAME:Tide Tables", string(fourth), "TENTATIVE")
		awaitTexts(cy, "/v1/followers?show="+string(show), `"count":1`)
		fan.Expect(http.StatusForbidden, "GET", "/v1/followers?show="+string(show), "")
		awaitTexts(bob, "/v1/rooms?mine=true", string(third), string(fourth))
		for _, path := range []string{
			page, feed, page + "/calendar.ics", "/v1/rooms?mine=true", "/v1/shows", api.RoomPath(first, ""), api.RoomPath(second, ""), api.RoomPath(third, ""),
			api.RoomPath(fourth, ""), api.RoomPath(first, "/recording"), api.RoomPath(first, "/log"),
		} {
			meshtest.WantText(t, path, bob.Expect(http.StatusOK, "GET", path, ""), false, "Lovelace")
		}
	})
}

func TestRemovedHostLosesTheShowWithinASecond(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := startShowMesh(t, "us-east", "eu-west")
		m.AddEdge("ap-south")
		ada, eve, bob := m.Nth(0).Guest("Ada"), m.Nth(1).Guest("Eve"), m.Nth(0).Guest("Bob")
		show := ada.CreateShow("Tide Tables", eve, bob)
		const key = "the-key-of-a-link-that-eve-made"
		replay := weeklyRoom(eve, inShow(show)+`,"visibility":"private","admission":{"key":"`+key+`"}`)
		scheduled := hostEpisode(eve, replay, 440)
		withheld := weeklyRoom(eve, inShow(show)) // a public room's replay is private until it is published
		live := hostEpisode(eve, withheld, 440)
		eve.Expect(http.StatusOK, "POST", api.RoomPath(live, "/start"), "")
		bob.Expect(http.StatusOK, "PUT", api.RoomPath(live, "/participants/"+bob.ID()+"/role"), `{"role":"speaker"}`)
		private := ada.CreateRoomWith(`{"title":"Planning","visibility":"private"` + inShow(show) + `}`)
		ada.Speak(private, 440)

		paths := []string{
			api.RoomPath(replay, "/recording.opus"), api.RoomPath(replay, "?key="+key), api.RoomPath(scheduled, ""), api.RoomPath(scheduled, "?key="+key),
			api.RoomPath(private, ""), api.RoomPath(withheld, "/recording.opus"), api.RoomPath(withheld, "/log"), api.RoomPath(live, "/bans"),
		}
		works := func(u *meshtest.User, path string) bool {
			r := u.Request("GET", path, "")
			if r.Status == http.StatusTemporaryRedirect {
				r = u.AtNth(0).Request("GET", path, "")
			}
			return r.Status == http.StatusOK
		}
		var streams []<-chan struct{}
		for _, n := range m.Nodes() {
			for _, path := range paths {
				if !works(eve.At(n), path) {
					t.Fatalf("%s does not work for a member at %s", path, n.ID)
				}
			}
			for _, path := range []string{api.RoomPath(private, "/events"), api.RoomPath(private, "/listen.opus")} {
				ended, err := meshtest.ReadEndless(t.Context(), eve.At(n).Client, path, "*/*")
				if err != nil {
					t.Fatalf("%s at %s: %v", path, n.ID, err)
				}
				streams = append(streams, ended)
			}
		}
		bob.Expect(http.StatusForbidden, "DELETE", "/v1/shows/"+string(show)+"/team/"+eve.ID(), "")
		second := time.After(time.Second)
		ada.Expect(http.StatusNoContent, "DELETE", "/v1/shows/"+string(show)+"/team/"+eve.ID(), "")
		<-second
		for i, ended := range streams {
			select {
			case <-ended:
			default:
				t.Errorf("stream %d is still open a second after the removal", i)
			}
		}
		for _, n := range m.Nodes() {
			for _, path := range paths {
				if works(eve.At(n), path) {
					t.Errorf("%s still works at %s", path, n.ID)
				}
			}
		}
		eve.Expect(http.StatusForbidden, "DELETE", api.RoomPath(withheld, ""), "")
		eve.Expect(http.StatusForbidden, "PATCH", api.RoomPath(withheld, "/recording"), `{"access":"public"}`)
		eve.Expect(http.StatusForbidden, "PUT", api.RoomPath(live, "/participants/"+eve.ID()+"/role"), `{"role":"host"}`)
		eve.Expect(http.StatusForbidden, "POST", "/v1/rooms", `{"title":"Mine"`+inShow(show)+`}`)
		own := eve.Expect(http.StatusOK, "GET", "/v1/rooms?mine=true", "")
		meshtest.WantText(t, "her rooms", own, false, string(replay), string(scheduled), string(withheld))
		if v := ada.View(live); v.State != room.Live || v.Host != bob.User || len(v.Participants) != 1 {
			t.Errorf("the live room is %s, with the stage %v", v.State, v.Participants)
		}
		if v := ada.View(scheduled); v.State != room.Scheduled || v.Host != ada.User || len(v.Participants) != 1 {
			t.Errorf("the scheduled room is %s, with the stage %v", v.State, v.Participants)
		}
		bob.Expect(http.StatusOK, "GET", api.RoomPath(replay, "/recording.opus"), "")
		if r := eve.Request("DELETE", api.RoomPath(withheld, "/recording/agreement"), ""); r.Status/100 != 2 {
			t.Errorf("a former member cannot withdraw their consent: %d %s", r.Status, r.Body)
		}
	})
}

func TestPageBecomesAShow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := startShowMesh(t, "us-east")
		n := m.Nth(0)
		ada, bob, fan, troll := n.Guest("Ada"), n.Guest("Bob"), n.Guest("Fan"), n.Guest("Troll")
		fan.Expect(http.StatusOK, "PUT", "/v1/following/hosts/"+ada.ID(), "")
		first := weeklyRoom(ada, "")
		second := hostEpisode(ada, first, 440)
		publishReplay(ada, first)
		private := ada.CreateRoomWith(`{"title":"Personal","visibility":"private"}`)
		ada.Expect(http.StatusOK, "DELETE", api.RoomPath(private, "/participants/"+troll.ID()), `{"everywhere":true}`)
		oldFeed, guids := "/feeds/"+ada.ID()+".xml", regexp.MustCompile(`<(podcast:)?guid.*?</`)
		before := guids.FindAllString(awaitTexts(fan, oldFeed, string(first)), -1)

		show := ada.CreateShow("Tide Tables", bob)
		move, feed := "/v1/shows/"+string(show)+"/move", "/feeds/"+string(show)+".xml"
		bob.Expect(http.StatusForbidden, "POST", move, fmt.Sprintf(`{"rooms":[%q]}`, second))
		bob.Expect(http.StatusForbidden, "POST", move, `{}`)
		meshtest.WantText(t, "the move", ada.Expect(http.StatusOK, "POST", move, fmt.Sprintf(`{"rooms":[%q]}`, second)), true, `"moved":2`)
		meshtest.WantText(t, "the move", ada.Expect(http.StatusOK, "POST", move, `{}`), true, `"moved":0`)
		if after := guids.FindAllString(awaitTexts(fan, feed, string(first), "Tide Tables"), -1); len(before) == 0 || !slices.Equal(before, after) {
			t.Errorf("the GUIDs were %q, and are %q", before, after)
		}
		ada.Expect(http.StatusOK, "PATCH", "/v1/shows/"+string(show), `{"podcastRedirect":"`+n.URL+oldFeed+`"}`)
		fan.Expect(http.StatusOK, "GET", feed, "") // a redirect would be a loop
		bob.Expect(http.StatusNotFound, "GET", api.RoomPath(private, ""), "")
		bob.Expect(http.StatusOK, "GET", api.RoomPath(first, "/recording/keep"), "")
		troll.Expect(http.StatusForbidden, "GET", api.RoomPath(first, "/recording.opus"), "")
		time.Sleep(10 * time.Second)
		awaitTexts(fan, "/v1/following", ada.ID())

		ada.Expect(http.StatusOK, "POST", move, `{"page":true}`)
		awaitTexts(bob, "/v1/followers?show="+string(show), `"count":1`)
		ada.Expect(http.StatusNoContent, "DELETE", "/v1/profile", "")
		time.Sleep(time.Minute)
		awaitTexts(fan, "/v1/following", string(show))
		awaitTexts(fan, "/v1/hosts/"+ada.ID(), `"name":"Tide Tables"`, string(second))
		for old, now := range map[string]string{oldFeed: feed, "/v1/hosts/" + ada.ID() + "/calendar.ics": "/v1/hosts/" + string(show) + "/calendar.ics"} {
			if r := fan.Request("GET", old, ""); r.Status != http.StatusMovedPermanently || !strings.HasSuffix(r.Header.Get("Location"), now) {
				t.Errorf("%s returns %d and the location %q, want 301 and %s", old, r.Status, r.Header.Get("Location"), now)
			}
		}
		if v := fan.View(hostEpisode(bob, second, 440)); v.Show != show || v.Repeat.Host != show {
			t.Errorf("the next occurrence has the show %q, and its series the owner %q", v.Show, v.Repeat.Host)
		}
	})
}

func TestShowAlwaysHasAnOwner(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := startShowMesh(t, "us-east")
		n := m.Nth(0)
		ada, bob, cy, olga := n.Guest("Ada"), n.Guest("Bob"), n.Guest("Cy"), m.NamedOperator(0)
		ada.Expect(http.StatusUnprocessableEntity, "POST", "/v1/shows", `{"name":" "}`)
		show := ada.CreateShow("Tide Tables", bob)
		path, id := "/v1/shows/"+string(show), weeklyRoom(ada, inShow(show))
		if _, err := m.Signer().Mint(token.Claims{User: show, ID: "1", Expires: time.Now().Add(time.Hour)}); err == nil {
			t.Error("a token was signed for a show")
		}
		ada.Expect(http.StatusConflict, "DELETE", path+"/team/"+ada.ID(), "")
		ada.Expect(http.StatusConflict, "PUT", path+"/team/"+ada.ID(), `{"role":"host"}`)
		ada.Expect(http.StatusNotFound, "PUT", path+"/team/"+cy.ID(), `{"role":"host"}`)
		bob.Expect(http.StatusForbidden, "PUT", path+"/team/"+bob.ID(), `{"role":"owner"}`)
		bob.Expect(http.StatusForbidden, "PATCH", path, `{"name":"Mine"}`)
		bob.Expect(http.StatusConflict, "DELETE", api.RoomPath(id, "/participants/"+ada.ID()), `{"everywhere":true}`)
		cy.Expect(http.StatusForbidden, "POST", path+"/team", `{"key":"WRONG"}`)
		cy.Expect(http.StatusForbidden, "POST", "/v1/shows/"+cy.ID()+"/team", `{"key":"WRONG"}`)
		n.SignIn(token.Claims{User: ada.User, Role: rotunda.Speaker}).Expect(http.StatusForbidden, "GET", path, "")
		ada.Expect(http.StatusOK, "PATCH", path, `{"name":"Ebb and Flow"}`)
		awaitTexts(cy, "/v1/rooms?state=scheduled", `"showName":"Ebb and Flow"`)

		olga.Expect(http.StatusNoContent, "PUT", "/v1/operator/bans/"+ada.ID(), "{}")
		wantTeam(bob, show, "Ada:owner Bob:owner")
		m.Await("Bob hosts the scheduled room", func() bool { return cy.View(id).Host == bob.User })
		meshtest.CallAdmin(n, operator.AdminAppoint, operator.AppointCall{Show: show, User: cy.User})
		awaitTexts(olga, "/v1/operator/shows", "Ebb and Flow", cy.ID())
		cy.Expect(http.StatusNoContent, "DELETE", path+"/team/"+bob.ID(), "")
		cy.Expect(http.StatusNoContent, "DELETE", path+"/team/"+ada.ID(), "")
		if v := bob.View(id); v.State != room.Scheduled || v.Host != cy.User {
			t.Errorf("the room is %s, with the host %s", v.State, v.Host)
		}

		cy.Expect(http.StatusNoContent, "DELETE", "/v1/profile", "") // the show is deleted with its last member
		m.Await("the room is cancelled", func() bool { v := bob.View(id); return v.Cancelled && v.ShowName == "" && v.Repeat.Rule == "" })
		bob.Expect(http.StatusNotFound, "GET", "/v1/hosts/"+string(show), "")
		olga.Expect(http.StatusNotFound, "PUT", "/v1/operator/shows/"+string(show)+"/owners/"+bob.ID(), "")
		meshtest.WantText(t, "the profiles", bob.Expect(http.StatusOK, "GET", "/v1/people?user="+string(show), ""), false, "Ebb")
	})
}

// A recording that was switched on in advance belongs to the host who starts the room.
func TestNewHostOwnsTheRecording(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := startShowMesh(t, "us-east")
		ada, bob := m.Nth(0).Guest("Ada"), m.Nth(0).Guest("Bob")
		id := weeklyRoom(ada, "")
		ada.Expect(http.StatusOK, "POST", api.RoomPath(id, "/invitations"), fmt.Sprintf(`{"user":%q}`, bob.ID()))
		bob.Expect(http.StatusOK, "POST", api.RoomPath(id, "/invitations/"+bob.ID()+"/accept"), "{}")
		ada.Expect(http.StatusOK, "PUT", api.RoomPath(id, "/participants/"+bob.ID()+"/role"), `{"role":"host"}`)
		next := hostEpisode(bob, id, 440)
		ada.Expect(http.StatusForbidden, "PATCH", api.RoomPath(id, "/recording"), `{"access":"public"}`)
		publishReplay(bob, id)
		awaitTexts(ada, "/feeds/"+bob.ID()+".xml", string(id))
		if v := ada.View(next); v.Host != ada.User || v.Recording.Owner != ada.User {
			t.Errorf("the next occurrence has the host %s, and its recording the owner %s", v.Host, v.Recording.Owner)
		}
	})
}
