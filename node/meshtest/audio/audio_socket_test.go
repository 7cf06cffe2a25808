package audio_test

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/coder/websocket"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/node/config"
	"rotunda/node/feature/bots"
	"rotunda/node/feature/operator"
	"rotunda/node/feature/recording"
	"rotunda/node/media/audiosocket"
	"rotunda/node/meshtest"
	"rotunda/node/rooms"
)

func TestAudioSocket(t *testing.T) {
	meshtest.RunStories(t, func(t *testing.T) *meshtest.Mesh {
		m := meshtest.StartNodesWith(t, 3, meshtest.AllowRecording, recording.Feature(), bots.Feature(), operator.Feature())
		t.Cleanup(func() { // runs after the story's clients have closed
			m.Await("all sockets are released", func() bool {
				return !slices.ContainsFunc(m.Nodes(), func(n *meshtest.Node) bool { return n.Parts().Rooms.Sessions().Sockets > 0 })
			})
		})
		return m
	}, meshtest.Stories{
		"Conversation": testSocketConversation, "Backstage": testSocketBackstage, "Consent": testSocketConsent, "Promotion": testSocketPromotion,
		"Admission": testSocketAdmission, "Residency": testSocketResidency, "Tap": testTapWithoutSocket,
	})
}

// A person and two bots speak on three nodes. Each socket receives what it asked for, and never its own voice.
func testSocketConversation(t *testing.T, m *meshtest.Mesh) {
	ada := m.Nth(0).Guest("Ada")
	room := ada.HostTone(440)
	path := "/rooms/" + room
	agent, singer := m.SpeakerBot(1, "agent", room).SpeakOverSocket(room, ""), m.SpeakerBot(2, "singer", room).SpeakOverSocket(room, "receive=speakers")
	if agent.First.Role != "speaker" {
		t.Errorf("start has the role %q, want the token's role speaker", agent.First.Role)
	}
	agent.SayTone(1000)
	singer.SayTone(1500)
	notes, ear := m.Nth(2).Guest("Notes").OpenSocket(room, ""), m.Nth(1).Guest("Bob").Receive(room, 1)
	agent.AwaitTones("mix", 440, 1500)
	singer.AwaitTones(ada.ID(), 440)
	singer.AwaitTones("agent", 1000)
	notes.AwaitTones("mix", 440, 1000, 1500)
	m.Await("a WebRTC listener hears all three", func() bool { return ear.HasTone(440) && ear.HasTone(1000) && ear.HasTone(1500) })

	ada.Do("POST", path+"/participants/agent/mute", nil, nil, http.StatusOK)
	agent.AwaitState(meshtest.SocketState{Role: "speaker", Muted: true})
	agent.SayTone(1000)
	notes.AwaitTones("mix", 440, 1500)
	singer.AwaitTones("agent")
	if singer.ReceivedTone(1500) {
		t.Error("a socket received its own stream")
	}

	ada.Do("DELETE", path+"/participants/singer", map[string]any{"ban": true}, nil, http.StatusOK)
	singer.AwaitStop("removed")
	agent.AwaitTones("mix", 440)
	socketRefused(m.SpeakerBot(0, "singer", room), room, "", http.StatusForbidden)
	ada.Do("POST", path+"/end", nil, nil, http.StatusOK)
	agent.AwaitStop("over")
	notes.AwaitStop("over")
}

// A socket stays open while its user comes on stage, leaves it and returns. A second microphone replaces it.
func testSocketPromotion(t *testing.T, m *meshtest.Mesh) {
	ada, user := m.Nth(0).Guest("Ada"), m.Nth(1).Guest("Agent")
	room := ada.HostTone(440)
	path := "/rooms/" + room
	agent, notes := user.OpenSocket(room, "speak=true"), m.Nth(1).Guest("Notes").OpenSocket(room, "")
	for range 2 {
		agent.AwaitState(meshtest.ListeningState)
		agent.SayTone(1500)
		notes.AwaitTones("mix", 440)
		ada.Do("POST", path+"/invitations", map[string]any{"user": user.ID()}, nil, http.StatusOK)
		user.AtNth(0).Do("POST", path+"/invitations/"+user.ID()+"/accept", map[string]any{}, nil, http.StatusOK)
		agent.AwaitState(meshtest.SpeakingState)
		agent.SayTone(1000)
		notes.AwaitTones("mix", 440, 1000)
		agent.AwaitTones("mix", 440)
		m.Await("the log lists the bot as present on its node", func() bool {
			p, _ := m.Nth(0).Parts().Rooms.State(rotunda.RoomID(room)).Participant(user.User)
			return slices.Contains(p.Nodes, m.Nth(1).ID)
		})
		ada.Do("PUT", path+"/participants/"+user.ID()+"/role", map[string]any{"role": "listener"}, nil, http.StatusOK)
	}
	agent.AwaitState(meshtest.ListeningState)
	notes.AwaitTones("mix", 440)

	first := m.SpeakerBot(1, "twin", room).SpeakOverSocket(room, "receive=none")
	first.SayTone(1000)
	agent.AwaitTones("mix", 440, 1000)
	m.SpeakerBot(2, "twin", room).SpeakOverSocket(room, "receive=none").SayTone(1500)
	first.AwaitStop("replaced")
	agent.AwaitTones("mix", 440, 1500)
	if len(first.Audio) > 0 {
		t.Error("a socket with receive=none received audio")
	}
}

