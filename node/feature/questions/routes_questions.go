package questions

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/report"
	"rotunda/control/room"
	"rotunda/control/sanitize"
	"rotunda/internal/etag"
	"rotunda/node/feature/questions/board"
)

type (
	questionBody struct {
		ID        room.QuestionID `json:"id" example:"7m2x4abk3v9q5h1d" doc:"The question's ID."`
		Text      string          `json:"text" example:"Why are there two tides a day?" doc:"The question, as plain text."`
		Status    board.Status    `json:"status" enum:"pending,approved,answered" example:"approved" doc:"Only hosts and its author see a pending question."`
		At        time.Time       `json:"at" example:"2026-11-23T12:12:00Z" doc:"When the question was asked."`
		Votes     int             `json:"votes" example:"12" doc:"The number of users who vote for it."`
		Voted     bool            `json:"voted,omitempty" example:"true" doc:"Whether the caller votes for it."`
		Own       bool            `json:"own,omitempty" example:"true" doc:"Whether the caller asked it."`
		Anonymous bool            `json:"anonymous,omitempty" example:"true" doc:"Whether the author's name is hidden from listeners."`
		Name      string          `json:"name,omitempty" example:"Bob" doc:"The author's display name at the time. Only hosts and the author see a hidden one."`
		User      rotunda.UserID  `json:"user,omitempty" example:"g_7h2k9m4p" doc:"The author's ID. Only hosts see this."`
		NewGuest  bool            `json:"newGuest,omitempty" example:"true" doc:"Whether the author was a new guest. Only hosts see this."`
	}
	listCall struct {
		ListenerCall
		Status      board.Status `query:"status" enum:"approved,answered,pending" default:"approved" example:"approved" doc:"The questions to list. Only hosts can list the pending ones."`
		Order       board.Order  `query:"order" enum:"ranked,top,newest,oldest" default:"ranked" example:"top" doc:"top puts the most votes first. ranked also gives every third place to a recently approved question."`
		Search      string       `query:"search" maxLength:"256" example:"tide" doc:"Part of the text or of the author's name. Only hosts can search."`
		Limit       int          `query:"limit" minimum:"1" maximum:"100" default:"20" example:"20" doc:"The maximum number of questions."`
		Cursor      string       `query:"cursor" pattern:"^[0-9]{0,6}$" doc:"The nextCursor of the previous page. A question that moves meanwhile can be on both pages or on neither."`
		IfNoneMatch string       `header:"If-None-Match" example:"\"q5d41402abc4b2a76\"" doc:"The ETag of an earlier response. The response is 304 if it would be the same."`
	}
	questionCounts struct {
		Pending  int `json:"pending,omitempty" example:"40" doc:"The number of pending questions. Only hosts see this."`
		Approved int `json:"approved" example:"12" doc:"The number of approved questions that are not answered."`
		Answered int `json:"answered" example:"3" doc:"The number of answered questions."`
	}
	questionList struct {
		Questions  []questionBody `json:"questions" nullable:"false" doc:"One page of the list."`
		Own        []questionBody `json:"own" nullable:"false" doc:"The caller's own latest questions, of any status, newest first."`
		Counts     questionCounts `json:"counts" doc:"The length of each list."`
		NextCursor string         `json:"nextCursor,omitempty" example:"20" doc:"The cursor for the next page. Omitted on the last page."`
	}
	listResponse struct {
		Status int
		ETag   string `header:"ETag" example:"\"q5d41402abc4b2a76\"" doc:"Identifies the response's content."`
		Body   questionList
	}
	newQuestion struct {
		Text      string `json:"text" minLength:"1" maxLength:"1120" example:"Why are there two tides a day?" doc:"1 to 280 characters. Line breaks become spaces."`
		Anonymous bool   `json:"anonymous,omitempty" example:"false" doc:"Hides the author's name from listeners. Hosts still see it."`
	}
	askCall struct {
		ListenerCall
		Body newQuestion
	}
	questionReport struct {
		Reason string `json:"reason" minLength:"1" maxLength:"1120" example:"Harassment" doc:"A single line of 1 to 280 characters."`
		Note   string `json:"note,omitempty" maxLength:"6000" example:"It names my address." doc:"At most 1,500 characters. Line breaks are allowed."`
	}
	reportCall struct {
		QuestionCall
		Body questionReport
	}
)

// reportNoteMax leaves room in a report's note for the question.
const reportNoteMax = 1500

