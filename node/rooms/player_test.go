package rooms

import (
	"testing"
	"time"

	"rotunda/node/media/egress"
	"rotunda/node/rooms/desired"
)

// Who left the stage hears it for so long as the program is not there, and not for ever.
func TestLingering(t *testing.T) {
	at := time.Unix(1e9, 0)
	p := newPlayer("bob", "Bob", quiet{})
	p.setHearing(desired.Stage)
	for _, c := range []struct {
		after time.Duration
		want  bool
	}{{0, true}, {lingerMax / 2, true}, {lingerMax - 1, true}, {lingerMax, false}} {
		if got := p.lingers(at.Add(c.after)); got != c.want {
			t.Errorf("lingers after %v: %v", c.after, got)
		}
	}
	p.setHearing(desired.Stage) // on stage again
	if !p.lingers(at.Add(time.Hour)) {
		t.Error("does not linger the second time")
	}
}

// quiet is an output that nothing comes of.
type quiet struct{}

func (quiet) Tracks() int              { return 1 }
func (quiet) Send(int, *egress.Packet) {}
func (quiet) Close()                   {}
