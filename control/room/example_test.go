package room_test

import (
	"errors"
	"fmt"
	"log"
	"time"

	"rotunda/control/room"
)

// Decide turns a command into events or rejects it. It never changes the state.
func ExampleState_Decide() {
	now := time.Date(2026, time.January, 1, 12, 0, 0, 0, time.UTC)
	ada, bob := room.Actor{User: "ada", Name: "Ada"}, room.Actor{User: "bob", Name: "Bob"}
	s := room.New("tides")

	events, err := s.Decide(now, ada, room.Create{Title: "Tides", Node: "node-1"})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("first event:", events[0].Type())
	fmt.Println("sequence number before Apply:", s.Seq)
	for _, e := range events {
		s.Apply(e)
	}

	// Bob is a listener, so he cannot end the room.
	_, err = s.Decide(now, bob, room.End{})
	fmt.Println("forbidden:", errors.Is(err, room.ErrForbidden))

	// Output:
	// first event: created
	// sequence number before Apply: 0
	// forbidden: true
}

// Apply is deterministic: a replica that applies the same events reaches the same state.
func ExampleState_Apply() {
	now := time.Date(2026, time.January, 1, 12, 0, 0, 0, time.UTC)
	ada, bob := room.Actor{User: "ada", Name: "Ada"}, room.Actor{User: "bob", Name: "Bob"}
	s := room.New("tides")

	var history []room.Event // stands in for the control log
	run := func(actor room.Actor, cmd room.Command) {
		events, err := s.Decide(now, actor, cmd)
		if err != nil {
			log.Fatal(err)
		}
		for _, e := range events {
			s.Apply(e)
		}
		history = append(history, events...)
	}
	run(ada, room.Create{Title: "Tides", Node: "node-1"})
	run(bob, room.Request{Note: "A question about the moon"})
	run(ada, room.Approve{User: "bob"})

	replica := room.New("tides")
	for _, e := range history {
		replica.Apply(e)
	}
	fmt.Printf("%s is %s, hosted by %s\n", replica.Details.Title, replica.Phase, replica.Host)
	fmt.Println("up to date:", replica.Seq == s.Seq)

	// Output:
	// Tides is live, hosted by ada
	// up to date: true
}
