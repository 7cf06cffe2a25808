package room

import (
	"fmt"
	"slices"

	"rotunda"
	"rotunda/control/caption"
)

// TranslationTargets returns the languages into which captions are translated: none, or the room's own language and those that
// the host chose. The room's own language is for the readers of a speaker who uses another one.
func (s *State) TranslationTargets() []string {
	chosen, own := s.Captions.Translations, s.CaptionLanguage()
	if len(chosen) == 0 || own == caption.Undetermined {
		return chosen
	}
	for _, tag := range slices.Concat(chosen, s.Captions.Languages) {
		if caption.SameLanguage(tag, own) {
			return union([]string{tag}, chosen)
		}
	}
	return union([]string{own}, chosen)
}

// ReadableLanguages returns the languages in which the room's captions can be read.
func (s *State) ReadableLanguages() []string {
	return union(s.Captions.Languages, s.TranslationTargets())
}

// FallbackLanguages returns the languages whose readers also receive the speech that has no caption in their language.
func (s *State) FallbackLanguages() []string {
	if len(s.Captions.Translations) == 0 && !s.Captions.Devices {
		return nil
	}
	return s.ReadableLanguages()
}

// union returns the distinct tags of some lists in a new slice, in order of first appearance.
func union(lists ...[]string) (all []string) {
	for _, tag := range slices.Concat(lists...) {
		if !slices.Contains(all, tag) {
			all = append(all, tag)
		}
	}
	return all
}

// translations validates the actor's choice of languages, and returns it in conventional form.
func (d *draft) translations(languages []string) (tags []string, err error) {
	for _, language := range languages {
		tag, err := caption.ParseLanguage(language)
		if err != nil || !caption.KnownLanguage(tag) {
			return nil, fmt.Errorf("translations: %w: %.40q is not a language tag such as en, ja or pt-BR", ErrInvalid, language)
		}
		if tags = union(tags, []string{tag}); len(tags) > caption.TranslationsMax {
			return nil, fmt.Errorf("translations: %w: at most %d languages", ErrInvalid, caption.TranslationsMax)
		}
	}
	if len(tags) > 0 && len(d.Captions.Translations) == 0 && !d.MayStartTranslation(d.actor) {
		return nil, fmt.Errorf("only the host can turn on translation in a private room: %w", ErrForbidden)
	}
	return tags, nil
}

// MayStartTranslation reports whether a, who may change the caption settings, may also have the captions sent to the translation
// server. In a private room, neither a co-host nor a stand-in for the host may.
func (s *State) MayStartTranslation(a Actor) bool {
	return !s.ID.Private() || a.Manager || s.effective(a) == rotunda.Host && s.StandIn.For == ""
}

// CaptionProblems says which of the mesh's services fail in a room.
type CaptionProblems struct {
	Recognizer   string   `json:"recognizer,omitempty"`   // failing, waiting or unavailable
	Translations []string `json:"translations,omitempty"` // the languages that fail, sorted; never changed in place
}

// Equal reports whether p and q name the same problems.
func (p CaptionProblems) Equal(q CaptionProblems) bool {
	return p.Recognizer == q.Recognizer && slices.Equal(p.Translations, q.Translations)
}

// ReportCaptionProblems replaces the room's caption problems. The room's home gives it.
type ReportCaptionProblems struct{ Problems CaptionProblems }

func (ReportCaptionProblems) Name() string                         { return "caption_problems" }
func (ReportCaptionProblems) subject(*State, Actor) rotunda.UserID { return "" }

func (c ReportCaptionProblems) decide(d *draft) error {
	if next := d.Captions; !next.Problems.Equal(c.Problems) {
		next.Problems = c.Problems
		d.emit(EventCaptions{Captions: next})
	}
	return nil
}

// CurrentCaptionProblems returns the reported problems of the services and languages that are still switched on.
func (s *State) CurrentCaptionProblems() (p CaptionProblems) {
	if s.Phase != Live {
		return p
	}
	if s.Captions.Recognizer {
		p.Recognizer = s.Captions.Problems.Recognizer
	}
	for _, tag := range s.Captions.Problems.Translations {
		if slices.Contains(s.TranslationTargets(), tag) {
			p.Translations = append(p.Translations, tag)
		}
	}
	return p
}