func testSocketAdmission(t *testing.T, m *meshtest.Mesh) {
	ada, inside := m.Nth(0).Guest("Ada"), m.Nth(1).Guest("Inside")
	room := ada.CreateTitledRoom("Closed doors")
	socketRefused(m.Nth(1).Bearer(""), room, "", http.StatusUnauthorized)
	socketRefused(m.SpeakerBot(1, "lost", "another"), room, "", http.StatusForbidden)
	socketRefused(m.Nth(1).SignIn(token.Claims{User: "quiet", Role: rotunda.Listener}), room, "speak=true", http.StatusForbidden)
	socketRefused(inside, "nosuchroom00", "", http.StatusNotFound)
	if _, body := socketRefused(inside, room, "rate=7", http.StatusUnprocessableEntity); !strings.Contains(body, "want 8000 to 48000") {
		t.Errorf("an invalid rate is refused with %s, want the valid range", body)
	}
	inside.Do("GET", "/rooms/"+room+"/audio", nil, nil, http.StatusUpgradeRequired)

	open := inside.OpenSocket(room, "")
	ada.AtNth(1).Do("PUT", "/rooms/"+room+"/lock", nil, nil, http.StatusOK)
	m.Await("the socket's node has the lock", func() bool { return m.Nth(1).Parts().Rooms.State(rotunda.RoomID(room)).Locked() })
	socketRefused(m.Nth(1).Guest("Outside"), room, "", http.StatusForbidden)
	again := inside.OpenSocket(room, "")
	m.Nth(0).SignIn(token.Claims{User: "operator", Operator: true}).Do("POST", "/operator/revocations", map[string]any{"user": inside.ID()}, nil,
		http.StatusNoContent)
	open.AwaitStop("expired")
	again.AwaitStop("expired")

	member := m.Nth(2).Guest("Member")
	var private struct{ ID string }
	ada.Do("POST", "/rooms", map[string]any{"title": "Private", "visibility": "private", "admission": map[string]any{"members": []string{member.ID()}}},
		&private, http.StatusCreated)
	admitted := member.OpenSocket(private.ID, "")
	socketRefused(m.Nth(2).Guest("Stranger"), private.ID, "", http.StatusNotFound)
	ada.Do("PATCH", "/rooms/"+private.ID+"/admission", map[string]any{"members": []string{}}, nil, http.StatusOK)
	admitted.AwaitStop("removed")
}

// A node outside a room's regions redirects the socket, and start lists only nodes inside them.
func testSocketResidency(t *testing.T, m *meshtest.Mesh) {
	ada := m.Nth(1).Guest("Ada")
	var made struct{ ID string }
	ada.Do("POST", "/rooms", map[string]any{"title": "Regional", "regions": []string{"eu-west", "ap-south"}}, &made, http.StatusCreated)
	inside := []string{audiosocket.URL(m.Nth(1).URL, rotunda.RoomID(made.ID)), audiosocket.URL(m.Nth(2).URL, rotunda.RoomID(made.ID))}
	outside := m.Nth(0).Guest("Notes")
	res, _ := socketRefused(outside, made.ID, "rate=8000", http.StatusTemporaryRedirect)
	if to, query, _ := strings.Cut(res.Header.Get("Location"), "?"); !slices.Contains(inside, to) || !strings.Contains(query, "rate=8000") {
		t.Errorf("redirected to %s?%s, want one of %q with the same query", to, query, inside)
	}
	urls := outside.OpenSocket(made.ID, "receive=none").URLs
	if len(urls) != 1 || !slices.Contains(inside, urls[0]) {
		t.Errorf("start lists %q, want one of %q", urls, inside)
	}
}

// A bot on stage hears the backstage. A bot that joins as the room starts does not, although its node still receives it.
func testSocketBackstage(t *testing.T, m *meshtest.Mesh) {
	ada, bob, notes := m.Nth(0).Guest("Ada"), m.Nth(1).Guest("Bob"), m.Nth(1).Guest("Notes")
	room := newBackstage(ada, bob)
	_, goPublic := saySecret(ada, room, publicTone)
	onStage := bob.OpenSocket(room, "")
	onStage.AwaitTones("mix", secretTone)
	socketRefused(notes, room, "receive=speakers", http.StatusConflict)
	goPublic()
	ada.Do("POST", "/rooms/"+room+"/start", nil, nil, http.StatusOK)
	late := notes.OpenSocket(room, "receive=speakers")
	late.AwaitTones(ada.ID(), publicTone)
	onStage.AwaitTones("mix", publicTone)
	if late.ReceivedTone(secretTone) {
		t.Error("a listener received the backstage tone")
	}
}

