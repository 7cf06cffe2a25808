package access_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"image"
	"image/png"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/node/config"
	"rotunda/node/meshtest"
)

type evidence struct {
	Snapshot *struct {
		Name, Bio string
		Events    []struct{ Type, ByName, Reason string }
	}
	Avatar string
	Clips  []struct {
		ID    string
		Until time.Time
	}
	Limited, Erased bool
}

// badEvening is a room with a backstage, in which eve sends stamped packets. It is restricted to eu-west, which has the nodes 0 and 1.
type badEvening struct {
	*show
	eve, olga *meshtest.User
}

func startBadEvening(t *testing.T, audio bool) badEvening {
	configure := func(c *config.Config) { c.Reports.Audio, c.Recording.Allowed = audio, true }
	m := meshtest.StartWith(t, meshtest.Options{Configure: configure}, "eu-west", "eu-west", "us-east")
	s := badEvening{&show{T: t, m: m, began: time.Now(), ada: m.Nth(0).Guest("Ada")}, m.Nth(1).Guest("Eve"), m.NamedOperator(1)}
	meshtest.AwaitRegionKeys(m, s.ada, "eu-west")
	s.id = s.ada.CreateRoomWith(`{"title":"Tides","regions":["eu-west"],"startsAt":"` + time.Now().Add(10*time.Minute).Format(time.RFC3339) + `"}`)
	var picture bytes.Buffer
	noError(t, png.Encode(&picture, image.NewGray(image.Rect(0, 0, 64, 64))))
	if r := s.eve.Request("PUT", "/v1/profile/avatar", picture.String(), "Content-Type", "image/png"); r.Status != 200 {
		t.Fatalf("upload of a picture: %d %s", r.Status, r.Body)
	}
	s.eve.Expect(200, "PATCH", "/v1/profile", `{"name":"Eve","bio":"First bio"}`)
	s.do(s.ada, "POST /invitations", `{"user":"`+s.eve.ID()+`"}`)
	s.do(s.eve, "POST /invitations/"+s.eve.ID()+"/accept", `{}`)
	s.do(s.ada, "PUT /backstage", "")
	s.follow(s.ada)
	s.follow(s.eve)
	packets, level, err := meshtest.EncodeTone(440)
	noError(t, err)
	microphone := s.eve.OpenMicrophone(s.id)
	s.every(rotunda.FrameDuration, func(stamp string) {
		_ = microphone.Write(append(slices.Clone(packets[10]), stamp...), rotunda.FrameDuration, level, true) // fails after the removal
	})
	s.ada.AwaitSpeaker(s.id, s.eve)
	return s
}

// report reports eve, and returns the report's ID.
func (s badEvening) report(by *meshtest.User, reason string) string {
	var r struct{ ID string }
	by.Do("POST", "/rooms/"+string(s.id)+"/reports", map[string]any{"user": s.eve.ID(), "reason": reason}, &r, 201)
	return r.ID
}

func evidencePath(report string) string { return "/v1/operator/reports/" + report + "/evidence" }

func (s badEvening) evidence(report string) (e evidence) {
	noError(s.T, json.Unmarshal([]byte(s.olga.Expect(200, "GET", evidencePath(report), "")), &e))
	return e
}

// holds reports whether a node has a file of evidence that contains text.
func holds(t *testing.T, n *meshtest.Node, text string) (found bool) {
	_ = filepath.WalkDir(filepath.Join(n.Data, "evidence"), func(path string, d fs.DirEntry, err error) error { // the folder may not exist
		if err == nil && !d.IsDir() {
			data, err := os.ReadFile(path)
			noError(t, err)
			found = found || bytes.Contains(data, []byte(text))
		}
		return nil
	})
	return found
}

func TestPrivacyStoriesOfEvidence(t *testing.T) {
	t.Parallel()
	meshtest.Scenario(t, "off", testEvidenceWithoutAudio)
	meshtest.Scenario(t, "on", testEvidenceWithAudio)
	meshtest.Scenario(t, "fair", testWhoCausesAClip)
}

