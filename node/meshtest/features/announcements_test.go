//go:debug x509usefallbackroots=1

package features_test

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/node"
	"rotunda/node/config"
	"rotunda/node/feature/recording"
	"rotunda/node/feature/webhook"
	"rotunda/node/feature/webhook/announce"
	"rotunda/node/feature/webhook/announcetest"
	"rotunda/node/meshtest"
)

// chatCertificate is the only root that this process trusts, because a user's endpoint cannot name an authority.
var chatCertificate = func() tls.Certificate {
	c, err := announcetest.Certificate("chat.test", "localhost")
	if err != nil {
		panic(err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(c.Leaf)
	x509.SetFallbackRoots(roots)
	return c
}()

var connections = map[string]string{
	"discord":  `{"url":"https://chat.test` + announcetest.DiscordPath + `"}`,
	"slack":    `{"url":"https://chat.test` + announcetest.SlackPath + `"}`,
	"mastodon": `{"url":"chat.test","token":"` + announcetest.MastodonToken + `"}`,
}

// serveChats serves the mocks at https://chat.test, in the mesh's simulated network.
func serveChats(m *meshtest.Mesh, chats *announcetest.Services) *announcetest.Services {
	l, err := m.AddHost("chat.test", "us-east").Listen("0.0.0.0:443")
	noError(m.T(), err)
	server := &http.Server{Handler: chats}
	go server.Serve(tls.NewListener(l, &tls.Config{Certificates: []tls.Certificate{chatCertificate}}))
	m.T().Cleanup(func() { server.Close() })
	return chats
}

func services(owner string) string { return "/v1/hosts/" + owner + "/announcements" }

func connect(u *meshtest.User, names ...string) {
	for _, service := range names {
		u.Expect(http.StatusOK, "PUT", services(u.ID())+"/"+service, connections[service])
	}
}

// wantPosted waits for the messages that start with the given texts, and checks that the service posts no others.
func wantPosted(m *meshtest.Mesh, chats *announcetest.Services, service string, want ...string) {
	m.T().Helper()
	m.Await(fmt.Sprint(service, " has ", want), func() bool { return len(chats.Messages(service)) >= len(want) })
	time.Sleep(5 * time.Second)
	got := chats.Messages(service)
	for i, message := range got {
		if i >= len(want) || !strings.HasPrefix(message.Text, want[i]) || message.Mentions {
			m.T().Fatalf("%s has posted %+v, want %q", service, got, want)
		}
	}
}

func announcementRows(m *meshtest.Mesh) int {
	rows, err := m.Log().Table(webhook.AnnouncementTable).Scan(m.T().Context(), "user/", "", eventlog.ScanMax)
	noError(m.T(), err)
	return len(rows)
}

func wantNoSecretLogged(m *meshtest.Mesh) {
	for _, n := range m.Nodes() {
		if n.Logged(announcetest.Secret) > 0 || strings.Contains(n.Warnings(), announcetest.Secret) {
			m.T().Errorf("%s has logged or reported a secret", n.ID)
		}
	}
}

func TestAnnouncementsOfAHost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodesWith(t, 3, meshtest.AllowRecording, webhook.Feature(), recording.Feature())
		chats, ada, bob := serveChats(m, &announcetest.Services{}), m.Nth(1).Guest("Ada"), m.Nth(2).Guest("Bob")
		ada.CreateTitledRoom("Before the connection")
		connect(ada, "discord", "slack", "mastodon")
		ada.Expect(http.StatusOK, "PUT", services(ada.ID())+"/slack", `{"events":["Live","scheduled","replay"]}`)
		for service := range connections {
			body := ada.Expect(http.StatusOK, "POST", services(ada.ID())+"/"+service+"/test", "")
			meshtest.WantText(t, "the services", body, false, announcetest.Secret, "failure")
			bob.Expect(http.StatusForbidden, "POST", services(ada.ID())+"/"+service+"/test", "")
			bob.Expect(http.StatusForbidden, "DELETE", services(ada.ID())+"/"+service, "")
		}
		bob.Expect(http.StatusForbidden, "GET", services(ada.ID()), "")
		if !chats.Messages("mastodon")[0].Private {
			t.Error("the test message on Mastodon is public")
		}

		inherited := rotunda.RoomID(bob.CreateTitledRoom("Another host"))
		ada.JoinStage(inherited, bob)
		bob.Expect(http.StatusOK, "PUT", "/v1/rooms/"+string(inherited)+"/participants/"+ada.ID()+"/role", `{"role":"host"}`)
		for _, options := range []string{`"visibility":"private"`, `"visibility":"unlisted"`, `"regions":["eu-west"]`} {
			ada.CreateRoomWith(`{"title":"Hidden",` + options + `}`)
		}
		unscheduled := ada.CreateTitledRoom("Tides")
		first := "Live now: Tides\n" + m.Nth(1).URL + "/r/" + unscheduled
		wantPosted(m, chats, "slack", "This is a test", first)
		id := ada.CreateRoomWith(fmt.Sprintf(`{"title":"Moons @everyone","startsAt":%q}`, time.Now().Add(time.Hour).Format(time.RFC3339)))
		path := "/v1/rooms/" + string(id)
		wantPosted(m, chats, "slack", "This is a test", first, "Coming up: Moons")
		ada.Expect(http.StatusOK, "POST", path+"/start", "")
		ada.Expect(http.StatusOK, "POST", path+"/recording", "")
		wantPosted(m, chats, "slack", "This is a test", first, "Coming up: Moons", "Live now: Moons")
		stop := ada.SayTone(string(id), 440)
		ada.Expect(http.StatusOK, "DELETE", meshtest.MutePath(id, ada), "")
		time.Sleep(2 * time.Second)
		stop()
		ada.EndRoom(id)
		for _, access := range []string{"public", "private", "public"} {
			ada.Expect(http.StatusOK, "PATCH", path+"/recording", `{"access":"`+access+`"}`)
			wantPosted(m, chats, "slack", "This is a test", first, "Coming up: Moons", "Live now: Moons", "Replay: Moons")
		}
		m.Stop(m.Nth(0))
		m.Restart(m.Nth(0))
		wantPosted(m, chats, "discord", "This is a test", first, "Live now: Moons")
		wantPosted(m, chats, "mastodon", "This is a test", first, "Live now: Moons")
		wantNoSecretLogged(m)
	})
}

