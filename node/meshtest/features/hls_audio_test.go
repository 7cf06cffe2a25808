package features_test

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/hlscrowd"
	"rotunda/internal/hlswire"
	"rotunda/internal/network"
	"rotunda/node/meshtest"
)

// heard describes the audio that an HLS listener has decoded from a room whose speaker sends a constant tone.
type heard struct {
	decoder hlscrowd.Decoder
	length  time.Duration
	leading time.Duration // the silence before the tone
	silence time.Duration // the later silence, skipped segments, and the time for which the buffer was empty
	began   time.Duration // when the first segment arrived
}

func (h *heard) add(t *testing.T, segment []byte) {
	audio, err := h.decoder.Decode(segment)
	if err != nil {
		t.Error(err)
	}
	for frame := range slices.Chunk(audio, rotunda.FrameTicks) {
		if slices.Max(frame) < 0.01 && h.leading == h.length {
			h.leading += rotunda.FrameDuration
		} else if slices.Max(frame) < 0.01 {
			h.silence += rotunda.FrameDuration
		}
		h.length += rotunda.FrameDuration
	}
}

// playPlaylist plays a room through the CDN, starting some segments from the end of its playlist. Like ffmpeg -re, it fetches each segment
// one segment's length before it plays it, and skips those that fail.
func playPlaylist(t *testing.T, u *meshtest.User, id rotunda.RoomID, behind int, length time.Duration) *heard {
	transport := network.Transport(u.Network)
	defer transport.CloseIdleConnections()
	get := func(name string) ([]byte, bool) {
		response, err := (&http.Client{Transport: transport}).Get(cdnURL + hlswire.Path(id, name))
		if err != nil {
			return nil, false
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		return body, err == nil && response.StatusCode == http.StatusOK
	}
	h, asked := new(heard), time.Now()
	var first, last, next int64
	var runsOut time.Time
	for time.Since(asked) < length {
		if playlist, ok := get("live.m3u8"); ok {
			lines := strings.Fields(string(playlist))
			_, _ = fmt.Sscanf(lines[3], "#EXT-X-MEDIA-SEQUENCE:%d", &first)
			_, _ = fmt.Sscanf(lines[len(lines)-1], "%d.mp4", &last)
		}
		if next == 0 && last > 0 {
			next = max(first, last+1-int64(behind))
		}
		if next == 0 || next > last {
			time.Sleep(hlswire.Length / 2)
			continue
		}
		segment, ok := get(fmt.Sprint(next, ".mp4"))
		if runsOut.IsZero() {
			h.began, runsOut = time.Since(asked), time.Now()
		}
		if late := time.Since(runsOut); late > 0 {
			h.silence, runsOut = h.silence+late, time.Now()
		}
		if next, runsOut = next+1, runsOut.Add(hlswire.Length); ok {
			h.add(t, segment)
		} else {
			h.silence += hlswire.Length
		}
		time.Sleep(time.Until(runsOut) - 2*hlswire.Length)
	}
	return h
}

// hearBothWays listens as our page and as a player of the playlist while fault runs. It checks the silence that each of them decodes.
func hearBothWays(t *testing.T, u *meshtest.User, id rotunda.RoomID, length, silenceMax, stallMax time.Duration, fault func()) {
	t.Helper()
	var page, player *heard = new(heard), nil
	var result hlscrowd.Result
	paged := meshtest.WhenDone(func() {
		result, _ = hlscrowd.Run(t.Context(), hlscrowd.Config{
			Node: u.Base, Room: id, Listeners: 1, Ramp: 1, Duration: length, Network: u.Network,
			Received: func(_ string, body []byte, _ *hlswire.State) { page.add(t, body) },
		})
	})
	played := meshtest.WhenDone(func() { player = playPlaylist(t, u, id, 5, length) })
	time.Sleep(5*time.Second + time.Duration(u.Mesh().Rand("fault").Int64N(int64(hlswire.Length))))
	fault()
	if meshtest.HasEnded(paged) {
		t.Error("the listeners stopped before the fault had ended")
	}
	<-paged
	<-played
	if page.length < length-2*hlswire.Length || player.length < length-2*hlswire.Length || result.Conflicts > 0 || result.CDN != cdnURL {
		t.Errorf("the page has %v and the player %v of %v, with the result %+v", page.length, player.length, length, result)
	}
	meshtest.WantAtMost(t, "the page's silence", page.leading+page.silence, silenceMax)
	meshtest.WantAtMost(t, "the page's stall", time.Duration(result.SilenceMaxMs)*time.Millisecond, stallMax)
	meshtest.WantAtMost(t, "the player's silence", player.leading+player.silence, silenceMax+stallMax)
	reported := time.Duration(result.MissingMaxMs) * time.Millisecond // it includes what the decoder has concealed
	if meshtest.WantAtMost(t, "the missing audio", reported, silenceMax); reported < page.silence-hlswire.Step {
		t.Errorf("bench reports %v of missing audio, but %v are silent", reported, page.silence)
	}
}

// startTone starts a room with a speaker and a WebRTC listener, and waits until a playlist can be full. The speaker is not the host, whom the
// room's home would follow.
func startTone(host *meshtest.User, id rotunda.RoomID, at *meshtest.Node) {
	speaker := at.Guest("speaker")
	speaker.JoinStage(id, host)
	speaker.SpeakWithFailover(id, 440)
	at.Guest("listener").ListenWithFailover(id)
	time.Sleep(16 * time.Second)
}

func writerOf(t *testing.T, m *meshtest.Mesh, n *meshtest.Node, id rotunda.RoomID) *meshtest.Node {
	node, _, _ := strings.Cut(newest(t, n, id).Writer, ".")
	return m.NodeByID(rotunda.NodeID(node))
}

func TestHLSListenersOutliveANode(t *testing.T) {
	t.Parallel()
	failures := map[string]func(*meshtest.Mesh, *meshtest.Node){"killed": (*meshtest.Mesh).Kill, "drained": (*meshtest.Mesh).Drain}
	for how, fail := range meshtest.Variants(failures, "killed") { // TestHLSListenersOutliveARollingRestart drains every node
		for _, role := range []string{"writer", "home", "origin"} {
			meshtest.Scenario(t, role+" "+how, func(t *testing.T) {
				m := startWithCDN(t)
				ada := m.Nth(1).Guest("ada")
				id := ada.CreateRoom()
				holder := map[string]func() *meshtest.Node{
					"writer": func() *meshtest.Node { return writerOf(t, m, m.Nth(0), id) },
					"home":   func() *meshtest.Node { return ada.Home(id) },
					"origin": func() *meshtest.Node {
						return slices.MaxFunc(m.Nodes(), func(a, b *meshtest.Node) int {
							return int(a.Metric("rotunda_hls_bytes_total") - b.Metric("rotunda_hls_bytes_total"))
						})
					},
				}[role]
				victim := holder()
				survivor := m.Nth(slices.IndexFunc(m.Nodes(), func(n *meshtest.Node) bool { return n != victim }))
				startTone(ada, id, survivor)
				var silenceMax, stallMax time.Duration
				if how == "killed" {
					stallMax = 1500 * time.Millisecond // the CDN or the origin waits for a machine on another continent
					if ada.Home(id) == victim {
						silenceMax = 500 * time.Millisecond
					}
				}
				hearBothWays(t, survivor.Guest("bob"), id, 30*time.Second, silenceMax, stallMax, func() {
					if now := holder(); now != victim {
						t.Errorf("the %s is %s, not %s", role, now.ID, victim.ID)
					}
					if fail(m, victim); victim.Running() {
						t.Errorf("%s is still running", victim.ID)
					}
				})
			})
		}
	}
}

// No node keeps its segments, so each must wait until another has written as many as a player is behind.
func TestHLSListenersOutliveARollingRestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := startWithCDN(t)
		ada := m.Nth(1).Guest("ada")
		id := ada.CreateRoom()
		edge := m.AddEdge("eu-west")
		startTone(ada, id, edge)
		hearBothWays(t, edge.Guest("bob"), id, 70*time.Second, 0, 0, func() {
			before := newest(t, m.Nth(0), id).Writer
			for _, n := range m.Nodes()[:3] {
				m.Drain(n)
				m.Restart(n)
				m.AwaitMembership()
			}
			if newest(t, m.Nth(0), id).Writer == before {
				t.Error("the first writer has survived")
			}
		})
	})
}

