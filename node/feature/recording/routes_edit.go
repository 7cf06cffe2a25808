package recording

import (
	"context"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/room"
)

func (a *routes) editRecording(ctx context.Context, in *recordingEdit) (*api.RoomResponse, error) {
	s, err := a.Execute(ctx, rotunda.RoomID(in.Room), editOf(in))
	if err != nil {
		return nil, err
	}
	return a.RoomResponse(s, room.Reader{User: api.ReaderOf(api.ClaimsOf(ctx), s)}), nil
}
