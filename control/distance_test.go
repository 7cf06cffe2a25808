package control

import (
	"context"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/internal/wait"
)

// distantLog answers an append after four round trips, as when a packet to the leader is lost.
type distantLog struct {
	eventlog.Log
	eventlog.RoundTrip
}

func (l distantLog) Append(ctx context.Context, id rotunda.RoomID, b eventlog.Batch) (eventlog.Position, error) {
	at, err := l.Log.Append(ctx, id, b)
	if !wait.Sleep(ctx, 4*l.RoundTrip()) {
		return eventlog.Position{}, eventlog.ErrUnknown
	}
	return at, err
}

func TestTimeoutsFollowTheRoundTrip(t *testing.T) {
	const ms = time.Millisecond
	for roundTrip, want := range map[time.Duration]time.Duration{0: 2000 * ms, 100 * ms: 2000 * ms, 250 * ms: 5000 * ms, 400 * ms: 6000 * ms} {
		bubble(t, func(t *testing.T, log *faulty) {
			n := start(t, eventlog.RoomsOnly(distantLog{log, func() time.Duration { return roundTrip }}), "n1")
			id := n.create("Talk")
			n.do(id, bob, room.Request{})
			if got := n.Timeout(commandMax); got != want {
				t.Errorf("round trip %v: the timeout is %v, want %v", roundTrip, got, want)
			}
			log.setAway(true)
			time.Sleep(want + 2*probeEvery)
			if got := n.Timeout(commandMax); got != commandMax {
				t.Errorf("round trip %v: the timeout during an outage is %v, want %v", roundTrip, got, commandMax)
			}
		})
	}
}
