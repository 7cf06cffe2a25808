package meshtest_test

import (
	"testing"
	"testing/synctest"
	"time"

	"rotunda/node/meshtest"
)

// The home, the speaker and the listener are on three continents. The listener receives every frame, and receives audio
// again within half a second when the home fails.
func TestAudioSurvivesHomeFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east", "eu-west", "ap-south")
		home := m.Node("us-east")
		ada, cyd := home.Guest("ada"), m.Node("eu-west").Guest("cyd")
		room := ada.CreateRoom()
		cyd.JoinStage(room, ada)
		cyd.Speak(room, 440)
		bob := m.Node("ap-south").Guest("bob")
		audio := bob.Listen(room)

		time.Sleep(10 * time.Second)
		audio.WantNoLoss()
		if got := bob.Home(room); got != home {
			t.Fatalf("the home is %s, want %s", got.ID, home.ID)
		}

		m.Kill(home)
		time.Sleep(time.Second)
		audio.WantGapAtMost(500 * time.Millisecond)

		time.Sleep(20 * time.Second) // gossip declares the old home dead in this time
		audio.WantNoLoss()
		if bob.Home(room) == home {
			t.Errorf("the home is still %s", home.ID)
		}
	})
}

// The home follows the host's microphone. When it fails, the host is audible again only after moving to another node.
func TestHostMovesWhenHomeFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east", "eu-west", "ap-south")
		ada := m.Node("us-east").Guest("ada")
		room := ada.CreateRoom()
		ada.SpeakWithFailover(room, 440)
		bob := m.Node("ap-south").Guest("bob")
		audio := bob.Listen(room)

		time.Sleep(5 * time.Second)
		audio.WantNoLoss()

		m.Kill(bob.Home(room))
		time.Sleep(5 * time.Second)
		audio.WantGapAtMost(2 * time.Second)

		time.Sleep(15 * time.Second)
		audio.WantNoLoss()
	})
}
