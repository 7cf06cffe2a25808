package audio_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/rtc"
	"rotunda/internal/network"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/config"
	"rotunda/node/meshtest"
	"rotunda/node/rooms"
)

// studio is a recorded room on two nodes, with a listener on every live output of the node that is not the home.
type studio struct {
	t                     *testing.T
	home, far             *meshtest.Node
	room                  rotunda.RoomID
	host, guest, listener *meshtest.User // the host and the guest are on stage

	stop    func() // disconnects the listener; the fields below may be read afterwards
	packets []rtc.Received
	stream  strings.Builder
	socket  []byte
}

// output holds the audio that one way of listening delivered.
type output struct {
	name   string
	decode func(*testing.T) []float32
	index  *recordingIndex // nil for a live output
}

type recordingIndex struct {
	Began time.Time
	Skips []struct{ At, Length float64 }
}

// time returns the wall-clock time of a position in the recording.
func (x *recordingIndex) time(at time.Duration) time.Time {
	t := x.Began.Add(at)
	for _, skip := range x.Skips {
		if skip.At <= at.Seconds() {
			t = t.Add(time.Duration(skip.Length * float64(time.Second)))
		}
	}
	return t
}

// newStudio returns when the room is being recorded. The guest is at the far node if remote is set.
func newStudio(t *testing.T, remote bool) *studio {
	m := meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) { c.Recording.Allowed = true }}, "us-east", "eu-west")
	s := &studio{t: t, home: m.Node("us-east"), far: m.Node("eu-west")}
	s.host, s.listener = s.home.Guest("host"), s.far.Guest("listener")
	if remote {
		s.guest = s.far.Guest("guest")
	} else {
		s.guest = s.home.Guest("guest")
	}
	s.room = s.host.CreateRoom()
	s.host.Expect(http.StatusOK, "POST", s.path("/recording"), "")
	s.guest.JoinStage(s.room, s.host)
	s.guest.Expect(http.StatusOK, "PUT", s.path("/recording/agreement"), "")
	time.Sleep(rooms.RecordAfter)
	s.listen()
	return s
}

func (s *studio) path(route string) string { return api.RoomPath(s.room, route) }

func (s *studio) receive(r rtc.Received) {
	r.Payload = bytes.Clone(r.Payload)
	s.packets = append(s.packets, r)
}

func (s *studio) listen() {
	t, u := s.t, s.listener
	player := u.Play(s.room, "?pin", s.receive)
	ctx, cancel := context.WithCancel(t.Context())
	var reading sync.WaitGroup
	s.stop = func() {
		noError(t, player.Close(ctx))
		cancel()
		reading.Wait()
	}
	stream, err := u.Send(ctx, "GET", s.path("/listen.opus?pin"), nil, "audio/ogg")
	noError(t, err)
	reading.Go(func() {
		defer stream.Body.Close()
		if _, err := io.Copy(&s.stream, stream.Body); ctx.Err() == nil {
			t.Errorf("listen.opus ended early: %v", err)
		}
	})
	client := &http.Client{Transport: network.Transport(u.Network)}
	conn, _, err := websocket.Dial(ctx, u.URL(s.path("/audio?rate=48000&token="+u.Token())), &websocket.DialOptions{HTTPClient: client})
	noError(t, err)
	reading.Go(func() {
		defer conn.CloseNow()
		for _, b, err := conn.Read(ctx); err == nil; _, b, err = conn.Read(ctx) {
			var message struct{ Media struct{ Payload []byte } }
			if err := json.Unmarshal(b, &message); err != nil {
				t.Error(err)
			}
			s.socket = append(s.socket, message.Media.Payload...)
		}
	})
}

// finish ends the room and returns all outputs. The track is the guest's.
func (s *studio) finish() []output {
	rewind := s.listener.Request("GET", s.path("/rewind.opus?seconds=60"), "")
	s.stop()
	s.host.EndRoom(s.room)
	get := func(route string) meshtest.Response { return s.host.Request("GET", s.path(route), "") }
	recording, index := get("/recording.opus"), &recordingIndex{}
	noError(s.t, json.Unmarshal([]byte(get("/recording").Body), index))
	return []output{
		{"whep", s.decodePackets, nil},
		{"listen.opus", oggDecoder(meshtest.Response{Status: http.StatusOK, Body: s.stream.String()}), nil},
		{"rewind", oggDecoder(rewind), nil},
		{"socket", func(*testing.T) []float32 { return pcm.NewInt16Decoder(pcm.Rate).Decode(nil, s.socket) }, nil},
		{"recording", oggDecoder(recording), index},
		{"track", oggDecoder(get("/recording/tracks/" + string(s.guest.User))), index},
	}
}

// outputSamplesMax is more than any output of a studio has.
const outputSamplesMax = 60 * pcm.Rate

func oggDecoder(r meshtest.Response) func(*testing.T) []float32 {
	return func(t *testing.T) []float32 {
		if r.Status != http.StatusOK {
			t.Fatalf("the download returned %d %s", r.Status, r.Body)
		}
		samples, err := opus.DecodeFile(strings.NewReader(r.Body), outputSamplesMax)
		noError(t, err)
		return samples
	}
}

// decodePackets places the WHEP packets by their timestamps, as a player with an unlimited buffer would.
func (s *studio) decodePackets(t *testing.T) (samples []float32) {
	decoder, err := opus.NewDecoder()
	noError(t, err)
	slices.SortStableFunc(s.packets, func(a, b rtc.Received) int { return int(int16(a.Sequence - b.Sequence)) })
	decoded := make([]float32, opus.SamplesMax)
	for _, p := range s.packets {
		gap := int(int32(p.Timestamp-s.packets[0].Timestamp)) - len(samples)
		if gap < 0 || gap > outputSamplesMax {
			t.Fatalf("packet %d, %v into the session, starts %d ticks after the end of the previous one", p.Sequence, rotunda.DurationOf(len(samples)), gap)
		}
		n, err := decoder.Decode(p.Payload, decoded)
		noError(t, err)
		samples = append(append(samples, make([]float32, gap)...), decoded[:n]...)
	}
	return samples
}