func TestHLSBeginsWithSpeech(t *testing.T) {
	t.Parallel()
	meshtest.Scenario(t, "a listener at an edge", func(t *testing.T) {
		m := startWithCDN(t)
		ada := m.Nth(0).Guest("ada")
		id := ada.CreateRoom()
		startTone(ada, id, m.AddEdge("us-east"))
		h := playPlaylist(t, ada, id, 3, 12*time.Second)
		meshtest.WantAtMost(t, "the time to speech", h.began+h.leading, 2*time.Second)
		meshtest.WantAtMost(t, "later silence", h.silence, 0)
		if n, _ := m.Nth(0).Parts().Rooms.Listeners(id); n != 2 {
			t.Errorf("the room has %d listeners, want one at the edge and the player, which never fetches the newest segment", n)
		}
	})
	meshtest.Scenario(t, "no listener", func(t *testing.T) { // the home has not mixed anything yet
		m := startWithCDN(t)
		ada := m.Nth(0).Guest("ada")
		id := ada.CreateRoom()
		ada.Speak(id, 440)
		time.Sleep(15*time.Second + time.Duration(m.Rand("arrival").Int64N(int64(hlswire.Length))))
		h := playPlaylist(t, ada, id, 3, 8*time.Second)
		meshtest.WantAtMost(t, "the leading silence", h.leading, hlswire.Length+500*time.Millisecond)
		if h.length-h.leading < hlswire.Length {
			t.Errorf("the player has %v of speech", h.length-h.leading)
		}
	})
}

