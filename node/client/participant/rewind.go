package participant

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/client/api"
	"rotunda/node/client/sink"
)

// Bounds on what a node's answer may cost.
const (
	rewindMax    = 4 << 20 // bytes; a minute has some hundred kilobytes
	rewindWithin = 15 * time.Second
)

// rewind begins the ear's file with the room's last seconds, as far as the node has kept them.
func rewind(ctx context.Context, c *api.Client, id rotunda.RoomID, last time.Duration, e *sink.Ear) error {
	ctx, cancel := context.WithTimeout(ctx, rewindWithin)
	defer cancel()
	res, err := c.Send(ctx, http.MethodGet, api.RoomPath(id, fmt.Sprintf("/rewind.opus?seconds=%d", int(last.Seconds()))), nil, "audio/ogg")
	if api.Refused(err, http.StatusNotFound) {
		return nil // nobody listened at that node
	}
	if err != nil {
		return err
	}
	defer res.Body.Close()
	in, err := opus.NewReader(io.LimitReader(res.Body, rewindMax))
	if err != nil {
		return fmt.Errorf("%s: rewind: %w", c.Base, err)
	}
	for {
		p, err := in.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("%s: rewind: %w", c.Base, err)
		}
		if err := e.Rewind(p); err != nil {
			return err
		}
	}
}
