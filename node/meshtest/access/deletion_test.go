package access_test

import (
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/node"
	"rotunda/node/feature/operator"
	"rotunda/node/meshtest"
)

// readBriefly returns a response, or the first two seconds of a stream.
func readBriefly(reader *meshtest.User, url, lastEvent string) []byte {
	ctx, cancel := context.WithTimeout(reader.T().Context(), 2*time.Second)
	defer cancel()
	q, _ := http.NewRequestWithContext(ctx, http.MethodGet, url, nil) // the URL is valid
	q.Header.Set("Authorization", "Bearer "+reader.Token())
	q.Header.Set("Last-Event-ID", lastEvent)
	res, err := reader.HTTP.Do(q)
	if err != nil {
		return nil
	}
	defer res.Body.Close()
	body, _ := io.ReadAll(res.Body) // a stream ends with the timeout
	if res.StatusCode == http.StatusTooManyRequests {
		time.Sleep(2 * time.Second)
		return readBriefly(reader, url, lastEvent)
	}
	return body
}

// readPublicRoutes calls every GET route that needs no operator, with every room, and returns the requests whose response matches text.
// It also resumes each feed from its beginning.
func readPublicRoutes(reader *meshtest.User, n *meshtest.Node, rooms []rotunda.RoomID, text *regexp.Regexp) (found []string) {
	paths, parameter := map[string]bool{}, regexp.MustCompile(`\{.*?\}`) // for each path, whether it is a feed
	for _, op := range reader.Mesh().Nth(0).Parts().API.Operations() {
		if op.Method != http.MethodGet || op.Tokens == api.OperatorTokens {
			continue
		}
		for _, id := range rooms {
			path := strings.NewReplacer("{room}", string(id), "{user}", "bob", "{$}", "").Replace(op.Path)
			for _, file := range []string{"bob.xml", string(id)} {
				paths[parameter.ReplaceAllString(path, file)] = op.Kind == api.Feed
			}
		}
	}
	for _, query := range []string{"rooms?state=ended", "rooms?state=scheduled", "rooms?replay=true", "rooms?state=ended&host=bob", "people?user=bob"} {
		paths["/v1/"+query] = false
	}
	results := make(chan string)
	for path, isFeed := range paths {
		go func() {
			body := readBriefly(reader, n.URL+path, "")
			if isFeed {
				body = append(body, readBriefly(reader, n.URL+path, "1")...)
			}
			if match := text.Find(body); match != nil {
				results <- path + ": " + string(match)
			} else {
				results <- ""
			}
		}()
		time.Sleep(10 * time.Millisecond) // most requests then stay below the rate limits
	}
	for range paths {
		if result := <-results; result != "" {
			found = append(found, result)
		}
	}
	slices.Sort(found)
	return found
}

