package room

import (
	"fmt"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/sanitize"
)

// The log holds only the written questions that a host has shown or answered, and not their authors' IDs. The feature
// "questions" stores the others, and all votes.

// QuestionPolicy says whether a room accepts written questions, and how they are approved.
type QuestionPolicy string

// The values of Policy.Questions. The empty value depends on the room's mode; see State.QuestionPolicy.
const (
	QuestionsOff       QuestionPolicy = "off"
	QuestionsManual    QuestionPolicy = "manual"
	QuestionsAutomatic QuestionPolicy = "automatic"
)

// QuestionMax is the maximum length of a written question, in characters.
const QuestionMax = 280

// questionIDMax is the maximum length of a QuestionID, in bytes.
const questionIDMax = 32

// QuestionID identifies a written question within its room.
type QuestionID string

// Question is a written question that a host has shown or answered.
type Question struct {
	ID   QuestionID `json:"id" doc:"The question's ID." example:"7m2x4abk3v9q5h1d"`
	Text string     `json:"text" doc:"The question." example:"Why are there two tides a day?"`
	Name string     `json:"name,omitempty" doc:"The author's display name. Omitted if the author chose to hide it." example:"Bob"`
	At   time.Time  `json:"at" doc:"When the question was shown." example:"2026-11-23T12:14:00Z"`
}

// WrittenQuestions is the part of a room's state that concerns written questions. Its values are never changed in place.
type WrittenQuestions struct {
	Current      Question   `json:"current,omitzero"`
	Answered     []Question `json:"answered,omitempty"` // the first ChaptersMax, with their texts cut to ChapterTitleMax
	LastAnswered QuestionID `json:"lastAnswered,omitempty"`
	Temporary    bool       `json:"temporary,omitempty"` // a stand-in showed the last question, so it gets no chapter
}

// IDs returns the questions whose text is in the room's state.
func (w WrittenQuestions) IDs() (ids []QuestionID) {
	if w.Current.ID != "" {
		ids = append(ids, w.Current.ID)
	}
	for _, q := range w.Answered {
		ids = append(ids, q.ID)
	}
	return ids
}

func (w WrittenQuestions) answered(id QuestionID) bool {
	return slices.ContainsFunc(w.Answered, func(q Question) bool { return q.ID == id })
}

// QuestionPolicy returns the policy in effect. By default, only a Q&A room accepts written questions.
func (s *State) QuestionPolicy() QuestionPolicy {
	switch {
	case s.Details.Policy.Questions != "":
		return s.Details.Policy.Questions
	case s.Details.Mode == Questions:
		return QuestionsManual
	}
	return QuestionsOff
}

// OffersQuestions reports whether a listener's first question switches written questions on, so that a user who cannot speak can reach
// the host. That applies while everyone may ask to speak, unless the host has chosen a policy for questions.
func (s *State) OffersQuestions() bool {
	p := s.Details.Policy
	return p.Questions == "" && s.QuestionPolicy() == QuestionsOff && p.Requests == Everyone && s.Phase == Live && s.RaidSince.IsZero()
}

// OpenQuestions sets the policy to QuestionsManual, if State.OffersQuestions allows that.
type OpenQuestions struct{}

func (OpenQuestions) Name() string                         { return "question_open" }
func (OpenQuestions) subject(*State, Actor) rotunda.UserID { return "" }

func (OpenQuestions) decide(d *draft) error {
	if !d.OffersQuestions() {
		return nil
	}
	return Edit{Policy: PolicyEdit{"questions": QuestionsManual}}.decide(d)
}

// ShowQuestion makes a question the current one, and marks the previous one as answered, so that it has its chapter. Question.At is ignored.
type ShowQuestion struct{ Question Question }

// HideQuestion leaves the room without a current question.
type HideQuestion struct{}

// AnswerQuestion marks a question as answered, which adds a chapter. The chapter starts when the question was shown, or now
// if it is not the current one.
type AnswerQuestion struct{ Question Question }

// RemoveQuestion deletes a question's text from the state, and with it the question's chapter.
type RemoveQuestion struct {
	ID     QuestionID
	Always bool // append the event even if the state does not have the question
}

func (ShowQuestion) Name() string   { return "question_show" }
func (HideQuestion) Name() string   { return "question_hide" }
func (AnswerQuestion) Name() string { return "question_answer" }
func (RemoveQuestion) Name() string { return "question_remove" }

func (ShowQuestion) subject(*State, Actor) rotunda.UserID   { return "" }
func (HideQuestion) subject(*State, Actor) rotunda.UserID   { return "" }
func (AnswerQuestion) subject(*State, Actor) rotunda.UserID { return "" }
func (RemoveQuestion) subject(*State, Actor) rotunda.UserID { return "" }

// requiredLine is like text, for a single line that must not be blank.
func requiredLine(field, s string, lenMax int) (string, error) {
	s, err := text(field, s, lenMax, false)
	if err == nil && s == "" {
		err = blank(field, lenMax)
	}
	return s, err
}

// QuestionText returns the sanitized text of a question. The error wraps ErrInvalid.
func QuestionText(s string) (string, error) { return requiredLine("text", s, QuestionMax) }

// liveQuestion returns q as it is stored, if the room is live.
func (d *draft) liveQuestion(q Question) (Question, error) {
	text, err := QuestionText(q.Text)
	switch {
	case err != nil:
		return q, err
	case q.ID == "" || len(q.ID) > questionIDMax:
		return q, fmt.Errorf("id: %w: 1 to %d bytes", ErrInvalid, questionIDMax)
	case d.Phase != Live:
		return q, ErrNotLive
	}
	return Question{ID: q.ID, Text: text, Name: sanitize.Name(q.Name), At: d.now}, nil
}

