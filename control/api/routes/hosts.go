package routes

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/control/avatar"
	"rotunda/control/lobby"
	"rotunda/control/people"
	"rotunda/internal/etag"
	"rotunda/internal/roomlink"
)

// hostRoomsMax is the maximum number of rooms in each list of a host's page or calendar.
const hostRoomsMax = 100

type (
	hostCall struct {
		User string `path:"user" maxLength:"128" example:"g_7h2k9m4p" doc:"The host's user ID."`
	}
	hostCalendarCall struct {
		User        string `path:"user" maxLength:"128" example:"g_7h2k9m4p" doc:"The host's user ID."`
		IfNoneMatch string `header:"If-None-Match" example:"\"5f0c6b1d2e3a4958\"" doc:"The ETag of a cached calendar. The response is 304 if it is unchanged."`
	}
	hostBody struct {
		Person
		Show     bool         `json:"show,omitempty" example:"true" doc:"Whether this is the page of a show."`
		Live     []listedRoom `json:"live" nullable:"false" doc:"The live rooms, newest first."`
		Upcoming []listedRoom `json:"upcoming" nullable:"false" doc:"The scheduled rooms, soonest first."`
		Replays  []listedRoom `json:"replays" nullable:"false" doc:"The rooms whose recordings the user has published, newest first."`
		Calendar string       `json:"calendar" format:"uri-reference" example:"/v1/hosts/g_7h2k9m4p/calendar.ics" doc:"The path of the host's calendar."`
		Podcast  string       `json:"podcast,omitempty" format:"uri-reference" example:"/feeds/g_7h2k9m4p.xml" doc:"The path of the host's podcast feed. Omitted if the mesh has no feeds."`

		PodcastFormat string `json:"podcastFormat,omitempty" enum:"mp3,opus" example:"mp3" doc:"The feed's audio format. Apple and Spotify need mp3."`
	}
)

// Host is the public information about a user who has public rooms.
type Host struct {
	Person Person
	Avatar avatar.Hash
	Rooms  lobby.Host
}

func (a *routes) registerHosts() {
	const tag = "Profiles"
	api.Register(a, api.Operation{
		ID: "getHost", Method: http.MethodGet, Path: "/v1/hosts/{user}", Tag: tag, Summary: "Get a host's page",
		About: "Returns a host's profile and up to 100 each of their live rooms, scheduled rooms and replays. Unlisted and private " +
			"rooms, and rooms that are restricted to regions, are omitted for every caller. A user without public rooms gets the " +
			"same 404 response as an unknown user.",
		Errors: []int{http.StatusNotFound},
		Edge:   api.Proxy, Tokens: api.NoTokens, Audit: api.NotAudited,
	}, a.getHost)
	api.RegisterStream(a, api.Operation{
		ID: "getHostCalendar", IgnoresUnknownQuery: true, Method: http.MethodGet, Path: "/v1/hosts/{user}/calendar.ics", Tag: tag, Summary: "Get a host's calendar",
		About: "Returns the host's scheduled public rooms as an iCalendar feed (RFC 5545). The calendar of a user without public " +
			"rooms is empty, so that subscriptions survive a pause. After a move to a show, the response is a 301 redirect.",
		Errors:    []int{http.StatusNotModified},
		Responses: map[int]api.Content{http.StatusOK: {Description: "The calendar.", Types: []string{"text/calendar"}, NoSchema: true}},
		Edge:      api.Proxy, Tokens: api.NoTokens, Audit: api.NotAudited,
	}, a.getHostCalendar)
}

// FindHost returns the host that the last segment of a link names. The result ok is false if that user has no public rooms,
// has been deleted, or is banned from the mesh. A show needs no rooms, and also stands for a user whose page has become it.
// Punctuation after the ID is ignored, unless it is part of a host's ID.
func FindHost(ctx context.Context, r *api.Router, segment string) (h Host, ok bool) {
	if lower := strings.ToLower(segment); strings.HasPrefix(lower, token.GuestPrefix) || rotunda.UserID(lower).IsShow() {
		segment = lower
	}
	a := newRoutes(r)
	if h, ok = a.findHost(ctx, rotunda.UserID(segment)); !ok {
		if trimmed := roomlink.TrimPunctuation(url.PathEscape(segment)); trimmed != segment {
			return a.findHost(ctx, rotunda.UserID(trimmed))
		}
	}
	return h, ok
}

