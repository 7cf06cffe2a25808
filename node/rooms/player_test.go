package rooms

import (
	"testing"
	"time"

	"rotunda/node/media/egress"
	"rotunda/node/rooms/desired"
)

// A user who left the stage keeps receiving the speakers directly while waiting for the program, at most for lingerMax.
func TestLingering(t *testing.T) {
	at := time.Unix(1e9, 0)
	p := newPlayer("bob", "Bob", discard{}, &delivery{})
	p.setHearing(desired.Stage)
	for _, c := range []struct {
		after time.Duration
		want  bool
	}{{0, true}, {lingerMax / 2, true}, {lingerMax - 1, true}, {lingerMax, false}} {
		if got := p.lingers(at.Add(c.after)); got != c.want {
			t.Errorf("after %v: lingers = %v, want %v", c.after, got, c.want)
		}
	}
	p.setHearing(desired.Stage) // on stage again
	if !p.lingers(at.Add(time.Hour)) {
		t.Error("the player does not linger after leaving the stage again")
	}
}

// discard is an output that drops all packets.
type discard struct{}

func (discard) Tracks() int              { return 1 }
func (discard) Send(int, *egress.Packet) {}
func (discard) Close()                   {}