// The node that sends is killed after the services have posted the message, and before it receives their responses.
func TestAnnouncementsSurviveAKilledNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 3, webhook.Feature())
		var held sync.Map
		var killed atomic.Bool
		chats := serveChats(m, &announcetest.Services{Posted: func(r *http.Request) {
			if !killed.Load() {
				held.Store(r.URL.Path, r.RemoteAddr)
				<-r.Context().Done()
			}
		}})
		ada := m.Nth(0).Guest("Ada")
		connect(ada, "mastodon")
		ada.CreateTitledRoom("Tides")
		m.Await("the request is in progress", func() bool { _, ok := held.Load("/api/v1/statuses"); return ok })
		from, _ := held.Load("/api/v1/statuses")
		var survivor *meshtest.Node
		for _, n := range m.Nodes() {
			if strings.HasPrefix(from.(string), n.Host().IP().String()+":") {
				m.Kill(n)
				killed.Store(true)
			} else {
				survivor = n
			}
		}
		m.Await("another node repeats the request", func() bool { return killed.Load() && chats.Requests("mastodon") == 2 })
		wantPosted(m, chats, "mastodon", "Live now: Tides")

		// This time, a node is killed before it has sent anything.
		bob := survivor.Guest("Bob")
		connect(bob, "discord")
		id := rotunda.RoomID(bob.CreateTitledRoom("Moons"))
		for _, n := range m.Nodes() {
			if n.Running() && n.Parts().Control.Maintains(id) {
				m.Kill(n)
				break
			}
		}
		wantPosted(m, chats, "discord", "Live now: Moons")
	})
}

func TestAnnouncementsAreNeverLate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 1, webhook.Feature())
		var failure atomic.Int32
		chats, ada := serveChats(m, &announcetest.Services{Intercept: func(string) int { return int(failure.Load()) }}), m.Nth(0).Guest("Ada")
		connect(ada, "discord")
		failure.Store(http.StatusBadGateway)
		ada.CreateTitledRoom("Too old")
		time.Sleep(announce.Window - time.Minute)
		ended, hidden := ada.CreateTitledRoom("Ended"), ada.CreateTitledRoom("Hidden")
		renamed := ada.CreateTitledRoom("Typo")
		time.Sleep(time.Minute)
		meshtest.WantText(t, "the services", ada.Expect(http.StatusOK, "GET", services(ada.ID()), ""), true, `"failure":"busy"`)
		ada.EndRoom(rotunda.RoomID(ended))
		ada.Expect(http.StatusOK, "PATCH", "/v1/rooms/"+hidden+"/admission", `{"visibility":"unlisted"}`)
		ada.Expect(http.StatusOK, "PATCH", "/v1/rooms/"+renamed, `{"title":"Tides"}`)
		if n := chats.Requests("discord"); n < 10 || n > 60 {
			t.Errorf("got %d requests during the outage, want retries with a backoff", n)
		}
		failure.Store(0)
		time.Sleep(30 * time.Second)
		wantPosted(m, chats, "discord", "Live now: Tides")

		// A webhook that was deleted is not called again, until a test succeeds.
		failure.Store(http.StatusNotFound)
		before := chats.Requests("discord")
		ada.CreateTitledRoom("One")
		second := ada.CreateTitledRoom("Two")
		time.Sleep(2 * time.Minute)
		meshtest.WantText(t, "the services", ada.Expect(http.StatusOK, "GET", services(ada.ID()), ""), true, `"failure":"gone"`, `"stopped":true`)
		if n := chats.Requests("discord") - before; n != 1 {
			t.Errorf("got %d requests to a deleted webhook, want 1", n)
		}
		failure.Store(0)
		ada.EndRoom(rotunda.RoomID(second))
		ada.Expect(http.StatusOK, "POST", services(ada.ID())+"/discord/test", "")
		ada.CreateTitledRoom("Three")
		wantPosted(m, chats, "discord", "Live now: Tides", "This is a test", "Live now: Three")
	})
}

