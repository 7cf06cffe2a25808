package audio_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/rtc"
	"rotunda/internal/network/memnet"
	"rotunda/node/meshtest"
)

// A path carries only some of the rooms. The largest one plays on, a mute crosses, no standby takes over, and operators see the link.
func TestFullLink(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east", "eu-west")
		us, eu := m.Node("us-east"), m.Node("eu-west")
		var hosts []*meshtest.User
		var rooms []rotunda.RoomID
		for i := range 16 {
			host := us.Guest(fmt.Sprint("host", i))
			hosts, rooms = append(hosts, host), append(rooms, host.CreateRoom())
			host.Speak(rooms[i], 440)
			eu.Guest(fmt.Sprint("listener", i)).Meter(rooms[i])
		}
		host, largest := hosts[0], rooms[0]
		voice, heard := host.View(largest).Participants[host.User].SSRC, new(meshtest.Meter)
		var newest atomic.Uint32 // sequence number
		eu.Guest("second").Play(largest, "", func(p rtc.Received) {
			heard.Receive(p)
			newest.Store(uint32(p.Sequence))
		})
		time.Sleep(6 * time.Second)
		us.LinkTo(eu).SetLimits(memnet.Limits{Rate: 400_000, Queue: 5000})
		time.Sleep(8 * time.Second)
		heard.Reset()
		first := newest.Load()
		time.Sleep(4 * time.Second)
		// The path's queue holds five packets of a stream, which may still be waiting in it.
		if sent := int(uint16(newest.Load() - first)); sent < 195 || heard.Packets(voice) < sent-2 {
			t.Errorf("the largest room received %d of %d packets in 4 s", heard.Packets(voice), sent)
		}
		for n, want := range map[*meshtest.Node]string{us: "the link to eu-west-1 is full and drops", eu: "the link from us-east-1 is full and drops"} {
			if body := n.AdminGet("/healthz").Body; !strings.Contains(body, want) || !strings.Contains(body, `"losingAudio":true`) {
				t.Errorf("the health of %s is %s, want %q", n.ID, body, want)
			}
		}
		if us.Metric(`rotunda_cascade_link_impaired{condition="dropping",peer="eu-west-1",peer_region="eu-west"}`) != 1 {
			t.Error("the metrics do not name the link")
		}
		if trace := eu.AdminGet("/v1/rooms/" + string(largest) + "/trace").Body; !strings.Contains(trace, `"link":"dropping"`) {
			t.Errorf("the trace does not name the link: %s", trace)
		}
		for i, id := range rooms {
			if v := hosts[i].View(id); v.Home != us.ID {
				t.Errorf("room %d has moved to %s", i, v.Home)
			}
		}
		host.Expect(200, "POST", meshtest.MutePath(largest, host), "")
		meshtest.WantMuted(t, heard, voice)
	})
}
