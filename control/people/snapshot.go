package people

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/logstate"
)

// snapshotEvery is the number of entries between compactions of the stream.
const snapshotEvery = 512

// decodeState decodes a snapshot.
func decodeState(data []byte) (*State, error) {
	s := NewState()
	if err := logstate.DecodeJSON(data, s); err != nil {
		return nil, fmt.Errorf("decode the state: %v", err)
	}
	if s.Profiles == nil || s.Reports == nil || s.Revoked == nil || s.SignedOut == nil || s.Banned == nil || s.Forgotten == nil || s.Cleared == nil || s.Erased == nil ||
		s.RevokedNodes == nil || s.Teams == nil || s.Moves == nil {
		return nil, errors.New("decode the state: a required field is missing")
	}
	profiles := s.Profiles
	s.Profiles = make(map[rotunda.UserID]Profile, len(profiles))
	for u, p := range profiles {
		s.show(u, p)
	}
	for show, t := range s.Teams {
		for u := range t.Members {
			s.indexMember(show, u, true)
		}
	}
	return s, nil
}

// keeps reports whether a fact stays whole when it is folded.
func keeps(e eventlog.Entry) bool {
	var f Fact
	if err := json.Unmarshal(e.Data, &f); err != nil {
		return true // of a newer version, which knows
	}
	switch f.Type {
	case FactBanned, FactUnbanned:
		return true
	}
	return false
}

// Repair compares the chain in the log with this node's copy and puts right what it can, see eventlog.Tail.Repair.
func (s *Store) Repair(ctx context.Context) ([]string, error) { return s.stream.Repair(ctx) }