// A bot is recorded only if it has consented.
func testSocketConsent(t *testing.T, m *meshtest.Mesh) {
	ada := m.Nth(0).Guest("Ada")
	room := ada.CreateTitledRoom("On the record")
	path := "/rooms/" + room
	ada.Do("POST", path+"/recording", nil, nil, http.StatusOK)
	willing := m.SpeakerBot(1, "willing", room)
	willing.SpeakOverSocket(room, "receive=none").SayTone(publicTone)
	m.SpeakerBot(2, "unasked", room).SpeakOverSocket(room, "receive=none").SayTone(secretTone)
	willing.Do("PUT", path+"/recording/agreement", nil, nil, http.StatusOK)
	ada.OpenSocket(room, "").AwaitTones("mix", secretTone, publicTone)
	var recorded []byte
	m.AwaitEvery(5*meshtest.PollEvery, "some audio is recorded", func() bool {
		var status int
		status, recorded = ada.Try("GET", path+"/rewind.opus?recorded=true", nil, "")
		return status == http.StatusOK && len(recorded) > 4000
	})
	checkOnlyPublic(t, "the recording", decodeOgg(t, recorded))
}

// The node itself can receive each speaker's PCM, even in a locked room, until the room ends.
func testTapWithoutSocket(t *testing.T, m *meshtest.Mesh) {
	ada := m.Nth(0).Guest("Ada")
	room := ada.HostTone(440)
	ada.AtNth(2).Do("PUT", "/rooms/"+room+"/lock", nil, nil, http.StatusOK)
	var heard atomic.Bool
	tap, err := m.Nth(2).Parts().Rooms.OpenTap(t.Context(), rooms.TapRequest{
		Room: rotunda.RoomID(room), Format: audiosocket.Format{Encoding: audiosocket.PCM16, Rate: meshtest.SocketRate}, Receive: audiosocket.ReceiveSpeakers,
		Sink: func(c *audiosocket.Chunk) {
			if string(c.User) == ada.ID() && meshtest.SocketAmplitude(meshtest.PCMSamples(c.Payload), 440) > 0.08 {
				heard.Store(true)
			}
		},
	})
	noError(t, err)
	defer tap.Close()
	m.Await("the tap receives Ada's tone", heard.Load)
	ada.Do("POST", "/rooms/"+room+"/end", nil, nil, http.StatusOK)
	m.Await("the tap ends with the room", func() bool { return tap.Why() == "over" })
}

// Sockets survive the loss of the room's home. A draining node names another one and waits for its sockets. The limit of
// transcoded sockets does not apply to Opus.
func TestAudioSocketWhenNodesLeave(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 3, bots.Feature())
		room := m.Nth(2).Guest("Ada").HostTone(440)
		agent, listener := m.SpeakerBot(1, "agent", room), m.Nth(0).Guest("Notes")
		first, notes := agent.SpeakOverSocket(room, ""), listener.OpenSocket(room, "")
		atHome := m.Nth(2).Guest("Doomed").OpenSocket(room, "")
		first.SayTone(1000)
		notes.AwaitTones("mix", 440, 1000)
		m.Stop(m.Nth(2))
		atHome.AwaitStop("draining")
		first.Write(websocket.MessageText, []byte(`{"event":"clear"}`))
		first.SayTone(1500)
		notes.AwaitTones("mix", 1500)

		if status := m.AdminStatus(1, "POST", "/v1/drain", `{"node":"eu-west-1","deadline":"10m"}`); status != http.StatusAccepted {
			t.Fatalf("drain: status %d", status)
		}
		first.Await("the socket is sent to the remaining node", func() bool { return first.Reconnect == audiosocket.URL(m.Nth(0).URL, rotunda.RoomID(room)) })
		if left := m.Nth(1).Parts().Drain.Remaining(); left.Sockets != 1 {
			t.Errorf("the drain waits for %+v, want one socket", left)
		}
		socketRefused(agent, room, "pin", http.StatusServiceUnavailable)
		agent.OpenSocket(room, "speak=true").SayTone(1000) // follows the draining node's redirect
		first.AwaitStop("replaced")
		notes.AwaitTones("mix", 1000)

		m.Nth(0).SetLimits(func(l *config.Limits) { l.TranscodedSockets = 2 })
		if _, body := socketRefused(listener, room, "", http.StatusServiceUnavailable); !strings.Contains(body, "limits.transcoded_sockets allows 2") {
			t.Errorf("refused with %s, want the name of the limit", body)
		}
		listener.ConnectSocket(room, "encoding=opus")
		m.Await("the metrics count the sockets", func() bool {
			return m.Nth(0).Metric(`rotunda_sessions{transport="websocket"}`) == 3 && m.Nth(0).Metric("rotunda_audio_sockets_transcoded") == 2
		})
	})
}
