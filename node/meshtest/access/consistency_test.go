package access_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anishathalye/porcupine"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/rtc"
	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/node/config"
	"rotunda/node/meshtest"
)

// register is the part of the mesh's state that the requests of TestPrivateRoomsAreLinearizable write and read.
type register struct {
	title  string
	member bool // Bob is a member
	banned bool // Eve is banned from the mesh
}

// request is the input of an operation. Its output is the title that a read returned, or else the status.
type request struct {
	kind string
	register
}

var registerModel = porcupine.Model{
	// The room and the mesh's bans are separate streams of the log, so each has its own order.
	Partition: func(history []porcupine.Operation) [][]porcupine.Operation {
		parts := make([][]porcupine.Operation, 2)
		for _, op := range history {
			i := 0
			if strings.Contains(op.Input.(request).kind, "Eve") {
				i = 1
			}
			parts[i] = append(parts[i], op)
		}
		return parts
	},
	Init: func() any { return register{title: "0"} },
	Step: func(state, input, output any) (bool, any) {
		s, q := state.(register), input.(request)
		want := "200"
		switch q.kind {
		case "set title":
			s.title = q.title
		case "set members":
			s.member = q.member
		case "ban Eve":
			if want = "204"; !q.banned && !s.banned {
				want = "404"
			}
			s.banned = q.banned
		case "Ada reads":
			want = s.title
		case "Bob reads":
			want = map[bool]string{true: s.title, false: "404"}[s.member]
		case "Eve lists the stage":
			want = map[bool]string{true: "403", false: "200"}[s.banned]
		}
		return output == want, s
	},
}

// Clients write and read a private room at random nodes on three continents, where the log lags by up to a
// second. They share no ETags, like the processes of a back end behind a load balancer.
func TestPrivateRoomsAreLinearizable(t *testing.T) {
	t.Parallel()
	var history []porcupine.Operation
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east", "af-south", "ap-south")
		us := m.Node("us-east")
		m.Node("ap-south").DelayLogChanges(time.Second) // longer than a read of the log
		ada, bob, eve, olga := us.Guest("ada"), us.Guest("bob"), us.Guest("eve"), us.Operator("olga")
		id := ada.CreateRoomWith(fmt.Sprintf(`{"title":"0","visibility":"private","admission":{"members":[%q]}}`, eve.User))
		for _, n := range m.Nodes() {
			ada.At(n).Play(id, "", func(rtc.Received) {}) // keeps the room loaded, so that the node has a state that can be stale
		}
		send := func(n *meshtest.Node, q request) meshtest.Response {
			switch q.kind {
			case "set title":
				return ada.At(n).Request("PATCH", api.RoomPath(id, ""), fmt.Sprintf(`{"title":%q}`, q.title))
			case "set members":
				members, _ := json.Marshal(map[bool][]rotunda.UserID{true: {eve.User, bob.User}, false: {eve.User}}[q.member])
				return ada.At(n).Request("PATCH", api.RoomPath(id, "/admission"), `{"members":`+string(members)+`}`)
			case "ban Eve":
				return olga.At(n).Request(map[bool]string{true: "PUT", false: "DELETE"}[q.banned], "/v1/operator/bans/"+string(eve.User), `{}`)
			case "Eve lists the stage":
				return eve.At(n).Request("GET", api.RoomPath(id, "/participants?role=host"), "")
			}
			return map[string]*meshtest.User{"Ada reads": ada, "Bob reads": bob}[q.kind].At(n).Request("GET", api.RoomPath(id, ""), "")
		}
		var mu sync.Mutex
		var clock atomic.Int64 // orders calls and returns at the same virtual time
		var clients sync.WaitGroup
		for client, kinds := range [][]string{
			{"set title", "set members", "Bob reads", "Ada reads"}, {"set members", "Bob reads"}, {"Bob reads", "Ada reads"},
			{"ban Eve", "Eve lists the stage"}, {"Eve lists the stage"},
		} {
			random := rand.New(rand.NewPCG(1, uint64(client)))
			clients.Go(func() {
				for i := range 60 {
					q := request{kinds[random.IntN(len(kinds))], register{fmt.Sprint("title ", i), random.IntN(2) == 0, random.IntN(2) == 0}}
					op := porcupine.Operation{ClientId: client, Input: q, Call: clock.Add(1)}
					r := send(m.Nodes()[random.IntN(3)], q)
					op.Output, op.Return = fmt.Sprint(r.Status), clock.Add(1)
					if v := new(room.View); strings.HasSuffix(q.kind, "reads") && r.Status == http.StatusOK && json.Unmarshal([]byte(r.Body), v) == nil {
						op.Output = v.Title
					}
					mu.Lock()
					history = append(history, op)
					mu.Unlock()
				}
			})
		}
		clients.Wait()
	})
	if !porcupine.CheckOperations(registerModel, history) {
		for _, op := range history {
			t.Logf("client %d, %d to %d: %+v: %v", op.ClientId, op.Call, op.Return, op.Input, op.Output)
		}
		t.Error("the history is not linearizable")
	}
}

