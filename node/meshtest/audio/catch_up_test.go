package audio_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/rtc"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/media/egress"
	"rotunda/node/meshtest"
)

// caughtUp is the content of a catch-up stream up to its first record without a payload.
type caughtUp struct {
	first, last time.Time // arrival of the first and the last packet
	ogg         []byte
	audio       []float32
	kind        uint8 // of that record
}

func catchUpPath(id rotunda.RoomID, since time.Time, session string) string {
	return api.RoomPath(id, "/catch-up?"+url.Values{"since": {since.UTC().Format(time.RFC3339Nano)}, "session": {session}}.Encode())
}

// catchUp reads a catch-up stream until it is current, and fails the test if a packet is missing.
func catchUp(t *testing.T, c *api.Client, path string) (got caughtUp) {
	t.Helper()
	res, err := c.Send(t.Context(), http.MethodGet, path, nil, "*/*")
	noError(t, err)
	defer res.Body.Close()
	var file bytes.Buffer
	w, err := opus.NewWriter(&file)
	noError(t, err)
	for next := uint32(0); ; {
		var h [egress.RecordHeaderSize]byte
		_, err := io.ReadFull(res.Body, h[:])
		noError(t, err)
		at, timestamp := time.UnixMilli(int64(binary.BigEndian.Uint64(h[:]))), binary.BigEndian.Uint32(h[8:])
		payload := make([]byte, binary.BigEndian.Uint16(h[13:]))
		if _, err = io.ReadFull(res.Body, payload); len(payload) == 0 {
			got.kind = h[12]
			break
		}
		noError(t, err)
		if got.first.IsZero() {
			got.first = at
		} else if timestamp != next {
			t.Errorf("the packet at %v has the timestamp %d, want %d", at.Sub(got.first), timestamp, next)
		}
		got.last, next = at, timestamp+rotunda.FrameTicks
		noError(t, w.Write(timestamp, payload))
	}
	noError(t, w.Close())
	got.ogg = file.Bytes()
	got.audio, err = opus.DecodeFile(&file, 120*pcm.Rate)
	noError(t, err)
	return got
}

// A node keeps receiving the program after the session of its only listener has timed out.
func TestCatchUpAfterALongOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east")
		edge := m.AddEdge("eu-west")
		ada, bob := m.Node("us-east").Guest("ada"), edge.Guest("bob")
		id := ada.CreateRoom()
		ada.Speak(id, 440)
		bob.Meter(id)
		time.Sleep(5 * time.Second)
		lost := time.Now()
		bob.Unplug()
		time.Sleep(50 * time.Second)
		if n := edge.Metric("rotunda_listeners"); n != 0 {
			t.Fatalf("the edge has %v listeners, want the session to have timed out", n)
		}
		returned := time.Now()
		got := catchUp(t, edge.Guest("bob-again").Client, catchUpPath(id, lost, ""))
		if got.first.Sub(lost).Abs() > 2*rotunda.FrameDuration || time.Since(got.last) > time.Second || got.kind != egress.RecordCurrent {
			t.Errorf("the stream covers %v to %v after the loss, and ends with kind %d", got.first.Sub(lost), got.last.Sub(lost), got.kind)
		}
		if took := time.Since(returned); took < 10*time.Second || took > 20*time.Second {
			t.Errorf("the backlog took %v, want about four times real time", took)
		}
		for at := pcm.Rate; at+pcm.Rate <= len(got.audio); at += pcm.Rate {
			if a := pcm.ToneAmplitude(got.audio[at:at+pcm.Rate], 440); a < 0.02 {
				t.Fatalf("second %d has the amplitude %.3f", at/pcm.Rate, a)
			}
		}
		time.Sleep(2 * time.Minute)
		ada.At(edge).Expect(http.StatusNotFound, "GET", catchUpPath(id, lost, ""), "") // the edge has released the room
	})
}

// Only those who were listening get the last words of a room, and only for a minute.
func TestCatchUpAfterTheEnd(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := meshtest.Start(t, "us-east").Node("us-east")
		ada, bob := n.Guest("ada"), n.Guest("bob")
		id := ada.CreateRoom()
		ada.Speak(id, 440)
		session := path.Base(bob.Play(id, "", func(rtc.Received) {}).SessionURL())
		time.Sleep(5 * time.Second)
		lost := time.Now()
		time.Sleep(10 * time.Second)
		ada.EndRoom(id)
		time.Sleep(30 * time.Second)
		got := catchUp(t, bob.Client, catchUpPath(id, lost, session))
		if length := got.last.Sub(lost); (length-10*time.Second).Abs() > 500*time.Millisecond || got.kind != egress.RecordEnded {
			t.Errorf("got %v of audio and the kind %d, want 10 s and the end", length, got.kind)
		}
		n.Guest("cyd").Expect(http.StatusConflict, "GET", catchUpPath(id, lost, ""), "")
		time.Sleep(35 * time.Second)
		if r := bob.Request("GET", catchUpPath(id, lost, session), ""); r.Status == http.StatusOK {
			t.Error("the audio is available more than a minute after the end")
		}
	})
}

// A node refuses catch-up streams beyond its limit, and its live listeners lose nothing meanwhile.
func TestAWholeAudienceCatchesUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := meshtest.Start(t, "us-east").Node("us-east")
		ada := n.Guest("ada")
		id := ada.CreateRoom()
		ada.Speak(id, 440)
		live := n.Guest("bob").Listen(id)
		lost := time.Now()
		time.Sleep(10 * time.Second)
		ctx, leave := context.WithCancel(t.Context())
		statuses := make(chan int)
		for i := range 30 {
			c := n.Guest("listener" + strconv.Itoa(i)).Client
			for range 10 { // a user's burst of requests
				go func() {
					_, err := meshtest.ReadEndless(ctx, c, catchUpPath(id, lost, ""), "*/*")
					statuses <- meshtest.StatusOf(err)
				}()
			}
		}
		counts := map[int]int{}
		for range 300 {
			counts[<-statuses]++
		}
		if counts[0] != 256 || counts[http.StatusServiceUnavailable] != 44 {
			t.Errorf("got the statuses %v, want 256 streams and 44 refusals", counts)
		}
		time.Sleep(4 * time.Second)
		live.WantNoLoss()
		leave()
		time.Sleep(time.Second)
		catchUp(t, ada.Client, catchUpPath(id, lost, ""))
	})
}
