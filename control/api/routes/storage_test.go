package routes

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/control/budget"
	"rotunda/control/eventlog"
)

// gaugedLog is a log of which a given percentage is used.
type gaugedLog struct {
	memory  eventlog.Memory
	percent atomic.Int64
}

func (l *gaugedLog) ID() string            { return "log" }
func (l *gaugedLog) Space() eventlog.Space { return eventlog.Space{Used: l.percent.Load(), Quota: 100} }

// budgetedNode starts a node with a ledger. A request comes from the address in its header From.
func budgetedNode(t *testing.T, id rotunda.NodeID, log *gaugedLog, budgets api.Budgets) *node {
	ledger := budget.New(log.memory.Table(budget.Stream), nil, time.Now)
	go ledger.Run(t.Context())
	return newNode(t, id, &log.memory, func(c *api.Config) {
		c.Log, c.Ledger, c.Limits.Budgets = log, ledger, budgets
		c.Address = func(r *http.Request) netip.Addr { ip, _ := netip.ParseAddr(r.Header.Get("From")); return ip }
	})
}

func wantLimit(t *testing.T, a answered, text string) {
	t.Helper()
	if detail, _ := a.body["detail"].(string); a.status != 409 || a.slug() != "full" || !strings.Contains(detail, text) {
		t.Fatalf("got %d %.300s, want 409 with %q", a.status, a.raw, text)
	}
}

// A guest rewrites a room's rules at two nodes until the budget stops it. Then other guests of the same address do so.
func TestStorageBudgets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, budgets := new(gaugedLog), api.Budgets{Bytes: budget.Limits{Guest: 2 << 20, Address: 3 << 20}}
		nodes := []*node{budgetedNode(t, "n1", log, budgets), budgetedNode(t, "n2", log, budgets)}
		const campus, home = "192.0.2.1", "192.0.2.2"
		flood := func(user rotunda.UserID) (room string, sent int64, last answered) {
			guest := bearer(t, user, nil)
			room = nodes[0].want(201, "POST", "/v1/rooms", guest, `{"title":"Spam"}`, "From", campus).header.Get("Location")
			for i := 0; ; i++ {
				body := fmt.Sprintf(`{"rules":"%d%s"}`, i, strings.Repeat("𠀀", 3990))
				if last = nodes[i%2].ask("PATCH", room, guest, body, "From", campus); last.status != 200 || sent > 2*budgets.Bytes.Guest {
					return room, sent, last
				}
				sent += int64(len(body))
				time.Sleep(50 * time.Millisecond) // the highest rate for a user
			}
		}
		const slack = 256 << 10 // what two nodes may not have flushed
		room, byEve, refusal := flood("g_eve")
		wantLimit(t, refusal, "limits.guest_storage_mib")
		if byEve < budgets.Bytes.Guest-slack || byEve > budgets.Bytes.Guest+slack {
			t.Errorf("one guest stored %d bytes, want about %d", byEve, budgets.Bytes.Guest)
		}
		until, err := time.Parse(time.RFC3339, fmt.Sprint(refusal.body["retryAt"]))
		if err != nil || time.Until(until) < time.Hour || refusal.header.Get("Retry-After") == "" {
			t.Errorf("the refusal does not say when it ends: %s, %v", refusal.raw, refusal.header)
		}
		_, byTim, refusal := flood("g_tim")
		wantLimit(t, refusal, "limits.address_storage_mib")
		if total := byEve + byTim; total < budgets.Bytes.Address-slack || total > budgets.Bytes.Address+slack {
			t.Errorf("one address stored %d bytes, want about %d", total, budgets.Bytes.Address)
		}

		n, eve := nodes[0], bearer(t, "g_eve", nil)
		n.want(201, "POST", "/v1/rooms", bearer(t, "g_ada", nil), `{"title":"Tides"}`, "From", home)
		n.want(201, "POST", "/v1/rooms", bearer(t, "bob", nil), `{"title":"Tides"}`, "From", campus)
		host := bearer(t, "g_cyd", nil)
		hosted := n.want(201, "POST", "/v1/rooms", host, `{"title":"Tides"}`, "From", campus).header.Get("Location")
		n.want(200, "PATCH", hosted, host, `{"title":"Waves"}`, "From", campus)
		synctest.Wait()
		wantLimit(t, n.ask("POST", hosted+"/requests", bearer(t, "g_dan", nil), "", "From", campus), "limits.address_storage_mib")
		n.want(200, "PUT", room+"/lock", eve, "", "From", campus)
		n.want(200, "POST", room+"/end", eve, "", "From", campus)
		n.want(204, "DELETE", room, eve, "", "From", campus)
		n.want(204, "DELETE", "/v1/profile", eve, "", "From", campus)
		rows, err := log.memory.Table(budget.Stream).Scan(t.Context(), "", "", 10)
		if len(rows) != 5 || strings.Contains(fmt.Sprint(rows), campus) {
			t.Errorf("the ledger has %v, want two users, their rooms and one hashed address: %v", rows, err)
		}
	})
}

// As the log fills, guests stop first and accounts next. Moderation and erasure go on.
func TestNearlyFullLog(t *testing.T) {
	log := new(gaugedLog)
	n := budgetedNode(t, "n1", log, api.Budgets{})
	guest, account := bearer(t, "g_ada", nil), bearer(t, "bob", nil)
	log.percent.Store(75)
	room := n.room(guest)
	log.percent.Store(76)
	wantLimit(t, n.ask("POST", "/v1/rooms", guest, `{"title":"Tides"}`), "75 % full")
	wantLimit(t, n.ask("PATCH", "/v1/profile", guest, `{"bio":"x"}`), "75 % full")
	n.want(201, "POST", "/v1/guests", "", `{"name":"Cyd"}`)
	log.percent.Store(85)
	n.room(account)
	log.percent.Store(99)
	wantLimit(t, n.ask("POST", "/v1/rooms", account, `{"title":"Tides"}`), "85 % full")
	n.want(201, "POST", room+"/reports", account, `{"reason":"Spam"}`)
	n.want(200, "POST", room+"/participants/g_ada/mute", guest, "")
	n.want(204, "POST", "/v1/profile/sign-out", account, "")
	n.want(204, "DELETE", room, guest, "")
}

func TestOpenRoomLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := budgetedNode(t, "n1", new(gaugedLog), api.Budgets{UserRooms: 2, MeshRooms: 4})
		synctest.Wait()
		create := func(u rotunda.UserID) answered {
			return n.ask("POST", "/v1/rooms", bearer(t, u, nil), `{"title":"Tides"}`)
		}
		first, _ := n.room(bearer(t, "ada", nil)), n.room(bearer(t, "ada", nil))
		wantLimit(t, create("ada"), "limits.user_rooms")
		n.room(bearer(t, "g_bob", nil))
		wantLimit(t, create("g_cyd"), "guests cannot create rooms")
		n.room(bearer(t, "dan", nil))
		wantLimit(t, create("dan"), "limits.mesh_rooms")
		n.want(200, "POST", first+"/end", bearer(t, "ada", nil), "")
		n.room(bearer(t, "ada", nil))
	})
}

// Many users spend a room's budget. Its host can still run it, and other rooms are not affected.
func TestRoomBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, ada := budgetedNode(t, "n1", new(gaugedLog), api.Budgets{Bytes: budget.Limits{Room: 4 << 10}}), bearer(t, "ada", nil)
		room := n.want(201, "POST", "/v1/rooms", ada, `{"title":"Tides"}`).header.Get("Location")
		for i := 0; len(n.api.Config().Ledger.Spent()) == 0; i++ {
			n.want(200, "POST", room+"/requests", bearer(t, rotunda.UserID(fmt.Sprint("user", i)), nil), "")
			synctest.Wait()
		}
		bob := bearer(t, "bob", nil)
		wantLimit(t, n.ask("POST", room+"/requests", bob, ""), "limits.room_storage_mib")
		n.want(200, "POST", room+"/requests/user0/approve", ada, "")
		n.want(200, "POST", room+"/requests/user1/deny", ada, "{}")
		n.want(200, "POST", room+"/end", ada, "")
		other := n.want(201, "POST", "/v1/rooms", ada, `{"title":"Stars"}`).header.Get("Location")
		n.want(200, "POST", other+"/requests", bob, "")
	})
}

// A host stores removals of invented users until no reserve is left. Those are then slowed, and all moderation still works.
func TestModerationBeyondTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, eve := budgetedNode(t, "n1", new(gaugedLog), api.Budgets{Bytes: budget.Limits{Guest: 64 << 10}}), bearer(t, "g_eve", nil)
		room := n.room(eve)
		for _, u := range []rotunda.UserID{"bob", "cyd", "dan"} {
			n.want(200, "POST", room+"/requests", bearer(t, u, nil), "")
		}
		n.want(200, "POST", room+"/requests/bob/approve", eve, "")
		for i := 0; n.ask("DELETE", room+"/participants/nobody", eve, `{"reason":"`+strings.Repeat("𠀀", 140)+`"}`).status != 429; i++ {
			if time.Sleep(50 * time.Millisecond); i > 400 {
				t.Fatal("removals can fill the log")
			}
		}
		wantLimit(t, n.ask("POST", room+"/participants/bob/warn", eve, `{"reason":"x"}`), "limits.guest_storage_mib")
		n.want(200, "POST", room+"/participants/bob/mute", eve, "")
		n.want(200, "POST", room+"/mute-all", eve, "")
		n.want(200, "DELETE", room+"/participants/bob", eve, "")
		n.want(200, "DELETE", room+"/participants/mal", eve, `{"ban":true}`)
		n.want(200, "POST", room+"/requests/cyd/deny", eve, "{}")
		n.want(200, "POST", room+"/deny-all", eve, "")
		n.want(200, "PUT", room+"/lock", eve, "")
		for _, undo := range []string{"/lock", "/participants/g_eve/mute"} { // these would allow an endless cycle
			wantLimit(t, n.ask("DELETE", room+undo, eve, ""), "limits.guest_storage_mib")
		}
		n.want(204, "DELETE", room, eve, "")
		n.want(204, "DELETE", "/v1/profile", eve, "")
		time.Sleep(time.Second) // the deletion has revoked the tokens of this second
		n.want(204, "POST", "/v1/profile/sign-out", bearer(t, "g_eve", func(c *token.Claims) { c.Issued = time.Now() }), "")
	})
}

func TestOnlyStoredBytesAreCharged(t *testing.T) {
	log := new(gaugedLog)
	n, bob := budgetedNode(t, "n1", log, api.Budgets{}), bearer(t, "bob", nil)
	room := n.room(bearer(t, "ada", nil))
	n.want(200, "POST", room+"/requests", bob, `{"note":"Hello"`+strings.Repeat(" ", 5000)+`}`)
	n.want(200, "POST", room+"/requests", bob, "") // changes nothing
	n.want(403, "PUT", room+"/lock", bob, "")
	entries, _, err := log.memory.Read(t.Context(), rotunda.RoomID(strings.TrimPrefix(room, "/v1/rooms/")), eventlog.Position{}, 100)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := n.api.Config().Ledger.Status("account:bob").Used, budget.RecordBytes(entries[len(entries)-1].Record); got != want {
		t.Errorf("charged %d bytes, want the %d of the one event", got, want)
	}
}
