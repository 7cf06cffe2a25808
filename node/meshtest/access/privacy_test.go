package access_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/control/auth/token"
	"rotunda/internal/hlswire"
	"rotunda/internal/seed"
	"rotunda/node/config"
	"rotunda/node/meshtest"
)

// Every packet and caption of a show contains the time at which it was sent, in milliseconds since the show began.
const stampFormat = "STAMP%07d"

var stamps = regexp.MustCompile(`STAMP(\d{7})`)

// show is a recorded room in which the bot sam speaks. ada hosts it, cal is a caller on stage, and the back end moderates.
type show struct {
	*testing.T
	m                      *meshtest.Mesh
	id                     rotunda.RoomID
	began                  time.Time
	outlets                []outlet
	ada, cal, sam, backEnd *meshtest.User
	hostLeaves             func() // nil while ada is away

	now  rules
	past []rules // each with the period during which it was certainly in force
}

// rules is the test's own model of who may hear what.
type rules struct {
	from, until                      time.Time
	locked, muted, withdrawn, hidden bool
	members, banned                  map[rotunda.UserID]bool
	visited                          map[rotunda.UserID]bool // has been in the room, and was not removed under the lock
}

func startShow(t *testing.T, seed uint64, fields string) *show {
	m := meshtest.StartWith(t, meshtest.Options{Seed: &seed, Configure: func(c *config.Config) { c.Recording.Allowed = true }}, "us-east", "eu-west")
	m.AddEdge("eu-west")
	s := &show{T: t, m: m, began: time.Now(), outlets: outlets(t), ada: m.Nth(0).Guest("ada")}
	s.now = rules{members: map[rotunda.UserID]bool{}, banned: map[rotunda.UserID]bool{}, visited: map[rotunda.UserID]bool{}}
	s.id = s.ada.CreateRoomWith(`{"title":"Tides","record":true,"policy":{"hostHoldSeconds":5},` + fields + `}`)
	s.backEnd = m.Nth(0).WithToken("back-end", token.Claims{User: "back-end", Room: s.id, Manage: true})
	s.sam = m.Nth(0).WithToken("sam", token.Claims{User: "sam", Room: s.id, Role: rotunda.Speaker, Bot: true})
	s.cal = m.Nth(1).WithToken("cal", token.Claims{User: "cal", Room: s.id})
	s.cal.JoinStage(s.id, s.ada)
	s.follow(s.cal)
	s.hostLeaves = s.follow(s.ada)
	s.do(s.sam, "PUT /recording/agreement", "")
	packets, level, err := meshtest.EncodeTone(440)
	noError(t, err)
	microphone := s.sam.OpenMicrophone(s.id)
	s.every(rotunda.FrameDuration, func(stamp string) {
		_ = microphone.Write(append(slices.Clone(packets[10]), stamp...), rotunda.FrameDuration, level, true) // fails after the end
	})
	s.every(time.Second, func(stamp string) {
		lines := json.RawMessage(`{"lines":[{"lang":"en","speaker":"sam","durationMs":100,"text":"` + stamp + `"}]}`)
		_ = s.backEnd.Call(t.Context(), "POST", api.RoomPath(s.id, "/captions"), lines, nil) // fails during outages
	})
	for _, n := range m.Nodes() { // every node buffers the room
		_, err := meshtest.ReadEndless(t.Context(), s.backEnd.At(n).Client, api.RoomPath(s.id, "/listen.opus?pin"), "*/*")
		noError(t, err)
	}
	time.Sleep(3 * time.Second)
	return s
}

func (s *show) every(interval time.Duration, send func(stamp string)) {
	done := meshtest.WhenDone(func() {
		for ; s.Context().Err() == nil; time.Sleep(interval) {
			send(fmt.Sprintf(stampFormat, time.Since(s.began).Milliseconds()))
		}
	})
	s.Cleanup(func() { <-done })
}