func TestAnnouncementsKeepSecretsAndAvoidPrivateAddresses(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 1, webhook.Feature())
		ada := m.Nth(0).Guest("Ada")
		path := services(ada.ID()) + "/slack"
		l, err := m.Nth(0).Host().Listen("127.0.0.1:8443")
		noError(t, err)
		defer l.Close()
		go func() {
			if _, err := l.Accept(); err == nil {
				t.Error("a user's endpoint has reached the node's loopback address")
			}
		}()
		for _, body := range []string{
			`{"url":"https://127.0.0.1:8443/s3cr3t"}`, `{"url":"https://[::ffff:127.0.0.1]:8443/s3cr3t"}`, `{"url":"http://chat.test/s3cr3t"}`,
			`{"url":"https://chat.test/%s3cr3t"}`, `{"url":"https://chat.test/a","token":"s3cr3t"}`, `{"url":["s3cr3t"]}`, `{"token":"s3cr3t"}`,
			`{"url":"https://chat.test/` + strings.Repeat("s3cr3t", 200) + `"}`, `{"url":"https://chat.test/a","events":["s3cr3t"]}`,
		} {
			meshtest.WantText(t, body, ada.Expect(http.StatusUnprocessableEntity, "PUT", path, body), false, announcetest.Secret)
		}
		ada.Expect(http.StatusNotFound, "PUT", path, `{"events":["live"]}`)
		if addresses, err := m.Nth(0).Host().LookupIP(t.Context(), "localhost"); err != nil || !addresses[0].IsLoopback() {
			t.Fatalf("localhost resolves to %v: %v", addresses, err)
		}
		ada.Expect(http.StatusOK, "PUT", path, `{"url":"https://localhost:8443/s3cr3t"}`)
		body := ada.Expect(http.StatusOK, "POST", path+"/test", "")
		meshtest.WantText(t, "the test", body, true, `"failure":"unreachable"`)
		meshtest.WantText(t, "the test", body, false, announcetest.Secret, "127.0.0.1")
		ada.CreateTitledRoom("Tides")
		time.Sleep(10 * time.Second)

		edge := m.AddEdge("eu-west")
		if rows, err := edge.Parts().Log.Table(webhook.AnnouncementTable).Scan(t.Context(), "", "", eventlog.ScanMax); len(rows) > 0 {
			t.Errorf("an edge has read %d endpoints: %v", len(rows), err)
		}
		wantNoSecretLogged(m)
	})
}

func TestAnnouncementsEndWithTheirOwner(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 2, node.Features()...)
		chats, operator := serveChats(m, &announcetest.Services{}), m.Nth(0).Operator("olga")
		deleted, banned, stays := m.Nth(0).Guest("Ada"), m.Nth(1).Guest("Bob"), m.Nth(1).Guest("Cy")
		connect(deleted, "discord", "mastodon")
		connect(banned, "discord")
		connect(stays, "slack")
		for _, r := range []meshtest.Response{
			deleted.Request("DELETE", "/v1/profile", ""), operator.Request("PUT", "/v1/operator/bans/"+banned.ID(), `{"reason":"Spam"}`),
		} {
			if r.Status >= 300 {
				t.Fatalf("got %d %s", r.Status, r.Body)
			}
		}
		m.Await("only one endpoint is stored", func() bool { return announcementRows(m) == 1 })
		operator.Request("DELETE", "/v1/operator/bans/"+banned.ID(), "")
		m.Await("the ban is lifted", func() bool { return banned.Request("GET", services(banned.ID()), "").Status == http.StatusOK })
		banned.CreateTitledRoom("Back again")
		stays.CreateTitledRoom("Tides")
		wantPosted(m, chats, "slack", "Live now: Tides")
		wantPosted(m, chats, "discord")
	})
}