func (a *routes) registerQuestions() {
	api.Register(a, api.Operation{
		ID: "listQuestions", Method: http.MethodGet, Path: questionsPath, Tag: tag, Summary: "List written questions",
		About:        "Changes that were made at another node appear within about a second. Request the list again every few seconds, with If-None-Match.",
		AcceptsToken: true, Errors: []int{http.StatusNotModified, http.StatusServiceUnavailable},
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditRead,
	}, a.list)
	api.Register(a, api.Operation{
		ID: "askQuestion", Crowd: true, Method: http.MethodPost, Path: questionsPath, Tag: tag, Summary: "Ask a question in writing",
		About: "A user can ask one question every 15 seconds, and 20 in a room. Repeating a text returns the same question, so a retry is " +
			"safe at any node. A scheduled room accepts questions too.",
		NeedsToken: true, Status: http.StatusCreated, Errors: api.WriteErrors,
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.NotAudited,
	}, a.ask)
	for _, v := range []struct{ id, method, summary string }{
		{"voteForQuestion", http.MethodPut, "Vote for a question"}, {"withdrawQuestionVote", http.MethodDelete, "Withdraw a vote for a question"},
	} {
		api.Register(a, api.Operation{
			ID: v.id, Crowd: true, SkipsProfile: true, Method: v.method, Path: questionPath + "/vote", Tag: tag, Summary: v.summary,
			About:      "A user has one vote for each approved question. The request can be repeated at any node.",
			NeedsToken: true, Storage: api.Budgeted, Errors: api.WriteErrors,
			Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.NotAudited,
		}, func(ctx context.Context, in *QuestionCall) (*api.BodyOf[questionBody], error) {
			return a.upvote(ctx, in, v.method == http.MethodPut)
		})
	}
	api.Register(a, a.ReportOperation(api.Operation{
		ID: "reportQuestion", Path: questionPath + "/reports", Tag: tag, Summary: "Report a question",
		About: "Reports the question's author to the mesh operator. The report quotes the question, unless the room is restricted to regions.",
		Edge:  api.Proxy, Tokens: api.RoomTokens, Audit: api.NotAudited,
	}), a.report)
}

// view returns q as the caller may see it.
func (c caller) view(b *board.Board, q board.Question) questionBody {
	v := questionBody{
		ID: q.ID, Text: q.Text, Status: q.Status, At: q.At, Votes: b.Get(q.ID).Votes, Own: c.wrote(q), Anonymous: q.Anonymous,
		Voted: c.claims.User != "" && b.Upvoted(c.voter(), q.ID),
	}
	if !q.Anonymous || v.Own || c.seesAll() {
		v.Name = q.Name
	}
	if c.seesAll() {
		v.User, v.NewGuest = q.User, q.NewGuest
	}
	return v
}

func (r *replica) respond(c caller, q board.Question) *api.BodyOf[questionBody] {
	out := new(api.BodyOf[questionBody])
	r.with(func(b *board.Board) { out.Body = c.view(b, q) })
	return out
}

func (a *routes) list(ctx context.Context, in *listCall) (*listResponse, error) {
	c, err := a.listener(ctx, in.ListenerCall)
	if err != nil {
		return nil, err
	}
	if (in.Status == board.Pending || in.Search != "") && !c.seesAll() {
		return nil, errNotHost
	}
	r, err := a.sv.load(ctx, c.state.ID)
	if err == nil && !c.host {
		err = a.AwaitTurn(ctx)
	}
	if err != nil {
		return nil, err
	}
	out := &listResponse{Status: http.StatusOK}
	r.with(func(b *board.Board) { out.Body = a.sv.page(b, c, in) })
	body, err := json.Marshal(out.Body)
	sum := sha256.Sum256(body)
	if out.ETag = fmt.Sprintf(`"q%x"`, sum[:8]); etag.Matches(in.IfNoneMatch, out.ETag) {
		out.Status = http.StatusNotModified
	}
	return out, err
}

// PublicQuestions implements feature.Questions.
func (sv *service) PublicQuestions(ctx context.Context, s *room.State) (json.RawMessage, error) {
	r, err := sv.load(ctx, s.ID)
	if err != nil {
		return nil, err
	}
	var list questionList
	r.with(func(b *board.Board) {
		list = sv.page(b, caller{state: s}, &listCall{Status: board.Approved, Order: board.Ranked, Limit: 20})
	})
	return json.Marshal(list)
}

