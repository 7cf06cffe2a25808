package failover_test

import (
	"net/http"
	"testing"
	"testing/synctest"

	"rotunda/node/meshtest"
)

// A home stops: the node that stands by mixes from then on, in a new epoch. When it is back and the host speaks there, listeners
// elsewhere hear on, in an epoch newer still.
func TestHomeRestarts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 2)
		// The room's home is the second node; the first one keeps the log.
		ada := m.Nth(1).Guest("Ada")
		room := ada.CreateTitledRoom("Back soon")
		ear := m.Nth(0).Guest("Bob").Receive(room, 1)
		stop := ada.SayTone(room, 440)
		ada.Do("DELETE", "/rooms/"+room+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)
		m.Await("Bob hears Ada", func() bool { return ear.HasTone(440) })

		m.Stop(m.Nth(1))
		stop()
		m.Restart(m.Nth(1))
		var v struct {
			Home         string
			Epoch        int
			Participants map[string]struct{ Live, Muted bool }
		}
		m.Await("the room has a home in an epoch above 1, and no microphone", func() bool {
			ada.AtNth(0).Do("GET", "/rooms/"+room, nil, &v, http.StatusOK)
			return v.Home != "" && v.Epoch > 1 && !v.Participants[ada.ID()].Live
		})
		heard := ear.Count()
		ada.SayTone(room, 1000)
		m.Await("Bob hears Ada again", func() bool { return ear.HasTone(1000, 440) && ear.Count() > heard })
		if v.Participants[ada.ID()].Muted {
			t.Error("a restart muted Ada")
		}
		seqs := ear.Sequences()
		for i, s := range seqs {
			if i > 0 && int16(s-seqs[i-1]) <= 0 {
				t.Errorf("packet %d has number %d after %d", i, s, seqs[i-1])
			}
		}
	})
}
