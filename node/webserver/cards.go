package webserver

import (
	"context"
	"net/http"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/webserver/preview"
)

// Replays describes recordings in link previews and embeds.
type Replays interface {
	// Describe returns the replay of a room, or the zero value if it has none that is public.
	Describe(ctx context.Context, s room.Summary) preview.Replay
	// Measure returns how long a passage lasts in a replay that Describe has just reported as playable, or 0 if that is not
	// known yet. It reports false if the passage is outside the replay.
	Measure(id rotunda.RoomID, p preview.Passage) (time.Duration, bool)
	// Embeddable reports whether a room has a replay that anyone with its link may play.
	Embeddable(s *room.State) bool
}

// cardOf returns a room's link preview. Private rooms and rooms that are restricted to regions have none.
func (s *server) cardOf(ctx context.Context, id rotunda.RoomID) (preview.Preview, bool) {
	if id.Private() {
		return preview.Preview{}, false
	}
	return s.admittedCardOf(ctx, id)
}

// admittedCardOf is cardOf for a request that a private room has admitted.
func (s *server) admittedCardOf(ctx context.Context, id rotunda.RoomID) (preview.Preview, bool) {
	summary, ok := s.Control.Directory.Find(ctx, id)
	if !ok || id.Fenced() || summary.State != room.Scheduled && summary.State != room.Live && summary.State != room.Ended { // a summary that cannot be read has none
		return preview.Preview{}, false
	}
	host, name := summary.Credited()
	c := preview.Preview{
		Room: id, Title: summary.Title, Host: name, State: summary.State, Language: summary.Language, OnStage: summary.Speakers,
		Locked: summary.Locked, Cancelled: summary.Cancelled,
	}
	if users := s.API.Config().People; name != "" && !users.Banned(host) { // an erased room names no host
		_ = users.Load(ctx, host) // while the log is unavailable, the cached profile applies
		p, _ := users.Profile(host)
		c.Profile = preview.Profile{Bio: p.Bio, Avatar: string(p.Avatar)}
	}
	c.Series, c.Base = summary.Series != "", s.API.Links().Of(summary.Origin)
	if summary.StartsAt != nil {
		c.StartsAt = summary.StartsAt.UTC()
	}
	if present, known := s.Rooms.Listeners(id); known {
		c.Listeners = present
	}
	return c, true
}

// cardWithReplay is like cardOf, and also describes the replay of an ended room.
func (s *server) cardWithReplay(ctx context.Context, id rotunda.RoomID) (preview.Preview, bool) {
	card, ok := s.cardOf(ctx, id)
	if summary, listed := s.Control.Directory.Find(ctx, id); ok && listed && s.Replays != nil {
		card.Replay = s.Replays.Describe(ctx, summary)
	}
	return card, ok
}

// replayCard returns the preview of an embedded replay. It reads the log, because a room leaves the directory a week after
// its end, and its recording may be kept for longer.
func (s *server) replayCard(r *http.Request, id rotunda.RoomID) (preview.Preview, bool) {
	if s.Replays == nil || id.Valid() != nil || id.Fenced() || s.API.AdmitRead(r) != nil {
		return preview.Preview{}, false
	}
	state, err := s.Control.Get(r.Context(), id)
	if err != nil || !s.Replays.Embeddable(state) {
		return preview.Preview{}, false
	}
	summary := state.Summary()
	_, name := summary.Credited()
	return preview.Preview{
		Room: id, Title: summary.Title, Host: name, State: room.Ended, Language: summary.Language, Series: summary.Series != "",
		Replay: preview.Replay{Playable: true},
	}, true
}
