package api

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/api/feed"
	"rotunda/control/api/ranking"
	"rotunda/control/auth/token"
	"rotunda/control/live"
	"rotunda/control/room"
)

// newFeeds returns the server of the router's event streams.
func (a *Router) newFeeds() *feed.Server {
	return feed.New(feed.Config{
		Control: a.cfg.Control, Access: a.cfg.Access, Presence: a.cfg.Presence, Self: a.cfg.Self, Stopping: a.cfg.Stopping,
		AudioLate: a.cfg.AudioLate, Logger: a.cfg.Logger, Attendee: a.attendee, Renew: a.renew,
		Elsewhere: func(nth int, id rotunda.RoomID) []ranking.EdgeEntry { return a.elsewhere(nth, id, AllNodes) },
		Across: func(nth int, id rotunda.RoomID, members []rotunda.Member) []ranking.EdgeEntry {
			return a.across(a.TargetsIn(id).Among(members), nth)
		},
	})
}

// attendee is a person as Presence gets to know them.
func (a *Router) attendee(c token.Claims) live.Attendee {
	return live.Attendee{User: c.User, Name: c.Name, Bot: c.Bot, GuestSince: c.GuestCreated()}
}

// Feeds returns the server of the node's event streams, through which a drain moves their clients.
func (a *Router) Feeds() *feed.Server { return a.feeds }

func (a *Router) feedClient(r *http.Request) feed.Client {
	return feed.Client{Holder: HolderOf(r.Context()), Address: a.ClientAddress(r)}
}

// ServeEvents serves a feature's Server-Sent Events stream of a room. The stream counts against the limits of event streams, and ends
// when the caller loses access or the node stops. ServeEvents returns an error only if it has not started the response.
func (a *Router) ServeEvents(w http.ResponseWriter, r *http.Request, s *room.State, t access.Transport, follow feed.Source) error {
	return a.feeds.Serve(w, r, a.feedClient(r), s, t, follow)
}

// ServeRoomFeed is like ServeEvents, for a room's own events. It checks that the caller may follow the room.
func (a *Router) ServeRoomFeed(w http.ResponseWriter, r *http.Request, id rotunda.RoomID, brief bool) error {
	if hook, ok := r.Context().Value(feedHookKey{}).(func()); ok {
		hook()
	}
	after, err := LastEventID(r)
	if err != nil {
		return err
	}
	c := a.feedClient(r)
	s, err := a.cfg.Control.Get(r.Context(), id)
	if err == nil {
		err = a.MayFollow(s, c.Claims)
	}
	if err != nil {
		return err
	}
	return a.feeds.ServeRoom(w, r, c, s, after, brief)
}

// ServeAllRooms is like ServeEvents, for the events of all rooms. The route must admit only operators.
func (a *Router) ServeAllRooms(w http.ResponseWriter, r *http.Request) (err error) {
	var from control.Cursor
	if last := r.Header.Get("Last-Event-ID"); last != "" {
		if from, err = control.ParseCursor(last); err != nil {
			return fmt.Errorf("Last-Event-ID: %w", ErrCursor)
		}
	}
	return a.feeds.ServeAll(w, r, a.feedClient(r), from)
}

// MayFollow refuses who is banned from the room, or has a token for another.
func (a *Router) MayFollow(s *room.State, who token.Claims) error {
	if !s.Erased.At.IsZero() {
		return ErrErased
	}
	if who.User == "" || who.Manages(s.ID) {
		return nil
	}
	if err := who.For(s.ID); err != nil {
		return err
	}
	return a.cfg.Access.RoomBan(s, who)
}

// MayListen is like MayFollow, but also refuses the users whom a lock or a raid keeps out. pass is from the event "stay", and may be empty.
func (a *Router) MayListen(s *room.State, who token.Claims, pass string) error {
	if err := a.MayFollow(s, who); err != nil {
		return err
	}
	if !s.Locked() && !s.Raided() || who.Administers(s.ID) || who.Caption || s.Passes(who.User, pass) {
		return nil
	}
	return a.Admitted(s, who)
}

// Admitted returns an error if a ban, the room's end, a lock or a raid keeps a user out.
func (a *Router) Admitted(s *room.State, who token.Claims) error {
	var since time.Time
	if a.cfg.Presence != nil {
		since = a.cfg.Presence.Since(s.ID, who.User)
	}
	if err := s.Admitted(who.User, since); err != nil {
		return err
	}
	return s.CheckRaid(who.User, who.GuestCreated(), since)
}

// LastEventID is the sequence number that the reader has seen last; 0: none.
func LastEventID(r *http.Request) (uint64, error) {
	s := r.Header.Get("Last-Event-ID")
	if s == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(s, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("Last-Event-ID: %w", ErrCursor)
	}
	return n, nil
}

type feedHookKey struct{}

// WithFeedHook returns the context of a connection. hook is called whenever a room's event feed opens on it.
func WithFeedHook(ctx context.Context, hook func()) context.Context {
	return context.WithValue(ctx, feedHookKey{}, hook)
}
