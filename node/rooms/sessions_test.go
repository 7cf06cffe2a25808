package rooms

import (
	"errors"
	"fmt"
	"testing"

	"rotunda/control/room"
	"rotunda/node/media"
	"rotunda/node/media/whip"
)

// The error for a refused offer does not repeat its prefix.
func TestOfferErrorHasOnePrefix(t *testing.T) {
	err := mediaError(fmt.Errorf("%w: no line of audio", media.ErrOffer))
	if !errors.Is(err, whip.ErrOffer) || err.Error() != "the offer cannot be answered: no line of audio" {
		t.Errorf("%v", err)
	}
}

// A streaming client has no mute button, so it receives the reason if its microphone starts muted.
func TestMutedStartHasReason(t *testing.T) {
	for what, c := range map[string]struct {
		asked   bool
		before  room.Participant
		onEntry bool
		want    whip.Silence
	}{
		"for the first time":                   {false, room.Participant{Muted: true}, false, ""},
		"into a room that mutes":               {false, room.Participant{Muted: true}, true, whip.SilentOnEntry},
		"a page":                               {true, room.Participant{Muted: true}, true, ""},
		"muted by a host, and again":           {false, room.Participant{Muted: true, Node: "n1"}, false, whip.SilentBefore},
		"open, and again":                      {false, room.Participant{Node: "n1"}, false, ""},
		"open, and again in a room that mutes": {false, room.Participant{Node: "n1"}, true, whip.SilentOnEntry},
		"open, to another node":                {false, room.Participant{Node: "n1", Live: true}, true, ""},
		"muted, to another node":               {false, room.Participant{Node: "n1", Live: true, Muted: true}, false, whip.SilentBefore},
	} {
		if got := mutedReason(c.asked, c.before, c.onEntry); got != c.want {
			t.Errorf("%s: %q, want %q", what, got, c.want)
		}
	}
}