func testWhoCausesAClip(t *testing.T) {
	s := startBadEvening(t, true)
	s.do(s.ada, "POST /start", "")
	s.do(s.ada, "POST /recording", "")
	s.do(s.eve, "DELETE /participants/"+s.eve.ID()+"/mute", "")
	bob, cyd, dan := s.m.Nth(0).Guest("Bob"), s.m.Nth(0).Guest("Cyd"), s.m.Nth(0).Guest("Dan")
	feed := cyd.FollowEvents(string(s.id))
	var last time.Time
	report := func(story string, by *meshtest.User, user string, wantNew bool) string {
		t.Helper()
		var r struct{ ID string }
		by.Do("POST", "/rooms/"+string(s.id)+"/reports?pass="+by.Pass, map[string]any{"user": user, "reason": story, "danger": true}, &r, 201)
		clips := s.evidence(r.ID).Clips
		if isNew := len(clips) > 0 && clips[0].Until.Sub(last) > time.Second; isNew != wantNew {
			t.Fatalf("%s: got the clips %v, want new audio: %v", story, clips, wantNew)
		} else if isNew {
			last = clips[0].Until
			time.Sleep(6 * time.Second) // Eve says more
		}
		return r.ID
	}
	time.Sleep(2 * time.Second)
	eve := s.eve.ID()
	for i := range 4 {
		report(fmt.Sprint("the speaker herself ", i), s.eve, eve, false)
	}
	report("the room, without a speaker", bob, "", false)
	first := report("a speaker who is not recorded", bob, eve, true)
	report("the same listener again", bob, eve, false)
	s.do(s.ada, "DELETE /participants/"+dan.ID(), `{"ban":true}`)
	report("a banned user", dan, eve, false)
	s.do(s.ada, "PUT /lock", "")
	report("outside the locked room", s.m.Nth(0).Guest("Fay"), eve, false)
	var stay struct{ Pass string }
	feed.Until("Cyd's pass", func(event, data string) bool { return event == "stay" && json.Unmarshal([]byte(data), &stay) == nil })
	cyd = cyd.AtNth(1)
	cyd.Pass = stay.Pass
	report("inside the locked room, at another node", cyd, eve, true)
	report("the host", s.ada, eve, true)
	s.do(s.eve, "PUT /recording/agreement", "")
	s.do(s.eve, "DELETE /recording/agreement", "")
	s.eve.Expect(204, "DELETE", "/v1/profile", "")
	report("the host again, after the speaker's erasure", s.ada, eve, true)
	s.ada.EndRoom(s.id)
	report("outside the ended room", s.m.Nth(0).Guest("Gus"), eve, false)
	s.ada.Expect(204, "DELETE", api.RoomPath(s.id, ""), "")
	report("a deleted room", s.ada, eve, false)

	// The clip has outlasted the withdrawal and both erasures. It expires before its report.
	clip := evidencePath(first) + "/" + s.evidence(first).Clips[0].ID
	s.olga.Expect(200, "GET", clip, "")
	for _, n := range s.m.Nodes() {
		n.LeapClock(29 * 24 * time.Hour)
	}
	s.olga.Expect(404, "GET", clip, "")
	n := s.m.Nth(1)
	s.m.Stop(n)
	noError(t, os.Remove(filepath.Join(n.Data, "clock.json"))) // the leap is more than a day old
	n = s.m.SkipGrace(s.m.Restart(n))
	s.m.AwaitEvery(time.Second, "only the audio is deleted", func() bool { return !holds(t, n, "STAMP") && holds(t, n, "First bio") })
}

func testEvidenceWithoutAudio(t *testing.T) {
	s := startBadEvening(t, false)
	s.do(s.ada, "POST /start", "")
	time.Sleep(3 * time.Second)
	report := s.report(s.ada, "Noise")
	if e := s.evidence(report); len(e.Clips) > 0 || e.Snapshot == nil || strings.Contains(s.ada.Expect(200, "GET", "/v1/door", ""), "reportAudio") {
		t.Errorf("got the evidence %+v, want a snapshot, no audio and no notice", e)
	}
	if slices.ContainsFunc(s.m.Nodes(), func(n *meshtest.Node) bool { return holds(t, n, "STAMP") || holds(t, n, "OggS") }) {
		t.Error("a node has stored audio")
	}

	// Evidence is hidden when its report expires, and deleted after the grace.
	s.ada.EndRoom(s.id)
	s.m.Nth(1).LeapClock(181 * 24 * time.Hour)
	s.olga.Expect(404, "GET", evidencePath(report), "")
	n := s.m.Nth(1)
	s.m.Stop(n)
	n = s.m.Restart(n)
	if time.Sleep(25 * time.Second); !holds(t, n, "First bio") {
		t.Error("the evidence was deleted before the grace was over")
	}
	s.m.Stop(n)
	noError(t, os.Remove(filepath.Join(n.Data, "clock.json"))) // the leap is more than a day old
	n = s.m.SkipGrace(s.m.Restart(n))
	s.m.AwaitEvery(time.Second, "the expired evidence is deleted", func() bool { return !holds(t, n, "") })
}

