package operator

import (
	"context"
	"fmt"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/room"
)

// RoomStats describes the audience of a room in any state.
type RoomStats struct {
	ID        rotunda.RoomID `json:"id" example:"k3v9q7m2x4ab" doc:"The room's ID."`
	Title     string         `json:"title" example:"What the tide leaves behind" doc:"The room's title."`
	State     room.Phase     `json:"state" enum:"scheduled,live,ended" example:"ended" doc:"The room's state."`
	StartedAt time.Time      `json:"startedAt,omitzero" doc:"When the room went live."`
	EndedAt   time.Time      `json:"endedAt,omitzero" doc:"When the room ended."`
	Listeners int            `json:"listeners" example:"0" doc:"The current number of listeners. It is 0 unless the room is live."`
	InLine    int            `json:"inLine" example:"0" doc:"The number of listeners who are waiting for a place. It is 0 unless the room is live."`
	HLS       int            `json:"hls" example:"0" doc:"The estimated number of the current listeners who hear HLS segments, for example through a CDN."`
	Peak      int            `json:"peak" example:"120" doc:"The highest number of listeners. While the room is live, it may lack a peak since the last speech."`
	room.ViewTotals
	Waits room.Waits `json:"waits" doc:"How many listeners have waited for a place."`
}

func (a *routes) roomStats(ctx context.Context, in *api.RoomCall) (RoomStats, error) {
	id := rotunda.RoomID(in.Room)
	s, err := a.Enter(ctx, id)
	if err != nil {
		return RoomStats{}, err
	}
	out, stats := RoomStats{ID: id, Title: s.Details.Title, State: s.Phase, StartedAt: s.StartedAt, EndedAt: s.EndedAt}, s.Stats(0, room.Totals{})
	if s.Phase == room.Live {
		if !a.host.Node.Started() {
			return RoomStats{}, fmt.Errorf("the node is starting: %w", api.ErrOverloaded)
		}
		now, err := a.host.Rooms.Audience(ctx, id)
		if err != nil {
			return RoomStats{}, err
		}
		out.Listeners, out.InLine, out.HLS, stats = now.Listeners, now.InLine, now.HLS, s.Stats(now.Peak, now.Totals)
	}
	out.Peak, out.ViewTotals, out.Waits = stats.Peak, stats.ViewTotals, stats.Waits
	return out, nil
}
