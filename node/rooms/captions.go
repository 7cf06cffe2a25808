package rooms

import (
	"context"

	"rotunda"
	"rotunda/control/caption"
	"rotunda/control/room"
)

// FinalCaption is a final line, as the room's home reports it to [Config.OnCaption].
type FinalCaption struct {
	State *room.State // the room when the line was accepted
	Line  caption.Line
	// Speakers lists every user whose speech the line may contain. It includes Line.Speaker, if that is set.
	Speakers []rotunda.UserID
}

// PostCaptions validates up to caption.BatchMax lines and publishes them in a live room. It may be called at any node
// in the room's regions, and returns when the room's home has accepted the lines. It does not check permissions.
// Errors wrap caption.ErrInvalid, caption.ErrRate, caption.ErrUnavailable or a refusal of package room.
func (rs *Rooms) PostCaptions(ctx context.Context, id rotunda.RoomID, posts []caption.Post) error {
	return caption.ErrUnavailable
}
