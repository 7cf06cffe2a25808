package preview

import (
	"testing"
	"time"

	"rotunda/control/room"
)

func TestDescribeReplay(t *testing.T) {
	for want, c := range map[string]Preview{
		"Listen · 59 min":     {Replay: Replay{true, 59*time.Minute + 20*time.Second}},
		"Listen · 1 min":      {Replay: Replay{true, 5 * time.Second}},
		"Listen":              {Replay: Replay{Playable: true}},
		"Ouvir · 90 min":      {Replay: Replay{true, 90 * time.Minute}, Language: "pt-BR"},
		"This room has ended": {},
	} {
		c.State = room.Ended
		if got := c.Describe(); got != want {
			t.Errorf("Describe = %q, want %q", got, want)
		}
	}
}
