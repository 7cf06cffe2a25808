package access_test

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
	"rotunda/node/config"
	"rotunda/node/internal/memlog"
	"rotunda/node/meshtest"
)

// adminPort precedes a route of the admin port.
const adminPort = "admin "

// A takeBack is one way in which a route takes something back. prepare grants it, adds probes, and describes the request.
type takeBack struct {
	route, what string // in a route, ~ stands for /v1/rooms/{room}
	prepare     func(c *trial)
}

// world is a mesh in which all takeBacks are prepared, each with its own users and room.
type world struct {
	*testing.T
	m                *meshtest.Mesh
	log              *memlog.Log
	operator, nobody *person
	trials           []*trial
	afterPreparing   []func() // they run when the speakers have been recorded for a while

	old *eventlog.Image // a backup from before anything was taken back

	device      int  // the index of the device that every person uses
	revalidates bool // the probes go through an HTTP cache that has their earlier responses
}

// trial is the state of one takeBack.
type trial struct {
	*world
	takeBack
	marker string // a text that is unique to the trial
	room   rotunda.RoomID
	first  rotunda.RoomID // the first occurrence, which room is until advance is called
	host   *person
	probes []*probe
	take   func()

	ended        bool // the room ends before anything is taken back
	endsRoom     bool
	thisRoomOnly bool // the next occurrence does not inherit the change
	deletesFiles bool // no copy of the log can revive it
}

func (c *trial) String() string { return c.route + " (" + c.what + ")" }

// person is a user with two devices.
type person struct {
	id      string
	devices [2]*device
}

type device struct {
	token   string
	cookies map[string]string
}

// A probe is a request that succeeds until something is taken back.
type probe struct {
	who           *person
	request, body string
	shows         func(body string) bool // nil: success is enough
	custom        func(*meshtest.Node) bool
	once          bool // a success changes the result, so the probe does not run beforehand
	cached        map[rotunda.NodeID]meshtest.Response
}

func (p *probe) String() string { return fmt.Sprintf("%.80s", p.request) }

func newWorld(t *testing.T, cores, edges int) *world {
	const plenty = "10000/s burst 10000"
	m := meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) {
		c.Recording.Allowed, c.Push.Services = true, []string{"https://push.invalid"}
		c.Limits.Reads, c.Limits.Commands, c.Limits.UserCommands = plenty, plenty, plenty
	}}, []rotunda.Region{"us-east", "eu-west"}[:cores]...)
	for range edges {
		m.AddEdge("eu-west")
	}
	w := &world{T: t, m: m, log: m.StoredLog(), nobody: &person{devices: [2]*device{{}, {}}}}
	w.operator = w.withTokens(token.Claims{User: "olga", Operator: true})
	for i, tb := range takeBacks {
		c := &trial{world: w, takeBack: tb, marker: fmt.Sprintf("marker%03dx", i)}
		c.host = c.user("host")
		tb.prepare(c)
		w.trials = append(w.trials, c)
	}
	for _, f := range w.afterPreparing {
		f()
	}
	for _, c := range w.trials {
		if len(c.probes) == 0 || c.take == nil {
			t.Fatalf("%s needs a probe and a call of takenBy", c)
		}
	}
	time.Sleep(2 * time.Second) // sign-outs spare the tokens of their own second, and lists lag behind the log
	w.wantGranted()
	w.old = w.log.Backup()
	return w
}

// wantGranted checks that all probes succeed. This also fills the caches of all nodes.
func (w *world) wantGranted() {
	w.eachProbe(func(c *trial, p *probe, at *meshtest.Node) {
		if p.once {
			return
		}
		if works, got := c.try(p, at); !works {
			w.Errorf("%s: %s does not work beforehand at %s: %.300s", c, p, at.ID, got)
		}
	})
	if w.Failed() {
		w.FailNow()
	}
}

// takeBack sends the request of every trial to the first node.
func (w *world) takeBack() {
	for _, c := range w.trials {
		c.take()
	}
}

func (w *world) eachProbe(f func(*trial, *probe, *meshtest.Node)) {
	for _, c := range w.trials {
		for _, p := range c.probes {
			for _, n := range w.m.Nodes() {
				f(c, p, n)
			}
		}
	}
}

var maxAge = regexp.MustCompile(`max-age=(\d+)`)

