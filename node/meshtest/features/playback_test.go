package features_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/rtc"
	"rotunda/internal/network"
	"rotunda/internal/network/memnet"
	"rotunda/node/config"
	"rotunda/node/feature/playback"
	"rotunda/node/feature/playback/quality"
	"rotunda/node/meshtest"
)

const reportPeriod = 15 * time.Second

// choppy is a client's report of a period in which it has concealed a fifth of the speech.
var choppy = quality.Span{LengthMs: 15_000, ImpairedMs: 3000, MissedMs: 3000}

// reportPlayback sends the report of the last reportPeriod, and returns the verdict.
func reportPlayback(t *testing.T, u *meshtest.User, id rotunda.RoomID, code string, spans ...quality.Span) quality.Cause {
	t.Helper()
	var verdict struct{ Cause quality.Cause }
	report := quality.Report{Code: code, Transport: "udp", PeriodMs: int(reportPeriod.Milliseconds()), Spans: spans}
	noError(t, u.Call(t.Context(), http.MethodPost, api.RoomPath(id, "/playback"), report, &verdict))
	return verdict.Cause
}

// The same report gets the cause that the nodes have measured. The host sees the counts, and an operator finds the session at another node.
func TestPlaybackVerdictNamesTheCause(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east", "eu-west")
		home, edge := m.Node("us-east"), m.AddEdge("ap-south")
		ada, bob := home.Guest("Ada"), edge.Guest("Bob")
		id := ada.CreateRoom()
		ada.Speak(id, 440)
		bob.Listen(id)
		time.Sleep(5 * time.Second)
		const code = "K7QM-2X9F"
		check := func(want quality.Cause, counts string, fault func() (end func()), spans ...quality.Span) {
			t.Helper()
			end := fault()
			time.Sleep(reportPeriod)
			end()
			if got := reportPlayback(t, bob, id, code, spans...); got != want {
				t.Errorf("verdict %s, want %s", got, want)
			}
			time.Sleep(reportPeriod)
			if got := ada.Expect(http.StatusOK, "GET", api.RoomPath(id, "/playback"), ""); !strings.Contains(got, counts) || !strings.Contains(got, `"listeners":1`) {
				t.Errorf("after the verdict %s, the host sees %s, want %s", want, got, counts)
			} else if strings.Contains(got, "overloaded") {
				t.Errorf("after the verdict %s, the host's node claims to be overloaded", want)
			}
			time.Sleep(reportPeriod)
		}
		none := func() func() { return func() {} }
		check(quality.Good, `"speaker":0,"mesh":0,"network":0`, none)
		check(quality.Network, `"network":1`, none, choppy)
		check(quality.Speaker, `"speaker":1`, func() func() {
			ada.Uplink().SetLimits(memnet.Limits{Rate: 2000, Queue: 1000})
			return func() { ada.Uplink().SetLimits(memnet.Limits{}) }
		}, choppy)
		if n := edge.Metric("rotunda_playback_affected_addresses"); n != 0 {
			t.Errorf("%v addresses are affected although the mesh is healthy", n)
		}
		check(quality.Cascade, `"mesh":1`, func() func() { return m.LoseFrom(home, []*meshtest.Node{edge, m.Node("eu-west")}, 0.8) }, choppy)
		for _, cause := range []quality.Cause{quality.Good, quality.Network, quality.Speaker, quality.Cascade} {
			if got := edge.Metric(fmt.Sprintf(`rotunda_playback_seconds_total{transport="udp",verdict="%s"}`, cause)); got != reportPeriod.Seconds() {
				t.Errorf("%v seconds have the verdict %s, want %v", got, cause, reportPeriod.Seconds())
			}
		}

		bob.Expect(http.StatusForbidden, "GET", api.RoomPath(id, "/playback"), "")
		ada.EndRoom(id)
		time.Sleep(10 * time.Minute)
		s := meshtest.CallAdmin(m.Node("eu-west"), playback.AdminSession, playback.SessionCall{Code: "k7qm2x9f"})
		if len(s.Problems) != 3 || s.Problems[2].Cause != quality.Cascade || s.Room != id || s.Stays[0].Node != edge.ID {
			t.Errorf("the session is %+v", s)
		}
		var minutes quality.ListeningMinutes
		noError(t, json.Unmarshal([]byte(ada.Expect(http.StatusOK, "GET", api.RoomPath(id, "/playback/summary"), "")), &minutes))
		if want := (quality.ListeningMinutes{Good: 0.25, Speaker: 0.25, Cascade: 0.25, Network: 0.25}); minutes != want {
			t.Errorf("the summary is %+v, want %+v", minutes, want)
		}
		if edge.Logged("reason=over duration=") == 0 || m.LogContains(code) {
			t.Errorf("the session's last line lacks its reason, or the control log has its code")
		}
	})
}