func (s *show) follow(u *meshtest.User) (stop func()) {
	ctx, stop := context.WithCancel(s.Context())
	_, err := meshtest.ReadEndless(ctx, u.Client, api.RoomPath(s.id, "/events"), "text/event-stream")
	noError(s.T, err)
	return stop
}

func (s *show) do(u *meshtest.User, route, body string) {
	s.Helper()
	s.Logf("%v: %s %s", time.Since(s.began), route, body)
	method, path, _ := strings.Cut(route, " ")
	u.Expect(200, method, api.RoomPath(s.id, path), body)
}

// toggle sends the request that inverts a rule.
func (s *show) toggle(rule *bool, u *meshtest.User, on, off string) {
	s.Helper()
	if *rule = !*rule; !*rule {
		on = off
	}
	route, body, _ := strings.Cut(on, "|")
	s.do(u, route, body)
}

// The changes of a story.
const (
	lock = iota
	lockWithoutLog
	admit
	ban
	removal
	mute
	consent
	hide
	partition
	succession
	changes
)

// change makes one change, which concerns u if it concerns a listener.
func (s *show) change(kind int, u rotunda.UserID) {
	r := &s.now
	r.until = time.Now().Add(-100 * time.Millisecond) // packets are in flight
	s.past = append(s.past, *r)
	r.members, r.banned, r.visited = maps.Clone(r.members), maps.Clone(r.banned), maps.Clone(r.visited)
	switch kind {
	case lock, lockWithoutLog:
		if kind == lockWithoutLog && !r.locked {
			defer time.Sleep(5 * time.Second)
			defer s.m.StopLog()()
		}
		s.toggle(&r.locked, s.backEnd, "PUT /lock", "DELETE /lock")
	case admit:
		if r.members[u] = !r.members[u]; s.id.Private() {
			maps.DeleteFunc(r.members, func(_ rotunda.UserID, member bool) bool { return !member })
			list, _ := json.Marshal(slices.AppendSeq([]rotunda.UserID{}, maps.Keys(r.members)))
			s.do(s.backEnd, "PATCH /admission", `{"members":`+string(list)+`}`)
		}
	case ban:
		banned := r.banned[u]
		s.toggle(&banned, s.backEnd, "DELETE /participants/"+string(u)+`|{"ban":true}`, "DELETE /bans/"+string(u))
		r.banned[u], r.visited[u] = banned, true // lifting a ban also lifts a removal
	case removal:
		s.do(s.backEnd, "DELETE /participants/"+string(u), "{}")
		r.visited[u] = r.visited[u] && !r.locked
	case mute:
		s.toggle(&r.muted, s.sam, "POST /participants/sam/mute", "DELETE /participants/sam/mute")
	case consent:
		s.toggle(&r.withdrawn, s.sam, "DELETE /recording/agreement", "PUT /recording/agreement")
		for i := range s.past {
			s.past[i].withdrawn = true
		}
	case hide:
		s.toggle(&r.hidden, s.ada, `PATCH /recording|{"access":"private"}`, `PATCH /recording|{"access":"link"}`)
	case partition:
		defer s.m.Partition(s.m.Nth(2))()
		defer time.Sleep(2 * time.Second)
	case succession:
		s.changeHost()
	}
	r.from = time.Now().Add(100 * time.Millisecond)
}

// changeHost makes the host leave or return.
func (s *show) changeHost() {
	if s.hostLeaves == nil {
		s.hostLeaves = s.follow(s.ada)
		s.m.Await("the stand-in is a speaker again", func() bool { return s.ada.View(s.id).Participants["cal"].Role == rotunda.Speaker })
		return
	}
	s.hostLeaves()
	s.hostLeaves = nil
	s.m.AwaitEvery(time.Second, "the caller is the host", func() bool { return s.cal.View(s.id).Host == "cal" })
	s.do(s.cal, "POST /refresh", "")
	s.checkCaller()
}