func (c ShowQuestion) decide(d *draft) error {
	q, err := d.liveQuestion(c.Question)
	if err == nil && q.ID != d.Questions.Current.ID {
		d.answerCurrent()
		d.emit(EventQuestionShown{Question: q})
	}
	return err
}

func (HideQuestion) decide(d *draft) error {
	if d.Questions.Current.ID != "" {
		d.emit(EventQuestionHidden{})
	}
	return nil
}

func (c AnswerQuestion) decide(d *draft) error {
	q, err := d.liveQuestion(c.Question)
	switch w := d.Questions; {
	case err != nil:
		return err
	case q.ID == w.Current.ID:
		d.answerCurrent()
	case q.ID != w.LastAnswered && !w.answered(q.ID):
		d.answer(q)
	}
	return nil
}

// answerCurrent marks the current question as answered, if there is one.
func (d *draft) answerCurrent() {
	if q := d.Questions.Current; q.ID != "" {
		d.answer(q)
	}
}

// answer emits the event that adds a question's chapter. If a stand-in chose the question, the event has no text, and so adds none.
func (d *draft) answer(q Question) {
	temporary := !d.actor.System && d.Temporary(d.actor.User)
	if q.ID == d.Questions.Current.ID {
		temporary = d.Questions.Temporary
	}
	if title := []rune(q.Text); temporary {
		q.Text = ""
	} else if len(title) > ChapterTitleMax {
		q.Text = sanitize.Clean(string(title[:ChapterTitleMax-1]), false) + "…"
	}
	q.Name = ""
	d.emit(EventQuestionAnswered{Question: q})
}

func (c RemoveQuestion) decide(d *draft) error {
	if c.Always || slices.Contains(d.Questions.IDs(), c.ID) {
		d.emit(EventQuestionRemoved{Question: Question{ID: c.ID}})
	}
	return nil
}

func init() {
	declare[EventQuestionShown]("question_shown", public)
	declare[EventQuestionHidden]("question_hidden", public)
	declare[EventQuestionAnswered]("question_answered", public)
	declare[EventQuestionRemoved]("question_removed", public)
}

// ofQuestion is the question that an event concerns.
type ofQuestion struct {
	Question Question `json:"question"`
}

// EventQuestionShown makes a question the current one.
type EventQuestionShown struct{ ofQuestion }

func (e EventQuestionShown) apply(s *State, h Header) {
	s.Questions.Current, s.Questions.Temporary = e.Question, s.Temporary(h.By)
}

// EventQuestionHidden leaves the room without a current question.
type EventQuestionHidden struct{}

func (EventQuestionHidden) apply(s *State, _ Header) { s.Questions.Current = Question{} }

// EventQuestionAnswered marks a question as answered. The question's text and time are the title and the start of its chapter.
type EventQuestionAnswered struct{ ofQuestion }

func (e EventQuestionAnswered) apply(s *State, _ Header) {
	q, w := e.Question, &s.Questions
	w.hide(q.ID)
	w.LastAnswered = q.ID
	if q.Text != "" && len(w.Answered) < ChaptersMax && !w.answered(q.ID) {
		w.Answered = append(slices.Clip(w.Answered), q)
	}
}

// EventQuestionRemoved deletes a question, of which it has only the ID.
type EventQuestionRemoved struct{ ofQuestion }

func (e EventQuestionRemoved) apply(s *State, _ Header) {
	s.Questions.hide(e.Question.ID)
	s.removeChapterOf(e.Question.ID)
}

// hide hides a question if it is the current one.
func (w *WrittenQuestions) hide(id QuestionID) {
	if w.Current.ID == id {
		w.Current = Question{}
	}
}

// removeChapterOf deletes an answered question. The recording's owner may have saved its chapter among their own.
func (s *State) removeChapterOf(id QuestionID) {
	i := slices.IndexFunc(s.Questions.Answered, func(q Question) bool { return q.ID == id })
	if i < 0 {
		return
	}
	title := s.Questions.Answered[i].Text
	s.Questions.Answered = slices.Concat(s.Questions.Answered[:i], s.Questions.Answered[i+1:])
	var kept []Chapter
	for _, c := range s.Recording.Edit.Chapters {
		if c.Title != title {
			kept = append(kept, c)
		}
	}
	s.Recording.Edit.Chapters = kept
}

// ViewQuestions describes a room's written questions.
type ViewQuestions struct {
	Policy       QuestionPolicy `json:"policy" enum:"off,manual,automatic" doc:"Whether listeners can write questions, and how they are approved." example:"manual"`
	Current      *Question      `json:"current,omitempty" doc:"The question that the host shows to everyone."`
	LastAnswered QuestionID     `json:"lastAnswered,omitempty" doc:"The ID of the question that was last marked as answered." example:"7m2x4abk3v9q5h1d"`
}

func (s *State) viewQuestions(v *View) {
	w := s.Questions
	if s.Details.Policy.Questions == "" && s.QuestionPolicy() == QuestionsOff && w.Current.ID == "" && w.LastAnswered == "" {
		return
	}
	v.Questions = &ViewQuestions{Policy: s.QuestionPolicy(), LastAnswered: w.LastAnswered}
	if w.Current.ID != "" && s.Phase == Live {
		v.Questions.Current = &w.Current
	}
}
