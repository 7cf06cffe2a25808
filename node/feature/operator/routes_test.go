package operator

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/api/apitest"
	"rotunda/control/audit"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
	"rotunda/node/feature/featuretest"
)

// newNode starts a node with the operator's routes. Its audio streams last until their requests are cancelled or their access expires.
func newNode(t *testing.T, id rotunda.NodeID, log eventlog.Log) *featuretest.Node {
	t.Helper()
	a := &routes{listen: func(_ context.Context, _ rotunda.RoomID, q access.Request) (http.HandlerFunc, error) {
		return func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "audio/ogg")
			select {
			case <-r.Context().Done():
			case <-time.After(time.Until(q.Until)):
			}
		}, nil
	}}
	return featuretest.NewNode(t, id, log, func(c *api.Config) { c.Extensions = []api.Extension{a.extension()} })
}

// request is a request and its expected status and problem type.
type request struct {
	method, path, bearer, body string
	status                     int
	slug                       string
}

func wantField(t *testing.T, n *featuretest.Node, path, bearer, field string, want any) {
	t.Helper()
	if got := n.Want(200, "GET", path, bearer, "").Body[field]; got != want {
		t.Errorf("%s of %s = %v, want %v", field, path, got, want)
	}
}

// A report reaches the operator, on another node and after the room's end; the answer reaches the reporter, and nobody in
// the room learns of either.
func TestReports(t *testing.T) { synctest.Test(t, testReports) }

func testReports(t *testing.T) {
	log := new(eventlog.Memory)
	one, two := newNode(t, "us-east-1", log), newNode(t, "eu-west-1", log)
	ada, bob, olga := apitest.Bearer(t, "ada", nil), apitest.Bearer(t, "bob", nil), apitest.Operator(t)
	room := one.Room(ada)
	made := one.Want(201, "POST", room+"/reports", bob, `{"user":"ada","reason":"Harassment","note":"For ten\nminutes."}`).Body
	one.Want(200, "POST", room+"/end", ada, "")
	one.Want(201, "POST", room+"/reports", bob, `{"reason":"Also after the end"}`)
	wantField(t, one, room, ada, "seq", 2.0)

	settled(t, "the queue on the other node has both", func() bool {
		return len(two.Want(200, "GET", "/v1/operator/reports", olga, "").Body["reports"].([]any)) == 2
	})
	time.Sleep(time.Second) // the oldest report must have an age
	queue := two.Want(200, "GET", "/v1/operator/reports?limit=1", olga, "")
	first := queue.Body["reports"].([]any)[0]
	for name, want := range map[string]any{
		"id": made["id"], "by": "bob", "user": "ada", "name": "ADA", "title": "Tides", "host": "ada", "seq": 1.0, "open": true, "reason": "Harassment",
		"room": strings.TrimPrefix(room, "/v1/rooms/"),
	} {
		if apitest.At(first, name) != want {
			t.Errorf("queued %s = %v, want %v", name, apitest.At(first, name), want)
		}
	}
	if queue.Body["oldestSeconds"].(float64) <= 0 || queue.Body["nextCursor"] == nil || queue.Header.Get("Link") == "" {
		t.Errorf("queue: %v, Link %q", queue.Body, queue.Header.Get("Link"))
	}
	ack := fmt.Sprintf("/v1/operator/reports/%v/ack", made["id"])
	two.Want(403, "POST", ack, bob, `{"answer":"x"}`)
	if a := two.Want(200, "POST", ack, olga, `{"answer":"Banned. Thank you."}`); apitest.At(a.Body, "open") != false || apitest.At(a.Body, "answeredBy") != "olga" {
		t.Errorf("answered: %s", a.Raw)
	}
	two.Want(404, "POST", "/v1/operator/reports/nothing/ack", olga, "")
	settled(t, "the reporter has the answer", func() bool {
		mine := one.Want(200, "GET", "/v1/reports", bob, "").Body["reports"].([]any)
		return len(mine) == 2 && apitest.At(mine[1], "answer") == "Banned. Thank you." && apitest.At(mine[1], "answeredBy") == nil && apitest.At(mine[0], "open") == true
	})
	if mine := one.Want(200, "GET", "/v1/reports", ada, "").Body["reports"].([]any); len(mine) != 0 {
		t.Errorf("whom the report is about sees %v", mine)
	}
	if done := two.Want(200, "GET", "/v1/operator/reports?state=answered", olga, "").Body["reports"].([]any); len(done) != 1 {
		t.Errorf("answered: %v", done)
	}
	for what, body := range map[string]string{"no reason": `{}`, "of nothing": `{"reason":"  "}`, "malformed user": `{"reason":"x","user":"b b"}`} {
		if a := one.Do("POST", room+"/reports", bob, body); a.Status != 422 {
			t.Errorf("%s: %d %s", what, a.Status, a.Raw)
		}
	}
	one.Want(404, "POST", "/v1/rooms/nothing/reports", bob, `{"reason":"x"}`)
	one.Want(403, "POST", room+"/reports", apitest.Bearer(t, "bob", func(c *token.Claims) { c.Room = "other" }), `{"reason":"x"}`)
}

