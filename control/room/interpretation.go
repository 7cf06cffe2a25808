package room

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"rotunda"
	"rotunda/control/caption"
)

const (
	// LanguagesMax is the maximum number of interpretation channels in a room. Each costs the room's home an encoder.
	LanguagesMax = 8
	// InterpretersMax is the maximum number of interpreters who share a channel.
	InterpretersMax = 2
)

// ErrNoChannel reports a request for a language that the room or its recording does not have.
var ErrNoChannel = errors.New("no such language")

// Interpretation holds a room's interpretation channels. Its fields are never modified in place.
//
// An interpreter is a speaker whose audio goes to one channel instead of the floor, which is the room's original audio.
// The assignment continues if the interpreter leaves the stage voluntarily, so that a client which restarts does not
// speak on the floor. Every change of an assignment mutes the user.
type Interpretation struct {
	Languages    []string                  `json:"languages,omitempty"`               // canonical tags, in the order in which they were added
	Interpreters map[rotunda.UserID]string `json:"interpreters,omitempty" series:"-"` // the language of each assigned user
}

// setChannel adds or removes a language. It adds none beyond LanguagesMax.
func (in *Interpretation) setChannel(language string, on bool) {
	switch {
	case !on:
		in.Languages = without(in.Languages, func(l string) bool { return l == language })
	case !slices.Contains(in.Languages, language) && len(in.Languages) < LanguagesMax:
		in.Languages = append(slices.Clone(in.Languages), language)
	}
}

// Interprets returns the language into which u interprets, or "" if u is not an interpreter.
func (s *State) Interprets(u rotunda.UserID) string { return s.Interpretation.Interpreters[u] }

// interpretersOf returns the users who are assigned to a language, sorted by ID.
func (s *State) interpretersOf(language string) []rotunda.UserID {
	all := slices.Sorted(maps.Keys(s.Interpretation.Interpreters))
	return slices.DeleteFunc(all, func(u rotunda.UserID) bool { return s.Interprets(u) != language })
}

// floorSize returns the number of users on stage who are not interpreters.
func (s *State) floorSize() int {
	n := len(s.stage)
	for u := range s.Interpretation.Interpreters {
		if s.Role(u).OnStage() {
			n--
		}
	}
	return n
}

// FloorSpeakers returns the users who have ever opened a microphone in the room and are not interpreters, sorted by ID.
func (s *State) FloorSpeakers() []rotunda.UserID {
	all := slices.Sorted(maps.Keys(s.voices))
	return slices.DeleteFunc(all, func(u rotunda.UserID) bool { return s.MicEpoch(u) == 0 || s.Interprets(u) != "" })
}

// Channel returns the live channel for a listener who requests a language. See [State.ChannelAmong].
func (s *State) Channel(requested string) (tag string, err error) {
	return s.ChannelAmong(s.Interpretation.Languages, requested)
}

// ChannelAmong returns the offered channel that matches a requested language. It returns "", which selects the floor,
// if the request is empty or matches only the room's own language. The error wraps [ErrNoChannel].
func (s *State) ChannelAmong(offered []string, requested string) (tag string, err error) {
	if strings.TrimSpace(requested) == "" {
		return "", nil
	}
	own, _ := caption.ParseLanguage(s.Details.Language) // empty if the room has no language
	switch tag, ok := caption.MatchLanguage(requested, append(slices.Clip(offered), own)); {
	case ok && slices.Contains(offered, tag):
		return tag, nil
	case ok:
		return "", nil
	case len(offered) == 0:
		return "", fmt.Errorf("%w: %.40q; there are no interpretation channels, so omit lang", ErrNoChannel, requested)
	}
	return "", fmt.Errorf("%w: %.40q; omit lang for the original, or choose from: %s", ErrNoChannel, requested, strings.Join(offered, ", "))
}

// assign sets the language into which u interprets, and mutes u if the language changed. An empty language ends the assignment.
func (s *State) assign(u rotunda.UserID, language string) {
	if s.Interprets(u) == language {
		return
	}
	all := maps.Clone(s.Interpretation.Interpreters)
	if language != "" {
		put(&all, u, language)
	} else if delete(all, u); len(all) == 0 {
		all = nil
	}
	s.Interpretation.Interpreters = all
	s.change(u, func(p *Participant) { p.Muted = true })
}

func (s *State) checkInterpretation() error {
	if n := len(s.Interpretation.Languages); n > LanguagesMax {
		return fmt.Errorf("%d languages, at most %d", n, LanguagesMax)
	}
	for u, language := range s.Interpretation.Interpreters {
		team := s.interpretersOf(language)
		switch {
		case !slices.Contains(s.Interpretation.Languages, language):
			return fmt.Errorf("%s interprets into %s, which the room does not have", u, language)
		case s.Moderates(u) || s.Banned(u) || s.Rotation.User == u:
			return fmt.Errorf("interpreter %s is a host, is banned or has a turn", u)
		case len(team) > InterpretersMax:
			return fmt.Errorf("%s has the interpreters %v", language, team)
		case len(slices.DeleteFunc(team, s.Muted)) > 1:
			return fmt.Errorf("%s has several unmuted interpreters", language)
		}
	}
	return nil
}

// ViewInterpretation describes a room's interpretation channels.
type ViewInterpretation struct {
	Languages    []string                  `json:"languages" nullable:"false" doc:"The channels' language tags, in the order in which they were added." example:"[\"es\"]"`
	Interpreters map[rotunda.UserID]string `json:"interpreters" doc:"The language of each interpreter, by user ID. It includes interpreters who are not on stage."`
}

func (s *State) viewInterpretation(v *View) {
	if in := s.Interpretation; len(in.Languages) > 0 {
		v.Interpretation = &ViewInterpretation{Languages: slices.Clone(in.Languages), Interpreters: map[rotunda.UserID]string{}}
		maps.Copy(v.Interpretation.Interpreters, in.Interpreters)
	}
}
