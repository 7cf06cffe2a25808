package export

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/audit"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// object is a JSON object. Exports name each field that they copy, so that a new field with another user's data stays out.
type object = map[string]any

type userDataBody struct {
	Account    object                    `json:"account,omitempty" doc:"The user's ban and reports, and what operators did to them. Only the first page has it."`
	Rooms      map[rotunda.RoomID]object `json:"rooms" doc:"What each room stores about the user. voice is the path of their recorded audio."`
	NextCursor string                    `json:"nextCursor,omitempty" doc:"The cursor for the next page. Omitted on the last page."`
}

func (a *routes) getUserData(ctx context.Context, in *exportCall) (*api.BodyOf[userDataBody], error) {
	u, err := a.owner(ctx, in)
	after, paging, badCursor := api.ParseCursor(in.Cursor)
	if err := cmp.Or(err, badCursor); err != nil {
		return nil, err
	}
	out := userDataBody{Rooms: map[rotunda.RoomID]object{}}
	ids, err := eventlog.RoomsOnly(a.host.Log).Rooms(ctx, rotunda.RoomID(after.ID))
	if err != nil {
		return nil, errors.Join(control.ErrUnavailable, err)
	}
	for _, id := range ids[:min(len(ids), pageRooms)] {
		out.NextCursor = api.Place{ID: string(id)}.Cursor()
		s, err := a.host.Control.Sync(ctx, id)
		if errors.As(err, new(*control.Outside)) || errors.Is(err, control.ErrUnknownRoom) || err == nil && !s.Erased.At.IsZero() {
			continue // getExport names the regions of the rooms that this node cannot read
		} else if err != nil {
			return nil, err
		}
		data := participation(s, u)
		if err := a.host.Features.UserData(ctx, u, s, data); err != nil {
			return nil, err
		}
		if len(data) > 0 {
			data["createdAt"], out.Rooms[id] = s.CreatedAt, data
			if s.Admits(room.Visitor{User: u, SignedIn: !api.IsGuest(u)}) {
				data["title"] = s.Details.Title
			}
		}
	}
	if !paging {
		if out.Account, err = a.account(ctx, u); err != nil {
			return nil, err
		}
	}
	if !paging || len(out.Rooms) > 0 {
		a.Audit(ctx, audit.Entry{User: u})
	}
	return &api.BodyOf[userDataBody]{Body: out}, nil
}

// participation returns what a room's state has about u.
func participation(s *room.State, u rotunda.UserID) object {
	data := object{}
	add := func(present bool, key string, value any) {
		if present {
			data[key] = value
		}
	}
	name, onStage := s.SpeakerName(u)
	add(onStage, "nameOnStage", name)
	add(s.Host == u, "host", true)
	add(slices.Contains(s.Admission.Members, u) || s.HoldsLink(u), "admitted", true)
	add(s.HasConsented(u), "consent", s.Consents()[u])
	for _, t := range s.Talk() {
		add(t.User == u, "spokeSeconds", t.Spoke.Seconds())
	}
	own := s.ViewOwn(room.Reader{User: u})
	add(len(own.Requests) > 0, "request", object{"at": own.Requests[u].At, "note": own.Requests[u].Note})
	add(len(own.Warnings) > 0, "warning", object{"at": own.Warnings[u].At, "reason": own.Warnings[u].Reason, "count": own.Warnings[u].Count})
	add(len(own.Pins) > 0, "pins", own.Pins)
	removal, removed := s.Removed(u)
	add(removed, "removal", object{"at": removal.At, "reason": removal.Reason, "ban": removal.Ban})
	return data
}

// account returns what the mesh stores about u outside rooms, apart from the profile. It omits open reports about u, and who has filed any.
func (a *routes) account(ctx context.Context, u rotunda.UserID) (object, error) {
	users := a.host.People
	own, err1 := users.Reports.By(ctx, u)
	all, err2 := users.Reports.All(ctx)
	recovery, err3 := users.RecoveryKeyCreated(ctx, u)
	filed, about, actions := []object{}, []object{}, []object{}
	for _, r := range own {
		if r.Merged {
			r.Note = "" // another user may have written it
		}
		filed = append(filed, object{"at": r.At, "room": r.Room, "reason": r.Reason, "note": r.Note, "answer": r.Answer})
	}
	for _, r := range all {
		if r.User == u && !r.Closed.IsZero() {
			about = append(about, object{"closedAt": r.Closed, "room": r.Room})
		}
	}
	for e := range a.host.Audit.All {
		if e.User == u {
			actions = append(actions, object{"at": e.At, "action": e.Action, "room": e.Room})
		}
	}
	data := object{"reportsFiled": filed, "reportsAbout": about, "operatorActions": actions}
	for banned, b := range users.AllBans {
		if banned == u {
			data["ban"] = object{"at": b.At, "reason": b.Reason}
		}
	}
	if !recovery.IsZero() {
		data["recoveryKeyCreatedAt"] = recovery
	}
	return data, cmp.Or(err1, err2, err3)
}