// The operator's calls are for operators, and everybody else's token is refused alike.
func TestOperatorOnly(t *testing.T) {
	n := newNode(t, "us-east-1", new(eventlog.Memory))
	host := apitest.Bearer(t, "ada", func(c *token.Claims) { c.Role = rotunda.Host })
	for _, c := range []request{
		{"GET", "/v1/operator/reports", host, "", 403, "operator-only"},
		{"POST", "/v1/operator/reports/x/ack", host, "", 403, "operator-only"},
		{"GET", "/v1/operator/bans", host, "", 403, "operator-only"},
		{"PUT", "/v1/operator/bans/bob", host, "", 403, "operator-only"},
		{"DELETE", "/v1/operator/bans/bob", host, "", 403, "operator-only"},
		{"POST", "/v1/operator/revocations", host, `{"user":"bob"}`, 403, "operator-only"},
		{"DELETE", "/v1/operator/profiles/bob", host, "", 403, "operator-only"},
		{"GET", "/v1/operator/reports", "", "", 401, "missing-token"},
	} {
		a := n.Do(c.method, c.path, c.bearer, c.body)
		if a.Status != c.status || a.Problem() != c.slug {
			t.Errorf("%s %s: %d %s, want %d %s", c.method, c.path, a.Status, a.Problem(), c.status, c.slug)
		}
	}
	olga := apitest.Operator(t)
	for what, body := range map[string]string{
		"neither": `{}`, "both": `{"token":"x","user":"bob"}`, "end of a person": `{"user":"bob","expires":"2126-01-01T00:00:00Z"}`, "malformed": `{"token":"a b"}`,
	} {
		if a := n.Do("POST", "/v1/operator/revocations", olga, body); a.Status != 422 {
			t.Errorf("%s: %d %s", what, a.Status, a.Raw)
		}
	}
	n.Want(422, "PUT", "/v1/operator/bans/olga", olga, "") // oneself
	n.Want(404, "DELETE", "/v1/operator/bans/bob", olga, "")
}

// While the log is unavailable, changes are refused without effect, and known bans still apply.
func TestBansWhileTheLogIsUnavailable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := new(apitest.FaultyLog)
		n := newNode(t, "us-east-1", log)
		olga, bob := apitest.Operator(t), apitest.Bearer(t, "bob", nil)
		room := n.Room(apitest.Bearer(t, "ada", nil))
		n.Want(204, "PUT", "/v1/operator/bans/eve", olga, "")
		log.Unavailable.Store(true)
		for _, c := range []request{
			{"PUT", "/v1/operator/bans/dan", olga, "", 503, "log-unavailable"},
			{"PATCH", "/v1/profile", bob, `{"name":"Bob"}`, 503, "log-unavailable"},
			{"POST", room + "/reports", bob, `{"reason":"x"}`, 503, "log-unavailable"},
			{"POST", "/v1/profile/sign-out", bob, "", 503, "log-unavailable"},
			{"GET", "/v1/profile", apitest.Bearer(t, "eve", nil), "", 403, "banned-everywhere"},
			{"GET", "/v1/profile", bob, "", 200, ""},
		} {
			a := n.Do(c.method, c.path, c.bearer, c.body)
			if a.Status != c.status || c.slug != "" && a.Problem() != c.slug {
				t.Errorf("%s %s: %d %s, want %d %s", c.method, c.path, a.Status, a.Problem(), c.status, c.slug)
			}
			if a.Status == 503 && a.Header.Get("Retry-After") == "" {
				t.Errorf("%s %s: no Retry-After", c.method, c.path)
			}
		}
		log.Unavailable.Store(false)
		log.Silent.Store(true)
		if a := n.Do("PUT", "/v1/operator/bans/dan", olga, ""); a.Status != 504 || a.Problem() != "outcome-unknown" {
			t.Errorf("a log that does not answer: %d %s", a.Status, a.Raw)
		}
	})
}