// try runs a probe. It repeats the request while the node is unavailable, because that is no refusal.
func (c *trial) try(p *probe, at *meshtest.Node) (works bool, got string) {
	if p.custom != nil {
		return p.custom(at), ""
	}
	old, etag := p.cached[at.ID], ""
	if c.revalidates {
		if age := maxAge.FindStringSubmatch(old.Header.Get("Cache-Control")); age != nil {
			if seconds, _ := strconv.Atoi(age[1]); seconds > int(cacheMax.Seconds()) {
				return true, "a cache keeps it with " + age[0]
			}
		}
		etag = old.Header.Get("ETag")
	}
	var r meshtest.Response
	c.m.AwaitEvery(time.Second, fmt.Sprintf("%s: %s gets an answer at %s", c, p, at.ID), func() bool {
		r = c.send(p.who, at, p.request, p.body, "If-None-Match", etag)
		return r.Status < 500 && r.Status != http.StatusTooManyRequests
	})
	if r.Status == http.StatusNotModified {
		r = old
	}
	if works = r.Status/100 == 2 && (p.shows == nil || p.shows(r.Body)); works && strings.HasPrefix(p.request, "GET ") {
		p.cached[at.ID] = r
	}
	return works, fmt.Sprint(r.Status, " ", r.Body)
}

// send sends a request such as "GET ~/log" from the person's current device, and follows an edge's redirect.
func (c *trial) send(who *person, at *meshtest.Node, request, body string, header ...string) meshtest.Response {
	method, path, _ := strings.Cut(strings.TrimPrefix(request, adminPort), " ")
	path = strings.NewReplacer("~", "/v1/rooms/"+string(c.room), "{room}", string(c.room)).Replace(path)
	if at.Parts().API.Config().Self.Edge && (strings.HasPrefix(request, adminPort) || strings.HasPrefix(path, "/v1/guests/")) {
		at = c.m.Nth(0) // an edge manages nothing, and passes no cookies on
	}
	if strings.HasPrefix(request, adminPort) {
		status, response := at.AdminRequest(method, path, strings.NewReader(body), "Content-Type", "application/json")
		return meshtest.Response{Status: status, Body: string(response)}
	}
	d, authorization, cookies := who.devices[c.device], "", []string{}
	if d.token != "" {
		authorization = "Bearer " + d.token
	}
	for name, value := range d.cookies {
		cookies = append(cookies, name+"="+value)
	}
	all := append([]string{"Authorization", authorization, "Cookie", strings.Join(cookies, "; ")}, header...)
	r := at.Bearer(d.token).Request(method, path, body, all...)
	if r.Status == http.StatusTemporaryRedirect && at != c.m.Nth(0) {
		return c.send(who, c.m.Nth(0), request, body, header...)
	}
	return r
}

// must sends a request that has to succeed to the first node, and returns the response's body. Unlike a probe, it stores cookies.
func (c *trial) must(who *person, request, body string, header ...string) string {
	c.Helper()
	r := c.send(who, c.m.Nth(0), request, body, header...)
	if r.Status/100 != 2 {
		c.Fatalf("%s: %s returned %d %.300s", c, request, r.Status, r.Body)
	}
	for _, line := range r.Header.Values("Set-Cookie") {
		if cookie, err := http.ParseSetCookie(line); err == nil && who.devices[c.device].cookies != nil {
			who.devices[c.device].cookies[cookie.Name] = cookie.Value
		}
	}
	return r.Body
}

func (c *trial) decode(body string, into any) {
	c.Helper()
	noError(c.T, json.Unmarshal([]byte(body), into))
}

// field returns a field of a JSON object as text.
func (c *trial) field(body, name string) string {
	c.Helper()
	var all map[string]any
	c.decode(body, &all)
	return fmt.Sprint(all[name])
}

var pathParameter = regexp.MustCompile(`\{\w+\}`)

// takenBy describes the request that takes something back. The arguments fill the route's path parameters other than {room}.
func (c *trial) takenBy(who *person, body string, arguments ...string) {
	request := pathParameter.ReplaceAllStringFunc(c.route, func(name string) (value string) {
		if name == "{room}" {
			return name
		}
		value, arguments = arguments[0], arguments[1:]
		return value
	})
	c.take = func() { c.must(who, request, body) }
}

// can adds a probe that must succeed.
func (c *trial) can(who *person, request, body string) *probe {
	p := &probe{who: who, request: request, body: body, cached: map[rotunda.NodeID]meshtest.Response{}}
	c.probes = append(c.probes, p)
	return p
}

// sees adds a probe whose response must contain a text.
func (c *trial) sees(who *person, request, text string) *probe {
	p := c.can(who, request, "")
	p.shows = func(body string) bool { return strings.Contains(body, text) }
	return p
}

func (w *world) withTokens(claims token.Claims) *person {
	p := &person{id: string(claims.User)}
	for i := range p.devices {
		claims.ID, claims.Issued = fmt.Sprint(p.id, "-", i), time.Now().Truncate(time.Second)
		claims.Expires = claims.Issued.Add(time.Hour)
		raw, err := w.m.Signer().Mint(claims)
		noError(w.T, err)
		p.devices[i] = &device{token: raw}
	}
	return p
}

