package routes

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/api/ranking"
	"rotunda/control/live"
	"rotunda/control/room"
)

const (
	// CatchUpType is the media type of a catch-up stream.
	CatchUpType = "application/vnd.rotunda.packets"
	// catchUpWriteMax limits the duration of one write. A client that has been offline for longer makes a new request.
	catchUpWriteMax = 15 * time.Second
)

type catchUpCall struct {
	Room     string    `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
	Since    time.Time `query:"since" format:"date-time" example:"2026-11-26T20:18:37.12Z" doc:"Where to start, by the clock of the RTCP sender reports."`
	Language string    `query:"lang" maxLength:"64" example:"es" doc:"The language of an interpretation channel. Omit it for the original audio."`
	Session  string    `query:"session" maxLength:"64" example:"Zk3v9q7m2x4ab" doc:"The last segment of the URL of your WHEP session at this node."`
	Pass     string    `query:"pass" maxLength:"256" example:"x4ab" doc:"The pass that readmits you to a locked room."`
}

func (a *routes) registerCatchUp(tag string) {
	api.RegisterStream(a, api.Operation{
		ID: "catchUp", Method: http.MethodGet, Path: "/v1/rooms/{room}/catch-up", Tag: tag, Summary: "Stream missed audio",
		About: "Streams the room's Opus packets from up to a minute ago, at four times real time, and then as they arrive, for at most five " +
			"minutes. Each record has the packet's arrival time in milliseconds since 1970 (8 bytes), its RTP timestamp (4), its level in -dBov (1), " +
			"its length (2) and the packet. Numbers are big-endian. An empty record with level 254 says that the stream is complete up to its " +
			"time, and one with level 255 that the room has ended. For a minute after the end, the route serves only sessions that were listening. " +
			"The stream starts after the last time at which the caller was shut out, and the caller counts as a listener.",
		AcceptsToken: true, TokenInQuery: true, IgnoresUnknownQuery: true,
		Errors:    []int{http.StatusForbidden, http.StatusConflict, http.StatusTooManyRequests, http.StatusServiceUnavailable},
		Responses: map[int]api.Content{http.StatusOK: {Description: "The records.", Types: []string{CatchUpType}, Binary: true}},
		Edge:      api.Serve, Tokens: api.MediaTokens, Audit: api.AuditListening,
	}, a.catchUp)
}

func (a *routes) catchUp(ctx context.Context, in *catchUpCall) (api.Stream, error) {
	id := rotunda.RoomID(in.Room)
	s, err := a.cfg.Control.Get(ctx, id)
	if err != nil {
		return nil, err
	}
	claims, _ := api.OptionalClaims(ctx) // zero without a token
	if err := a.mayCatchUp(s, claims.User, in.Pass); err != nil {
		return nil, err
	}
	language, err := s.Channel(in.Language)
	if err != nil {
		return nil, err
	}
	return a.Download(s, access.Rewind, nil, func(w http.ResponseWriter, r *http.Request) error {
		caller := "user " + string(claims.User)
		if claims.User == "" {
			caller = "address " + a.ClientAddress(r)
		}
		if err := a.Allow(a.limits.Rewinds, caller); err != nil {
			return err
		}
		reader := live.Reader{Holder: api.HolderOf(ctx), Pass: in.Pass, Session: in.Session}
		return a.serveCatchUp(w, r, id, live.CatchUpQuery{Reader: reader, Since: in.Since, Language: language})
	}), nil
}

// mayCatchUp checks the room's phase and its lock. The lease checks bans, and Replay checks the session in an ended room.
func (a *routes) mayCatchUp(s *room.State, u rotunda.UserID, pass string) error {
	if s.Phase == room.Scheduled {
		return room.ErrNotLive
	}
	var since time.Time
	if u != "" && s.Passes(u, pass) {
		since = s.LockedAt
	} else if u != "" && a.cfg.Presence != nil {
		since = a.cfg.Presence.Since(s.ID, u)
	}
	if err := s.Admitted(u, since); !errors.Is(err, room.ErrEnded) {
		return err
	}
	return nil
}

func (a *routes) serveCatchUp(w http.ResponseWriter, r *http.Request, id rotunda.RoomID, q live.CatchUpQuery) error {
	if a.cfg.Replay == nil {
		return live.ErrNothingKept
	}
	if self, _ := a.View(); self.Load.Utilization >= ranking.BusyLoad {
		return fmt.Errorf("live audio takes precedence: %w", live.ErrOverloaded)
	}
	stream, err := a.cfg.Replay.CatchUp(r.Context(), id, q)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", CatchUpType)
	w.Header().Set("Content-Encoding", "identity") // a compressing proxy would buffer the stream
	w.Header().Set("X-Accel-Buffering", "no")
	control := http.NewResponseController(w)
	stream(r.Context(), func(b []byte) error {
		_ = control.SetWriteDeadline(time.Now().Add(catchUpWriteMax)) // if it is not supported, the server's own limits apply
		if _, err := w.Write(b); err != nil {
			return err
		}
		if r.Method == http.MethodHead {
			return http.ErrBodyNotAllowed
		}
		return control.Flush()
	})
	_ = control.SetWriteDeadline(time.Time{})
	return nil
}
