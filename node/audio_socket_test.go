package node

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/coder/websocket"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/node/config"
	"rotunda/node/feature/bots"
	"rotunda/node/feature/operator"
	"rotunda/node/feature/recording"
	"rotunda/node/media/audiosocket"
	"rotunda/node/rooms"
)

var (
	listeningState = socketState{Role: "listener"}
	speakingState  = socketState{Role: "speaker", CanSpeak: true}
)

// speakerBot returns a user whose token grants the role speaker in a room.
func (m *testMesh) speakerBot(node int, name, room string) *person {
	return m.withToken(node, token.Claims{User: rotunda.UserID(name), Room: rotunda.RoomID(room), Role: rotunda.Speaker})
}

// speak opens a socket with a microphone for a user on stage. The node unmutes the user.
func (p *person) speak(room, query string) *testSocket {
	p.m.t.Helper()
	s := p.socket(room, "speak=true&"+query)
	s.awaitState(speakingState)
	return s
}

// hostTone creates a room in which p sends a tone, unmuted.
func (p *person) hostTone(hertz float64) (room string) {
	room = p.createRoom("Bots")
	p.sayTone(room, hertz)
	p.do("DELETE", "/rooms/"+room+"/participants/"+p.User+"/mute", nil, nil, http.StatusOK)
	return room
}

func TestAudioSocket(t *testing.T) {
	runStories(t, func(t *testing.T) *testMesh {
		m := startNodesWith(t, 3, allowRecording, recording.Feature(), bots.Feature(), operator.Feature())
		t.Cleanup(func() { // runs after the story's clients have closed
			m.eventually("all sockets are released", func() bool {
				return !slices.ContainsFunc(m.nodes, func(n *Node) bool { return n.services.Load().rooms.Sessions().Sockets > 0 })
			})
		})
		return m
	}, []story{
		{"Conversation", testSocketConversation}, {"Backstage", testSocketBackstage}, {"Consent", testSocketConsent}, {"Promotion", testSocketPromotion},
		{"Admission", testSocketAdmission}, {"Residency", testSocketResidency}, {"Tap", testTapWithoutSocket},
	})
}

// A person and two bots speak on three nodes. Each socket receives what it asked for, and never its own voice.
func testSocketConversation(t *testing.T, m *testMesh) {
	ada := m.guest(0, "Ada")
	room := ada.hostTone(440)
	path := "/rooms/" + room
	agent, singer := m.speakerBot(1, "agent", room).speak(room, ""), m.speakerBot(2, "singer", room).speak(room, "receive=speakers")
	if agent.first.Role != "speaker" {
		t.Errorf("start has the role %q, want the token's role speaker", agent.first.Role)
	}
	agent.sayTone(1000)
	singer.sayTone(1500)
	notes, ear := m.guest(2, "Notes").socket(room, ""), m.guest(1, "Bob").listen(room, 1)
	agent.awaitTones("mix", 440, 1500)
	singer.awaitTones(ada.User, 440)
	singer.awaitTones("agent", 1000)
	notes.awaitTones("mix", 440, 1000, 1500)
	m.eventually("a WebRTC listener hears all three", func() bool { return ear.hasTone(440) && ear.hasTone(1000) && ear.hasTone(1500) })

	ada.do("POST", path+"/participants/agent/mute", nil, nil, http.StatusOK)
	agent.awaitState(socketState{Role: "speaker", Muted: true})
	agent.sayTone(1000)
	notes.awaitTones("mix", 440, 1500)
	singer.awaitTones("agent")
	if singer.receivedTone(1500) {
		t.Error("a socket received its own stream")
	}

	ada.do("DELETE", path+"/participants/singer", map[string]any{"ban": true}, nil, http.StatusOK)
	singer.awaitStop("removed")
	agent.awaitTones("mix", 440)
	m.speakerBot(0, "singer", room).socketRefused(room, "", http.StatusForbidden)
	ada.do("POST", path+"/end", nil, nil, http.StatusOK)
	agent.awaitStop("over")
	notes.awaitStop("over")
}

