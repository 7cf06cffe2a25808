package control

import (
	"context"
	"errors"
	"slices"

	"rotunda/control/room"
)

// wantLinksEnded requests EndLinks if the events have changed the links of a series. It does not block.
func (m *maintenance) wantLinksEnded(s *room.State, events []room.Event) {
	if s.ID.Private() && s.Series.Seed != "" && slices.ContainsFunc(events, room.Event.ChangesLinks) {
		m.enqueueSeries(s.ID)
	}
}

// EndLinks makes the other occurrences of a private series follow the revocation or retirement of links in s. It reaches
// every occurrence that is open or has a replay, and is idempotent.
func (c *Control) EndLinks(ctx context.Context, s *room.State) error {
	cmd, ok := s.EndedLinks()
	if !ok {
		return nil
	}
	rooms, err := c.Directory.SeriesRooms(ctx, s.Series.ID(), s.Admission.Creator)
	for _, e := range rooms {
		if e.ID == s.ID {
			continue
		}
		follow := cmd
		if e.CreatedAt.After(s.CreatedAt) { // later rooms have newer bans
			follow.Retired = nil
		}
		if _, failed := c.Do(ctx, e.ID, room.Actor{System: true}, follow); !errors.Is(failed, ErrUnknownRoom) {
			err = errors.Join(err, failed)
		}
	}
	return err
}
