package transcript

import (
	"context"
	"time"

	"rotunda"
	"rotunda/control/room"
)

// userData implements feature.Feature.UserData.
func (s *Service) userData(ctx context.Context, u rotunda.UserID, state *room.State, data map[string]any) error {
	if state == nil || !state.HasConsented(u) || !state.Captions.InUse() {
		return nil
	}
	t, err := s.Read(ctx, state.ID)
	var own []map[string]any
	for _, l := range t.Lines {
		if l.Speaker == u {
			own = append(own, map[string]any{"at": time.UnixMilli(l.Start).UTC(), "lang": l.Language, "text": l.Text})
			data["transcript"] = own
		}
	}
	return err
}