// checkCaller checks that cal has none of the owner's rights.
func (s *show) checkCaller() {
	for _, cal := range []*meshtest.User{s.cal, s.cal.At(s.m.Nth(2))} {
		for route, body := range map[string]string{
			"DELETE ": "", "DELETE /recording.opus": "", "PATCH /recording": `{"access":"public"}`, "PATCH /admission": `{"members":[]}`,
		} {
			method, path, _ := strings.Cut(route, " ")
			cal.Expect(403, method, api.RoomPath(s.id, path), body)
		}
	}
	s.listen(s.cal)
}

// listen reads all routes as u, and checks what arrives.
func (s *show) listen(u *meshtest.User) {
	ctx, cancel := context.WithTimeout(s.Context(), 2*time.Second)
	defer cancel()
	var all sync.WaitGroup
	for _, o := range s.outlets {
		all.Go(func() {
			got := o.read(ctx, u, s.id)
			if len(got) > 0 && (o.recorded() && s.now.hidden || o.id == "getSpeakerTrack" || o.id == "getUserVoice" || o.id == "streamListenIn") {
				s.Errorf("%s gives %s %d bytes, want a refusal", o.id, u.User, len(got))
			}
			for _, at := range s.sent(got) {
				if why := s.forbids(o, u.User, at); why != "" {
					s.Errorf("at %v, %s at %s gives %s what was said at %v, %s", time.Since(s.began), o.id, u.Base, u.User, at.Sub(s.began), why)
					return
				}
			}
		})
	}
	all.Wait()
	s.now.visited[u.User] = s.now.visited[u.User] || !s.now.locked
}

// sent returns the times of the stamps in a response.
func (s *show) sent(response []byte) (all []time.Time) {
	for _, match := range stamps.FindAllSubmatch(response, -1) {
		ms, _ := strconv.Atoi(string(match[1]))
		all = append(all, s.began.Add(time.Duration(ms)*time.Millisecond))
	}
	return all
}

// forbids returns why a route must not give u what was said at a time, or "".
func (s *show) forbids(o outlet, u rotunda.UserID, at time.Time) string {
	r := s.now
	if o.anonymous() {
		u = ""
	}
	if i := slices.IndexFunc(s.past, func(r rules) bool { return at.Before(r.until) }); i >= 0 {
		r = s.past[i]
	}
	switch text := o.id == "followCaptions" || strings.Contains(o.path, "transcript"); {
	case at.Before(r.from):
	case r.muted && !text:
		return "while the speaker was muted"
	case o.recorded() && r.withdrawn:
		return "without the speaker's consent"
	case o.recorded(), u == "cal":
	case r.banned[u]:
		return "during their ban"
	case s.id.Private() && !r.members[u]:
		return "when they were not a member"
	case r.locked && !r.visited[u]:
		return "when they were locked out"
	}
	return ""
}

// TestPrivacyStories checks that no route serves speech that mute, consent, a ban, membership or a lock withholds from a user.
func TestPrivacyStories(t *testing.T) {
	t.Parallel()
	seed.Each(t, 2, 100, func(t *testing.T, seed uint64) {
		synctest.Test(t, func(t *testing.T) {
			s, random := startShow(t, seed, []string{`"visibility":"public"`, `"visibility":"private"`}[seed%2]), rand.New(rand.NewPCG(seed, 0))
			var u *meshtest.User
			// Each listener sees two kinds of changes being made and undone, in any order.
			kinds := random.Perm(changes)
			for i := 0; i < changes && !t.Failed(); i += 2 {
				u = s.m.Nth(0).Guest(fmt.Sprint("listener", i))
				steps := []int{kinds[i], kinds[i], kinds[i+1], kinds[i+1], admit}
				random.Shuffle(len(steps), func(a, b int) { steps[a], steps[b] = steps[b], steps[a] })
				arrives := random.IntN(len(steps))
				for step, kind := range steps {
					s.change(kind, u.User)
					if time.Sleep(time.Second); step >= arrives {
						s.listen(u.AtNth(random.IntN(3)))
					}
				}
			}
			s.changeHost()
			s.cal.EndRoom(s.id)
			s.checkCaller()
			s.listen(u)
			if v := s.ada.View(s.id); v.Host != s.ada.User || v.Recording == nil {
				t.Errorf("the ended room has the host %s and the recording %v, want ada's", v.Host, v.Recording)
			}
		})
	})
}

