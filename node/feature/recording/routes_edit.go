package recording

import (
	"context"
	"time"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/room"
	"rotunda/node/feature/recording/store"
)

func (a *routes) editRecording(ctx context.Context, in *recordingEdit) (*api.RoomResponse, error) {
	s, err := a.Execute(ctx, rotunda.RoomID(in.Room), editOf(in))
	if err != nil {
		return nil, err
	}
	return a.RoomResponse(s, room.Reader{User: access.ReaderOf(api.ClaimsOf(ctx), s)}), nil
}

// recordingCut is a CutLength in the API.
type recordingCut struct {
	From   time.Time `json:"from" doc:"The wall-clock time at which the cut starts." example:"2026-11-23T12:11:12Z"`
	Until  time.Time `json:"until" doc:"The wall-clock time at which it ends." example:"2026-11-23T12:11:25Z"`
	Length float64   `json:"length" doc:"The seconds of audio that undoing the cut would restore." example:"11"`
}

// ownCuts returns the lengths of the cuts, if the caller may edit the recording.
func ownCuts(ctx context.Context, s *room.State, lengths []store.CutLength) (all []recordingCut) {
	if !mayEdit(ctx, s) {
		return nil
	}
	for _, c := range lengths {
		all = append(all, recordingCut{c.Cut.From, c.Cut.Until, c.Length.Seconds()})
	}
	return all
}