// A listener leaves an edge after five seconds without audio. The verdict depends on what happened at that edge, and the room's home has the audio.
func TestPlaybackVerdictAfterAMove(t *testing.T) {
	t.Parallel()
	for _, fault := range []string{"none", "healed", "lasting"} {
		synctest.Test(t, func(t *testing.T) {
			m := meshtest.Start(t, "us-east")
			core, edge := m.Node("us-east"), m.AddEdge("eu-west")
			ada, bob := core.Guest("Ada"), edge.Guest("Bob")
			id := ada.CreateRoom()
			ada.Speak(id, 440)
			bob.Listen(id)
			time.Sleep(10 * time.Second)
			heal := func() {}
			if fault != "none" {
				heal = m.Lose(core, edge, 1)
			}
			time.Sleep(5 * time.Second)
			bob = bob.At(core)
			if status, heard, _ := bob.Rewind(string(id), ""); status != http.StatusOK || len(heard) < 5*48_000 {
				t.Errorf("fault %s: the home returns %d with %d samples, want the missed five seconds", fault, status, len(heard))
			}
			bob.Listen(id)
			if fault == "healed" {
				heal()
			}
			time.Sleep(15 * time.Second)
			stall := quality.Span{Stall: true, StartMs: 5000, LengthMs: 5000, ImpairedMs: 5000}
			report := quality.Report{Code: "K7QM-2X9F", Transport: "udp", PeriodMs: 25_000, Left: string(edge.ID), Spans: []quality.Span{stall}}
			var verdict struct{ Cause quality.Cause }
			noError(t, bob.Call(t.Context(), http.MethodPost, api.RoomPath(id, "/playback"), report, &verdict))
			if got := verdict.Cause; fault == "none" && got != quality.Network || fault != "none" && !got.OfMesh() {
				t.Errorf("fault %s: the verdict is %s", fault, got)
			}
		})
	}
}

func TestPlaybackCountsOnlyListeningTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		core := meshtest.Start(t, "us-east").Node("us-east")
		ada, bob, eve := core.Guest("Ada"), core.Guest("Bob"), core.Guest("Eve")
		id := ada.CreateRoom()
		ada.Speak(id, 440)
		time.Sleep(reportPeriod)
		bob.Listen(id)
		time.Sleep(6 * time.Second)
		for i := range 5 {
			reportPlayback(t, bob, id, fmt.Sprint("0000-000", i), choppy)
			if got := reportPlayback(t, eve, id, fmt.Sprint("0000-001", i), choppy); got != quality.Unknown {
				t.Errorf("a guest who never listened gets the verdict %s", got)
			}
		}
		var minutes quality.ListeningMinutes
		noError(t, ada.Call(t.Context(), "GET", api.RoomPath(id, "/playback/summary"), nil, &minutes))
		if minutes.Network < 0.1 || minutes.Network > 0.11 || minutes != (quality.ListeningMinutes{Network: minutes.Network}) {
			t.Errorf("the summary is %+v, want only Bob's six seconds", minutes)
		}
	})
}

// A listener without a token reports through their WHEP session. The report is refused for any other session, room or node.
func TestAnonymousPlaybackNeedsItsSession(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east")
		core, edge := m.Node("us-east"), m.AddEdge("eu-west")
		ada, bob := core.Guest("Ada"), edge.Guest("Bob")
		id, otherRoom := ada.CreateRoom(), ada.CreateRoom()
		ada.Speak(id, 440)
		bobsSession := path.Base(bob.Play(id, "", func(rtc.Received) {}).SessionURL())
		player, err := rtc.DialPlayer(t.Context(), rtc.ClientConfig{URL: edge.URL + api.RoomPath(id, "/whep?pin"), Network: bob.Network}, func(rtc.Received) {})
		noError(t, err)
		session := path.Base(player.SessionURL())
		report := func(want int, at *meshtest.Node, room rotunda.RoomID, session, code string) {
			t.Helper()
			anonymous := *bob
			anonymous.Client = bob.Anonymous(at.URL)
			body, err := json.Marshal(quality.Report{Code: code, Transport: "udp", PeriodMs: 15_000, Spans: []quality.Span{choppy}})
			noError(t, err)
			anonymous.Expect(want, "POST", api.RoomPath(room, "/whep/"+session+"/playback"), string(body))
		}
		time.Sleep(2 * reportPeriod)
		report(http.StatusNotFound, edge, id, strings.Repeat("0", 32), "0000-0001")
		report(http.StatusNotFound, edge, id, bobsSession, "0000-0001")
		report(http.StatusNotFound, edge, otherRoom, session, "0000-0001")
		report(http.StatusNotFound, core, id, session, "0000-0001")
		report(http.StatusOK, edge, id, session, "K7QM-2X9F")
		time.Sleep(reportPeriod)
		if got := ada.Expect(http.StatusOK, "GET", api.RoomPath(id, "/playback"), ""); !strings.Contains(got, `"network":1`) {
			t.Errorf("the host sees %s, want one listener with a poor network", got)
		}

		noError(t, player.Close(t.Context()))
		time.Sleep(time.Second)
		report(http.StatusNotFound, edge, id, session, "0000-0001")
		report(http.StatusOK, edge, id, session, "K7QM-2X9F") // the last report of the visit
		report(http.StatusNotFound, edge, id, session, "K7QM-2X9F")
		if known, unknown := core.AdminGet("/v1/sessions/K7QM-2X9F"), core.AdminGet("/v1/sessions/0000-0001"); known.Status != 200 || unknown.Status != 404 {
			t.Errorf("the accepted code gives %+v, and the refused one %+v", known, unknown)
		}
		if edge.Logged("quality=network code=K7QM-2X9F") != 1 {
			t.Error("the session's last line lacks its quality")
		}
	})
}

