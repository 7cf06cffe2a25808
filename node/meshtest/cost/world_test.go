//go:build cost

package cost

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"image"
	"image/png"
	"log/slog"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/control/budget"
	"rotunda/control/room"
	"rotunda/internal/network"
	"rotunda/node"
	"rotunda/node/config"
	"rotunda/node/env"
	"rotunda/node/internal/memlog"
	"rotunda/node/meshtest"
)

// world is a node with a certain amount of data.
type world struct {
	t           *testing.T
	mesh        *meshtest.Mesh
	node        *meshtest.Node
	signer      *token.Signer
	transport   *http.Transport // on the node's machine, so that a request takes no virtual time
	adminURL    string
	realTime    bool
	vars        variables
	files       map[string]file // the bodies that a step names in angle brackets
	serial      int
	buffer      []byte
	collectedAt uint64       // the bytes allocated before the last garbage collection
	delivered   atomic.Int64 // bytes that the open feeds have received
}

type file struct{ kind, content string }

func newWorld(t *testing.T, a amounts) *world {
	log := new(memlog.Log)
	m := meshtest.StartNodesWith(t, 1, func(c *config.Config, o *node.Options) {
		o.Env.OpenLog = func(context.Context) (env.Log, error) { return log.Open(0, nil), nil } // no timer may fire during a request
		c.Recording.Allowed, c.Reports.Audio, c.HTTP.Embed, o.Logger = true, true, []string{"*"}, slog.New(slog.DiscardHandler)
	}, node.Features()...)
	w := worldOf(t, m, network.Transport(m.Nth(0).Host()))
	w.addFiles()
	w.addReplay(a["minutes"], a["lines"]) // first, because virtual time passes most quickly on an empty node
	w.addRooms(a["rooms"], cmp.Or(a["ended"], 500+min(a["rooms"], 5000)))
	w.addSeries(a["series"])
	w.addLiveRoom(a["hands"], a["lines"])
	w.addBans(a["bans"])
	w.addReports(a["reports"])
	w.addFeeds(a["feeds"])
	time.Sleep(5 * time.Second)
	return w
}

// worldOf returns a world without data for the only node of m.
func worldOf(t *testing.T, m *meshtest.Mesh, transport *http.Transport) *world {
	n := m.Nth(0)
	w := &world{t: t, mesh: m, node: n, signer: m.Signer(), transport: transport, adminURL: n.Admin().Base, buffer: make([]byte, 64<<10)}
	w.transport.DisableCompression = true
	t.Cleanup(w.transport.CloseIdleConnections)
	w.raiseLimits()
	w.vars = variables{
		"host": "g_host", "host.token": w.token("g_host", "Ada"), "listener.token": w.token("g_listener", "Lee"), "node": string(n.ID), "lang": "es",
		"operator.token": w.mint(token.Claims{User: "olga", Name: "Olga", Operator: true}), "tomorrow": time.Now().Add(24 * time.Hour).Format(time.RFC3339),
	}
	return w
}

// restart empties all caches. It also closes the feeds and sessions.
func (w *world) restart() {
	w.transport.CloseIdleConnections()
	w.node = w.mesh.Restart(w.node)
	w.adminURL = w.node.Admin().Base
	w.raiseLimits()
}

func (w *world) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) raiseLimits() {
	r := api.Rate{PerSecond: 1e6, Burst: 1e6}
	w.check(w.node.Parts().API.SetLimits(api.Limits{
		Guests: r, Reads: r, Commands: r, UserCommands: r, Rooms: r, Pictures: r, Reports: r, Reactions: r, Rosters: r, Rewinds: r, Sessions: r,
		Streams: 1e6, UserStreams: 1e6, Budgets: api.Budgets{UserRooms: 1e6, Bytes: budget.Limits{Guest: 1 << 40, Account: 1 << 40, Address: 1 << 40}},
	}))
}

func (w *world) mint(c token.Claims) string {
	c.ID, c.Issued = rand.Text(), time.Now().Truncate(time.Second)
	c.Expires = c.Issued.Add(12 * time.Hour)
	raw, err := w.signer.Mint(c)
	w.check(err)
	return raw
}

func (w *world) token(user, name string) string {
	return w.mint(token.Claims{User: rotunda.UserID(user), Name: name})
}

func nameOf(i int) string {
	return fmt.Sprint([]string{"Amélie Durand", "Bob Okafor", "Chen Wei", "Дарья Орлова"}[i%4], " ", i)
}

// do runs steps that prepare the data.
func (w *world) do(vars variables, lines ...string) {
	w.t.Helper()
	for _, line := range lines {
		_, err := w.send(w.t.Context(), parseStep(w.t, "setup", line), vars)
		w.check(err)
	}
}