// A socket stays open while its user comes on stage, leaves it and returns. A second microphone replaces it.
func testSocketPromotion(t *testing.T, m *testMesh) {
	ada, user := m.guest(0, "Ada"), m.guest(1, "Agent")
	room := ada.hostTone(440)
	path := "/rooms/" + room
	agent, notes := user.socket(room, "speak=true"), m.guest(1, "Notes").socket(room, "")
	for range 2 {
		agent.awaitState(listeningState)
		agent.sayTone(1500)
		notes.awaitTones("mix", 440)
		ada.do("POST", path+"/invitations", map[string]any{"user": user.User}, nil, http.StatusOK)
		user.at(0).do("POST", path+"/invitations/"+user.User+"/accept", map[string]any{}, nil, http.StatusOK)
		agent.awaitState(speakingState)
		agent.sayTone(1000)
		notes.awaitTones("mix", 440, 1000)
		agent.awaitTones("mix", 440)
		m.eventually("the log lists the bot as present on its node", func() bool {
			p, _ := m.nodes[0].services.Load().rooms.State(rotunda.RoomID(room)).Participant(rotunda.UserID(user.User))
			return slices.Contains(p.Nodes, m.nodes[1].cfg.ID)
		})
		ada.do("PUT", path+"/participants/"+user.User+"/role", map[string]any{"role": "listener"}, nil, http.StatusOK)
	}
	agent.awaitState(listeningState)
	notes.awaitTones("mix", 440)

	first := m.speakerBot(1, "twin", room).speak(room, "receive=none")
	first.sayTone(1000)
	agent.awaitTones("mix", 440, 1000)
	m.speakerBot(2, "twin", room).speak(room, "receive=none").sayTone(1500)
	first.awaitStop("replaced")
	agent.awaitTones("mix", 440, 1500)
	if len(first.audio) > 0 {
		t.Error("a socket with receive=none received audio")
	}
}

func testSocketAdmission(t *testing.T, m *testMesh) {
	ada, inside := m.guest(0, "Ada"), m.guest(1, "Inside")
	room := ada.createRoom("Closed doors")
	(&person{m: m, url: m.urls[1]}).socketRefused(room, "", http.StatusUnauthorized)
	m.speakerBot(1, "lost", "another").socketRefused(room, "", http.StatusForbidden)
	m.withToken(1, token.Claims{User: "quiet", Role: rotunda.Listener}).socketRefused(room, "speak=true", http.StatusForbidden)
	inside.socketRefused("nosuchroom00", "", http.StatusNotFound)
	if _, body := inside.socketRefused(room, "rate=7", http.StatusUnprocessableEntity); !strings.Contains(body, "want 8000 to 48000") {
		t.Errorf("an invalid rate is refused with %s, want the valid range", body)
	}
	inside.do("GET", "/rooms/"+room+"/audio", nil, nil, http.StatusUpgradeRequired)

	open := inside.socket(room, "")
	ada.at(1).do("PUT", "/rooms/"+room+"/lock", nil, nil, http.StatusOK)
	m.eventually("the socket's node has the lock", func() bool { return m.nodes[1].services.Load().rooms.State(rotunda.RoomID(room)).Locked() })
	m.guest(1, "Outside").socketRefused(room, "", http.StatusForbidden)
	again := inside.socket(room, "")
	m.withToken(0, token.Claims{User: "operator", Operator: true}).do("POST", "/operator/revocations", map[string]any{"user": inside.User}, nil, http.StatusNoContent)
	open.awaitStop("expired")
	again.awaitStop("expired")

	member := m.guest(2, "Member")
	var private struct{ ID string }
	ada.do("POST", "/rooms", map[string]any{"title": "Private", "visibility": "private", "admission": map[string]any{"members": []string{member.User}}}, &private, http.StatusCreated)
	admitted := member.socket(private.ID, "")
	m.guest(2, "Stranger").socketRefused(private.ID, "", http.StatusNotFound)
	ada.do("PATCH", "/rooms/"+private.ID+"/admission", map[string]any{"members": []string{}}, nil, http.StatusOK)
	admitted.awaitStop("removed")
}

// A node outside a room's regions redirects the socket, and start lists only nodes inside them.
func testSocketResidency(t *testing.T, m *testMesh) {
	ada := m.guest(1, "Ada")
	var made struct{ ID string }
	ada.do("POST", "/rooms", map[string]any{"title": "Regional", "regions": []string{"eu-west", "ap-south"}}, &made, http.StatusCreated)
	inside := []string{audiosocket.URL(m.urls[1], rotunda.RoomID(made.ID)), audiosocket.URL(m.urls[2], rotunda.RoomID(made.ID))}
	outside := m.guest(0, "Notes")
	res, _ := outside.socketRefused(made.ID, "rate=8000", http.StatusTemporaryRedirect)
	if to, query, _ := strings.Cut(res.Header.Get("Location"), "?"); !slices.Contains(inside, to) || !strings.Contains(query, "rate=8000") {
		t.Errorf("redirected to %s?%s, want one of %q with the same query", to, query, inside)
	}
	urls := outside.socket(made.ID, "receive=none").urls
	if len(urls) != 1 || !slices.Contains(inside, urls[0]) {
		t.Errorf("start lists %q, want one of %q", urls, inside)
	}
}

// A bot on stage hears the backstage. A bot that joins as the room starts does not, although its node still receives it.
func testSocketBackstage(t *testing.T, m *testMesh) {
	ada, bob, notes := m.guest(0, "Ada"), m.guest(1, "Bob"), m.guest(1, "Notes")
	room := newBackstage(ada, bob)
	_, goPublic := ada.saySecret(room, publicTone)
	onStage := bob.socket(room, "")
	onStage.awaitTones("mix", secretTone)
	notes.socketRefused(room, "receive=speakers", http.StatusConflict)
	goPublic()
	ada.do("POST", "/rooms/"+room+"/start", nil, nil, http.StatusOK)
	late := notes.socket(room, "receive=speakers")
	late.awaitTones(ada.User, publicTone)
	onStage.awaitTones("mix", publicTone)
	if late.receivedTone(secretTone) {
		t.Error("a listener received the backstage tone")
	}
}

