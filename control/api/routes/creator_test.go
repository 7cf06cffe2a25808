package routes

import (
	"path"
	"testing"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/auth/oidc/oidctest"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
)

// Who may open rooms, by what the operator has set and what the token says. Whoever may not reads a type of its own, and
// nothing is made.
func TestWhoMayOpenRooms(t *testing.T) {
	issuer := oidctest.New(t, "ES256")
	guest := func(n *node) string {
		return n.want(201, "POST", "/v1/guests", "", `{"name":"Gil"}`).body["token"].(string)
	}
	account := func(n *node) string {
		cookie, location := n.begin("/")
		state, code := issuer.Authorize(t, location, nil)
		cookie = cookieOf(n.want(303, "GET", "/v1/sign-in/callback?state="+state+"&code="+code, "", "", "Cookie", cookie))
		return n.want(200, "POST", "/v1/sign-in/token", "", "", "Cookie", cookie).body["token"].(string)
	}
	minted := func(edit func(*token.Claims)) func(*node) string {
		return func(*node) string { return bearer(t, "ada", edit) }
	}
	const created, refused = "", "may-not-create"
	nodes := map[api.Creator]*node{}
	for _, setting := range []api.Creator{"", api.CreatorEveryone, api.CreatorBackend, api.CreatorAccounts, api.CreatorScope} {
		signIn := withSignIn(t, issuer)
		nodes[setting] = newNode(t, "us-east-1", new(eventlog.Memory), func(cfg *api.Config) {
			signIn(cfg)
			cfg.Guests, cfg.Creator = true, setting
		})
	}
	for _, c := range []struct {
		who                                string
		token                              func(*node) string
		everyone, backend, accounts, scope string
	}{
		{"guest", guest, created, refused, refused, refused},
		{"signed in", account, created, refused, created, refused},
		{"token without a scope", minted(nil), created, created, refused, refused},
		{"token with the scope", minted(func(c *token.Claims) { c.Create = true }), created, created, created, created},
		{"operator", minted(func(c *token.Claims) { c.Operator = true }), created, created, refused, refused},
		{"operator with the scope", minted(func(c *token.Claims) { c.Operator, c.Create = true, true }), created, created, created, created},
		{"scope and a low role", minted(func(c *token.Claims) { c.Create, c.Role = true, rotunda.Cohost }), "forbidden", "forbidden", "forbidden", "forbidden"},
		{"scope and another room", minted(func(c *token.Claims) { c.Create, c.Room = true, "k3v9" }), "wrong-room", "wrong-room", "wrong-room", "wrong-room"},
	} {
		for setting, want := range map[api.Creator]string{"": c.backend, api.CreatorEveryone: c.everyone, api.CreatorBackend: c.backend,
			api.CreatorAccounts: c.accounts, api.CreatorScope: c.scope} {
			n := nodes[setting]
			before := len(n.control.Directory.Rooms())
			a := n.ask("POST", "/v1/rooms", c.token(n), `{"title":"Tides"}`)
			status := 403
			if want == created {
				status = 201
			}
			if a.status != status || want != created && a.slug() != want {
				t.Errorf("%s where %q open rooms: %d %s, want %d %s", c.who, setting, a.status, a.raw, status, want)
			}
			if rooms := len(n.control.Directory.Rooms()); rooms > before && status != 201 {
				t.Errorf("%s where %q open rooms: refused, and there are %d rooms, %d before", c.who, setting, rooms, before)
			}
			if want != created {
				checkProblem(t, c.who, a)
			}
		}
	}
}

func TestCreatorIsChecked(t *testing.T) {
	n := newNode(t, "us-east-1", new(eventlog.Memory), nil)
	cfg := n.api.Config()
	cfg.Creator = "some"
	if _, err := api.New(cfg); err == nil {
		t.Error("somebody unknown may open rooms")
	}
}

// A back end that has opened a room and lost it to whoever was there still ends it, with a token that acts for that room alone.
func TestBackEndActsForItsRoom(t *testing.T) {
	n := newNode(t, "us-east-1", new(eventlog.Memory), nil)
	backend, bob := bearer(t, "backend", nil), bearer(t, "bob", nil)
	room := n.room(backend)
	n.want(200, "POST", room+"/requests", bob, "")
	n.want(200, "POST", room+"/requests/bob/approve", backend, "")
	n.want(200, "PUT", room+"/participants/bob/role", backend, `{"role":"host"}`)
	n.want(200, "PUT", room+"/participants/backend/role", backend, `{"role":"listener"}`)
	n.want(403, "POST", room+"/end", backend, "")
	of := func(room string) string {
		return bearer(t, "backend", func(c *token.Claims) { c.Room, c.Manage = rotunda.RoomID(path.Base(room)), true })
	}
	n.want(403, "POST", room+"/end", of(n.room(bob)), "")
	n.want(403, "GET", "/v1/events", of(room), "")
	n.want(200, "POST", room+"/participants/bob/mute", of(room), "")
	n.want(200, "GET", room+"/log", of(room), "")
	if got := n.want(200, "POST", room+"/end", of(room), `{"reason":"Thank you all."}`).body["state"]; got != "ended" {
		t.Errorf("the room is %v", got)
	}
}