// laggingPair starts a node beside the log, and one that receives the log's changes a second late.
func laggingPair(t *testing.T) (m *meshtest.Mesh, near, far *meshtest.Node) {
	m = meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) { c.Recording.Allowed = true }}, "us-east", "us-east")
	near, far = m.Nodes()[0], m.Nodes()[1]
	far.DelayLogChanges(time.Second)
	return m, near, far
}

// After each decision, the next request goes to a node that has loaded the room and has not received the decision.
func TestNextRequestSeesTheDecision(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, near, far := laggingPair(t)
		ada, bob, olga := near.Guest("ada"), far.Guest("bob"), near.Operator("olga")
		private, public := ada.CreateRoomWith(`{"title":"Board","visibility":"private"}`), ada.CreateRoom()
		ada.Expect(http.StatusOK, "POST", api.RoomPath(public, "/recording"), "")
		ada.Speak(public, 440)
		bob.Listen(public)
		read := func(status int, id rotunda.RoomID, path string) {
			bob.Expect(status, "GET", api.RoomPath(id, path), "")
		}
		write := func(method string, id rotunda.RoomID, path, body string) {
			ada.Expect(http.StatusOK, method, api.RoomPath(id, path), body)
		}

		read(http.StatusNotFound, private, "")
		write("PATCH", private, "/admission", fmt.Sprintf(`{"members":[%q]}`, bob.User))
		read(http.StatusOK, private, "")
		olga.Expect(http.StatusNoContent, "PUT", "/v1/operator/bans/"+string(bob.User), `{}`)
		read(http.StatusForbidden, private, "")
		olga.Expect(http.StatusNoContent, "DELETE", "/v1/operator/bans/"+string(bob.User), "")
		read(http.StatusOK, private, "")
		other := ada.CreateRoom()
		write("DELETE", other, "/participants/"+string(bob.User), `{"everywhere":true}`)
		read(http.StatusForbidden, private, "")
		write("DELETE", other, "/bans/"+string(bob.User), "")
		read(http.StatusOK, private, "")
		write("PATCH", private, "/admission", `{"members":[]}`)
		read(http.StatusNotFound, private, "")

		bob.JoinStage(public, ada)
		bob.OpenMicrophone(public)

		time.Sleep(4 * time.Second)
		const line = `{"lines":[{"text":"Good night."}]}`
		ada.At(far).Expect(http.StatusNoContent, "POST", api.RoomPath(public, "/captions"), line)
		ada.EndRoom(public)
		ada.At(far).Expect(http.StatusConflict, "POST", api.RoomPath(public, "/captions"), line)

		read(http.StatusNotFound, public, "/recording.opus")
		write("PATCH", public, "/recording", `{"access":"link"}`)
		read(http.StatusOK, public, "/recording.opus")
		write("PATCH", public, "/recording", `{"access":"private"}`)
		read(http.StatusNotFound, public, "/recording.opus")
		write("PATCH", public, "/recording", `{"access":"link"}`)
		read(http.StatusOK, public, "/recording/transcript")
	})
}

