package room

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/sanitize"
)

// Hitless is by how many ways a room's program, and what is mixed into it, travels between nodes.
type Hitless string

// The kinds of Hitless. Where a room says nothing, each node goes by its own configuration (cascade.hitless).
const (
	HitlessUnsaid  Hitless = ""
	HitlessProgram Hitless = "program" // by two: whichever other node dies, nothing is missing
	HitlessOff     Hitless = "off"     // by one: half the traffic, and what was missed comes late
)

func (h Hitless) valid() bool { return h == HitlessUnsaid || h == HitlessProgram || h == HitlessOff }

// Details is what a room says of itself, and its policy.
type Details struct {
	Title       string    `json:"title"`
	Description string    `json:"description,omitempty"`
	Rules       string    `json:"rules,omitempty"`
	Mode        Mode      `json:"mode"`
	Tags        []string  `json:"tags,omitempty"` // never changed in place
	Language    string    `json:"language,omitempty"`
	StartsAt    time.Time `json:"startsAt,omitzero" series:"-"` // zero: not scheduled
	Policy      Policy    `json:"policy"`

	Askers []rotunda.UserID `json:"askers,omitempty"` // who may ask where Policy.Requests is Listed; never changed in place
}

// Longest texts, in characters (Unicode code points) once they are clean.
const (
	TitleMax       = 120
	DescriptionMax = 2_000
	RulesMax       = 4_000
	TagMax         = 32
	TagsMax        = 8
	LanguageMax    = 35 // RFC 5646 §4.4.1
	NoteMax        = 280
	NameMax        = sanitize.NameMax
	AskersMax      = 200 // people
	ExternalMax    = 128
)

// FieldError is an ErrInvalid about the text that a user has written in one field.
type FieldError struct {
	Field string // its JSON name
	Err   error
}

func (e FieldError) Error() string   { return fmt.Sprintf("%s: %v: %v", e.Field, ErrInvalid, e.Err) }
func (e FieldError) Unwrap() []error { return []error{ErrInvalid, e.Err} }

// text cleans what somebody wrote in a field and checks its length. Line breaks are for texts of several lines only.
func text(field, s string, lenMax int, lines bool) (string, error) {
	clean := sanitize.Line
	if lines {
		clean = sanitize.Lines
	}
	s, err := clean(s, lenMax)
	if err != nil {
		return "", FieldError{field, err}
	}
	return s, nil
}

// blank is the refusal of a field in which nothing is seen.
func blank(field string, lenMax int) error {
	return FieldError{field, fmt.Errorf("%w: 1 to %d characters", sanitize.ErrBlank, lenMax)}
}

// checked returns d with its texts normalised, or the first thing that is wrong with it.
func (d Details) checked() (Details, error) {
	var err error
	if d.Title, err = text("title", d.Title, TitleMax, false); err != nil {
		return d, err
	}
	if d.Title == "" {
		return d, blank("title", TitleMax)
	}
	if d.Description, err = text("description", d.Description, DescriptionMax, true); err != nil {
		return d, err
	}
	if d.Rules, err = text("rules", d.Rules, RulesMax, true); err != nil {
		return d, err
	}
	if d.Tags, err = tags(d.Tags); err != nil {
		return d, err
	}
	if err := language(d.Language); err != nil {
		return d, err
	}
	if !d.Mode.known() {
		return d, fmt.Errorf("mode: %w: must be discussion, qa, lecture or rotation", ErrInvalid)
	}
	if d.Askers, err = askers(d.Askers); err != nil {
		return d, err
	}
	return d, d.Policy.check()
}

// Tag is a tag as rooms have it, in lower case.
func Tag(s string) (string, error) { return text("tags", strings.ToLower(s), TagMax, false) }

// tags normalises a list of tags, without doubles, in the order given.
func tags(in []string) ([]string, error) {
	if len(in) > TagsMax {
		return nil, fmt.Errorf("tags: %w: at most %d", ErrInvalid, TagsMax)
	}
	var out []string
	for _, t := range in {
		t, err := Tag(t)
		if err != nil {
			return nil, err
		}
		if t == "" {
			return nil, blank("tags", TagMax)
		}
		if !slices.Contains(out, t) {
			out = append(out, t)
		}
	}
	return out, nil
}

// askers checks a list of people: well-formed ids, sorted, without doubles.
func askers(in []rotunda.UserID) ([]rotunda.UserID, error) {
	if len(in) > AskersMax {
		return nil, fmt.Errorf("askers: %w: at most %d", ErrInvalid, AskersMax)
	}
	for _, u := range in {
		if err := u.Valid(); err != nil {
			return nil, fmt.Errorf("askers: %w: %v", ErrInvalid, err)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(in))), nil
}

// language checks the shape of a language tag (RFC 5646 §2.1), not whether it is registered; empty: not said.
func language(s string) error {
	if len(s) > LanguageMax {
		return fmt.Errorf("language: %w: at most %d characters", ErrInvalid, LanguageMax)
	}
	for part := range strings.SplitSeq(s, "-") {
		if s == "" {
			return nil
		}
		ok := len(part) >= 1 && len(part) <= 8
		for _, c := range []byte(part) {
			ok = ok && (c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9')
		}
		if !ok {
			return fmt.Errorf("language: %w: must be a language tag such as en or pt-BR", ErrInvalid)
		}
	}
	return nil
}
