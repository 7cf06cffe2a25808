package failover_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/participant"
	"rotunda/node/meshtest"
)

// When a speaker's node fails, `rotunda speak` reconnects at another node with the same role and mute state.
func TestSpeakerMovesWhenNodeFails(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		failure string
		muted   bool
	}{{"killed", false}, {"crashed", false}, {"frozen", false}, {"frozen", true}} {
		meshtest.Scenario(t, fmt.Sprintf("%s/muted=%t", c.failure, c.muted), func(t *testing.T) {
			m, us, eu, _ := meshtest.ThreeContinents(t)
			ada, bob := us.Guest("ada"), eu.Guest("bob")
			room := ada.CreateRoom()
			bob.JoinStage(room, ada)
			client := bob.SpeakWithFailover(room, 440)
			m.Await("the client is connected", func() bool { return client.Logged("msg=speaking") > 0 })
			speaker := ada.AwaitSpeaker(room, bob)
			if c.muted {
				ada.Expect(http.StatusOK, "POST", api.RoomPath(room, "/participants/"+string(bob.User)+"/mute"), "")
			}

			meshtest.NodeFailures[c.failure](m, eu)
			failed := time.Now()
			m.Await("the speaker is at another node", func() bool {
				speaker = ada.View(room).Participants[bob.User]
				return speaker.Live && speaker.Node != eu.ID && m.NodeByID(speaker.Node).Metric("rotunda_speakers") == 1
			})
			meshtest.WantAtMost(t, "time to reconnect", time.Since(failed), 3*time.Second)
			if speaker.Muted != c.muted || speaker.Role != rotunda.Speaker {
				t.Errorf("got role %v and muted %t, want a speaker and muted %t", speaker.Role, speaker.Muted, c.muted)
			}
			time.Sleep(2 * time.Second)
			n := m.NodeByID(speaker.Node)
			received, dropped := n.Metric(meshtest.IngestedSeries), n.Metric(meshtest.MutedSeries)
			if received <= 50 || c.muted && dropped <= 50 || !c.muted && dropped > 0 {
				t.Errorf("the new node received %v packets, and dropped %v as muted", received, dropped)
			}
		})
	}
}

// Two of three nodes crash, including the speaker's, and the log is lost with them. The speaker reconnects to the
// remaining node and is audible there, whether or not that node is the room's standby.
func TestSpeakerMovesToTheLastNode(t *testing.T) {
	t.Parallel()
	for name, standby := range map[string]rotunda.Region{"standby": "eu-west", "not the standby": "ap-south"} {
		meshtest.Scenario(t, name, func(t *testing.T) {
			m, us, eu, ap := meshtest.ThreeContinents(t)
			ada := us.Guest("ada")
			room := ada.CreateRoomWithStandby(m.Node(standby))
			ada.SpeakWithFailover(room, 440)
			speaker, audio := ada.AwaitSpeaker(room, ada).SSRC, eu.Guest("cyd").Meter(room)
			m.Await("the speaker is audible", func() bool { return audio.Packets(speaker) > 50 })

			audio.Reset()
			m.StopLog()
			m.Crash(ap)
			m.Crash(us)
			m.Await("the speaker is audible for three more seconds", func() bool { return audio.Packets(speaker) > 150 })
			t.Logf("the gap was %v", audio.Gap(speaker))
			if r := eu.AdminGet("/readyz"); r.Status != http.StatusOK || strings.Contains(r.Body, "isolated") {
				t.Errorf("/readyz of the last node: %d %s", r.Status, r.Body)
			}
		})
	}
}

// `rotunda listen` and `rotunda speak` leave a distant node without an audible gap, unless they are pinned. A new room's
// home moves with its host.
func TestClientsMoveToTheNearestNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, far, near, _ := meshtest.ThreeContinents(t)
		ada := near.Guest("ada").At(far)
		room := ada.CreateRoom()
		speaker := ada.SpeakWithFailover(room, 440)
		moving := near.Guest("bob").At(far).ListenWithFailover(room)
		pinned := near.Guest("cyd").At(far).ListenWith(room, participant.ListenOptions{Pin: true})
		m.Await("both clients have moved", func() bool {
			return moving.Logged("msg=listening") == 2 && speaker.Logged("msg=speaking") == 2 && near.Metric(`rotunda_moves_total{reason="nearer"}`) == 2
		})
		m.Await("the home is at the host's node", func() bool { return ada.AwaitSpeaker(room, ada).Node == near.ID && ada.Home(room) == near })
		time.Sleep(time.Second)

		moved, stayed := moving.Stop(), pinned.Stop()
		if moved.Sessions != 2 || stayed.Sessions != 1 {
			t.Errorf("the listener had %d sessions and the pinned one %d, want 2 and 1", moved.Sessions, stayed.Sessions)
		}
		meshtest.WantAtMost(t, "longest gap", meshtest.LongestGapOf(moved), 100*time.Millisecond)
	})
}

func TestPinnedClientsFailWithTheirNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, _, _, ap := meshtest.ThreeContinents(t)
		ada, pin := ap.Guest("ada"), participant.Placement{Pin: true}
		room := ada.CreateRoom()
		speaker := ada.SpeakWith(room, participant.SpeakOptions{Source: ada.ToneFile(440), Placement: pin})
		listener := ap.Guest("bob").ListenWith(room, participant.ListenOptions{Placement: pin})
		ada.AwaitSpeaker(room, ada)
		time.Sleep(time.Second)

		m.Kill(ap)
		for name, client := range map[string]*meshtest.Participant{"speaker": speaker, "listener": listener.Participant} {
			if err := client.Wait(); err == nil || !strings.HasPrefix(err.Error(), "the media connection was lost") {
				t.Errorf("the %s ended with %v, want a lost connection", name, err)
			}
		}
	})
}