// A public room is read from the node's own state, unless the client presents the ETag of a newer one.
func TestReadYourWrites(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, near, far := laggingPair(t)
		ada := near.Guest("ada")
		id := ada.CreateRoom()
		path := api.RoomPath(id, "")
		ada.At(far).View(id)
		for i, c := range []struct {
			header string
			form   func(etag string) string
			status int
			stale  bool
		}{
			{"Rotunda-After", func(string) string { return "" }, http.StatusOK, true},
			{"Rotunda-After", func(etag string) string { return etag }, http.StatusOK, false},
			{"Rotunda-After", func(etag string) string { return "W/" + etag }, http.StatusOK, false},
			{"Rotunda-After", func(etag string) string { return strings.Trim(etag, `"`) }, http.StatusOK, false},
			{"Rotunda-After", func(string) string { return `"999999"` }, http.StatusOK, false},
			{"If-None-Match", func(etag string) string { return etag }, http.StatusOK, false},
			{"Rotunda-After", func(string) string { return "latest" }, http.StatusUnprocessableEntity, true},
		} {
			title := fmt.Sprint("Title ", i)
			value := c.form(ada.Request("PATCH", path, fmt.Sprintf(`{"title":%q}`, title)).Header.Get("ETag"))
			r := ada.At(far).Request("GET", path, "", c.header, value)
			if stale := !strings.Contains(r.Body, title); r.Status != c.status || stale != c.stale {
				t.Errorf("%s: %s: status %d and stale = %t, want %d and %t", c.header, value, r.Status, stale, c.status, c.stale)
			}
		}
		if err := ada.Call(t.Context(), "PATCH", path, map[string]string{"title": "Mine"}, nil); err != nil {
			t.Fatal(err)
		}
		if got := ada.At(far).View(id).Title; got != "Mine" {
			t.Errorf("the Go client reads the title %q at another node, want its own", got)
		}
	})
}

// A ban at a node that is far from the log takes effect before the log has it. It is confirmed only once the log has it.
func TestDistantBanIsInTheLogWhenConfirmed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east", "af-south")
		ada := m.Node("af-south").Guest("ada")
		id := ada.CreateRoom()
		for _, user := range []string{"first", "second"} { // the second ban does not try the log before it takes effect
			r := ada.Request("DELETE", api.RoomPath(id, "/participants/"+user), `{"ban":true}`)
			entries, _, err := m.Log().Read(t.Context(), id, eventlog.Position{}, eventlog.ReadMax)
			i := slices.IndexFunc(entries, func(e eventlog.Entry) bool { return strings.Contains(string(e.Data), `"user":"`+user+`"`) })
			if seq, _ := strconv.Atoi(strings.Trim(r.Header.Get("ETag"), `"`)); err != nil || i < 0 || seq <= i {
				t.Errorf("the %s ban returned %d with the ETag %d, and is entry %d of the log (%v)", user, r.Status, seq, i+1, err)
			}
		}
	})
}

// A distant node gives up waiting for the log and decides a removal offline, but its first attempt is committed too.
func TestDistantRemovalIsRecordedOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east", "af-south")
		ada := m.Node("af-south").Guest("ada")
		id := ada.CreateRoom()
		ada.Expect(http.StatusOK, "DELETE", api.RoomPath(id, "/participants/bob"), `{}`)
		entries, _, err := m.Log().Read(t.Context(), id, eventlog.Position{}, eventlog.ReadMax)
		entries = slices.DeleteFunc(entries, func(e eventlog.Entry) bool { return !strings.Contains(string(e.Data), `"type":"removed"`) })
		if err != nil || len(entries) != 1 {
			t.Errorf("the log has %d removals (%v), want 1", len(entries), err)
		}
	})
}

