package access_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/client/api"
	"rotunda/node/meshtest"
)

func TestRedirectsBringEdgesOnlyRoomTokens(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east", "eu-west")
		outside, core, edge := m.Node("us-east"), m.Node("eu-west"), m.AddEdge("eu-west")
		m.AwaitMembership()
		id := core.Guest("ada").CreateRoomWith(`{"title":"Tides","regions":["eu-west"]}`)
		bob, olga, room := outside.Guest("bob"), outside.Operator("olga"), api.RoomPath(id, "")
		var issued struct{ Token string }
		noError(t, json.Unmarshal([]byte(bob.Expect(200, "POST", "/v1/room-tokens", fmt.Sprintf(`{"room":%q,"scope":"media"}`, id))), &issued))
		time.Sleep(5 * time.Second) // gossip reports that the edge is ready
		edgeURL, coreURL := bob.At(edge).URL(""), bob.At(core).URL("")
		for name, c := range map[string]struct {
			response meshtest.Response
			edges    bool
		}{
			"no token":                  {bob.Request("GET", room+"/listen.opus", "", "Authorization", ""), true},
			"a room token":              {bob.Request("GET", room+"/listen.opus?token="+issued.Token, "", "Authorization", ""), true},
			"a client with room tokens": {bob.Request("POST", room+"/whep", "", "Rotunda-Room-Tokens", "true"), true},
			"a player":                  {bob.Request("GET", room+"/listen.opus?token="+bob.Token(), "", "Authorization", ""), false},
			"an encoder":                {bob.Request("POST", room+"/whip", ""), false},
			"a bot":                     {bob.Request("GET", room+"/audio", "", "Origin", "https://app.test"), false},
			"a caption URL":             {bob.Request("POST", room+"/closedcaption?secret=s", "", "Authorization", ""), false},
			"the console":               {olga.Request("GET", "/v1/operator/rooms/"+string(id)+"/trace", ""), false},
		} {
			all := fmt.Sprint(c.response)
			if strings.Contains(all, edgeURL) != c.edges || !strings.Contains(all, coreURL) {
				t.Errorf("%s gets %s; want the core node, and the edge: %t", name, all, c.edges)
			}
		}
		r := bob.At(edge).Request("GET", room+"/rewind.opus?recorded=true", "")
		if r.Status != http.StatusTemporaryRedirect || strings.HasPrefix(r.Header.Get("Location"), edgeURL) {
			t.Errorf("the edge answers a request for recorded audio with %v, want a redirect to a core node", r)
		}
	})
}

func TestRoutesAreAuditedAsDeclared(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east")
		n, edge := m.Node("us-east"), m.AddEdge("eu-west")
		ada, olga := n.Guest("ada"), n.Operator("olga")
		for route, action := range map[string]string{
			"/recording": "downloadRecording", "/recording.vtt": "downloadRecording", "/recording/transcript": "downloadRecording",
			"/recording/transcript.vtt": "downloadRecording", "/rewind.opus?recorded=true": "downloadRecording",
			"/rewind.opus": "listenIn", "/captions": "listenIn", "/questions": "readRoom", "/log": "readRoom",
		} {
			id := ada.CreateRoomWith(`{"title":"Closed","visibility":"private"}`)
			ada.EndRoom(id)
			before := n.Logged("operator: " + action)
			ada.Request("GET", api.RoomPath(id, route), "")
			olga.Request("GET", api.RoomPath(id, route), "")
			if got := n.Logged("operator: "+action) - before; got != 1 {
				t.Errorf("GET %s is audited %d times as %s, want once", route, got, action)
			}
		}
		id := ada.CreateRoomWith(`{"title":"Closed","visibility":"private"}`)
		before := n.Logged("operator: listenIn")
		if olga.At(edge).Request("GET", api.RoomPath(id, "/rewind.opus"), ""); n.Logged("operator: listenIn") != before+1 {
			t.Error("the core node does not audit an operator who listens at an edge")
		}
		if ada.Expect(http.StatusOK, "POST", api.RoomPath(id, "/deny-all"), ""); n.Logged("call=denyAll") != 1 {
			t.Error("denyAll is not logged")
		}
	})
}
