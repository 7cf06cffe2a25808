package room

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"rotunda"
)

// interpretedRoom returns the room of cast with a Spanish channel, and a function that runs a command in it and checks
// the result.
func interpretedRoom(t *testing.T) (*State, func(actor string, cmd Command, want error)) {
	s := cast(t)
	do := func(actor string, cmd Command, want error) {
		t.Helper()
		events, err := s.Decide(time.Unix(1e9, 0), who(actor), cmd)
		if !errors.Is(err, want) {
			t.Fatalf("%s: %T%+v: %v, want %v", actor, cmd, cmd, err, want)
		}
		for _, e := range events {
			if s.Apply(e); s.CheckInvariants() != nil {
				t.Fatalf("after %s: %v", e.Type(), s.CheckInvariants())
			}
		}
	}
	do("ada", AddLanguage{"ES"}, nil)
	return s, do
}

func TestInterpretersHandOver(t *testing.T) {
	s, do := interpretedRoom(t)
	do("ada", AssignInterpreter{"sue", "es"}, nil)
	do("ada", AssignInterpreter{"lou", "es"}, nil)
	if !s.Muted("sue") || s.CanSpeak("lou") {
		t.Fatal("an assignment must mute a speaker, and only invite a listener")
	}
	do("lou", Accept{}, nil)
	do("sue", Unmute{User: "sue"}, nil)
	do("ada", Edit{Policy: PolicyEdit{"floorLock": true}}, nil)
	do("ada", MuteAll{}, nil)
	if s.Muted("sue") {
		t.Error("the floor lock or MuteAll muted an interpreter")
	}
	do("lou", Unmute{User: "lou"}, nil)
	if !s.Muted("sue") || s.Muted("lou") || s.Floor() != "ada" {
		t.Errorf("after the handover: stage %+v, floor %q; want only ada and lou unmuted", s.Stage(), s.Floor())
	}
	for _, p := range s.successors() {
		if s.Interprets(p.User) != "" {
			t.Errorf("interpreter %s can become host automatically", p.User)
		}
	}
}

func TestInterpreterAssignmentEnds(t *testing.T) {
	for name, c := range map[string]struct {
		user     rotunda.UserID // sue is on stage, and lou is invited
		actor    string
		cmd      Command
		language string
		role     rotunda.Role
	}{
		"leaves the stage":     {"sue", "sue", SetRole{"sue", rotunda.Listener}, "es", rotunda.Listener},
		"invitation expires":   {"lou", "node", Decline{"lou"}, "es", rotunda.Listener},
		"declines":             {"lou", "lou", Decline{}, "", rotunda.Listener},
		"resigns":              {"sue", "sue", RemoveInterpreter{"sue"}, "", rotunda.Listener},
		"resigns when invited": {"lou", "lou", RemoveInterpreter{"lou"}, "", rotunda.Listener},
		"is demoted":           {"sue", "ada", SetRole{"sue", rotunda.Listener}, "", rotunda.Listener},
		"is promoted":          {"sue", "ada", SetRole{"sue", rotunda.Cohost}, "", rotunda.Cohost},
		"is removed":           {"sue", "ada", Remove{User: "sue"}, "", rotunda.Listener},
		"language is removed":  {"sue", "ada", RemoveLanguage{"Es"}, "", rotunda.Listener},
	} {
		t.Run(name, func(t *testing.T) {
			s, do := interpretedRoom(t)
			do("ada", AssignInterpreter{"sue", "es"}, nil)
			do("ada", AssignInterpreter{"lou", "es"}, nil)
			do("sue", Unmute{User: "sue"}, nil)
			do(c.actor, c.cmd, nil)
			if s.Interprets(c.user) != c.language || s.Role(c.user) != c.role || !s.Muted(c.user) {
				t.Fatalf("language %q, role %s, muted %t; want %q, %s, true", s.Interprets(c.user), s.Role(c.user), s.Muted(c.user), c.language, c.role)
			}
			if c.role == rotunda.Listener {
				if do(string(c.user), Request{}, nil); s.CanSpeak(c.user) != (c.language != "") {
					t.Errorf("on stage after a request: %t; only an interpreter needs no approval", s.CanSpeak(c.user))
				}
			}
		})
	}
}

func TestInterpreterArrivesLate(t *testing.T) {
	s, do := interpretedRoom(t)
	s.ID = "pv-room"
	do("ada", AssignInterpreter{"bot", "es"}, nil)
	do("node", Decline{"bot"}, nil)
	do("ada", Lock{}, nil)
	if err := s.Admitted("bot", time.Time{}); err != nil || !s.Admits(Visitor{User: "bot"}) {
		t.Errorf("a locked private room refuses its interpreter: %v", err)
	}
	do("ada", RemoveLanguage{"es"}, nil)
	if s.Admits(Visitor{User: "bot"}) {
		t.Error("a private room admits a former interpreter")
	}
	do("bot+speaker", Claim{}, ErrForbidden)
}

func TestInterpretationLimits(t *testing.T) {
	_, do := interpretedRoom(t)
	do("ada", AddLanguage{"Spanish"}, ErrInvalid)
	do("ada", AssignInterpreter{"sue", "fr"}, ErrConflict)
	do("ada", AssignInterpreter{"cole", "es"}, ErrConflict)
	do("ada", AssignInterpreter{"", "es"}, ErrInvalid)
	do("ada", AssignInterpreter{"sue", "es"}, nil)
	do("ada", AssignInterpreter{"lee", "es"}, nil)
	do("ada", AssignInterpreter{"lee", "es"}, nil)
	do("ada", AssignInterpreter{"sam", "es"}, ErrFull)
	for i := 1; i < LanguagesMax; i++ {
		do("ada", AddLanguage{fmt.Sprint("en-x-", i)}, nil)
	}
	do("ada", AddLanguage{"es"}, nil)
	do("ada", AddLanguage{"fr"}, ErrFull)
}

func TestChannelMatchesSpellings(t *testing.T) {
	s := &State{Details: Details{Language: "en-GB"}, Interpretation: Interpretation{Languages: []string{"es-AR", "es", "pt-BR"}}}
	for requested, want := range map[string]string{"": "", "en": "", "EN_gb": "", " ES ": "es", "es-MX": "es", "es_ar": "es-AR", "pt": "pt-BR"} {
		if got, err := s.Channel(requested); got != want || err != nil {
			t.Errorf("Channel(%q) = %q, %v; want %q", requested, got, err, want)
		}
	}
	for _, requested := range []string{"fr", "Spanish", "e", "../es"} {
		if _, err := s.Channel(requested); !errors.Is(err, ErrNoChannel) {
			t.Errorf("Channel(%q): %v, want ErrNoChannel", requested, err)
		}
	}
}
