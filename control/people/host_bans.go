package people

import (
	"context"
	"time"

	"rotunda"
)

// A host's ban from all of their rooms is an event of one room. Other nodes learn of it from the directory of rooms, which
// lags and is too large to read for a request. The user stream therefore points to each recent change.

// hostBansLife is the retention time of a HostBanChange. It far exceeds the lag of a node that can read the log.
const hostBansLife = time.Minute

// HostBanChange identifies an event that banned a user from all rooms of a host, or lifted such a ban.
type HostBanChange struct {
	Room rotunda.RoomID `json:"room"`
	Seq  uint64         `json:"seq"`
	At   time.Time      `json:"at"`
}

// NoteHostBans records a HostBanChange. Errors: ErrUnavailable, ErrUnknownOutcome.
func (s *Store) NoteHostBans(ctx context.Context, id rotunda.RoomID, seq uint64) error {
	_, err := s.write(ctx, FactHostBans, func(_ *State, now time.Time) (Fact, error) {
		return Fact{At: now, Room: id, Seq: seq}, nil
	})
	return err
}

// RecentHostBans returns the changes that this node's directory may still lack.
func (s *Store) RecentHostBans() (changes []HostBanChange) {
	s.stream.View(func(st *State) { changes = st.recentHostBans(s.now()) })
	return changes
}

// recentHostBans returns a new slice with the changes that are younger than hostBansLife.
func (s *State) recentHostBans(now time.Time) (changes []HostBanChange) {
	for _, c := range s.HostBans {
		if now.Sub(c.At) < hostBansLife {
			changes = append(changes, c)
		}
	}
	return changes
}