// The first playlist has audio from before the request, but none of a removed speaker or of a locked room.
func TestHLSBeginsWithoutWithheldAudio(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"lock", "earlier removal", "later removal", "nothing"} {
		meshtest.Scenario(t, how, func(t *testing.T) {
			m := meshtest.Start(t, "us-east")
			n := m.Nth(0)
			ada, bob := n.Guest("ada"), n.Guest("bob")
			id := ada.CreateRoom()
			bob.JoinStage(id, ada)
			n.Guest("listener").ReceiveHere(string(id), 1)
			expect := func(when, method, path, body string) {
				if strings.Contains(how, when) {
					ada.Expect(http.StatusOK, method, api.RoomPath(id, path), body)
				}
			}
			time.Sleep(time.Second)
			expect("lock", http.MethodPut, "/lock", "")
			bob.Speak(id, 440)
			time.Sleep(5 * time.Second)
			ada.Expect(http.StatusOK, http.MethodPut, api.RoomPath(id, "/participants/"+bob.ID()+"/role"), `{"role":"listener"}`)
			time.Sleep(time.Second)
			expect("lock", http.MethodDelete, "/lock", "")
			expect("earlier", http.MethodDelete, "/participants/"+bob.ID(), "{}")
			time.Sleep(3 * time.Second)
			last := newest(t, n, id).Number
			expect("later", http.MethodDelete, "/participants/"+bob.ID(), "{}")
			var h heard
			for number := last - 5; number <= last; number++ {
				status, body := object(n, id, fmt.Sprint(number, ".mp4"))
				if status == http.StatusFound {
					status, body = object(n, id, strings.TrimPrefix(body, hlswire.Path(id, "")))
				}
				if status != http.StatusOK {
					t.Fatalf("segment %d has the status %d", number, status)
				}
				h.add(t, []byte(body))
			}
			if speech := h.length - h.leading - h.silence; how == "nothing" && speech < 4*time.Second || how != "nothing" && speech > 0 {
				t.Errorf("the first segments have %v of speech", speech)
			}
		})
	}
}

// A cache combines the redirects of two origins, each of which reaches only its own writer.
func TestHLSRedirectsEnd(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := startWithCDN(t)
		ada := m.Nth(0).Guest("ada")
		id := ada.CreateRoom()
		startTone(ada, id, m.Nth(0))
		m.Kill(m.Nth(2))
		time.Sleep(10 * time.Second)
		newest(t, m.Nth(0), id)
		number := newest(t, m.Nth(1), id).Number + 2
		time.Sleep(hlswire.Length)
		time.AfterFunc(4*time.Second, m.Lose(m.Nth(0), m.Nth(1), 1))
		var trail []string
		at := 0
		for name := fmt.Sprint(number, ".mp4"); ; {
			status, body := object(m.Nth(at), id, name)
			if trail = append(trail, name); status == http.StatusOK {
				var h heard
				if h.add(t, []byte(body)); len(trail) < 4 || h.leading == h.length {
					t.Errorf("%v led to %v of speech, want some after redirects in both directions", trail, h.length-h.leading)
				}
				return
			}
			if name = strings.TrimPrefix(body, hlswire.Path(id, "")); status != http.StatusFound || slices.Contains(trail, name) || len(trail) > 5 {
				t.Fatalf("%v led to the status %d and %q", trail, status, name)
			}
			if at = 0; strings.HasPrefix(name, string(m.Nth(0).ID)) { // always the origin that lacks the segment
				at = 1
			}
		}
	})
}
