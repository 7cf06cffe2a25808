package questions

import (
	"context"
	"fmt"
	"net/http"

	"rotunda/control/api"
	"rotunda/control/room"
	"rotunda/node/feature/questions/board"
)

type (
	newPoll struct {
		Text    string   `json:"text" minLength:"1" maxLength:"800" example:"Which coast do you live on?" doc:"The question, 1 to 200 characters."`
		Options []string `json:"options" nullable:"false" minItems:"2" maxItems:"6" example:"[\"East\",\"West\"]" doc:"Two to six different answers, of 1 to 80 characters each."`
		Live    *bool    `json:"live,omitempty" example:"true" doc:"Whether everyone sees the counts while the poll is open. Otherwise they appear when it closes. Defaults to true."`
	}
	// PollCall names a poll.
	PollCall struct {
		ListenerCall
		Poll room.PollID `path:"poll" minimum:"1" example:"1" doc:"The poll's ID."`
	}
	pollChoice struct {
		Option int `json:"option" minimum:"0" maximum:"5" example:"1" doc:"The index of the chosen option, starting at 0."`
	}
	voteCall struct {
		PollCall
		Body pollChoice
	}
	pollList struct {
		Polls []room.Poll `json:"polls" nullable:"false" doc:"The room's polls, oldest first."`
	}
	pollBody struct {
		room.Poll
		Choice *int `json:"choice,omitempty" example:"1" doc:"The index of the option that the caller chose. It is known for the newest poll, until the room ends."`
	}
)

func (a *routes) registerPolls() {
	api.Register(a, api.Operation{
		ID: "listPolls", Method: http.MethodGet, Path: pollsPath, Tag: tag, Summary: "List a room's polls",
		AcceptsToken: true, About: "The current poll is also in the room and its event stream.", Errors: []int{http.StatusServiceUnavailable},
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditRead,
	}, func(ctx context.Context, in *ListenerCall) (*api.BodyOf[pollList], error) {
		c, err := a.listener(ctx, *in)
		if err != nil {
			return nil, err
		}
		return &api.BodyOf[pollList]{Body: pollList{append([]room.Poll{}, c.state.Polls.All...)}}, nil
	})
	api.Register(a, api.Operation{
		ID: "getPoll", Crowd: true, Method: http.MethodGet, Path: pollPath, Tag: tag, Summary: "Get a poll and your vote",
		About: "Hosts also receive the counts of an open poll whose results are hidden.", AcceptsToken: true, Errors: []int{http.StatusServiceUnavailable},
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditRead,
	}, a.getPoll)
	api.Register(a, api.Operation{
		ID: "voteInPoll", Crowd: true, SkipsProfile: true, Method: http.MethodPut, Path: pollPath + "/vote", Tag: tag, Summary: "Vote in a poll",
		About:      "Only a user's first vote counts, and the response names it. The request can be repeated at any node.",
		NeedsToken: true, Errors: api.WriteErrors,
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.NotAudited,
	}, a.vote)
	operation := func(id, method, path, summary, about string) api.Operation {
		return api.Operation{
			ID: id, Method: method, Path: path, Tag: tag, Summary: summary, About: about, NeedsToken: true, Consistency: api.Preferred, Errors: api.WriteErrors,
			Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
		}
	}
	api.Register(a, operation("openPoll", http.MethodPost, pollsPath, "Open a poll",
		"A live room can have one open poll at a time, and 50 polls in all. "+hostsOnly), a.openPoll)
	closing := operation("closePoll", http.MethodPost, pollPath+"/close", "Close a poll",
		"Stores the final counts, and shows them to everyone. The end of the room also closes its poll. "+hostsOnly)
	closing.Storage = api.Reserved
	api.Register(a, closing, a.closePoll)
	api.Register(a, operation("hidePoll", http.MethodDelete, "/v1/rooms/{room}/current-poll", "Stop showing the closed poll",
		"The poll stays in the replay. "+hostsOnly), func(ctx context.Context, in *api.RoomCall) (*api.RoomResponse, error) {
		c, err := a.moderator(ctx, in.Room, false)
		if err != nil {
			return nil, err
		}
		return a.execute(ctx, c, room.HidePoll{})
	})
	api.Register(a, operation("removePoll", http.MethodDelete, pollPath, "Delete a poll",
		"Deletes the poll and its results, also after the room has ended. Requires the host or co-host role, or an operator token."),
		func(ctx context.Context, in *PollCall) (*api.RoomResponse, error) {
			c, err := a.moderator(ctx, in.Room, true)
			if err != nil {
				return nil, err
			}
			return a.execute(ctx, c, room.RemovePoll{ID: in.Poll})
		})
}