func TestListeningEndsWithOperatorToken(t *testing.T) {
	for _, life := range []time.Duration{ticketLifetime / 2, 2 * ticketLifetime} {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t, "n1", new(eventlog.Memory))
			path, start := n.Room(apitest.Bearer(t, "ada", nil)), time.Now()
			olga := apitest.Bearer(t, "olga", func(c *token.Claims) { c.Operator, c.Expires = true, start.Add(life) })
			ticket := n.Want(201, "POST", strings.Replace(path, "/v1/", "/v1/operator/", 1)+"/listen", olga, "").Body
			if want := start.Add(min(life, ticketLifetime)).UTC().Format(time.RFC3339); ticket["expires"] != want {
				t.Errorf("the ticket expires at %v, want %s", ticket["expires"], want)
			}
			n.Want(200, "GET", ticket["url"].(string), "", "")
			if lasted := time.Since(start); lasted != life {
				t.Errorf("the stream lasted %v, want %v", lasted, life)
			}
			n.Want(403, "GET", ticket["url"].(string), "", "")
		})
	}
}

func TestBanEndsTheHostsRoom(t *testing.T) {
	n := newNode(t, "us-east-1", new(eventlog.Memory))
	ada, bob, olga := apitest.Bearer(t, "ada", nil), apitest.Bearer(t, "bob", nil), apitest.Operator(t)
	room := n.Room(ada)
	n.Want(204, "PUT", "/v1/operator/bans/ada", olga, `{"reason":"Spam."}`)
	wantField(t, n, room, "", "state", "ended") // there was nobody else who could be its host
	bans := n.Want(200, "GET", "/v1/operator/bans", olga, "").Body["bans"].([]any)
	if len(bans) != 1 || apitest.At(bans[0], "user") != "ada" || apitest.At(bans[0], "by") != "olga" || apitest.At(bans[0], "reason") != "Spam." {
		t.Errorf("bans: %v", bans)
	}
	n.Want(200, "PATCH", "/v1/profile", bob, `{"bio":"rude"}`)
	n.Want(204, "DELETE", "/v1/operator/profiles/bob", olga, "")
	if list := n.Want(200, "GET", "/v1/people?user=bob", "", "").Body["people"].([]any); len(list) != 0 {
		t.Errorf("profile: %v", list)
	}
}

func TestLiftedBanLeavesNoRoomBan(t *testing.T) {
	n := newNode(t, "us-east-1", new(eventlog.Memory))
	ada, bob, olga := apitest.Bearer(t, "ada", nil), apitest.Bearer(t, "bob", nil), apitest.Operator(t)
	room := n.Room(ada)
	n.Want(200, "POST", room+"/requests", bob, "{}")
	n.Want(200, "POST", room+"/requests/bob/approve", ada, "{}")
	n.Want(204, "PUT", "/v1/operator/bans/ada", olga, "")
	wantField(t, n, room, bob, "host", "bob")
	n.Want(204, "DELETE", "/v1/operator/bans/ada", olga, "")
	n.Want(200, "POST", room+"/requests", ada, "{}")
	if a := n.Want(404, "DELETE", "/v1/operator/bans/ada", olga, ""); !strings.Contains(fmt.Sprint(a.Body["detail"]), "ada is not banned") {
		t.Errorf("lifting the ban again: got %s", a.Raw)
	}
}

// A listener's name is stored nowhere, so the ban keeps the one that the operator has found.
func TestBanKeepsAListenersName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := new(eventlog.Memory)
		entries := audit.New(audit.Config{Log: log, Node: "us-east-1"})
		go func() { _ = entries.Run(t.Context()) }()
		n := featuretest.NewNode(t, "us-east-1", log, func(c *api.Config) { c.Audit, c.Extensions = entries, []api.Extension{new(routes).extension()} })
		olga := apitest.Operator(t)
		synctest.Wait()
		n.Want(204, "PUT", "/v1/operator/bans/g_1", olga, `{"reason":"Spam.","name":" Eve "}`)
		synctest.Wait()
		for path, field := range map[string][2]string{"bans": {"bans", "name"}, "audit": {"entries", "userName"}, "users?q=eve": {"users", "name"}} {
			if list := n.Want(200, "GET", "/v1/operator/"+path, olga, "").Body[field[0]].([]any); len(list) != 1 || apitest.At(list[0], field[1]) != "Eve" {
				t.Errorf("%s: got %v, want Eve", path, list)
			}
		}
	})
}

