package room

import (
	"errors"
	"fmt"
	"maps"
	"testing"

	"rotunda"
)

// setBot applies SetBot as a node, and returns the number of events.
func (s *scene) setBot(u rotunda.UserID, node rotunda.NodeID, access BotAccess) (events int, err error) {
	return s.as(Actor{System: true}, SetBot{User: u, Called: "Scribe", Node: node, Access: access})
}

// as applies a command, and checks that the resulting state survives a snapshot.
func (s *scene) as(a Actor, cmd Command) (int, error) {
	s.t.Helper()
	events, err := s.Decide(s.now, a, cmd)
	for _, e := range events {
		s.Apply(e)
	}
	b, encodeErr := s.Encode()
	if encodeErr != nil {
		s.t.Fatal(encodeErr)
	}
	decoded, decodeErr := Decode(b)
	if decodeErr != nil {
		s.t.Fatal(decodeErr)
	}
	s.State = decoded
	if err := s.CheckInvariants(); err != nil {
		s.t.Fatal(err)
	}
	return len(events), err
}

func TestBotConnections(t *testing.T) {
	s := newScene(t, Create{})
	mix, voices := map[rotunda.UserID]ViewBot{"bot": {"Scribe", false}}, map[rotunda.UserID]ViewBot{"bot": {"Scribe", true}}
	for i, step := range []struct {
		cmd    Command
		events int
		want   map[rotunda.UserID]ViewBot
	}{
		{SetBot{"bot", "", "n2", BotDisconnected}, 0, nil},
		{SetBot{"bot", "Scribe", "n2", BotConnected}, 1, mix},
		{SetBot{"bot", "Scribe", "n2", BotConnected}, 0, mix},
		{SetBot{"bot", "Scribe", "n3", BotVoices}, 1, voices},
		{SetBot{"bot", "", "n2", BotDisconnected}, 1, voices},
		{SetBot{"bot", "Scribe", "n2", BotConnected}, 1, voices},
		{Lost{"n3"}, 1, mix},
		{SetBot{"bot", "Scribe", "n2", BotVoices}, 1, voices},
		{Remove{User: "bot"}, 1, voices}, // it stays listed until its node has closed the socket
		{Restart{"n2"}, 1, nil},
		{SetBot{"bot", "Scribe", "n2", BotVoices}, 1, voices},
		{End{}, 1, nil},
	} {
		before := s.State.Clone()
		was := before.View().Bots
		n, err := s.as(Actor{System: true}, step.cmd)
		if got := s.View().Bots; err != nil || n != step.events || !maps.Equal(got, step.want) {
			t.Fatalf("step %d, %+v: %d events, bots %v, error %v; want %d events, bots %v", i, step.cmd, n, got, err, step.events, step.want)
		}
		if got := before.View().Bots; !maps.Equal(got, was) {
			t.Fatalf("step %d changed a clone's bots from %v to %v", i, was, got)
		}
	}
}