// repeat runs steps n times, each time with a new user.
func (w *world) repeat(n int, lines ...string) {
	w.t.Helper()
	for range n {
		w.do(w.newRun(), lines...)
	}
}

// command gives a room a command without the API, whose response would list all earlier hands and bans.
func (w *world) command(id, user, name string, c room.Command) {
	w.t.Helper()
	_, err := w.node.Parts().Control.Do(w.t.Context(), rotunda.RoomID(id), room.Actor{User: rotunda.UserID(user), Name: name}, c)
	w.check(err)
}

func (w *world) addFiles() {
	var picture bytes.Buffer
	w.check(png.Encode(&picture, image.NewGray(image.Rect(0, 0, 64, 64))))
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	w.check(err)
	encode, offer := base64.RawURLEncoding.EncodeToString, w.mesh.PlayersOffer()
	w.vars["subscription"] = fmt.Sprintf(`{"endpoint":"https://fcm.googleapis.com/fcm/send/1","keys":{"p256dh":%q,"auth":%q}}`,
		encode(key.PublicKey().Bytes()), encode(make([]byte, 16)))
	var fields strings.Builder
	for i := range 6000 {
		fmt.Fprintf(&fields, `"k%d":1,`, i)
	}
	w.files = map[string]file{
		"<picture>": {"image/png", picture.String()}, "<text>": {"text/plain", "Good evening."},
		"<whep>": {"application/sdp", offer}, "<whip>": {"application/sdp", strings.ReplaceAll(offer, "recvonly", "sendonly")},
		"<candidates>":  {"application/trickle-ice-sdpfrag", strings.Join(regexp.MustCompile(`a=ice-(ufrag|pwd):.*\n`).FindAllString(offer, 2), "")},
		"<many tags>":   {"application/json", `{"title":"x","tags":[` + strings.Repeat("1,", 30_000) + `1]}`},
		"<many fields>": {"application/json", `{` + fields.String() + `"name":"x"}`},
		"<long title>":  {"application/json", `{"title":"` + strings.Repeat("x", 60_000) + `"}`},
	}
	w.do(w.vars, "host PUT /v1/profile/avatar <picture> > avatar=avatar")
	w.vars["hash"] = strings.TrimPrefix(w.vars["avatar"], "/v1/avatars/")
}

// speak makes the host send a tone to a room.
func (w *world) speak(id string) (stop func()) {
	stop = w.node.Bearer(w.vars["host.token"]).SayTone(id, 440)
	w.do(w.vars, "host DELETE /v1/rooms/"+id+"/participants/{host}/mute")
	return stop
}

// postLines posts captions during a period.
func (w *world) postLines(id string, lines int, period time.Duration) {
	for range lines {
		time.Sleep(period / time.Duration(lines))
		w.do(w.vars, "host POST /v1/rooms/"+id+`/captions {"lines":[{"speaker":"{host}","text":"The tide turns twice a day.","durationMs":40}]}`)
	}
}

// addReplay adds the ended room {replay}, with a published recording and a transcript. The host speaks for six of every ten seconds.
func (w *world) addReplay(minutes, lines int) {
	w.do(w.vars, `host POST /v1/rooms {"title":"A replay","language":"en","attendance":true} > replay=id`, "host POST /v1/rooms/{replay}/recording")
	stop := w.speak(w.vars["replay"])
	for range minutes * 6 {
		w.postLines(w.vars["replay"], lines/(minutes*6), 6*time.Second)
		w.do(w.vars, "host POST /v1/rooms/{replay}/participants/{host}/mute")
		time.Sleep(4 * time.Second)
		w.do(w.vars, "host DELETE /v1/rooms/{replay}/participants/{host}/mute")
	}
	stop()
	w.do(w.vars, "host POST /v1/rooms/{replay}/end", `host PATCH /v1/rooms/{replay}/recording {"access":"public"}`)
	time.Sleep(time.Minute)
}

// addRooms adds n open rooms of other hosts, of which a tenth are live. It also adds ended rooms, and waits until all but 500 are archived.
func (w *world) addRooms(n, ended int) {
	w.repeat(ended, `user POST /v1/rooms {"title":"Tides and salt {n}","tags":["sea"]} > room=id`, "user POST ~/end")
	for began := time.Now(); len(w.node.Parts().Control.Directory.Rooms()) > 501; time.Sleep(10 * time.Second) {
		if time.Since(began) > time.Hour {
			w.t.Fatal("the ended rooms are not archived")
		}
	}
	w.repeat(n-n/10, `user POST /v1/rooms {"title":"Tides and salt {n}","tags":["sea"],"startsAt":"{tomorrow}"}`)
	w.repeat(n/10, `user POST /v1/rooms {"title":"Tides and salt {n}","tags":["sea"]}`)
}