func TestFindUsers(t *testing.T) {
	n := newNode(t, "us-east-1", new(eventlog.Memory))
	olga := apitest.Operator(t)
	named := func(id rotunda.UserID, name string) string {
		return apitest.Bearer(t, id, func(c *token.Claims) { c.Name = name })
	}
	room := n.Room(named("host", "Eve Adams Jr"))
	n.Want(200, "POST", room+"/requests", named("asks", "Eve Adams"), "{}")
	n.Want(200, "PATCH", "/v1/profile", named("away", "Eve"), `{"name":"eve adams"}`)
	n.Want(204, "PUT", "/v1/operator/bans/away", olga, "")
	for query, want := range map[string]string{
		"+Eve+Adams": "[map[name:Eve Adams roomTitle:Tides user:asks] map[banned:true name:eve adams user:away] map[name:Eve Adams Jr roomTitle:Tides user:host]]",
		"host":       "[map[name:Eve Adams Jr roomTitle:Tides user:host]]",
		"Mallory":    "[]",
	} {
		if a := n.Want(200, "GET", "/v1/operator/users?q="+query, olga, ""); fmt.Sprint(a.Body["users"]) != want || a.Body["complete"] != true {
			t.Errorf("%s: got %v, want %s", query, a.Body, want)
		}
	}
}

func TestRevocationOfOneToken(t *testing.T) {
	n := newNode(t, "us-east-1", new(eventlog.Memory))
	bob := apitest.Bearer(t, "bob", nil)
	n.Want(204, "POST", "/v1/operator/revocations", apitest.Operator(t), `{"token":"j-bob","expires":"2126-01-01T00:00:00Z"}`)
	n.Want(401, "GET", "/v1/profile", bob, "")
	n.Want(200, "GET", "/v1/profile", apitest.Bearer(t, "bob", func(c *token.Claims) { c.ID = "another" }), "")
}

// settled checks a condition once the nodes have nothing left to do.
func settled(t *testing.T, what string, holds func() bool) {
	t.Helper()
	if synctest.Wait(); !holds() {
		t.Fatalf("not true: %s", what)
	}
}

func TestLinkLossCoversRecentPackets(t *testing.T) {
	var c collector
	start := time.Unix(1e9, 0)
	for _, step := range []struct {
		after      time.Duration
		sent, lost uint64
		want       float64
	}{
		{0, 10, 5, 0}, // too few packets
		{lossWindow, 1010, 505, 0.5},
		{2 * lossWindow, 2010, 505, 0},
		{2*lossWindow + time.Second, 3010, 705, 0.1},
	} {
		status := cascade.LinkStatus{Peer: rotunda.NodeID("b"), Up: true, Since: start}
		status.Sent, status.Lost = step.sent, step.lost
		links := c.measure(start.Add(step.after), []cascade.LinkStatus{status})
		if links[0].Loss != step.want {
			t.Errorf("after %v: loss %v, want %v", step.after, links[0].Loss, step.want)
		}
	}
}

func TestSearchFindsARoomThatIsNotLive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, ada, olga := newNode(t, "us-east-1", new(eventlog.Memory)), apitest.Bearer(t, "ada", nil), apitest.Operator(t)
		room := n.Room(ada)
		search := "/v1/operator/rooms?q=" + strings.ToUpper(strings.TrimPrefix(room, "/v1/rooms/"))
		synctest.Wait()
		wantField(t, n, search, olga, "total", 1.0)
		wantField(t, n, search, olga, "other", nil)
		n.Want(200, "POST", room+"/end", ada, "")
		synctest.Wait()
		if got := n.Want(200, "GET", search, olga, ""); apitest.At(got.Body, "other", "title") != "Tides" || apitest.At(got.Body, "other", "state") != "ended" {
			t.Errorf("the ended room was not found: %s", got.Raw)
		}
		wantField(t, n, "/v1/operator/rooms?q=philosophical", olga, "other", nil)
	})
}