// A show's endpoint posts the rooms of the show and no others. It outlasts the member who connected it, and ends with the show.
func TestAnnouncementsOfAShow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 2, webhook.Feature())
		chats, ada, bob := serveChats(m, &announcetest.Services{}), m.Nth(0).Guest("Ada"), m.Nth(1).Guest("Bob")
		var show struct{ User, Key string }
		ada.Do("POST", "/shows", map[string]any{"name": "Tide Tables"}, &show, http.StatusCreated)
		path := "/v1/shows/" + show.User
		bob.Expect(http.StatusForbidden, "PUT", services(show.User)+"/slack", connections["slack"])
		noError(t, json.Unmarshal([]byte(ada.Request("POST", path+"/invitation", "").Body), &show))
		bob.Expect(http.StatusOK, "POST", path+"/team", `{"key":"`+show.Key+`"}`)
		bob.Expect(http.StatusOK, "PUT", services(show.User)+"/slack", connections["slack"])
		connect(bob, "discord")
		bob.CreateRoomWith(`{"title":"Episode 1"` + inShow(rotunda.UserID(show.User)) + `}`)
		bob.CreateTitledRoom("Personal")
		wantPosted(m, chats, "discord", "Live now: Personal")
		ada.Expect(http.StatusNoContent, "DELETE", path+"/team/"+bob.ID(), "")
		bob.Expect(http.StatusForbidden, "DELETE", services(show.User)+"/slack", "")
		ada.CreateRoomWith(`{"title":"Episode 2"` + inShow(rotunda.UserID(show.User)) + `}`)
		wantPosted(m, chats, "slack", "Live now: Episode 1", "Live now: Episode 2")
		ada.Expect(http.StatusNoContent, "DELETE", path, "")
		m.Await("only Bob's endpoint is stored", func() bool { return announcementRows(m) == 1 })
	})
}

// The operator's endpoints receive every public room once, within the rate limits, although each node has them.
func TestAnnouncementsOfAMesh(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var chats announcetest.Services
		tokenFile := filepath.Join(t.TempDir(), "mastodon.token")
		noError(t, os.WriteFile(tokenFile, []byte(announcetest.MastodonToken+"\r\n"), 0o600))
		const origin, rooms = "http://127.0.0.1:8001", 7
		m := meshtest.StartNodesWith(t, 3, func(c *config.Config, o *node.Options) {
			serveBeside(t, o.Env, "127.0.0.1:8001", &chats)
			local := []string{"127.0.0.0/8"}
			c.Webhooks = []config.Webhook{
				{Format: "discord", URL: origin + announcetest.DiscordPath, Networks: local},
				{Format: "Slack", URL: origin + announcetest.SlackPath, Networks: local},
				{Format: "mastodon", URL: origin, SecretFiles: []string{tokenFile}, Networks: local},
				{Format: "slack", URL: origin + "/revoked/s3cr3t", Networks: local, Events: []string{"scheduled"}},
			}
		}, webhook.Feature())
		var want []string
		for i := range rooms {
			host := m.Nth(i % 3).Guest("Ada")
			host.CreateRoomWith(`{"title":"Hidden","visibility":"private"}`)
			host.CreateTitledRoom(fmt.Sprint("Room ", i))
			want = append(want, fmt.Sprint("Live now: Room ", i))
		}
		time.Sleep(30 * time.Second)
		for service := range connections {
			if wantPosted(m, &chats, service, want...); chats.Requests(service) != rooms {
				t.Errorf("%s has received %d requests, want %d", service, chats.Requests(service), rooms)
			}
		}
		accepted := 0
		for _, s := range webhooks(m, 0) {
			var tried webhook.Tried
			_, body := m.Nth(0).AdminRequest("POST", "/v1/webhooks/"+s.ID+"/test", nil)
			if noError(t, json.Unmarshal(body, &tried)); tried.Accepted {
				accepted++
			}
			if s.URL != origin || s.Format == "" || (s.State == "ok") != tried.Accepted {
				t.Errorf("got the endpoint %+v and the result %+v", s, tried)
			}
		}
		time.Sleep(15 * time.Second)
		_, list := m.Nth(2).AdminRequest("GET", "/v1/webhooks", nil)
		if accepted != 3 || !strings.Contains(string(list), "HTTP status 404") || strings.Contains(string(list), announcetest.Secret) {
			t.Errorf("%d endpoints accepted a test, and another node lists %s", accepted, list)
		}
		wantNoSecretLogged(m)
	})
}