func (w *world) addSeries(n int) {
	w.repeat(n, `host POST /v1/rooms {"title":"Weekly tides {n}","startsAt":"{tomorrow}","repeat":{"rule":"weekly","timeZone":"Europe/Berlin"}}`)
}

// addLiveRoom adds {room}, in which the host speaks. It has a fifth as many speakers as hands, and a tenth as many questions as lines.
func (w *world) addLiveRoom(hands, lines int) {
	w.do(w.vars, `host POST /v1/rooms {"title":"Live","language":"en","policy":{"speakersMax":100,"questions":"automatic"}} > room=id`)
	id := w.vars["room"]
	w.do(w.vars, `listener POST ~/questions {"text":"Why?"} > asked=id`, `host POST ~/polls {"text":"Why?","options":["A","B"]}`, "host POST ~/polls/1/close")
	w.repeat(lines/10, `user POST ~/questions {"text":"Why does the tide turn {n} times?"}`)
	speakers := min(hands/5, room.StageMax-10)
	for i := range hands + speakers {
		user := fmt.Sprint("g_hand", i)
		if w.command(id, user, nameOf(i), room.Request{Note: "I have a question."}); i < speakers {
			w.command(id, "g_host", "Ada", room.Approve{User: rotunda.UserID(user)})
		}
	}
}

// addBans bans n users from the mesh, and n users from {room}.
func (w *world) addBans(n int) {
	w.repeat(n, `operator PUT /v1/operator/bans/{user} {"reason":"Spam"}`)
	for i := range n {
		w.command(w.vars["room"], "g_host", "Ada", room.Remove{User: rotunda.UserID(fmt.Sprint("g_banned", i)), Ban: true, Called: nameOf(i), Reason: "Spam"})
	}
}

func (w *world) addReports(n int) {
	w.repeat(n, `user POST /v1/hosts/{host}/reports {"reason":"Spam {n}"}`)
}

// addFeeds opens n feeds in each of two rooms. In {crowd}, all see the same. In {personal}, each belongs to a warned listener, an invited
// listener or the host. addFeeds also starts the audio of {room}.
func (w *world) addFeeds(n int) {
	w.do(w.vars, `host POST /v1/rooms {"title":"Crowd"} > crowd=id`, `host POST /v1/rooms {"title":"Personal"} > personal=id`)
	const usersMax = 250 // a room keeps 256 warnings and 256 invitations
	for i := range n {
		w.openFeed(w.vars["crowd"], w.newRun()["user.token"])
		user := fmt.Sprint("g_personal", i%3, "x", i/3%usersMax)
		switch known := i/3 >= usersMax; {
		case i%3 == 2:
			user = "g_host"
		case i%3 == 1 && !known:
			w.command(w.vars["personal"], "g_host", "Ada", room.Invite{User: rotunda.UserID(user)})
		case !known:
			w.command(w.vars["personal"], "g_host", "Ada", room.Warn{User: rotunda.UserID(user), Reason: "Please keep to the topic."})
		}
		defer w.openFeed(w.vars["personal"], w.token(user, nameOf(i)))
	}
	w.speak(w.vars["room"])
	w.node.Bearer(w.vars["listener.token"]).Listen(rotunda.RoomID(w.vars["room"]))
	w.vars["start"] = time.Now().Add(time.Second).UTC().Format(time.RFC3339)
}

// openFeed reads a room's feed until the test ends. It uses a bare connection, so that the client costs little.
func (w *world) openFeed(id, token string) {
	address := strings.TrimPrefix(w.node.URL, "http://")
	conn, err := w.transport.DialContext(w.t.Context(), "tcp", address)
	w.check(err)
	w.t.Cleanup(func() { _ = conn.Close() })
	_, err = fmt.Fprintf(conn, "GET /v1/rooms/%s/events?brief=true %s\r\nHost: %s\r\nAuthorization: Bearer %s\r\n\r\n", id, "HTTP/1.1", address, token)
	w.check(err)
	status := make([]byte, len("HTTP/1.1 200"))
	if _, err := conn.Read(status); err != nil || !strings.HasSuffix(string(status), fmt.Sprint(http.StatusOK)) {
		w.t.Fatalf("opening a feed: %s, %v", status, err)
	}
	go discard(conn, make([]byte, 4096), func(b []byte) { w.delivered.Add(int64(len(b))) })
}