// A bot is recorded only if it has consented.
func testSocketConsent(t *testing.T, m *testMesh) {
	ada := m.guest(0, "Ada")
	room := ada.createRoom("On the record")
	path := "/rooms/" + room
	ada.do("POST", path+"/recording", nil, nil, http.StatusOK)
	willing := m.speakerBot(1, "willing", room)
	willing.speak(room, "receive=none").sayTone(publicTone)
	m.speakerBot(2, "unasked", room).speak(room, "receive=none").sayTone(secretTone)
	willing.do("PUT", path+"/recording/agreement", nil, nil, http.StatusOK)
	ada.socket(room, "").awaitTones("mix", secretTone, publicTone)
	var recorded []byte
	m.every(5*askAgain, "some audio is recorded", func() bool {
		var status int
		status, recorded = ada.ask("GET", path+"/rewind.opus?recorded=true", nil, "")
		return status == http.StatusOK && len(recorded) > 4000
	})
	checkOnlyPublic(t, "the recording", decodeOgg(t, recorded))
}

// The node itself can receive each speaker's PCM, even in a locked room, until the room ends.
func testTapWithoutSocket(t *testing.T, m *testMesh) {
	ada := m.guest(0, "Ada")
	room := ada.hostTone(440)
	ada.at(2).do("PUT", "/rooms/"+room+"/lock", nil, nil, http.StatusOK)
	var heard atomic.Bool
	tap, err := m.nodes[2].services.Load().rooms.OpenTap(t.Context(), rooms.TapRequest{
		Room: rotunda.RoomID(room), Format: audiosocket.Format{Encoding: audiosocket.PCM16, Rate: socketRate}, Receive: audiosocket.ReceiveSpeakers,
		Sink: func(c *audiosocket.Chunk) {
			if string(c.User) == ada.User && socketAmplitude(pcmSamples(c.Payload), 440) > 0.2 {
				heard.Store(true)
			}
		},
	})
	must(t, err)
	defer tap.Close()
	m.eventually("the tap receives Ada's tone", heard.Load)
	ada.do("POST", "/rooms/"+room+"/end", nil, nil, http.StatusOK)
	m.eventually("the tap ends with the room", func() bool { return tap.Why() == "over" })
}

// Sockets survive the loss of the room's home. A draining node names another one and waits for its sockets. The limit of
// transcoded sockets does not apply to Opus.
func TestAudioSocketWhenNodesLeave(t *testing.T) {
	virtual(t, func(t *testing.T) {
		m := startNodes(t, 3, bots.Feature())
		room := m.guest(2, "Ada").hostTone(440)
		agent, listener := m.speakerBot(1, "agent", room), m.guest(0, "Notes")
		first, notes := agent.speak(room, ""), listener.socket(room, "")
		atHome := m.guest(2, "Doomed").socket(room, "")
		first.sayTone(1000)
		notes.awaitTones("mix", 440, 1000)
		m.stops[2]()
		atHome.awaitStop("draining")
		first.write(websocket.MessageText, []byte(`{"event":"clear"}`))
		first.sayTone(1500)
		notes.awaitTones("mix", 1500)

		if status := m.adminDo(1, "POST", "/v1/drain", `{"node":"eu-west-1","deadline":"10m"}`); status != http.StatusAccepted {
			t.Fatalf("drain: status %d", status)
		}
		first.await("the socket is sent to the remaining node", func() bool { return first.reconnect == audiosocket.URL(m.urls[0], rotunda.RoomID(room)) })
		if left := m.nodes[1].drain.Remaining(); left.Sockets != 1 {
			t.Errorf("the drain waits for %+v, want one socket", left)
		}
		agent.socketRefused(room, "pin", http.StatusServiceUnavailable)
		agent.socket(room, "speak=true").sayTone(1000) // follows the draining node's redirect
		first.awaitStop("replaced")
		notes.awaitTones("mix", 1000)

		m.setLimits(0, func(l *config.Limits) { l.TranscodedSockets = 2 })
		if _, body := listener.socketRefused(room, "", http.StatusServiceUnavailable); !strings.Contains(body, "limits.transcoded_sockets allows 2") {
			t.Errorf("refused with %s, want the name of the limit", body)
		}
		listener.connectSocket(room, "encoding=opus")
		m.eventually("the metrics count the sockets", func() bool {
			return m.counted(0, `rotunda_sessions{transport="websocket"}`) == 3 && m.counted(0, "rotunda_audio_sockets_transcoded") == 2
		})
	})
}
