package people

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"rotunda"
	"rotunda/control/logstate"
	"rotunda/control/outbox"
)

const (
	// heldMax bounds the refusals that wait for the log.
	heldMax = 1024
	// heardMax is how old a refusal may be that is spread: nobody brings back one that was taken away long ago.
	heardMax = 24 * time.Hour
)

// heldFact is a refusal that is in force and not in the log yet.
type heldFact struct {
	fact Fact
	own  bool // decided here
}

// restricts reports whether the facts of a kind take something away.
func restricts(kind FactType) bool {
	return kind == FactRevoked || kind == FactSignedOut || kind == FactBanned
}

// withoutLog puts a refusal into force that the log cannot take, here and on the nodes that can be reached.
func (s *Store) withoutLog(f Fact) error {
	message, err := json.Marshal(f)
	if err != nil {
		return fmt.Errorf("encode log entry: %v", err)
	}
	if err := s.hold(f, true); err != nil {
		return err
	}
	if err := s.outbox.Put(f.ID, message, s.sealer(message)); err != nil {
		s.cfg.Logger.Error("a ban or revocation is in effect, but may be lost if this node stops before the control log is available again", "error", err)
		return fmt.Errorf("offline ban or revocation: %w: %v", ErrUnknownOutcome, err)
	}
	return nil
}

// sealer makes the messages that spread a refusal of this node.
func (s *Store) sealer(message []byte) outbox.Seal {
	return func() ([]byte, error) { return s.cfg.Outage.Seal(message) }
}

// restore takes up what this node had acknowledged and not written down when it ended.
func (s *Store) restore(name string, message []byte) (outbox.Seal, error) {
	var f Fact
	if err := json.Unmarshal(message, &f); err != nil {
		return nil, err
	}
	if f.ID != name || !restricts(f.Type) {
		return nil, ErrInvalid
	}
	return s.sealer(message), s.hold(f, true)
}

// Heard takes in what another node has spread. Errors: ErrInvalid, ErrFull, those of Outage.Open.
func (s *Store) Heard(sealed []byte) error {
	if s.cfg.Outage == nil {
		return fmt.Errorf("offline ban or revocation: %w: not enabled on this node", ErrInvalid)
	}
	_, message, err := s.cfg.Outage.Open(sealed)
	if err != nil {
		return err
	}
	var f Fact
	if err := json.Unmarshal(message, &f); err != nil {
		return fmt.Errorf("offline ban or revocation: %w: %v", ErrInvalid, err)
	}
	named := f.User
	if f.Type == FactRevoked {
		named = rotunda.UserID(f.Token) // the same alphabet
	}
	age := s.cfg.Now().Sub(f.At) // a sign-out in the future would refuse what is issued until then
	if !restricts(f.Type) || named.Valid() != nil || rotunda.UserID(f.ID).Valid() != nil || age < -time.Minute || age > heardMax || f.Profile != nil || f.Report != nil {
		return fmt.Errorf("offline ban or revocation: %w", ErrInvalid)
	}
	if err := clean("reason", &f.Reason, ReasonMax); err != nil {
		return err
	}
	return s.hold(f, false)
}

// hold puts a refusal into force until it comes back from the log.
func (s *Store) hold(f Fact, own bool) (err error) {
	s.stream.Update(func(r *logstate.Replica[State]) {
		if _, known := s.held[f.ID]; known || r.Tail.Has(f.ID) {
			return
		}
		if len(s.held) >= heldMax {
			err = fmt.Errorf("bans and revocations waiting for the control log: %w", ErrFull)
			return
		}
		s.held[f.ID] = heldFact{f, own}
		s.over.Apply(f)
		s.changed.addAll()
		s.outbox.Wake()
	})
	return err
}

// settle forgets a refusal that has come back from the log. The stream's lock is held.
func (s *Store) settle(id string) {
	if _, ok := s.held[id]; !ok {
		return
	}
	delete(s.held, id)
	s.over = NewState()
	for _, h := range s.held {
		s.over.Apply(h.fact)
	}
}

// lacks reports whether a refusal is not in the log yet.
func (s *Store) lacks(id string) (held bool) {
	s.stream.View(func(*State) { _, held = s.held[id] })
	return held
}

// deliver writes down what waits, as soon as the log takes it: this node's own, and late also others', which may have died.
func (s *Store) deliver(ctx context.Context, late bool) (here, more bool) {
	rctx, cancel := context.WithTimeout(ctx, s.timeout(writeMax))
	defer cancel()
	here = s.stream.CatchUp(rctx) == nil
	var held map[string]heldFact
	s.stream.View(func(*State) { held = maps.Clone(s.held) })
	for id, h := range held {
		if !here || !h.own && !late {
			continue
		}
		if _, err := s.append(ctx, id, h.fact.Type, func(*State, time.Time) (Fact, error) { return h.fact, nil }); err != nil {
			break
		}
	}
	return here, len(held) > 0
}