func TestBotLimits(t *testing.T) {
	s := newScene(t, Create{})
	s.refuses("ada", SetBot{"bot", "", "n1", BotDisconnected}, ErrForbidden)
	for i := range BotsMax {
		if _, err := s.setBot(rotunda.UserID(fmt.Sprint("bot", i)), "n0", BotConnected); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := s.setBot("another", "n0", BotVoices); !errors.Is(err, ErrFull) {
		t.Errorf("bot %d: error %v, want %v", BotsMax+1, err, ErrFull)
	}
	for i := range nodesMax + 1 {
		_, err := s.setBot("bot0", rotunda.NodeID(fmt.Sprint("n", i)), BotVoices)
		if errors.Is(err, ErrFull) != (i == nodesMax) {
			t.Errorf("a listed bot's node %d: error %v", i+1, err)
		}
	}
}

func TestBotMarks(t *testing.T) {
	s := newScene(t, Create{})
	must := func(_ int, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	bot := Actor{User: "bot", Bot: true}
	must(s.as(bot, Request{}))
	must(s.as(who("bob"), Request{}))
	if v := s.View(); !v.Requests["bot"].Bot || v.Requests["bob"].Bot {
		t.Errorf("requests = %+v, want only bot marked", v.Requests)
	}
	must(s.as(who("ada"), Approve{"bot"}))
	must(s.as(Actor{User: "granted", Role: rotunda.Cohost, Grant: true, Bot: true}, Approve{"bob"}))
	if p := s.View().Participants; !p["bot"].Bot || !p["granted"].Bot || p["bob"].Bot || p["ada"].Bot {
		t.Errorf("participants = %+v, want only bot and granted marked", p)
	}

	// A user without the claim is a bot while they have a socket, and remains one if they spoke through it.
	must(s.setBot("ada", "n1", BotConnected))
	must(s.setBot("bob", "n1", BotConnected))
	must(s.as(who("bob"), Publish{Node: "n1"}))
	if !s.View().Participants["ada"].Bot {
		t.Error("a user with a socket is not marked")
	}
	must(s.setBot("ada", "n1", BotDisconnected))
	must(s.setBot("bob", "n1", BotDisconnected))
	if s.IsBot("ada") || !s.IsBot("bob") {
		t.Errorf("after their sockets closed, ada is a bot: %t, bob is a bot: %t; want false, true", s.IsBot("ada"), s.IsBot("bob"))
	}
	must(s.as(who("bob"), Publish{Node: "n1"}))
	if s.IsBot("bob") {
		t.Error("bob is still a bot after opening an ordinary microphone")
	}
}

// newBotStage returns a room whose host ada shares the stage with two connected bots: a co-host whose token has the claim
// "bot", and a speaker who has an audio socket.
func newBotStage(t *testing.T) *scene {
	s := newScene(t, Create{})
	s.must(who("ada"), Publish{Node: "n1"})
	s.must(Actor{User: "claim", Role: rotunda.Cohost, Grant: true, Bot: true}, Publish{Node: "n2"})
	s.must(Actor{System: true}, SetBot{"socket", "", "n2", BotConnected})
	s.must(Actor{User: "socket", Role: rotunda.Speaker, Grant: true}, Publish{Node: "n2"})
	return s
}

// must applies a command that has to succeed.
func (s *scene) must(a Actor, cmd Command) {
	s.t.Helper()
	if _, err := s.as(a, cmd); err != nil {
		s.t.Fatalf("%#v: %v", cmd, err)
	}
}

func TestBotsDoNotSucceedHost(t *testing.T) {
	system, bob := Actor{System: true}, Actor{User: "bob", Role: rotunda.Speaker, Grant: true}
	tick := func(s *scene) {
		s.now = s.Deadline()
		s.must(system, Tick{})
	}
	held := func(t *testing.T) *scene {
		s := newBotStage(t)
		s.must(system, Lost{"n1"})
		tick(s)
		if s.Host != "ada" || s.HeldSince.IsZero() {
			t.Fatalf("host %s, held since %v; want ada's room on hold", s.Host, s.HeldSince)
		}
		return s
	}
	t.Run("the hold expires", func(t *testing.T) {
		s := held(t)
		if tick(s); s.Phase != Ended || s.Host != "ada" {
			t.Errorf("phase %s, host %s; want ended, ada", s.Phase, s.Host)
		}
	})
	t.Run("a person arrives during the hold", func(t *testing.T) {
		s := held(t)
		if s.must(bob, Publish{Node: "n2"}); s.Host != "bob" {
			t.Errorf("host = %s, want bob", s.Host)
		}
	})
	t.Run("the host is removed", func(t *testing.T) {
		s := newBotStage(t)
		if s.must(system, Remove{User: "ada"}); s.Phase != Ended || s.Host != "ada" {
			t.Errorf("phase %s, host %s; want ended, ada", s.Phase, s.Host)
		}
	})
	t.Run("the host is removed while a person is away", func(t *testing.T) {
		s := newBotStage(t)
		s.must(bob, Publish{Node: "n3"})
		s.must(system, Lost{"n3"})
		if s.must(system, Remove{User: "ada"}); s.Host != "bob" {
			t.Errorf("host = %s, want bob", s.Host)
		}
	})
}
