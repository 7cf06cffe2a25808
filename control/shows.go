package control

import (
	"context"
	"errors"
	"time"

	"rotunda"
	"rotunda/control/room"
)

// Teams describes the teams of shows. It is implemented by people.Store.
type Teams interface {
	// Left returns when u left a show's team, or zero.
	Left(show, u rotunda.UserID) time.Time
	// Heir returns the preferred user if they can host for a show, and otherwise its first member who can, or "".
	Heir(show, preferred rotunda.UserID) rotunda.UserID
	// MemberName returns the current name of a member.
	MemberName(ctx context.Context, show, u rotunda.UserID) (string, error)
	// SyncTeams reads the latest changes of the teams, if that is possible.
	SyncTeams(context.Context)
}

// departures returns the commands that apply the changes of its show's team to a room. They have no heir yet.
func (c *Control) departures(s *room.State) (pending []room.LeaveShow) {
	if c.cfg.Teams == nil || s.Show == "" {
		return nil
	}
	left := func(u rotunda.UserID) time.Time {
		if s.Phase == room.Scheduled && u == s.Host && c.cfg.UserGone != nil && c.cfg.UserGone(u, s.HostSince) { // a person's room would be cancelled
			return c.Now()
		}
		return c.cfg.Teams.Left(s.Show, u)
	}
	for _, u := range s.Departed(left) {
		pending = append(pending, room.LeaveShow{User: u, Left: left(u)})
	}
	return pending
}

// ApplyDepartures takes the roles and links in an open room from the users who have left its show's team. A scheduled room passes to
// another member.
func (c *Control) ApplyDepartures(ctx context.Context, id rotunda.RoomID) error {
	s, err := c.Get(ctx, id)
	if err != nil || len(c.departures(s)) == 0 {
		return err
	}
	c.cfg.Teams.SyncTeams(ctx) // the user may have joined again
	for _, cmd := range c.departures(s) {
		cmd.Heir.User = c.cfg.Teams.Heir(s.Show, "")
		if cmd.User == s.Host {
			if cmd.Heir.Name, err = c.cfg.Teams.MemberName(ctx, s.Show, cmd.Heir.User); err != nil {
				return err
			}
		}
		if _, err := c.Do(WithKey(ctx, ""), id, room.Actor{System: true}, cmd); err != nil && !errors.Is(err, room.ErrEnded) {
			return err
		}
	}
	return nil
}

// nextHost returns the host of the occurrence after s, or "" if its show has no member who can host it.
func (c *Control) nextHost(ctx context.Context, s *room.State) rotunda.UserID {
	if s.Show == "" || c.cfg.Teams == nil {
		return s.Series.Repeat.Host
	}
	c.cfg.Teams.SyncTeams(ctx)
	return c.cfg.Teams.Heir(s.Show, s.AppointedHost())
}