func TestDeletedUserIsInNoPublicOutput(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodesWith(t, 2, meshtest.AllowRecording, node.Features()...)
		used, edge := meshtest.UseEveryFeature(t, m), m.AddEdge(m.Nth(0).Config().Region)
		ada, bob := used.Ada, used.Bob
		time.Sleep(5 * time.Minute) // the room of UseEveryFeature is compacted, and no node has it loaded

		// Bob publishes a replay in which Ada speaks, hosts a scheduled and a live room, and takes part in Ada's live room.
		replay := bob.CreateRoomWith(`{"title":"Replay"}`)
		path := "/v1/rooms/" + string(replay)
		bob.Expect(http.StatusOK, "POST", path+"/recording", "")
		ada.JoinStage(replay, bob)
		ada.Expect(http.StatusOK, "PUT", path+"/recording/agreement", "")
		microphone := ada.Speak(replay, 440)
		time.Sleep(3 * time.Second)
		noError(t, microphone.Close(t.Context()))
		bob.EndRoom(replay)
		bob.Expect(http.StatusOK, "PATCH", path+"/recording", `{"access":"public"}`)
		scheduled := bob.CreateRoomWith(`{"title":"Later","startsAt":"` + time.Now().Add(time.Hour).UTC().Format(time.RFC3339) + `"}`)
		own, live := bob.CreateRoom(), ada.CreateRoomWith(`{"title":"Live","language":"en","policy":{"questions":"automatic"}}`)
		ada.JoinStage(own, bob)
		ada.FollowEvents(string(own))
		ada.FollowEvents(string(live))
		bob.FollowEvents(string(own))
		bob.FollowEvents(string(live))
		bob.JoinStage(live, ada)
		path = "/v1/rooms/" + string(live)
		var question struct{ ID string }
		noError(t, json.Unmarshal([]byte(bob.Expect(http.StatusCreated, "POST", path+"/questions", `{"text":"Why?"}`)), &question))
		ada.Expect(http.StatusOK, "POST", path+"/questions/"+question.ID+"/show", "")
		bob.Expect(http.StatusOK, "POST", path+"/pins", `{"url":"https://example.org/"}`)
		ada.Expect(http.StatusOK, "POST", path+"/pins/p1/approve", "")
		ada.Expect(http.StatusNoContent, "POST", path+"/captions", `{"lines":[{"lang":"en","speaker":"bob","text":"Hello."}]}`)

		rooms := []rotunda.RoomID{replay, scheduled, own, live}
		traces := regexp.MustCompile(`BobMarker|` + strings.TrimPrefix(used.Avatar, "/avatars/"))
		if before := readPublicRoutes(ada, m.Nth(0), rooms, traces); len(before) < 25 {
			t.Fatalf("before the deletion, only %v name Bob", before)
		}
		bob.Expect(http.StatusNoContent, "DELETE", "/v1/profile", "")
		time.Sleep(5 * time.Second)
		for _, n := range []*meshtest.Node{edge, m.Nth(1)} { // the edge is the first to read the room that is not loaded
			if found := readPublicRoutes(ada, n, append(rooms, used.ID), traces); len(found) > 0 {
				t.Errorf("at %s, these still name Bob:\n%s", n.URL, strings.Join(found, "\n"))
			}
		}
		reader := m.Nth(0).Guest("Cyd")
		if body := reader.Expect(http.StatusOK, "GET", "/v1/rooms?state=ended&q=bobmarker", ""); strings.Contains(body, string(replay)) {
			t.Errorf("a search finds the name: %s", body)
		}
		reader.Expect(http.StatusNotFound, "GET", "/v1/hosts/bob", "")
		reader.Expect(http.StatusNotFound, "GET", "/v1"+used.Avatar, "")
		if v := reader.View(replay); v.Recording.Access != "private" || !reader.View(scheduled).Cancelled || reader.View(own).Host != "ada" {
			t.Errorf("want the replay private, the scheduled room cancelled, and Ada as the host; the recording is %+v", v.Recording)
		}
		if v := reader.View(used.ID); v.Recording.Access != "public" || !slices.Equal(slices.Collect(maps.Keys(reader.View(live).Participants)), []rotunda.UserID{"ada"}) {
			t.Errorf("want Ada's replay public, and only her on stage; the recording is %+v", v.Recording)
		}
	})
}

func TestEveryWayToDeleteAUserIsTheSame(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodesWith(t, 2, meshtest.AllowRecording, node.Features()...)
		n, reader := m.Nth(0), m.Nth(1).Guest("Cyd")
		for id, remove := range map[rotunda.UserID]func(u *meshtest.User){
			"self": func(u *meshtest.User) { u.Expect(http.StatusNoContent, "DELETE", "/v1/profile", "") },
			"api": func(u *meshtest.User) {
				n.Operator("olga").Expect(http.StatusNoContent, "DELETE", "/v1/operator/users/"+u.ID(), "")
			},
			"command": func(u *meshtest.User) {
				meshtest.CallAdmin(n, operator.AdminDeleteUser, operator.UserCall{User: u.User})
			},
		} {
			claims := token.Claims{User: id, Name: "Marker"}
			u, otherDevice := n.SignIn(claims), m.Nth(1).SignIn(claims)
			u.Expect(http.StatusOK, "PUT", "/v1/following/hosts/ada", "")
			ended := u.CreateRoom()
			u.EndRoom(ended)
			remove(u)
			time.Sleep(2 * time.Second)
			otherDevice.Expect(http.StatusUnauthorized, "GET", "/v1/profile", "")
			if body := reader.Expect(http.StatusOK, "GET", "/v1/rooms?state=ended", ""); !strings.Contains(body, string(ended)) || strings.Contains(body, "Marker") {
				t.Errorf("%s: want the room without the name, got %s", id, body)
			}
			returned := n.SignIn(claims)
			if body := returned.Expect(http.StatusOK, "GET", "/v1/following", ""); strings.Contains(body, "ada") {
				t.Errorf("%s still follows a host: %s", id, body)
			}
			fresh := returned.CreateRoomWith(`{"title":"Back","visibility":"unlisted"}`)
			time.Sleep(3 * time.Second)
			if v := reader.View(fresh); v.Participants[id].Name != "Marker" || v.State != "live" {
				t.Errorf("%s: the deletion has reached a later room: %+v", id, v)
			}
		}
	})
}
