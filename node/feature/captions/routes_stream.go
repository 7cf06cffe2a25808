package captions

import (
	"context"
	"io"
	"net/http"
	"reflect"
	"strconv"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/control/caption"
	"rotunda/control/live"
	"rotunda/control/room"
)

type captionStreamCall struct {
	Room     string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
	Language string `query:"lang" example:"es-MX" doc:"Receive only the room's closest language, and the lines that are its fallback. The default is all languages."`
	After    uint64 `query:"after" example:"1795435260000000" doc:"Receive only lines with a greater seq. The header Last-Event-ID takes precedence."`
	Pass     string `query:"pass" example:"q3Zk8mJ0cT1xW5nB7vR2yL4hD6sF9gA0eU1iO3pK5jM" doc:"The pass from the stay event, for rejoining a locked room."`
}

func (a *routes) registerCaptionStream(path string) {
	api.RegisterStream(a, api.Operation{
		ID: "followCaptions", Method: http.MethodGet, Path: path, Tag: captionsTag, Summary: "Stream a room's captions",
		About: "A Server-Sent Events stream that starts with the recent lines. Each caption event has a line as its data and the " +
			"line's seq as its ID, so Last-Event-ID resumes without duplicates on any node. The end event ({reason}: ended or " +
			"forbidden) closes the stream permanently. The token may also be in the query parameter token.",
		AcceptsToken: true, TokenInQuery: true, IgnoresUnknownQuery: true, Errors: []int{http.StatusForbidden, http.StatusServiceUnavailable},
		Responses: map[int]api.Content{http.StatusOK: {
			Description: "The event stream.", Event: reflect.TypeFor[caption.Line](), EventDescription: "The data of each caption event.",
		}},
		Edge: api.Proxy, Tokens: api.MediaTokens, Audit: api.AuditListening,
	}, func(ctx context.Context, in *captionStreamCall) (api.Stream, error) {
		who, _ := api.OptionalClaims(ctx) // zero without a token
		return func(w http.ResponseWriter, r *http.Request) error { return a.streamCaptions(w, r, in, who) }, nil
	})
}

// streamCaptions serves a caption stream. It returns an error only if it has not started the response.
func (a *routes) streamCaptions(w http.ResponseWriter, r *http.Request, in *captionStreamCall, who token.Claims) error {
	reader := captionReader{wanted: in.Language, after: in.After}
	if after, err := api.LastEventID(r); err != nil {
		return err
	} else if after > 0 {
		reader.after = after
	}
	if in.Language != "" {
		if _, err := caption.ParseLanguage(in.Language); err != nil {
			return err
		}
	}
	s, err := a.cfg.Control.Get(r.Context(), rotunda.RoomID(in.Room))
	if err != nil {
		return err
	}
	if err := a.MayListen(s, who, in.Pass); err != nil {
		return err
	}
	reader.opened = s.Seq
	return a.ServeEvents(w, r, s, access.Captions, func(ctx context.Context, lease *access.Lease, write func([]byte) error) {
		horizon, leave := a.service.host.Rooms.ReadCaptions(s, live.Reader{Holder: api.HolderOf(r.Context()), Pass: in.Pass})
		defer leave()
		reader.lease, reader.write, reader.horizon = lease, write, horizon
		_ = a.service.FollowCaptions(ctx, s.ID, reader.send) // the client reconnects unless it received the end event
	})
}

// captionReader is the state of one caption stream.
type captionReader struct {
	lease   *access.Lease
	write   func([]byte) error
	opened  uint64    // the room's sequence number when the stream was admitted
	wanted  string    // the requested language; empty: all
	horizon time.Time // lines that began earlier are withheld

	after    uint64      // the Seq of the last line that was considered
	state    *room.State // the last state that was checked
	language string      // the room's best match for wanted
}

// send writes the lines that the reader has not received. It returns an error when the stream must end.
func (c *captionReader) send(s *room.State, h caption.History) error {
	if s.Seq < c.opened {
		return nil // an older state could refuse a reader who has just been admitted
	}
	if !s.Erased.At.IsZero() {
		return c.end("ended")
	}
	if s != c.state {
		if c.lease.Lost(control.Change{State: s}) != nil {
			return c.end("forbidden")
		}
		c.state = s
		c.language, _ = caption.MatchLanguage(c.wanted, s.ReadableLanguages())
	}
	var b []byte
	for _, e := range h.After(c.after) {
		if e.Line.Original == nil && !s.Captions.HasLanguage(e.Line.Language) && s.Phase != room.Ended {
			break // the line has overtaken the event that adds its language
		}
		c.after = e.Line.Seq
		if c.wanted != "" && !e.Line.IsFor(c.language) || withheld(s, &e.Line) || e.Line.Start.Before(c.horizon) {
			continue
		}
		b = strconv.AppendUint(append(b, "id: "...), e.Line.Seq, 10)
		b = append(append(append(b, "\nevent: caption\ndata: "...), e.JSON...), "\n\n"...)
	}
	// After the end, only a stream that was already open receives the remaining lines.
	if len(b) > 0 && (s.Phase != room.Ended || s.Seq > c.opened) {
		if err := c.write(b); err != nil {
			return err
		}
	}
	if s.Phase == room.Ended {
		return c.end("ended")
	}
	return nil
}

// withheld reports whether a line's speaker has been banned or deleted.
func withheld(s *room.State, l *caption.Line) bool {
	return s.Banned(l.Speaker) || !l.Start.After(s.ForgottenAt(l.Speaker))
}

// end writes the event that closes the stream permanently.
func (c *captionReader) end(reason string) error {
	_ = c.write([]byte("event: end\ndata: {\"reason\":\"" + reason + "\"}\n\n")) // the stream ends either way
	return io.EOF
}
