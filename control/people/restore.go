package people

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
)

// NoteErased records that a room was erased, so that it can be erased again if a backup brings it back. Errors:
// ErrUnavailable, ErrUnknownOutcome.
func (s *Store) NoteErased(ctx context.Context, id rotunda.RoomID) error {
	_, err := s.write(ctx, FactErased, func(_ *State, now time.Time) (Fact, error) { return Fact{At: now, Room: id}, nil })
	return err
}

// Erased returns the rooms that were recently erased, with the times.
func (s *Store) Erased() (rooms map[rotunda.RoomID]time.Time) {
	s.stream.View(func(st *State) { rooms = maps.Clone(st.Erased) })
	return rooms
}

// WasErased reports whether a room is among those that Erased returns.
func (s *Store) WasErased(id rotunda.RoomID) (erased bool) {
	s.stream.View(func(st *State) { _, erased = st.Erased[id] })
	return erased
}

// lostFacts returns facts that restore the bans, revocations, deletions and teams of known that a restored stream lacks. Their IDs
// are the same on all nodes.
func lostFacts(known, restored *State, tail eventlog.Tail, now time.Time) (lost []Fact) {
	add := func(missing bool, f Fact) {
		if missing {
			key := fmt.Sprintln("restore", f.User, f.Token+string(f.Node)+string(f.Show), f.Room, f.By, f.At.UnixMilli())
			f.ID = factID(WithKey(context.Background(), key), f.Type)
			lost = append(lost, f)
		}
	}
	for _, f := range lostTeamFacts(known, restored) { // first, because bans and deletions change the teams that they find
		add(true, f)
	}
	lifted := liftedBans(tail)
	for u, b := range known.Banned {
		_, banned := restored.Banned[u]
		add(!banned && lifted[u].Before(b.At), Fact{Type: FactBanned, User: u, At: b.At, By: b.By, Reason: b.Reason})
	}
	for jti, until := range known.Revoked {
		_, revoked := restored.Revoked[jti]
		add(!revoked && (until.IsZero() || until.Add(token.Leeway).After(now)), Fact{Type: FactRevoked, Token: jti, Until: until})
	}
	for u, at := range known.SignedOut {
		add(at.After(restored.SignedOut[u]), Fact{Type: FactSignedOut, User: u, At: at})
	}
	for u, at := range known.Forgotten {
		add(at.After(restored.Forgotten[u]), Fact{Type: FactForgotten, User: u, At: at, By: u})
	}
	for u, at := range known.Cleared {
		add(at.After(restored.Cleared[u]), Fact{Type: FactForgotten, User: u, At: at})
	}
	for id, at := range known.Erased {
		add(restored.Erased[id].IsZero(), Fact{Type: FactErased, Room: id, At: at})
	}
	for node, at := range known.RevokedNodes {
		add(restored.RevokedNodes[node].IsZero(), Fact{Type: FactNodeRevoked, Node: node, At: at})
	}
	return lost
}

// liftedBans returns when the entries of a tail last lifted each user's ban.
func liftedBans(tail eventlog.Tail) map[rotunda.UserID]time.Time {
	lifted := map[rotunda.UserID]time.Time{}
	for _, e := range tail.Copy().Entries {
		var f Fact
		if json.Unmarshal(e.Data, &f) == nil && f.Type == FactUnbanned {
			lifted[f.User] = f.At
		}
	}
	return lifted
}