// user returns a new user with an account. Their ID and name do not contain the marker.
func (c *trial) user(name string) *person {
	return c.withTokens(token.Claims{User: rotunda.UserID(name + "-" + strings.ToLower(rand.Text()[:8])), Name: name})
}

// guest returns a new guest with the marker as their name, who is signed in in two browsers.
func (c *trial) guest() *person {
	first, second := &device{cookies: map[string]string{}}, &device{cookies: map[string]string{}}
	p := &person{devices: [2]*device{first, second}}
	created := c.must(p, "POST /v1/guests", object("name", c.marker))
	p.id, first.token = c.field(created, "user"), c.field(created, "token")
	transfer := object("transfer", c.field(c.must(p, "POST /v1/guests/transfers", ""), "transfer"))
	second.token = c.field(c.must(&person{devices: [2]*device{second}}, "POST /v1/guests/transfers/redeem", transfer), "token")
	return p
}

// object returns a JSON object with one field.
func object(name string, value any) string {
	b, _ := json.Marshal(map[string]any{name: value}) // the tests' values always encode
	return string(b)
}

// schedule creates the trial's room, as the first occurrence of a series. fields are further fields of the request.
func (c *trial) schedule(fields ...string) {
	start := time.Now().Add(time.Hour).Format(time.RFC3339)
	fields = append(fields, `"title":"Tides","startsAt":"`+start+`","repeat":{"rule":"weekly","timeZone":"UTC"}`)
	c.room = rotunda.RoomID(c.field(c.must(c.host, "POST /v1/rooms", "{"+strings.Join(fields, ",")+"}"), "id"))
	c.first = c.room
	c.must(c.host, "PATCH ~", `{"policy":{"hostHoldSeconds":3600,"questions":"automatic"}}`)
}

// open is like schedule, and starts the room.
func (c *trial) open(fields ...string) {
	c.schedule(fields...)
	c.must(c.host, "POST ~/start", "")
}

// speaker returns a new user on the room's stage.
func (c *trial) speaker() *person {
	p := c.user("speaker")
	c.must(c.host, "POST ~/invitations", object("user", p.id))
	c.must(p, "POST ~/invitations/"+p.id+"/accept", "{}")
	return p
}

// publish records a room in which the host says the marker, and publishes the replay. It calls then when the transcript is served.
func (c *trial) publish(then func(line string)) {
	c.open(`"language":"en"`)
	c.ended, c.thisRoomOnly = true, true
	c.must(c.host, "POST ~/recording", "")
	stop := c.m.Nth(0).Bearer(c.host.devices[0].token).SayTone(string(c.room), 440)
	c.must(c.host, "DELETE ~/participants/"+c.host.id+"/mute", "")
	c.afterPreparing = append(c.afterPreparing, func() {
		c.m.Await("some audio is recorded", func() bool { return len(c.send(c.host, c.m.Nth(0), "GET ~/rewind.opus?recorded=true", "").Body) > 4000 })
		c.must(c.host, "POST ~/captions", fmt.Sprintf(`{"lines":[{"lang":"en","speaker":%q,"text":%q,"durationMs":200,"delayMs":300}]}`, c.host.id, c.marker))
		stop()
		c.must(c.host, "POST ~/end", "")
		c.must(c.host, "PATCH ~/recording", `{"access":"public"}`)
		var transcript meshtest.Transcript
		c.m.Await("the transcript is served", func() bool {
			_ = json.Unmarshal([]byte(c.send(c.host, c.m.Nth(0), "GET ~/recording/transcript", "").Body), &transcript) // a refusal has no lines
			return len(transcript.Lines) > 0
		})
		for _, path := range []string{"~/recording/transcript", "~/recording/transcript.txt", "~/recording/transcript.vtt"} {
			c.sees(c.nobody, "GET "+path, c.marker)
		}
		then(transcript.Lines[0].ID)
	})
}

// picture returns a PNG file that no other call returns.
func picture() string {
	var file bytes.Buffer
	img := image.NewRGBA(image.Rect(0, 0, 64, 64))
	for i, shade := range []byte(rand.Text()) {
		for y := range 64 {
			img.Set(2*i, y, color.Gray{shade * 7})
		}
	}
	_ = png.Encode(&file, img) // a buffer accepts every write
	return file.String()
}

// showPicture gives a user an avatar, and adds a probe for it.
func (c *trial) showPicture(p *person) {
	path := c.field(c.must(p, "PUT /v1/profile/avatar", picture(), "Content-Type", "image/png"), "avatar")
	c.can(c.nobody, "GET "+path, "")
	c.sees(c.nobody, "GET /v1/people?user="+p.id, path)
}
