// Package caption defines the lines of a room's live captions: their validation, their order and their recent history.
// It is pure.
package caption

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/sanitize"
)

// Limits of captions. They are inclusive.
const (
	TextMax      = 500 // characters in a line
	IDMax        = 64  // characters in a line's ID
	BatchMax     = 16  // lines in a post
	LanguagesMax = 16  // languages in a room
	Rate         = 50  // lines per second in a room
	Burst        = 100 // lines at once in a room

	// SpanMax is the maximum of a line's duration, and of its delay.
	SpanMax = 2 * time.Minute
)

var (
	// ErrInvalid is wrapped by the errors for malformed lines and language tags.
	ErrInvalid = errors.New("invalid caption")
	// ErrRate is returned when a room receives lines faster than Rate and Burst allow.
	ErrRate = fmt.Errorf("too many captions: a room accepts %d lines per second and %d at once", Rate, Burst)
	// ErrUnavailable is wrapped by the errors for posts that the room's home did not confirm. They can be retried.
	ErrUnavailable = errors.New("captions are temporarily unavailable")
)

// Post is a line as a captioner submits it. Only Text is required.
type Post struct {
	ID         string         `json:"id,omitempty" doc:"Identifies the line within its language. A later line with the same ID replaces it. Required for a partial line. Up to 64 letters, digits and the characters -_.:/@" example:"u17"`
	Language   string         `json:"lang,omitempty" doc:"A BCP 47 tag. The default is the room's language." example:"en"`
	Speaker    rotunda.UserID `json:"speaker,omitempty" doc:"The speaker's user ID. The default is the user who has just been speaking." example:"g_7h2k9m4p"`
	Text       string         `json:"text" doc:"Plain text of up to 500 characters. An empty text removes the line with this ID." example:"Good evening."`
	Partial    bool           `json:"partial,omitempty" doc:"Whether the line is still in progress." example:"false"`
	Machine    bool           `json:"machine,omitempty" doc:"Whether speech recognition or machine translation produced the line." example:"true"`
	DelayMs    int            `json:"delayMs,omitempty" doc:"How long ago the speech ended, in milliseconds." example:"400"`
	DurationMs int            `json:"durationMs,omitempty" doc:"How long the speech lasted, in milliseconds. The default is an estimate." example:"1800"`
}

// Line is a caption as readers receive it. A line replaces an earlier one with the same ID and language. A line
// without text removes it. Both also remove the earlier line's machine translations.
type Line struct {
	Seq      uint64         `json:"seq" doc:"Increases with each line of the room, but not by one. It is less than 2^53." example:"1795435260000000"`
	ID       string         `json:"id" doc:"A line replaces an earlier one with the same ID and language." example:"u17"`
	Language string         `json:"lang" doc:"A BCP 47 tag." example:"en"`
	Speaker  rotunda.UserID `json:"speaker,omitempty" doc:"The speaker's user ID. Omitted if unknown." example:"g_7h2k9m4p"`
	Name     string         `json:"name,omitempty" doc:"The speaker's name." example:"Ada"`
	Text     string         `json:"text" doc:"Plain text. If it is empty, the line was removed." example:"Good evening."`
	Final    bool           `json:"final" doc:"False while the line is in progress." example:"true"`
	Machine  bool           `json:"machine" doc:"Whether a machine produced the line." example:"true"`
	Start    time.Time      `json:"start" doc:"When the speech began, on the room's timeline." example:"2026-11-23T12:01:00Z"`
	End      time.Time      `json:"end" doc:"When the speech ended, on the room's timeline." example:"2026-11-23T12:01:01.8Z"`

	Original *Original `json:"original,omitempty" doc:"Set if the line is the mesh's machine translation of the line with the same ID."`
	Fallback []string  `json:"fallback,omitempty" doc:"The other languages whose readers receive this line until a translation replaces it." example:"[\"es\"]"`
}

// Clean validates p and returns it with its text sanitized and its language in conventional form. Errors wrap
// [ErrInvalid].
func (p Post) Clean() (Post, error) {
	var err error
	if p.Text, err = sanitize.Line(p.Text, TextMax); err != nil {
		return p, fmt.Errorf("%w: text: %w", ErrInvalid, err)
	}
	if p.Language != "" {
		if p.Language, err = ParseLanguage(p.Language); err != nil {
			return p, err
		}
	}
	const spanMax = int(SpanMax / time.Millisecond)
	switch {
	case len(p.ID) > IDMax || strings.ContainsFunc(p.ID, func(c rune) bool { return !isIDChar(c) }):
		return p, fmt.Errorf("%w: id: at most %d letters, digits and the characters -_.:/@", ErrInvalid, IDMax)
	case p.ID == "" && p.Partial:
		return p, fmt.Errorf("%w: a partial line needs an id, so that the final line can replace it", ErrInvalid)
	case p.ID == "" && p.Text == "":
		return p, fmt.Errorf("%w: text is empty", ErrInvalid)
	case p.Speaker != "" && p.Speaker.Valid() != nil:
		return p, fmt.Errorf("%w: speaker must be a user ID", ErrInvalid)
	case p.DelayMs < 0 || p.DelayMs > spanMax || p.DurationMs < 0 || p.DurationMs > spanMax:
		return p, fmt.Errorf("%w: delayMs and durationMs must be between 0 and %d", ErrInvalid, spanMax)
	}
	return p, nil
}

func isIDChar(c rune) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || strings.ContainsRune("-_.:/@", c)
}