func testEvidenceWithAudio(t *testing.T) {
	s := startBadEvening(t, true)
	meshtest.WantText(t, "the sign-in options", s.ada.Expect(200, "GET", "/v1/door", ""), true, `"reportAudio":true`)
	mute := " /participants/" + s.eve.ID() + "/mute"
	s.do(s.eve, "DELETE"+mute, "")
	time.Sleep(2 * time.Second)
	backstage := s.report(s.ada, "Backstage")
	if e := s.evidence(backstage); len(e.Clips) > 0 {
		t.Errorf("a report from backstage has the audio %v", e.Clips)
	}
	var at []int64 // the start, the mute, the unmute and the removal
	for _, step := range []func(){
		func() { s.do(s.ada, "POST /start", "") }, func() { s.do(s.ada, "POST"+mute, "") }, func() { s.do(s.eve, "DELETE"+mute, "") },
		func() { s.do(s.ada, "DELETE /participants/"+s.eve.ID(), `{"ban":true,"reason":"Shouting."}`) },
	} {
		at = append(at, time.Since(s.began).Milliseconds())
		step()
		time.Sleep(3 * time.Second)
	}
	bob := s.m.Nth(0).Guest("Bob")
	report := s.report(bob, "Noise")
	s.eve.Expect(200, "PATCH", "/v1/profile", `{"name":"Innocent","bio":"Second bio"}`)
	s.eve.Request("DELETE", "/v1/profile/avatar", "")
	s.ada.EndRoom(s.id)
	s.m.Kill(s.m.Nth(0))

	e := s.evidence(report)
	meshtest.WantText(t, "the snapshot", fmt.Sprint(e.Snapshot, e.Avatar), true, "Eve First bio", "removed Ada Shouting.", "data:image/")
	if len(e.Clips) != 1 {
		t.Fatalf("got the clips %v, want one", e.Clips)
	}
	clip := evidencePath(report) + "/" + e.Clips[0].ID
	wantOnlyAudible(t, s.olga.Expect(200, "GET", clip, ""), at)
	s.olga.Expect(200, "GET", clip, "")
	if log := s.olga.Expect(200, "GET", "/v1/operator/audit", ""); strings.Count(log, "playEvidence") != 2 {
		t.Errorf("the audit log does not have two plays: %s", log)
	}
	s.ada.AtNth(1).Expect(403, "GET", clip, "")
	bob.AtNth(1).Expect(403, "GET", evidencePath(report), "")
	meshtest.WantText(t, "the response outside the region", s.olga.AtNth(2).Expect(503, "GET", clip, ""), true, "elsewhere")
	if holds(t, s.m.Nth(2), "") || s.m.LogContains("STAMP") {
		t.Error("evidence has left the region")
	}

	s.eve.Expect(204, "DELETE", "/v1/profile", "")
	returned := s.m.Restart(s.m.Nth(0)) // it has missed the erasure
	s.m.AwaitMembership()
	s.m.AwaitEvery(time.Second, "the erasure is noted", func() bool { return holds(t, s.m.Nth(1), `"erasure"`) })
	s.olga.Expect(200, "GET", clip, "")
	if e := s.evidence(report); e.Erased || e.Snapshot == nil || e.Avatar == "" {
		t.Errorf("while the report is open, the evidence is %+v", e)
	}
	for _, id := range []string{backstage, report} {
		s.olga.Expect(200, "POST", "/v1/operator/reports/"+id+"/ack", `{}`)
	}
	s.olga.Expect(404, "GET", clip, "")
	if e := s.evidence(report); !e.Erased || e.Snapshot != nil || e.Avatar != "" || len(e.Clips) > 0 {
		t.Errorf("after the erasure, the evidence is %+v", e)
	}
	for _, n := range []*meshtest.Node{s.m.Nth(1), returned} {
		s.m.AwaitEvery(time.Second, "the erased evidence is deleted", func() bool { return !holds(t, n, "STAMP") && !holds(t, n, "First bio") })
	}
}