func (a *routes) findHost(ctx context.Context, user rotunda.UserID) (h Host, ok bool) {
	if user.Valid() != nil {
		return Host{}, false
	}
	if show, page := a.cfg.People.MovedTo(user); page {
		user = show
	}
	_, isShow := a.cfg.People.Team(user)
	index, _ := a.cfg.Control.Directory.RoomsOf(ctx, user, hostRoomsMax) // during an outage, the page shows the newer rooms
	if h.Rooms, ok = index.Host(a.asOfNow(lobby.Query{}), user); !ok && !isShow || user.IsShow() != isShow || a.cfg.People.Banned(user) {
		return Host{}, false
	}
	p, hasProfile := a.ProfileOf(ctx, user)
	h.Person, h.Avatar = personOf(user, p), p.Avatar
	var newest time.Time
	for _, e := range slices.Concat(h.Rooms.Live, h.Rooms.Upcoming, h.Rooms.Ended) {
		if e.CreatedAt.After(newest) {
			newest = e.CreatedAt
		}
	}
	if deleted, _ := a.cfg.People.Forgotten(user); !deleted.IsZero() && !deleted.Before(newest) && !hasProfile && len(h.Rooms.Replays) == 0 {
		return Host{}, false // all of the rooms are older than the user's deletion
	}
	h.Person.Name, _ = a.cfg.People.CurrentName(ctx, user, h.Rooms.Name, newest) // the page must work while the log is unavailable
	return h, true
}

// Avatar returns the image file of a host's avatar.
func Avatar(ctx context.Context, r *api.Router, h avatar.Hash) ([]byte, error) {
	avatars := r.Config().Pictures
	if avatars == nil {
		return nil, errPictures
	}
	return avatars.Get(ctx, h)
}

func firstRooms(rooms []*lobby.Entry) []*lobby.Entry { return rooms[:min(len(rooms), hostRoomsMax)] }

func (a *routes) getHost(ctx context.Context, in *hostCall) (*api.BodyOf[hostBody], error) {
	h, ok := FindHost(ctx, a.Router, in.User)
	if !ok {
		return nil, fmt.Errorf("host: %w", people.ErrUnknown)
	}
	q, counts, user := a.asOfNow(lobby.Query{}), a.ListenerCounts(), string(h.Person.User)
	list := func(rooms []*lobby.Entry) []listedRoom {
		out := listed(q, firstRooms(rooms), counts)
		for i := range out {
			if out[i].Host == h.Person.User {
				out[i].HostName = h.Person.Name
			}
			if out[i].Show == h.Person.User {
				out[i].ShowName = h.Person.Name
			}
			if out[i].RecordingOwner == h.Person.User {
				out[i].RecordingOwnerName = h.Person.Name
			}
		}
		return out
	}
	body := hostBody{
		Person: h.Person, Show: h.Person.User.IsShow(), Live: list(h.Rooms.Live), Upcoming: list(h.Rooms.Upcoming), Replays: list(h.Rooms.Replays),
		Calendar: "/v1/hosts/" + user + "/calendar.ics",
	}
	if a.cfg.Guests && a.Offers().Recording != nil {
		body.Podcast, body.PodcastFormat = "/feeds/"+user+".xml", "opus"
		if mp3 := a.Offers().Recording.EncodesMP3; mp3 != nil && mp3(ctx) {
			body.PodcastFormat = "mp3"
		}
	}
	return &api.BodyOf[hostBody]{Body: body}, nil
}

func (a *routes) getHostCalendar(ctx context.Context, in *hostCalendarCall) (api.Stream, error) {
	if show, _ := a.cfg.People.MovedTo(rotunda.UserID(in.User)); show != "" {
		return func(w http.ResponseWriter, r *http.Request) error {
			w.Header().Set("Cache-Control", "public, max-age=60") // the user can end the redirect
			http.Redirect(w, r, "/v1/hosts/"+string(show)+"/calendar.ics", http.StatusMovedPermanently)
			return nil
		}, nil
	}
	h, _ := FindHost(ctx, a.Router, in.User)
	now := a.cfg.Now()
	tag := calendarTag(a.Links(), h, now)
	return func(w http.ResponseWriter, _ *http.Request) error {
		w.Header().Set("Cache-Control", "public, max-age=60")
		w.Header().Set("ETag", tag)
		if etag.Matches(in.IfNoneMatch, tag) {
			w.WriteHeader(http.StatusNotModified)
			return nil
		}
		w.Header().Set("Content-Type", "text/calendar; charset=utf-8")
		_, _ = w.Write(hostCalendar(a.Links(), h, now)) // an error means that the client has disconnected
		return nil
	}, nil
}
