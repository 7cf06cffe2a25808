package feed

import (
	"errors"
	"fmt"
	"testing"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/live"
)

// Fewer places end nobody's stream, and let nobody in until there is one.
func TestSeatsChange(t *testing.T) {
	s := &seats{perAddress: 5, perUser: 1, total: 5, byName: map[string]int{}, byUser: map[rotunda.UserID]int{}, open: map[*seat]struct{}{}}
	ended := func() { t.Error("a stream was ended") }
	var open []*seat
	for range 3 {
		seat, err := s.take("ada", token.Claims{}, 0, nil, ended)
		if err != nil {
			t.Fatal(err)
		}
		open = append(open, seat)
	}
	s.allow(2, 1, 3)
	if _, err := s.take("ada", token.Claims{}, 0, nil, ended); !errors.Is(err, ErrTooManyStreams) {
		t.Errorf("a fourth of two: %v", err)
	}
	if _, err := s.take("bob", token.Claims{}, 0, nil, ended); !errors.Is(err, live.ErrOverloaded) {
		t.Errorf("a fourth of three: %v", err)
	}
	s.free(open[0])
	if _, err := s.take("bob", token.Claims{}, 0, nil, ended); err != nil {
		t.Error(err)
	}
}

// Thousands behind one address follow a room, each with a token; nobody takes the places of all.
func TestSeatsArePeoples(t *testing.T) {
	const perAddress, perUser, total = 8192, 256, 16384
	s := &seats{perAddress: perAddress, perUser: perUser, total: total, byName: map[string]int{}, byUser: map[rotunda.UserID]int{}, open: map[*seat]struct{}{}}
	for i := range 5000 {
		if _, err := s.take("192.0.2.1", token.Claims{User: rotunda.UserID(fmt.Sprint("g_", i))}, 0, nil, nil); err != nil {
			t.Fatalf("person %d: %v", i, err)
		}
	}
	for i := range perUser {
		if _, err := s.take("192.0.2.2", token.Claims{User: "eve"}, 0, nil, nil); err != nil {
			t.Fatalf("stream %d of one person: %v", i, err)
		}
	}
	if _, err := s.take("192.0.2.3", token.Claims{User: "eve"}, 0, nil, nil); !errors.Is(err, ErrTooManyStreams) {
		t.Errorf("one more of that person: %v", err)
	}
}
