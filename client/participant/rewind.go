package participant

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/sink"
	"rotunda/node/audio/opus"
)

// Limits on the rewind response.
const (
	rewindMax    = 4 << 20 // bytes; one minute is a few hundred kilobytes
	rewindWithin = 15 * time.Second
)

// rewind writes the room's most recent audio to the sink's file, as far back as the node has buffered it.
func rewind(ctx context.Context, c *api.Client, id rotunda.RoomID, language string, last time.Duration, e *sink.Sink) error {
	ctx, cancel := context.WithTimeout(ctx, rewindWithin)
	defer cancel()
	res, err := c.Send(ctx, http.MethodGet, api.RoomPath(id, fmt.Sprintf("/rewind.opus?seconds=%d&lang=%s", int(last.Seconds()), url.QueryEscape(language))), nil, "audio/ogg")
	if api.HasStatus(err, http.StatusNotFound) {
		return nil // the node has no buffered audio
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
