package routes

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/live"
	"rotunda/control/room"
)

// rewindWriteMax is how long the reader may take for all of it: 64 kbit/s and more.
const rewindWriteMax = 60 * time.Second

type rewindCall struct {
	Room    string    `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
	Seconds int       `query:"seconds" minimum:"1" maximum:"60" default:"15" example:"20" doc:"The number of seconds to rewind."`
	Since   time.Time `query:"since" format:"date-time" example:"2026-11-26T20:18:37.12Z" doc:"Alternative to seconds: return the audio since this time, at most a minute ago. Use Rotunda-Until from a previous response, or the clock of the RTCP sender reports."`

	Recorded bool   `query:"recorded" doc:"Return about a minute of the room's recording instead, starting at since or at the beginning." example:"false"`
	Language string `query:"lang" maxLength:"64" example:"es" doc:"The language of an interpretation channel. Omit it for the original audio."`
	Pass     string `query:"pass" maxLength:"256" example:"x4ab" doc:"The pass that readmits you to a locked room."`
}

func (a *routes) registerRewind(tag string) {
	audio := api.Content{Description: "The audio.", Types: []string{"audio/ogg"}, Binary: true, Headers: []api.Header{
		{Name: "Rotunda-From", Format: "date-time", About: "When the first frame was mixed."},
		{Name: "Rotunda-Until", Format: "date-time", About: "When the last frame was mixed. Pass it as since in the next request."},
	}}
	api.RegisterStream(a, api.Operation{
		ID: "rewind", Method: http.MethodGet, Path: "/v1/rooms/{room}/rewind.opus", Tag: tag, Summary: "Get the most recent audio",
		About: "Returns up to the last minute of the room's program that this node received, as an Ogg Opus file, so that a " +
			"listener can catch up. The file starts after the last time at which the caller was shut out, and the caller counts " +
			"as a listener for its length. Audio from users who have since been removed " +
			"is omitted, and pauses longer than a second are shortened. Returns 404 nothing-kept if no one spoke or this node " +
			"had no listeners. With recorded=true, clients can play a recording in progress from its start, one part at a time; " +
			"it contains only speakers who consented.",
		NeedsToken: true, IgnoresUnknownQuery: true, Rate: a.limits.Rewinds, Errors: []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable},
		Responses: map[int]api.Content{http.StatusOK: audio},
		Edge:      api.Serve, Tokens: api.MediaTokens, Audit: api.AuditListening, TokenInQuery: true,
		Variant: &api.Variant{Name: "recorded", Matches: asksForRecorded, Edge: api.Redirect, Tokens: api.RoomTokens, Audit: api.AuditDownload},
	}, a.rewind)
}

func (a *routes) rewind(ctx context.Context, in *rewindCall) (api.Stream, error) {
	id := rotunda.RoomID(in.Room)
	if in.Recorded {
		if _, err := a.Sync(ctx, id); err != nil {
			return nil, err
		}
	}
	who, s, err := a.RoomActor(ctx, api.ClaimsOf(ctx), id)
	switch {
	case err != nil:
		return nil, err
	case who.Barred || s.Banned(who.User):
		return nil, room.ErrBanned
	case s.Phase != room.Live:
		return nil, room.ErrNotLive
	}
	if err := a.mayCatchUp(s, who.User, in.Pass); err != nil {
		return nil, err
	}
	playable := func(s *room.State) error {
		if in.Recorded && (s.Recording.Since.IsZero() || s.Recording.Edit.Access == room.AccessPrivate && !s.OwnsRecording(who)) {
			return live.ErrNothingKept
		}
		return nil
	}
	if err := playable(s); err != nil {
		return nil, err
	}
	language, err := s.Channel(in.Language)
	if err != nil {
		return nil, err
	}
	return a.Download(s, access.Rewind, playable, func(w http.ResponseWriter, r *http.Request) error {
		return a.serveRewind(w, r, id, live.RewindQuery{
			Holder: api.HolderOf(ctx), Pass: in.Pass,
			Since: in.Since, Last: time.Duration(in.Seconds) * time.Second, Recorded: in.Recorded, Language: language,
		})
	}), nil
}

func (a *routes) serveRewind(w http.ResponseWriter, r *http.Request, id rotunda.RoomID, q live.RewindQuery) error {
	if a.cfg.Replay == nil {
		return live.ErrNothingKept
	}
	audio, release, err := a.cfg.Replay.Rewind(r.Context(), id, q)
	if err != nil {
		return fmt.Errorf("rewind: %w", err)
	}
	defer release()
	if audio.Ogg == nil {
		return live.ErrNothingKept
	}
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(rewindWriteMax)) // where it cannot, the server's own bounds hold
	h := w.Header()
	h.Set("Content-Type", "audio/ogg; codecs=opus")
	h.Set("Content-Length", strconv.Itoa(len(audio.Ogg)))
	h.Set("Rotunda-From", audio.From.UTC().Format(time.RFC3339Nano))
	h.Set("Rotunda-Until", audio.Until.UTC().Format(time.RFC3339Nano))
	_, _ = w.Write(audio.Ogg) // the client is gone, or gets it
	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{})
	return nil
}

// asksForRecorded reports whether a rewind request sets the parameter recorded.
func asksForRecorded(r *http.Request) bool {
	return slices.ContainsFunc(r.URL.Query()["recorded"], func(value string) bool {
		set, err := strconv.ParseBool(value)
		return set || err != nil
	})
}
