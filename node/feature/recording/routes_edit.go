package recording

import (
	"context"
	"fmt"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/room"
)

func (a *routes) editRecording(ctx context.Context, in *recordingEdit) (*api.RoomResponse, error) {
	edit := editOf(in)
	if err := checkEditable(edit, a.cfg.Mesh.Members()); err != nil {
		return nil, err
	}
	s, err := a.Execute(ctx, rotunda.RoomID(in.Room), edit)
	if err != nil {
		return nil, err
	}
	return a.RoomResponse(s, room.Reader{User: api.ReaderOf(api.ClaimsOf(ctx), s)}), nil
}

// checkEditable refuses an edit that a running core node would ignore, and would erase with its own next edit.
func checkEditable(edit room.EditRecording, members []rotunda.Member) error {
	for _, m := range members {
		if edit.EditsReplay() && !m.Edge && m.State.Up() && m.Capability < rotunda.CapabilityShows {
			return fmt.Errorf("a replay can be cut or renamed only after all core nodes have been upgraded: %w", room.ErrConflict)
		}
	}
	return nil
}