// wantOnlyAudible checks that a clip has the audio from at[0] to at[1] and from at[2] to at[3], and no other.
func wantOnlyAudible(t *testing.T, ogg string, at []int64) {
	const inFlight = 100 // milliseconds
	var counts [2]int
	for _, match := range stamps.FindAllStringSubmatch(ogg, -1) {
		switch sent, _ := strconv.ParseInt(match[1], 10, 64); {
		case sent >= at[0] && sent <= at[1]+inFlight:
			counts[0]++
		case sent >= at[2]-inFlight && sent <= at[3]+inFlight:
			counts[1]++
		default:
			t.Fatalf("the clip has a packet from %d ms; start, mute, unmute and removal were at %v", sent, at)
		}
	}
	if counts[0] < 100 || counts[1] < 140 {
		t.Errorf("the clip has %v packets from the two audible periods of 3 s", counts)
	}
}

// A visitor without a token reports a replay and its host, and the operator acts on it.
func TestReportsWithoutAToken(t *testing.T) {
	t.Parallel()
	meshtest.Scenario(t, "replay", func(t *testing.T) {
		configure := func(c *config.Config) { c.Recording.Allowed, c.Branding.Contact = true, "help@example.org" }
		m := meshtest.StartWith(t, meshtest.Options{Configure: configure}, "eu-west", "eu-west")
		r, olga, visitor := newAccessRoom(m, "public", "ended", true), m.NamedOperator(0), m.Nth(1).Bearer("")
		id, owner := rotunda.RoomID(r.id), r.users["owner"]
		visitor.Do("POST", "/hosts/"+owner.ID()+"/reports", map[string]any{"reason": "Spam"}, nil, 201)
		visitor.Do("POST", "/hosts/nobody/reports", map[string]any{"reason": "Spam"}, nil, 404)
		var urgent struct{ ID string }
		visitor.Do("POST", "/rooms/"+r.id+"/replay/reports", map[string]any{"reason": "A threat", "danger": true}, &urgent, 201)
		m.Await("the other node counts the report of danger", func() bool { return m.Nth(0).Metric("rotunda_reports_danger") == 1 })
		var queue struct {
			Reports []struct{ ID, Subject, By string }
		}
		olga.Do("GET", "/operator/reports", nil, &queue, 200)
		if got := queue.Reports; len(got) != 2 || got[0].ID != urgent.ID || got[0].Subject != "replay" || got[1].Subject != "host" || got[1].By != "anonymous" {
			t.Fatalf("got the queue %+v, want the replay and then the host's page", got)
		}
		meshtest.WantText(t, "the replay's evidence", olga.Expect(200, "GET", evidencePath(urgent.ID), ""), true, r.title)
		meshtest.WantText(t, "the page's evidence", olga.Expect(200, "GET", evidencePath(queue.Reports[1].ID), ""), true, owner.ID())

		// Only the access to a private replay is audited.
		for _, access := range []string{"link", "private"} {
			owner.Expect(200, "PATCH", api.RoomPath(id, "/recording"), `{"access":"`+access+`"}`)
			olga.Expect(201, "POST", api.RoomPath(id, "/recording/download-token"), "")
			meshtest.WantText(t, "the audit log", olga.Expect(200, "GET", "/v1/operator/audit", ""), access == "private", "downloadRecording")
		}
		meshtest.WantText(t, "the audit log", olga.Expect(200, "GET", "/v1/operator/audit", ""), true, r.title)
		offersTakedown := func() bool {
			return strings.Contains(olga.Expect(200, "GET", "/v1/operator/reports", ""), `"recorded":true`) ||
				strings.Contains(olga.Expect(200, "GET", "/v1/operator/rooms/"+r.id+"/trace", ""), `"recorded":true`)
		}
		m.Await("the recording is listed", offersTakedown)
		olga.Expect(204, "POST", "/v1/operator/rooms/"+r.id+"/takedown", `{"reason":"A threat."}`)
		m.Await("the recording is no longer listed", func() bool { return !offersTakedown() })
		owner.Expect(404, "GET", api.RoomPath(id, "/recording.opus"), "")
		meshtest.WantText(t, "the audit log", olga.Expect(200, "GET", "/v1/operator/audit", ""), true, "takeDownReplay", "A threat.")
		olga.Expect(200, "POST", "/v1/operator/reports/"+urgent.ID+"/ack", `{}`)
		m.Await("the answer ends the alert", func() bool { return m.Nth(1).Metric("rotunda_reports_danger") == 0 })

		olga.Expect(204, "PUT", "/v1/operator/bans/"+owner.ID(), `{"reason":"Threats."}`)
		meshtest.WantText(t, "the refusal", owner.Expect(403, "GET", "/v1/reports", ""), true,
			`"ban":{"reason":"Threats.","contact":"mailto:help@example.org"}`)
	})
}