func (sv *service) page(b *board.Board, c caller, in *listCall) questionList {
	out := questionList{
		Questions: []questionBody{}, Own: []questionBody{}, Counts: questionCounts{Approved: b.Count(board.Approved), Answered: b.Count(board.Answered)},
	}
	if c.seesAll() {
		out.Counts.Pending = b.Count(board.Pending)
	}
	for _, q := range b.By(c.claims.User) {
		if len(out.Own) < board.UserQuestionsMax && !sv.withdrawn(c.state, q) {
			out.Own = append(out.Own, c.view(b, q))
		}
	}
	if c.lockedOut {
		out.Counts = questionCounts{}
		return out
	}
	skip, _ := strconv.Atoi(in.Cursor) // it is a number or empty
	position := 0
	for q := range b.List(sv.host.Mesh.Now(), board.Query{Status: in.Status, Order: in.Order, Search: in.Search, Reader: c.voter()}) {
		if len(out.Questions) == in.Limit {
			out.NextCursor = strconv.Itoa(position)
			break
		}
		if position++; position > skip && !sv.withdrawn(c.state, q) {
			out.Questions = append(out.Questions, c.view(b, q))
		}
	}
	return out
}

func (a *routes) ask(ctx context.Context, in *askCall) (*api.BodyOf[questionBody], error) {
	c, err := a.participant(ctx, in.ListenerCall)
	if err != nil {
		return nil, err
	}
	text, err := room.QuestionText(in.Body.Text)
	if err == nil && c.state.OffersQuestions() {
		c.state, err = a.cfg.Control.Do(control.WithKey(ctx, ""), c.state.ID, room.Actor{System: true}, room.OpenQuestions{})
	}
	if err != nil {
		return nil, err
	}
	if c.state.QuestionPolicy() == room.QuestionsOff {
		return nil, errOff
	}
	r, err := a.sv.load(ctx, c.state.ID)
	if err != nil {
		return nil, err
	}
	secret, err := r.idSecret(ctx)
	if err != nil {
		return nil, err
	}
	now := a.cfg.Now().UTC().Truncate(time.Millisecond)
	q := board.Question{
		Status: board.Pending, At: now, User: c.claims.User, Name: sanitize.Name(c.claims.Name),
		Anonymous: in.Body.Anonymous, NewGuest: !c.host && c.state.IsNewGuest(now, c.actor), Text: text,
		Temporary: c.state.Temporary(c.claims.User),
	}
	if c.host || c.state.QuestionPolicy() == room.QuestionsAutomatic {
		q.Status, q.Published = board.Approved, now
	}
	for removals := range board.UserQuestionsMax {
		q.ID = questionID(secret, q.User, text, removals)
		switch stored, err := r.insert(ctx, q, c.host); {
		case err != nil:
			return nil, err
		case !stored.Exists():
		case stored.Anonymous != q.Anonymous:
			return nil, fmt.Errorf("you have already asked this question; remove it before you change whether it shows your name: %w", room.ErrConflict)
		default:
			return r.respond(c, stored), nil
		}
	}
	return nil, fmt.Errorf("this question was removed too often: %w", room.ErrConflict)
}

// insert stores q unless there is a question with its ID, and returns the stored one. exempt lifts the limits of one user.
func (r *replica) insert(ctx context.Context, q board.Question, exempt bool) (board.Question, error) {
	return r.edit(ctx, &edit{id: q.ID, change: func(stored board.Question, unsaved []board.Question) (_ board.Question, err error) {
		if stored.ID != "" {
			return stored, nil
		}
		r.with(func(b *board.Board) { err = b.Admit(q, unsaved, exempt) })
		return q, err
	}})
}

func (a *routes) upvote(ctx context.Context, in *QuestionCall, up bool) (*api.BodyOf[questionBody], error) {
	c, err := a.participant(ctx, in.ListenerCall)
	if err != nil {
		return nil, err
	}
	r, q, err := a.visible(ctx, c, in.Question)
	switch {
	case err != nil:
	case c.state.QuestionPolicy() == room.QuestionsOff:
		err = errOff
	case q.Status != board.Approved:
		err = fmt.Errorf("the question is %s: %w", q.Status, room.ErrConflict)
	default:
		err = r.vote(ctx, board.Upvote(c.voter(), q.ID, up))
	}
	if err != nil {
		return nil, err
	}
	return r.respond(c, q), nil
}

func (a *routes) report(ctx context.Context, in *reportCall) (*api.BodyOf[api.Report], error) {
	c, err := a.listener(ctx, in.ListenerCall)
	if err != nil {
		return nil, err
	}
	_, q, err := a.visible(ctx, c, in.Question)
	if err != nil {
		return nil, err
	}
	note, err := sanitize.Lines(in.Body.Note, reportNoteMax)
	if err != nil {
		return nil, fmt.Errorf("note: %w: %w", room.ErrInvalid, err)
	}
	report, quote := report.Report{User: q.User, Anonymous: true, Reason: in.Body.Reason}, "Question "+string(q.ID)
	if !c.state.ID.Fenced() {
		report.Name, quote = q.Name, quote+": "+q.Text
	}
	report.Note = strings.TrimSpace(quote + "\n\n" + note)
	return a.FileReport(ctx, c.state, report)
}
