package rooms

import (
	"context"
	"testing"

	"rotunda"
	"rotunda/control"
	"rotunda/control/room"
)

// flakyLog fails the first command, and calls before with the number of each command.
type flakyLog struct {
	*control.Control
	calls  int
	before func(call int)
}

func (l *flakyLog) Do(ctx context.Context, id rotunda.RoomID, a room.Actor, cmd room.Command) (*room.State, error) {
	l.calls++
	if l.before(l.calls); l.calls == 1 {
		return nil, control.ErrUnavailable
	}
	return l.Control.Do(ctx, id, a, cmd)
}

func TestUnmuteIsRetried(t *testing.T) {
	a := startNode(t)
	for name, muteAt := range map[string]int{"no mute": 0, "a mute before the retry": 1, "a mute during the retry": 2} {
		r := a.open("Bots", "bot")
		published := a.do(r, "bot", room.Publish{Node: self})
		log := &flakyLog{Control: a.cfg.Control, before: func(call int) {
			if call == muteAt {
				a.do(r, "bot", room.Unmute{User: "bot"})
				a.do(r, "ada", room.Mute{User: "bot"})
			} else if call <= 2 {
				a.do(r, "ada", room.Invite{User: rotunda.UserID("guest" + string(rune('0'+call)))}) // an unrelated change
			}
		}}
		state, err := unmuteNewMic(t.Context(), log, r.id, room.Actor{User: "bot"}, published, nil)
		must(t, err)
		if got, want := state.Muted("bot"), muteAt != 0; got != want {
			t.Errorf("%s: muted is %t, want %t", name, got, want)
		}
	}
}
