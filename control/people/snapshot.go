package people

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"rotunda"
	"rotunda/control/eventlog"
)

const (
	// snapshotEvery is after how many facts the state is kept as a snapshot and what was before it is folded. What the operator decided stays whole.
	snapshotEvery = 512
	// stateMax bounds a state that is unpacked, in bytes.
	stateMax = 32 << 20
)

// encode packs the state.
func (s *State) encode() ([]byte, error) {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	if err := errors.Join(json.NewEncoder(z).Encode(s), z.Close()); err != nil {
		return nil, fmt.Errorf("encode the state: %v", err)
	}
	return b.Bytes(), nil
}

// decodeState is the inverse of encode.
func decodeState(data []byte) (*State, error) {
	z, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, fmt.Errorf("decode the state: %v", err)
	}
	s := NewState()
	if err := json.NewDecoder(io.LimitReader(z, stateMax)).Decode(s); err != nil {
		return nil, fmt.Errorf("decode the state: %v", err)
	}
	if s.Profiles == nil || s.Reports == nil || s.Revoked == nil || s.SignedOut == nil || s.Banned == nil {
		return nil, errors.New("decode the state: a required field is missing")
	}
	profiles := s.Profiles
	s.Profiles = make(map[rotunda.UserID]Profile, len(profiles))
	for u, p := range profiles {
		s.show(u, p)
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
	case FactBanned, FactUnbanned, FactReported, FactAnswered:
		return true
	}
	return false
}

// Repair compares the chain in the log with this node's copy and puts right what it can, see eventlog.Tail.Repair.
func (s *Store) Repair(ctx context.Context) ([]string, error) { return s.copy.Repair(ctx) }