// A stranger who arrives just after a lock is lifted gets nothing from behind it, and appears in the room however they listen.
func TestEveryWayToListenCounts(t *testing.T) {
	t.Parallel()
	for name, playlist := range map[string]bool{"": false, ", playlist": true} {
		meshtest.Scenario(t, "core"+name, func(t *testing.T) { testEveryWayToListen(t, 1, true, playlist) })
		meshtest.Scenario(t, "edge"+name, func(t *testing.T) { testEveryWayToListen(t, 2, false, playlist) }) // edges do not serve rooms that keep attendance
	}
}

// testEveryWayToListen tests either the playlist, whose player is counted only after some segments, or all other ways.
func testEveryWayToListen(t *testing.T, node int, attendance, playlist bool) {
	countedAfter := 2500 * time.Millisecond
	if playlist {
		countedAfter += 4 * hlswire.Length
	}
	s := startShow(t, seed.Random(t), fmt.Sprint(`"attendance":`, attendance))
	listeners := map[*meshtest.User]outlet{}
	for _, o := range s.outlets {
		if o.anonymous() == playlist && (o.id == "rewindRecorded" || !o.recorded() && o.id != "streamListenIn") {
			name := strings.ToLower(o.id)
			listeners[s.m.Nth(node).WithToken(name, token.Claims{User: rotunda.UserID(name), Name: name})] = o
		}
	}
	count := func() int {
		var v struct{ Listeners int }
		s.ada.Do("GET", "/rooms/"+string(s.id), nil, &v, 200)
		return v.Listeners
	}
	want := count()
	s.change(lock, "")
	time.Sleep(10 * time.Second)
	s.change(lock, "")
	time.Sleep(1500 * time.Millisecond)
	ctx, cancel := context.WithTimeout(t.Context(), countedAfter+2500*time.Millisecond)
	defer cancel()
	var all sync.WaitGroup
	for u, o := range listeners {
		if !o.recorded() && o.id != "followCaptions" && o.id != "openAudioSocket" { // bots have their own list
			want++
		}
		all.Go(func() {
			sent := s.sent(o.read(ctx, u, s.id))
			if len(sent) == 0 || slices.ContainsFunc(sent, func(at time.Time) bool { return s.forbids(o, u.User, at) != "" }) {
				t.Errorf("%s received %d packets or lines, want some, and none from the locked room", u.User, len(sent))
			}
		})
	}
	time.Sleep(countedAfter)
	if got := count(); got != want {
		t.Errorf("%d listeners are counted, want %d", got, want)
	}
	listed, _ := s.ada.Roster(string(s.id), "", 50)
	all.Wait()
	if sent := s.sent(outlet{path: "/v1/rooms/{room}/rewind.opus?seconds=12"}.read(t.Context(), s.cal, s.id)); len(sent) < 590 {
		t.Errorf("a user who was inside gets %d packets of the last 12 s, want all", len(sent))
	}
	lists := map[string]string{"the list of listeners": strings.Join(listed, ",") + ","}
	if attendance {
		s.ada.EndRoom(s.id)
		s.m.Await("the attendance is ready", func() bool { return s.ada.View(s.id).Attendance.Ready })
		lists["the attendance"] = s.ada.Expect(200, "GET", api.RoomPath(s.id, "/attendance.csv"), "")
	}
	for u, o := range listeners {
		for name, list := range lists {
			meshtest.WantText(t, name, list, !o.anonymous(), u.ID()+",")
		}
	}
}
