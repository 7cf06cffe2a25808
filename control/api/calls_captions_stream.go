package api

import (
	"context"
	"errors"
	"io"
	"net/http"
	"reflect"
	"strconv"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/caption"
	"rotunda/control/room"
)

type captionStreamCall struct {
	Room     string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
	Language string `query:"lang" example:"es-MX" doc:"Receive only the room's closest language. The default is all languages."`
	After    uint64 `query:"after" example:"1795435260000000" doc:"Receive only lines with a greater seq. The header Last-Event-ID takes precedence."`
	Pass     string `query:"pass" example:"q3Zk8mJ0cT1xW5nB7vR2yL4hD6sF9gA0eU1iO3pK5jM" doc:"The pass from the stay event, for rejoining a locked room."`
}

func (a *API) registerCaptionStream(path string) {
	line := a.huma.OpenAPI().Components.Schemas.Schema(reflect.TypeFor[caption.Line](), true, "CaptionLine")
	register(a, operation{
		id: "followCaptions", method: http.MethodGet, path: path, tag: captionsTag, summary: "Stream a room's captions",
		about: "A Server-Sent Events stream that starts with the recent lines. Each caption event has a line as its data and the " +
			"line's seq as its ID, so Last-Event-ID resumes without duplicates on any node. The end event ({reason}: ended or " +
			"forbidden) closes the stream permanently. The token may also be in the query parameter token.",
		known: true, linked: true, loose: true, errors: []int{http.StatusForbidden, http.StatusServiceUnavailable},
		more: map[string]*huma.Response{"200": {Description: "The event stream.", Content: map[string]*huma.MediaType{"text/event-stream": {
			Schema: &huma.Schema{Type: huma.TypeArray, Description: "The data of each caption event.", Items: line},
		}}}},
	}, func(ctx context.Context, in *captionStreamCall) (*huma.StreamResponse, error) {
		return &huma.StreamResponse{Body: func(hc huma.Context) {
			r, w := humago.Unwrap(hc)
			who, _ := ctx.Value(claimsKey{}).(token.Claims) // zero without a token
			if err := a.streamCaptions(w, r, in, who); err != nil {
				a.refuse(w, r, err)
			}
		}}, nil
	})
}

// streamCaptions serves a caption stream. It returns an error only if it has not started the response.
func (a *API) streamCaptions(w http.ResponseWriter, r *http.Request, in *captionStreamCall, who token.Claims) error {
	reader := captionReader{a: a, who: who, visitor: VisitorOf(r.Context()), wanted: in.Language, after: in.After}
	if after, err := lastEventID(r); err != nil {
		return err
	} else if after > 0 {
		reader.after = after
	}
	if in.Language != "" {
		if _, err := caption.ParseLanguage(in.Language); err != nil {
			return err
		}
	}
	ctx, end := context.WithCancel(r.Context())
	defer end()
	s, err := a.cfg.Control.Get(ctx, rotunda.RoomID(in.Room))
	if err != nil {
		return err
	}
	if err := a.mayReadCaptions(s, who, in.Pass); err != nil {
		return err
	}
	place, err := a.seats.take(a.address(r), who, end)
	if err != nil {
		return err
	}
	defer a.seats.free(place)
	streamHeaders(w.Header())
	w.WriteHeader(http.StatusOK)
	if r.Method == http.MethodHead {
		return nil
	}
	reader.opened, reader.out = s.Seq, newOutlet(w, end)
	reader.removal, _ = s.Removed(who.User)
	defer reader.out.close()
	if reader.out.write(retry()) == nil {
		_ = a.cfg.Captions.FollowCaptions(ctx, s.ID, reader.send) // the client reconnects unless it received the end event
	}
	return nil
}

// mayReadCaptions refuses the users who may not listen to the room.
func (a *API) mayReadCaptions(s *room.State, who token.Claims, pass string) error {
	if err := a.mayFollow(s, who); err != nil {
		return err
	}
	if a.cfg.Captions == nil {
		return caption.ErrUnavailable
	}
	if !s.Locked() || who.Administers(s.ID) || who.Caption || s.Passes(who.User, pass) {
		return nil
	}
	var since time.Time
	if a.cfg.Presence != nil {
		since = a.cfg.Presence.Since(s.ID, who.User)
	}
	return s.Admitted(who.User, since)
}

// captionReader is the state of one caption stream.
type captionReader struct {
	a       *API
	who     token.Claims
	visitor room.Visitor
	out     *outlet
	opened  uint64       // the room's sequence number when the stream was admitted
	wanted  string       // the requested language; empty: all
	removal room.Removal // the user's latest removal when the stream was admitted

	after    uint64      // the Seq of the last line that was considered
	state    *room.State // for which language and admitted were computed
	language string      // the room's best match for wanted
	admitted bool
}

// send writes the lines that the reader has not received. It returns an error when the stream must end.
func (c *captionReader) send(s *room.State, h caption.History) error {
	if s.Seq < c.opened {
		return nil // an older state could refuse a reader who has just been admitted
	}
	if s != c.state {
		c.state, c.admitted = s, !s.ID.Private() || s.Admits(c.visitor)
		c.language, _ = caption.MatchLanguage(c.wanted, s.Captions.Languages)
	}
	if err := c.a.mayFollow(s, c.who); errors.Is(err, errErased) {
		return c.end("ended")
	} else if err != nil || !c.admitted || c.removed(s) {
		return c.end("forbidden")
	}
	var b []byte
	for _, e := range h.After(c.after) {
		if !s.Captions.HasLanguage(e.Line.Language) && s.Phase != room.Ended {
			break // the line has overtaken the event that adds its language
		}
		c.after = e.Line.Seq
		if c.wanted != "" && e.Line.Language != c.language || s.Banned(e.Line.Speaker) {
			continue
		}
		b = strconv.AppendUint(append(b, "id: "...), e.Line.Seq, 10)
		b = append(append(append(b, "\nevent: caption\ndata: "...), e.JSON...), "\n\n"...)
	}
	// After the end, only a stream that was already open receives the remaining lines.
	if len(b) > 0 && (s.Phase != room.Ended || s.Seq > c.opened) {
		if err := c.out.write(b); err != nil {
			return err
		}
	}
	if s.Phase == room.Ended {
		return c.end("ended")
	}
	return nil
}

// removed reports whether the user was removed from the room after the stream was admitted. Managers are exempt.
func (c *captionReader) removed(s *room.State) bool {
	removal, ok := s.Removed(c.who.User)
	return ok && removal.At.After(c.removal.At) && !c.who.Manages(s.ID)
}

// end writes the event that closes the stream permanently.
func (c *captionReader) end(reason string) error {
	_ = c.out.write([]byte("event: end\ndata: {\"reason\":\"" + reason + "\"}\n\n")) // the stream ends either way
	return io.EOF
}
