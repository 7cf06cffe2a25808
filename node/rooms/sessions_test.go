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
		t.Errorf("got %q, want whip.ErrOffer with a single prefix", err)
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
		"first session":                   {false, room.Participant{Muted: true}, false, ""},
		"room mutes on entry":             {false, room.Participant{Muted: true}, true, whip.SilentOnEntry},
		"client asked to start muted":     {true, room.Participant{Muted: true}, true, ""},
		"reconnects after a host's mute":  {false, room.Participant{Muted: true, Node: "n1"}, false, whip.SilentBefore},
		"reconnects unmuted":              {false, room.Participant{Node: "n1"}, false, ""},
		"reconnects, room mutes on entry": {false, room.Participant{Node: "n1"}, true, whip.SilentOnEntry},
		"moves to another node unmuted":   {false, room.Participant{Node: "n1", Live: true}, true, ""},
		"moves to another node muted":     {false, room.Participant{Node: "n1", Live: true, Muted: true}, false, whip.SilentBefore},
	} {
		if got := mutedReason(c.asked, c.before, c.onEntry); got != c.want {
			t.Errorf("%s: got %q, want %q", what, got, c.want)
		}
	}
}
