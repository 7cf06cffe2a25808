package audio_test

import (
	"context"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/rtc"
	"rotunda/internal/network"
	"rotunda/node/meshtest"
)

// obsTransport makes a WHIP offer look like that of OBS, which has video and no audio levels. It removes the rejected
// video from the answer.
type obsTransport struct{ http.RoundTripper }

func (o obsTransport) RoundTrip(q *http.Request) (*http.Response, error) {
	if q.Method != http.MethodPost {
		return o.RoundTripper.RoundTrip(q)
	}
	body, err := io.ReadAll(q.Body)
	if err != nil {
		return nil, err
	}
	offer := strings.Replace(regexp.MustCompile(`a=extmap.*\n`).ReplaceAllString(string(body), ""), "BUNDLE 0", "BUNDLE 0 1", 1) +
		"m=video 9 UDP/TLS/RTP/SAVPF 96\r\nc=IN IP4 0.0.0.0\r\na=mid:1\r\na=sendonly\r\na=rtcp-mux\r\na=rtpmap:96 H264/90000\r\n"
	q = q.Clone(q.Context())
	q.Body, q.ContentLength = io.NopCloser(strings.NewReader(offer)), int64(len(offer))
	res, err := o.RoundTripper.RoundTrip(q)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	if body, err = io.ReadAll(res.Body); err != nil {
		return nil, err
	}
	answer, _, _ := strings.Cut(string(body), "m=video 0 ")
	res.Body = io.NopCloser(strings.NewReader(answer))
	return res, nil
}

// A publisher like OBS is audible at another node without unmuting. Its packets are forwarded unchanged although they
// have no audio levels, and a host can mute it.
func TestOBSStylePublisher(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east", "eu-west", "ap-south")
		ada, bob, cyd := m.Node("us-east").Guest("ada"), m.Node("eu-west").Guest("bob"), m.Node("ap-south").Guest("cyd")
		room := ada.CreateRoom()
		bob.JoinStage(room, ada)
		packets, err := meshtest.SweepPackets()
		noError(t, err)
		var forwarded, attributed atomic.Int64
		player, err := rtc.DialPlayer(t.Context(), meshtest.SessionAt(cyd, room, "/whep"), func(r rtc.Received) {
			if slices.ContainsFunc(packets[100:], func(p []byte) bool { return slices.Equal(p, r.Payload) }) {
				forwarded.Add(1)
			}
			attributed.Add(int64(r.Sources.Len()))
		})
		noError(t, err)
		defer player.Close(context.Background())
		session := meshtest.SessionAt(bob, room, "/whip")
		session.HTTP = &http.Client{Transport: obsTransport{network.Transport(bob.Network)}}
		obs, err := rtc.DialPublisher(t.Context(), session)
		noError(t, err)
		defer obs.Close(context.Background())
		send := func(packets [][]byte) {
			for _, p := range packets {
				noError(t, obs.Write(p, rotunda.FrameDuration, 0, false))
				time.Sleep(rotunda.FrameDuration)
			}
		}

		send(packets)
		send(packets[:25]) // meanwhile, the counted packets arrive
		if got := forwarded.Swap(0); got != 100 {
			t.Errorf("%d of the last 100 packets arrived unchanged", got)
		}
		v, err := ada.Room(t.Context(), room)
		noError(t, err)
		if p := v.Participants[bob.User]; !p.Live || p.Muted {
			t.Errorf("bob is %+v, want him live and unmuted", p)
		}

		noError(t, ada.Call(t.Context(), http.MethodPost, api.RoomPath(room, "/participants/"+string(bob.User)+"/mute"), nil, nil))
		send(packets[25:50])
		attributed.Store(0)
		send(packets[100:])
		if forwarded.Load() != 0 || attributed.Load() != 0 {
			t.Errorf("after the mute, %d packets were forwarded and %d named a speaker", forwarded.Load(), attributed.Load())
		}
	})
}
