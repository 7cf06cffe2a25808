package room

import (
	"cmp"
	"fmt"
	"slices"

	"rotunda"
	"rotunda/control/caption"
)

// Captions holds a room's caption settings. The lines themselves are not in the log. The next occurrence of a series inherits the settings.
type Captions struct {
	Languages  []string `json:"languages,omitempty" series:"-"`    // in which lines were posted, in order of first use; never changed in place
	Recognizer bool     `json:"recognizer,omitempty"`              // the mesh's recognizer is switched on
	Devices    bool     `json:"devices,omitempty"`                 // the speakers' devices caption their speech; never with Recognizer
	Language   string   `json:"language,omitempty"`                // see State.CaptionLanguage
	KeyHash    string   `json:"keyHash,omitempty" series:"partly"` // of the caption URL's key; empty: there is no URL

	Translations []string        `json:"translations,omitempty"`       // the host's choice of languages; never changed in place
	Problems     CaptionProblems `json:"problems,omitzero" series:"-"` // see State.CurrentCaptionProblems
}

// InUse reports whether the room has captions or is set up to receive them.
func (c Captions) InUse() bool {
	return len(c.Languages)+len(c.Translations) > 0 || c.Recognizer || c.Devices || c.KeyHash != ""
}

// HasLanguage reports whether lines have been posted in a language.
func (c Captions) HasLanguage(tag string) bool { return slices.Contains(c.Languages, tag) }

// CaptionLanguage returns the language of the mesh's recognizer and of lines that name none: the one that the host
// chose, or else the room's language, or else [caption.Undetermined].
func (s *State) CaptionLanguage() string {
	tag, err := caption.ParseLanguage(cmp.Or(s.Captions.Language, s.Details.Language))
	if err != nil {
		return caption.Undetermined
	}
	return tag
}

// MayCaption reports whether a may post captions by virtue of their role.
func (s *State) MayCaption(a Actor) bool { return s.allowed(a, SetCaptions{}) }

// SpeakerName returns the name of a user who is or was on stage. ok is false for any other user.
func (s *State) SpeakerName(u rotunda.UserID) (name string, ok bool) {
	v, ok := s.voices[u]
	return cmp.Or(s.stage[u].Name, v.name), ok
}

// SetCaptions changes the caption settings. Nil fields are left unchanged.
type SetCaptions struct {
	Recognizer *bool
	Devices    *bool
	Language   *string // empty: the room's language

	Translations *[]string // empty: no translation
}

// SetCaptionKey replaces the key of the caption URL. An empty key revokes the URL.
type SetCaptionKey struct{ Key string }

// AddCaptionLanguage records that the room has captions in a language.
type AddCaptionLanguage struct{ Language string }

func (SetCaptions) Name() string        { return "captions" }
func (SetCaptionKey) Name() string      { return "caption_url" }
func (AddCaptionLanguage) Name() string { return "caption_language" }

func (SetCaptions) subject(*State, Actor) rotunda.UserID        { return "" }
func (SetCaptionKey) subject(*State, Actor) rotunda.UserID      { return "" }
func (AddCaptionLanguage) subject(*State, Actor) rotunda.UserID { return "" }

func (c SetCaptions) decide(d *draft) error {
	next := d.Captions
	set(&next.Recognizer, c.Recognizer)
	set(&next.Devices, c.Devices)
	if next.Recognizer && next.Devices { // a speaker has one recognizer, so the one that is switched on now replaces the other
		next.Recognizer, next.Devices = !d.Captions.Recognizer, d.Captions.Recognizer
	}
	set(&next.Language, c.Language)
	if next.Language != "" {
		var err error
		if next.Language, err = languageTag(next.Language); err != nil {
			return err
		}
	}
	if c.Translations != nil {
		var err error
		if next.Translations, err = d.translations(*c.Translations); err != nil {
			return err
		}
	}
	switched := next.Recognizer != d.Captions.Recognizer || next.Devices != d.Captions.Devices
	if switched || !slices.Equal(next.Translations, d.Captions.Translations) || next.Language != d.Captions.Language {
		d.emit(EventCaptions{Captions: next})
	}
	return nil
}

func (c SetCaptionKey) decide(d *draft) error {
	next := d.Captions
	next.KeyHash = ""
	if c.Key != "" {
		if len(c.Key) < LinkKeyMin || len(c.Key) > LinkKeyMax {
			return fmt.Errorf("key: %w: must be %d to %d characters long", ErrInvalid, LinkKeyMin, LinkKeyMax)
		}
		next.KeyHash = proof(c.Key)
	}
	if next.KeyHash != d.Captions.KeyHash {
		d.emit(EventCaptions{Captions: next})
	}
	return nil
}

func (c AddCaptionLanguage) decide(d *draft) error {
	tag, err := languageTag(c.Language)
	next := d.Captions
	switch {
	case err != nil:
		return err
	case next.HasLanguage(tag):
		return nil
	case len(next.Languages) >= caption.LanguagesMax:
		return fmt.Errorf("a room can have captions in at most %d languages: %w", caption.LanguagesMax, ErrFull)
	}
	next.Languages = append(slices.Clone(next.Languages), tag)
	d.emit(EventCaptions{Captions: next})
	return nil
}

func init() {
	declare[EventCaptions]("captions_changed", public)
}

// EventCaptions replaces the caption settings. A node may give the reason RoleEnded.
type EventCaptions struct {
	cause
	scope
	Captions Captions `json:"captions"`
}

func (e *EventCaptions) prepare(d *draft) { e.Confined = d.confined() }

func (e EventCaptions) apply(s *State, h Header) {
	s.trackOwnerSettings(h.By, e.Confined || e.Reason == RoleEnded, func(own *OwnerSettings) { mergeChanges(&own.Captions, s.Captions, e.Captions) })
	s.trackIssue(h, CaptionURL, e.Captions.KeyHash, e.Reason)
	s.Captions = e.Captions
}

// ViewCaptions describes a room's live captions.
type ViewCaptions struct {
	Languages  []string `json:"languages" nullable:"false" doc:"The languages in which lines have been posted, in order of first use." example:"[\"en\"]"`
	Recognizer bool     `json:"recognizer" doc:"Whether the mesh's speech recognizer is switched on." example:"false"`
	URL        bool     `json:"url" doc:"Whether the room has a caption URL." example:"true"`
	Devices    string   `json:"devices,omitempty" doc:"Set to the spoken language, or und, while the speakers' devices caption their speech." example:"en"`

	Translations        []string `json:"translations,omitempty" doc:"The languages into which the mesh translates the lines." example:"[\"en\",\"es\"]"`
	RecognizerProblem   string   `json:"recognizerProblem,omitempty" doc:"Why the recognizer produces no lines: failing, waiting or unavailable." example:"failing"`
	FailingTranslations []string `json:"failingTranslations,omitempty" doc:"The languages whose translation is failing." example:"[\"es\"]"`
}

func (s *State) viewCaptions(v *View) {
	if c := s.Captions; c.InUse() {
		v.Captions = &ViewCaptions{Languages: append([]string{}, c.Languages...), Recognizer: c.Recognizer, URL: c.KeyHash != ""}
		problems := s.CurrentCaptionProblems()
		v.Captions.Translations = slices.Clone(s.TranslationTargets())
		v.Captions.RecognizerProblem, v.Captions.FailingTranslations = problems.Recognizer, problems.Translations
		if c.Devices {
			v.Captions.Devices = s.CaptionLanguage()
		}
	}
}
