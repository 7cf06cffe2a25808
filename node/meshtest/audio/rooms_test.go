package audio_test

import (
	"errors"
	"io"
	"net/http"
	"slices"
	"testing"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/opus/packet"
	"rotunda/node/audio/pcm"
	"rotunda/node/meshtest"
)

// The whole voice path and the decisions that rule it, over three nodes of one process.
func testRoomAcrossNodes(t *testing.T, m *meshtest.Mesh) {
	ada := m.Nth(0).Guest("Ada")
	room := ada.CreateTitledRoom("Tones")
	bob := m.Nth(2).Guest("Bob")
	ear := bob.Receive(room, 1)

	const adaTone, bobTone = 440.0, 1000.0
	stop := ada.SayTone(room, adaTone)
	m.Await("the microphone opens muted: packets are dropped for it", func() bool {
		return m.Nth(0).Metric(`rotunda_ingest_dropped_total{reason="muted"}`) > 10
	})
	if ear.HasTone(adaTone) {
		t.Error("a muted host is heard")
	}

	ada.Do("DELETE", "/rooms/"+room+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)
	m.Await("Bob hears Ada on another node", func() bool { return ear.HasTone(adaTone) })
	if sources := ear.SourceCount(); sources != 1 {
		t.Errorf("%d sources in the program while one speaks", sources)
	}

	ada.Do("POST", "/rooms/"+room+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)
	m.Await("muted, Ada is heard no more", func() bool { return ear.Level() > 70 })

	// Bob asks, is approved, and Ada hears him, unmixed; both are in the program.
	bob.Do("POST", "/rooms/"+room+"/requests", nil, nil, http.StatusOK)
	ada.Do("POST", "/rooms/"+room+"/requests/"+bob.ID()+"/approve", nil, nil, http.StatusOK)
	adaEar := ada.Receive(room, 4)
	bob.SayTone(room, bobTone)
	bob.Do("DELETE", "/rooms/"+room+"/participants/"+bob.ID()+"/mute", nil, nil, http.StatusOK)
	m.Await("Ada hears Bob", func() bool { return adaEar.HasTone(bobTone) })
	cyd := m.Nth(1).Guest("Cyd").Receive(room, 1)
	m.Await("Cyd hears Bob from the mixer", func() bool { return cyd.HasTone(bobTone, adaTone) })
	ada.Do("DELETE", "/rooms/"+room+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)
	m.Await("and then both", func() bool { return cyd.HasTone(bobTone) && cyd.HasTone(adaTone) })
	if adaEar.HasTone(adaTone) {
		t.Error("Ada hears herself")
	}

	// Removed, Bob is off the air and his sessions end.
	ada.Do("DELETE", "/rooms/"+room+"/participants/"+bob.ID(), map[string]any{"ban": true, "reason": "test"}, nil, http.StatusOK)
	m.Await("Bob is heard no more", func() bool { return cyd.HasTone(adaTone, bobTone) })
	m.Await("Bob's listening session is over", func() bool {
		select {
		case <-ear.Player.Done():
			return true
		default:
			return false
		}
	})
	stop()
	ada.Do("POST", "/rooms/"+room+"/end", nil, nil, http.StatusOK)
	m.Await("an ended room ends its sessions", func() bool {
		select {
		case <-cyd.Player.Done():
			return true
		default:
			return false
		}
	})
	m.Await("nothing is held", func() bool { return !held(m, room) })
}

// Anything that plays a URL hears the program.
func testPlainHTTP(t *testing.T, m *meshtest.Mesh) {
	ada := m.Nth(0).Guest("Ada")
	room := ada.CreateTitledRoom("By URL")
	ada.SayTone(room, 440)
	ada.Do("DELETE", "/rooms/"+room+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)

	// Players ask for the headers first, on the same connection.
	head, err := m.Client().Head(m.Nth(1).URL + "/v1/rooms/" + room + "/listen.opus")
	noError(t, err)
	head.Body.Close()
	a, err := m.Client().Get(m.Nth(1).URL + "/v1/rooms/" + room + "/listen.opus")
	noError(t, err)
	defer a.Body.Close()
	for _, answer := range []*http.Response{head, a} {
		if answer.StatusCode != http.StatusOK || answer.Header.Get("Content-Type") != "audio/ogg" {
			t.Fatal(answer.Request.Method, answer.Status, answer.Header.Get("Content-Type"))
		}
	}
	file, err := opus.NewReader(a.Body)
	noError(t, err)
	dec, err := opus.NewDecoder()
	noError(t, err)
	var heard []float32
	out := make([]float32, opus.SamplesMax)
	for len(heard) < pcm.Rate || pcm.ToneAmplitude(heard[len(heard)-pcm.Rate/2:], 440) < 0.08 {
		if len(heard) > 20*pcm.Rate {
			t.Fatal("twenty seconds without the tone")
		}
		p, err := file.Next()
		noError(t, err)
		n, err := dec.Decode(p.Payload, out)
		noError(t, err)
		heard = append(heard, out[:n]...)
	}
	if got := m.Nth(1).Metric("rotunda_listeners"); got > 1 {
		t.Errorf("%v listeners", got)
	}
	ada.Do("POST", "/rooms/"+room+"/end", nil, nil, http.StatusOK)
	for err == nil {
		_, err = file.Next()
	}
	if !errors.Is(err, io.EOF) {
		t.Errorf("the stream ends with %v, want an end of file", err)
	}
	for path, want := range map[string]int{"zzzzzzzzzzzz": 404, room: 409, "a%20b": 404} {
		a, err := m.Client().Get(m.Nth(1).URL + "/v1/rooms/" + path + "/listen.opus")
		noError(t, err)
		a.Body.Close()
		if a.StatusCode != want || a.Header.Get("Content-Type") != "application/problem+json" {
			t.Errorf("%s: %d %s, want a problem with %d", path, a.StatusCode, a.Header.Get("Content-Type"), want)
		}
	}
}

// A sender whose packets are longer than the mesh carries is heard all the same.
func testLongPackets(t *testing.T, m *meshtest.Mesh) {
	ada := m.Nth(0).Guest("Ada")
	room := ada.CreateTitledRoom("In full")
	tone, err := meshtest.ToneOf(440)
	noError(t, err)
	tone.Packets = slices.Clone(tone.Packets) // others want short ones
	for i, b := range tone.Packets {
		tone.Packets[i] = packet.Pad(nil, b, rotunda.PayloadMax+200)
	}
	ada.SayEncoded(room, tone)
	ada.Do("DELETE", "/rooms/"+room+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)
	ear := m.Nth(1).Guest("Bob").Receive(room, 1)
	m.Await("Bob hears Ada", func() bool { return ear.HasTone(440) })
}

// held reports whether a node has anything to do with a room.
func held(m *meshtest.Mesh, id string) bool {
	for _, n := range m.Nodes() {
		if n.Parts().Rooms.State(rotunda.RoomID(id)) != nil {
			return true
		}
	}
	return false
}