// Without the log, a private room serves only those who are in it, and a recording is not served at all.
func TestAccessWhileTheLogIsUnavailable(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, us, eu, _ := meshtest.ThreeContinents(t)
		ada, bob, cyd, dan, eve := us.Guest("ada"), eu.Guest("bob"), eu.Guest("cyd"), eu.Guest("dan"), eu.Guest("eve")
		private := ada.CreateRoomWith(fmt.Sprintf(`{"title":"Board","visibility":"private","admission":{"members":[%q,%q,%q]}}`, bob.User, cyd.User, dan.User))
		public := ada.CreateRoom()
		ada.Speak(public, 440)
		bob.JoinStage(private, ada)
		bob.Speak(private, 440)
		listener := cyd.Listen(private)

		resume := m.StopLog()
		began := time.Now()
		ada.Expect(http.StatusOK, "PUT", api.RoomPath(private, "/lock"), "")
		meshtest.WantAtMost(t, "a restriction before the outage is detected", time.Since(began), 1200*time.Millisecond)
		cyd.Expect(http.StatusOK, "GET", api.RoomPath(private, ""), "")
		for _, u := range []*meshtest.User{dan, eve} { // a member and a stranger
			u.Expect(http.StatusServiceUnavailable, "GET", api.RoomPath(private, ""), "")
		}
		dan.Expect(http.StatusServiceUnavailable, "GET", api.RoomPath(public, "/recording.opus"), "")
		dan.Listen(public)
		listener.WantNoLoss()
		bob.At(us).OpenMicrophone(private)

		resume()
		dan.Expect(http.StatusOK, "GET", api.RoomPath(private, ""), "")
		eve.Expect(http.StatusNotFound, "GET", api.RoomPath(private, ""), "")
	})
}

// 2,000 listeners open a room's audio within 2 s. In a private room they share at most 100 reads of the log. In a public
// room they cause none, and do not wait.
func TestCrowdSharesReads(t *testing.T) {
	t.Parallel()
	for visibility, c := range map[string]struct {
		reads int
		wait  time.Duration // besides the two round trips of the connection and the request
	}{"private": {100, 70 * time.Millisecond}, "public": {5, 0}} { // a node's own probes and its audit of the room read the log too
		meshtest.Scenario(t, visibility, func(t *testing.T) {
			m := meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) { c.Limits.Players = 2000 }}, "us-east")
			n := m.Node("us-east")
			ada := n.Guest("ada")
			id := ada.CreateRoomWith(fmt.Sprintf(`{"title":"Town hall","visibility":%q}`, visibility))
			var machines []*meshtest.User
			for i := range 100 {
				machines = append(machines, n.Guest(fmt.Sprint("listener", i)))
				machines[i].Key = invitationKey
			}
			if id.Private() {
				ada.Expect(http.StatusOK, "PATCH", api.RoomPath(id, "/admission"), fmt.Sprintf(`{"key":%q}`, invitationKey))
			}
			time.Sleep(3 * time.Second) // the node reads the host's followers once, after the room has started
			began := time.Now()
			ada.Request("GET", "/v1/ping", "")
			roundTrips, before := time.Since(began), n.LogReads()
			var joining sync.WaitGroup
			for i := range 2000 {
				joining.Go(func() {
					began := time.Now()
					if _, err := meshtest.ReadEndless(t.Context(), machines[i%len(machines)].Client, api.RoomPath(id, "/listen.opus?pin"), "*/*"); err != nil {
						t.Error(err)
					}
					meshtest.WantAtMost(t, "a join", time.Since(began), roundTrips+c.wait)
				})
				time.Sleep(time.Millisecond)
			}
			joining.Wait()
			reads := n.LogReads() - before
			if t.Logf("the node read the log %d times", reads); reads > c.reads {
				t.Errorf("want at most %d reads", c.reads)
			}
		})
	}
}
