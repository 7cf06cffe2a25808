package questions

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"rotunda/control/api"
	"rotunda/control/audit"
	"rotunda/control/room"
	"rotunda/node/feature/questions/board"
)

const hostsOnly = "Requires the host or co-host role."

func (a *routes) registerModeration() {
	operation := func(id, method, path, summary, about string) api.Operation {
		return api.Operation{
			ID: id, Method: method, Path: path, Tag: tag, Summary: summary, About: about,
			NeedsToken: true, Storage: api.Reserved, Consistency: api.Preferred, Errors: api.WriteErrors,
			Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
		}
	}
	api.Register(a, operation("approveQuestion", http.MethodPost, questionPath+"/approve", "Approve a question",
		"Listeners can then see it and vote for it. "+hostsOnly), a.approve)
	api.Register(a, operation("showQuestion", http.MethodPost, questionPath+"/show", "Show a question to everyone",
		"Approves the question, and makes it the room's current question. The previous one is marked as answered. "+hostsOnly), a.show)
	invite := operation("inviteQuestionAuthor", http.MethodPost, questionPath+"/invite", "Invite a question's author to speak",
		"Other listeners learn who the author is only if the author accepts. "+hostsOnly)
	invite.Audit = api.AuditModeration.As("invite")
	api.Register(a, invite, a.invite)
	api.Register(a, operation("answerQuestion", http.MethodPost, questionPath+"/answer", "Mark a question as answered",
		"Adds a chapter to the replay. It starts when the question was shown, or now if it is not the current question. "+hostsOnly), a.answer)
	api.Register(a, operation("hideQuestion", http.MethodDelete, "/v1/rooms/{room}/current-question", "Stop showing the current question",
		"The question stays in the list. "+hostsOnly), func(ctx context.Context, in *api.RoomCall) (*api.RoomResponse, error) {
		c, err := a.moderator(ctx, in.Room, false)
		if err != nil {
			return nil, err
		}
		return a.execute(ctx, c, room.HideQuestion{})
	})
	remove := operation("removeQuestion", http.MethodDelete, questionPath, "Remove a question",
		"Deletes its text and its chapter, also after the room has ended. Users can remove their own questions. The host, co-hosts and the "+
			"operator can remove any. A ban removes all of a user's questions.")
	remove.Status, remove.Storage = http.StatusNoContent, api.Unbudgeted
	api.Register(a, remove, a.remove)
}

// publish approves a question if it is pending, and returns it as it is stored. If live is set, the room must be live,
// and the caller writes the question to its log.
func (a *routes) publish(ctx context.Context, in *QuestionCall, live bool) (c caller, r *replica, q board.Question, err error) {
	switch c, err = a.moderator(ctx, in.Room, false); {
	case err != nil:
	case c.state.Phase == room.Ended:
		err = room.ErrEnded
	case live && c.state.Phase != room.Live:
		err = room.ErrNotLive
	default:
		r, err = a.sv.load(ctx, c.state.ID)
	}
	if err != nil {
		return c, nil, q, err
	}
	q, err = r.edit(ctx, &edit{id: in.Question, change: func(q board.Question, _ []board.Question) (board.Question, error) {
		switch q.Logged = q.Logged || live; {
		case !q.Exists() || a.sv.withdrawn(c.state, q):
			return q, board.ErrUnknown
		case q.Status == board.Pending:
			return q.WithStatus(board.Approved, a.cfg.Now().UTC()), nil
		}
		return q, nil
	}})
	return c, r, q, err
}

func (a *routes) approve(ctx context.Context, in *QuestionCall) (*api.BodyOf[questionBody], error) {
	c, r, q, err := a.publish(ctx, in, false)
	if err != nil {
		return nil, err
	}
	return r.respond(c, q), nil
}

func (a *routes) show(ctx context.Context, in *QuestionCall) (*api.RoomResponse, error) {
	c, r, q, err := a.publish(ctx, in, true)
	if err != nil {
		return nil, err
	}
	out, err := a.execute(ctx, c, room.ShowQuestion{Question: q.ForEveryone()})
	if err != nil {
		return nil, err
	}
	if v := out.Body.Questions; v != nil && v.LastAnswered != "" { // the command may have answered the previous question
		_, err = r.edit(ctx, statusEdit(v.LastAnswered, board.Answered, a.cfg.Now().UTC()))
	}
	return out, err
}

func (a *routes) invite(ctx context.Context, in *QuestionCall) (*api.RoomResponse, error) {
	c, err := a.moderator(ctx, in.Room, false)
	if err != nil {
		return nil, err
	}
	_, q, err := a.visible(ctx, c, in.Question)
	if err != nil {
		return nil, err
	}
	if q.Anonymous && c.state.HasRequested(q.User) { // an invitation would put the author on stage without asking
		return nil, fmt.Errorf("the author has hidden their name and has also asked to speak; approve that request instead: %w", room.ErrConflict)
	}
	return a.execute(ctx, c, room.Invite{User: q.User})
}

func (a *routes) answer(ctx context.Context, in *QuestionCall) (*api.RoomResponse, error) {
	c, r, q, err := a.publish(ctx, in, true)
	if err != nil {
		return nil, err
	}
	out, err := a.execute(ctx, c, room.AnswerQuestion{Question: q.ForEveryone()})
	if err == nil {
		_, err = r.edit(ctx, statusEdit(q.ID, board.Answered, a.cfg.Now().UTC()))
	}
	return out, err
}

func (a *routes) remove(ctx context.Context, in *QuestionCall) (*struct{}, error) {
	c, err := a.listener(ctx, in.ListenerCall)
	if err != nil {
		return nil, err
	}
	r, err := a.sv.load(ctx, c.state.ID)
	if err != nil {
		return nil, err
	}
	q, err := r.edit(ctx, &edit{id: in.Question, change: func(q board.Question, _ []board.Question) (board.Question, error) {
		switch {
		case q.ID != "" && (c.seesAll() || c.wrote(q)):
			return q.WithStatus(board.Removed, a.cfg.Now()), nil
		case q.Public():
			return q, fmt.Errorf("only its author, the host or a co-host can remove a question: %w", room.ErrForbidden)
		}
		return q, board.ErrUnknown
	}})
	if err != nil {
		return nil, err
	}
	if c.claims.Administers(c.state.ID) && !c.wrote(q) {
		a.Audit(ctx, audit.Entry{Action: "removeQuestion", Room: c.state.ID, User: q.User, Target: string(q.ID)})
	}
	if slices.Contains(c.state.Questions.IDs(), q.ID) { // if it is being shown just now, the next sweep removes it
		return nil, a.sv.do(ctx, c.state.ID, room.RemoveQuestion{ID: q.ID})
	}
	return nil, nil
}
