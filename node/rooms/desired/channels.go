package desired

import (
	"slices"

	"rotunda"
)

// InLanguage returns the streams of an interpretation channel that correspond to the given programs. A channel has the
// same origins and epochs as the floor. If the room has no such channel, the result is the floor.
func (r Room) InLanguage(programs []Pull, language string) []Pull {
	if !slices.Contains(r.Languages, language) {
		return programs
	}
	programs = slices.Clone(programs)
	for i := range programs {
		programs[i].Stream.Track = rotunda.ProgramIn(language)
	}
	return programs
}

// Carries reports whether listeners of a channel hear a speaker. Both arguments are language tags, or "" for the floor.
func Carries(channel, speaker string) bool { return speaker == "" || speaker == channel }

// forStage returns the microphones that this node's stage sessions need: the floor speakers, and the interpreters of the
// requested channels.
func (l Local) forStage(microphones []Pull) []Pull {
	return slices.DeleteFunc(slices.Clone(microphones), func(p Pull) bool {
		return p.Language != "" && !slices.Contains(l.StageLanguages, p.Language)
	})
}