// poll returns a poll and the room's replica. The caller may have learned of the poll from a node that is ahead of this one.
func (a *routes) poll(ctx context.Context, c caller, id room.PollID) (room.Poll, *replica, error) {
	s, err := c.state, error(nil)
	if id > s.Polls.Last {
		if s, err = a.cfg.Control.Sync(ctx, s.ID); err != nil {
			return room.Poll{}, nil, err
		}
	}
	p := s.Polls.Get(id)
	if p.ID == 0 {
		return p, nil, errUnknownPoll
	}
	r, err := a.sv.load(ctx, s.ID)
	return p, r, err
}

// pollFor returns p as the caller may see it.
func (r *replica) pollFor(c caller, p room.Poll) *api.BodyOf[pollBody] {
	body := pollBody{Poll: p}
	r.with(func(b *board.Board) {
		if option, ok := b.Choice(c.voter(), p.ID); ok {
			body.Choice = &option
		}
		if counts := b.Counts(p); p.Open() && c.seesAll() && sum(counts) >= p.Votes {
			body.Counts, body.Votes = counts, sum(counts)
		}
	})
	return &api.BodyOf[pollBody]{Body: body}
}

func (a *routes) getPoll(ctx context.Context, in *PollCall) (*api.BodyOf[pollBody], error) {
	c, err := a.listener(ctx, in.ListenerCall)
	if err != nil {
		return nil, err
	}
	p, r, err := a.poll(ctx, c, in.Poll)
	if err != nil {
		return nil, err
	}
	return r.pollFor(c, p), nil
}

func (a *routes) vote(ctx context.Context, in *voteCall) (*api.BodyOf[pollBody], error) {
	c, err := a.participant(ctx, in.ListenerCall)
	if err != nil {
		return nil, err
	}
	p, r, err := a.poll(ctx, c, in.Poll)
	if err != nil {
		return nil, err
	}
	switch known := r.pollFor(c, p); {
	case in.Body.Option >= len(p.Options):
		return nil, fmt.Errorf("option: %w: must be 0 to %d", room.ErrInvalid, len(p.Options)-1)
	case known.Body.Choice != nil:
		return known, nil
	case !p.Open():
		return nil, room.ErrPollClosed
	}
	if err := r.vote(ctx, board.Vote{Voter: c.voter(), Poll: p.ID, Choice: in.Body.Option}); err != nil {
		return nil, err
	}
	return r.pollFor(c, p), nil
}

func (a *routes) openPoll(ctx context.Context, in *api.RoomAnd[newPoll]) (*api.RoomResponse, error) {
	c, err := a.moderator(ctx, in.Room, false)
	if err != nil {
		return nil, err
	}
	out, err := a.execute(ctx, c, room.OpenPoll{Text: in.Body.Text, Options: in.Body.Options, Live: in.Body.Live == nil || *in.Body.Live})
	if previous := c.state.Polls.Last; err == nil && previous > 0 && !c.state.Polls.Get(previous).Open() {
		a.sv.host.Tasks.Start(func(ctx context.Context) {
			_ = a.sv.store(c.state.ID).DeleteAll(ctx, pollPrefix(previous)) // prune deletes what remains
		})
	}
	return out, err
}

func (a *routes) closePoll(ctx context.Context, in *PollCall) (*api.RoomResponse, error) {
	c, err := a.moderator(ctx, in.Room, false)
	if err != nil {
		return nil, err
	}
	cmd := room.ClosePoll{ID: in.Poll}
	switch p := c.state.Polls.Get(in.Poll); {
	case p.ID == 0:
		err = errUnknownPoll
	case p.Open():
		cmd, err = a.sv.finalCounts(ctx, c.state.ID, p)
	}
	if err != nil {
		return nil, err
	}
	return a.execute(ctx, c, cmd)
}
