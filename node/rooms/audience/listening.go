package audience

import (
	"fmt"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/internal/rendezvous"
)

// listeningTime sums the time of all of a room's listeners. Every node of the room sums the mesh's listener count, and continues from the total in
// the log if that is higher. A new home therefore has the whole sum, even if the former one has failed. The zero value is empty.
type listeningTime struct {
	total time.Duration
	until time.Time
}

// advance adds the time since the last call, if the room is live.
func (l *listeningTime) advance(now time.Time, s *room.State, listeners int) {
	if s.Phase == room.Live && !l.until.IsZero() {
		l.total += time.Duration(listeners) * now.Sub(l.until)
	}
	l.total, l.until = max(l.total, s.Listened().Duration()), now
}

func (a *Room) sumListeningTime(now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.listened.advance(now, a.state.Load(), a.sum.Listeners)
}

// addressValues is the number of values to which addresses are hashed. Thousands of addresses share each, so a tally reveals none.
const addressValues = 1 << 20

// anonymousID returns the ID under which the tally counts the nth simultaneous listener without a token at an address.
func (a *Room) anonymousID(address string, nth int) rotunda.UserID {
	return rotunda.UserID(fmt.Sprint("player ", nth, " at ", rendezvous.Hash(string(a.id)+address)%addressValues))
}

// playersWithoutUser returns the IDs under which the tally counts HTTP streams and anonymous sessions.
func (a *Room) playersWithoutUser(players []Player, bot func(rotunda.UserID) bool) (ids []rotunda.UserID) {
	atAddress := map[string]int{}
	for _, p := range players {
		switch {
		case p.User != "" || p.Bot || !p.Connected || bot(p.Holder.User):
		case p.Holder.User != "":
			ids = append(ids, p.Holder.User)
		case p.Address != "":
			ids = append(ids, a.anonymousID(p.Address, atAddress[p.Address]))
			atAddress[p.Address]++
		}
	}
	return ids
}

// AddHLSPlayer counts the player at an address among those who have attended.
func (a *Room) AddHLSPlayer(address string) {
	if s := a.state.Load(); s != nil && s.Phase == room.Live {
		a.tally.attend([]rotunda.UserID{a.anonymousID(address, 0)})
	}
}
