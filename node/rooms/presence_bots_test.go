package rooms

import (
	"errors"
	"fmt"
	"testing"

	"rotunda"
	"rotunda/control/room"
)

// accessOf returns the access that the log gives a bot on this node.
func (a *testNode) accessOf(id rotunda.RoomID, u rotunda.UserID) room.BotAccess {
	a.t.Helper()
	s, err := a.cfg.Control.Sync(a.t.Context(), id)
	must(a.t, err)
	bot, _ := s.Bot(u)
	return bot.Nodes[self]
}

func TestSocketsAreListedAsBots(t *testing.T) {
	a := startNode(t)
	r := a.open("Bots")
	wait := func(want room.BotAccess) {
		t.Helper()
		a.eventually(fmt.Sprintf("the access is %q", want), func() bool { return a.accessOf(r.id, "bot") == want })
	}
	idle := func() bool {
		a.mu.Lock()
		defer a.mu.Unlock()
		return r.refs == 2 // the test's reference and the home's
	}
	a.eventually("the node holds the room as its home", idle)
	closeVoices, err := r.audience.ConnectSocket(t.Context(), "bot", "Scribe", true)
	must(t, err)
	if got := a.accessOf(r.id, "bot"); got != room.BotVoices {
		t.Fatalf("a socket was admitted for separate voices while the log says %q", got)
	}
	closeMix, err := r.audience.ConnectSocket(t.Context(), "bot", "Scribe", false)
	must(t, err)

	// Another node wrongly takes this one for dead.
	a.do(r, "", room.SetBot{User: "bot", Node: self, Access: room.BotDisconnected})
	wait(room.BotVoices)

	closeVoices()
	wait(room.BotConnected)
	closeMix()
	wait(room.BotDisconnected)
	a.eventually("the bots no longer hold the room", idle)
}

func TestSocketIsRefusedIfItCannotBeListed(t *testing.T) {
	a := startNode(t)
	r := a.open("Bots")
	for i := range room.BotsMax {
		_, err := r.audience.ConnectSocket(t.Context(), rotunda.UserID(fmt.Sprint("bot", i)), "", false)
		must(t, err)
	}
	a.eventually("all bots are listed", func() bool { return len(a.State(r.id).BotsAt(self)) == room.BotsMax })
	for _, separateVoices := range []bool{false, true} {
		if _, err := r.audience.ConnectSocket(t.Context(), "another", "", separateVoices); !errors.Is(err, room.ErrFull) {
			t.Errorf("separateVoices %t: error %v, want %v", separateVoices, err, room.ErrFull)
		}
	}
}