func TestStreamsLogWhyTheyEnded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		core := meshtest.Start(t, "us-east").Node("us-east")
		ada := core.Guest("Ada")
		id := ada.CreateRoom()
		ada.Speak(id, 440)
		open := func(ctx context.Context) (*http.Response, error) {
			r, err := http.NewRequestWithContext(ctx, "GET", core.URL+api.RoomPath(id, "/listen.opus"), nil)
			noError(t, err)
			return network.Transport(ada.Network).RoundTrip(r)
		}
		leave, _ := meshtest.Drain(t, open)
		meshtest.Drain(t, open)
		unread, err := open(t.Context())
		noError(t, err)
		defer unread.Body.Close()
		time.Sleep(10 * time.Second)
		leave()
		time.Sleep(3 * time.Minute)
		ada.EndRoom(id)
		time.Sleep(10 * time.Second)
		for _, want := range []string{"closed duration=10s", "timeout duration=", "ended duration=3m"} {
			if line := fmt.Sprintf("kind=stream room=%s reason=%s", id, want); core.Logged(line) != 1 {
				t.Errorf("the log lacks %q", line)
			}
		}
	})
}

func TestPlaybackSessionsAreErased(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east")
		core, edge := m.Node("us-east"), m.AddEdge("eu-west")
		ada := core.Guest("Ada")
		id := ada.CreateRoom()
		ada.Speak(id, 440)
		users := []*meshtest.User{core.Guest("Bob"), edge.Guest("Cyd"), core.Guest("Dee"), edge.Guest("Eve")}
		for _, u := range users {
			u.Listen(id)
		}
		time.Sleep(reportPeriod)
		for i, u := range users {
			reportPlayback(t, u, id, fmt.Sprint("0000-000", i))
		}
		wantFound := func(when, want string) {
			t.Helper()
			time.Sleep(time.Minute)
			got := ""
			for i := range users {
				got += map[int]string{http.StatusOK: "y", http.StatusNotFound: "-"}[core.AdminGet(fmt.Sprint("/v1/sessions/0000-000", i)).Status]
			}
			if got != want {
				t.Errorf("%s, the sessions found are %s, want %s", when, got, want)
			}
		}
		wantFound("at first", "yyyy")
		for _, u := range users[:2] {
			noError(t, u.At(core).Call(t.Context(), http.MethodDelete, "/v1/profile", nil, nil))
		}
		wantFound("after two users deleted their profiles", "--yy")
		ada.EndRoom(id)
		noError(t, ada.Call(t.Context(), http.MethodDelete, api.RoomPath(id, ""), nil, nil))
		wantFound("after the room was erased", "----")
	})
}

func TestPlaybackReportsCanBeTurnedOff(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) { c.Playback.Reports = "off" }}, "us-east")
		ada := m.Node("us-east").Guest("Ada")
		if got := reportPlayback(t, ada, ada.CreateRoom(), "K7QM-2X9F", choppy); got != "" {
			t.Errorf("verdict %q, want none", got)
		}
		if res := m.Node("us-east").AdminGet("/v1/sessions/K7QM-2X9F"); res.Status != http.StatusNotFound || !strings.Contains(res.Body, "playback.reports is off") {
			t.Errorf("the lookup returns %+v", res)
		}
	})
}
