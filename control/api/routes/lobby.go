package routes

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/lobby"
	"rotunda/control/room"
	"rotunda/internal/etag"
)

type (
	listCall struct {
		State       room.Phase `query:"state" enum:"scheduled,live,ended" example:"live" doc:"Only rooms in this state."`
		Tag         string     `query:"tag" maxLength:"128" example:"sea" doc:"Only rooms with this tag."`
		Search      string     `query:"q" maxLength:"200" example:"tide" doc:"Only rooms whose title, tags or host name contain all of these words."`
		External    string     `query:"externalId" maxLength:"512" example:"lesson-42" doc:"Only rooms with this external ID. A token with the scope room:assign-host also finds those that lists omit."`
		Replay      string     `query:"replay" enum:"true,false" example:"true" doc:"Only rooms that have a public replay (true), or only rooms that have none (false). Both values omit cancelled rooms."`
		Hosts       []string   `query:"host,explode" maxItems:"100" example:"[\"g_7h2k9m4p\"]" doc:"Only rooms of these hosts. Repeat the parameter for each host. A public replay belongs to the user who published it."`
		OnStage     bool       `query:"onStage" example:"true" doc:"With host, also list the live rooms in which one of those users is on stage."`
		Mine        bool       `query:"mine" example:"true" doc:"Only the caller's own rooms and recordings, including unlisted and private ones. Requires a token."`
		Order       listOrder  `query:"order" enum:"suggested,agenda" example:"suggested" doc:"Sort order. suggested requires state=live and ranks rooms by the caller's languages, then by listener count, with some new rooms mixed in. agenda requires host or mine, and lists live, scheduled and ended rooms in that order; without mine, it omits ended rooms that have no public replay. By default, scheduled rooms are sorted soonest first and all others newest first."`
		Languages   []string   `query:"languages" maxItems:"16" example:"[\"pt-BR\",\"en\"]" doc:"The caller's languages (RFC 5646), for order=suggested."`
		Limit       int        `query:"limit" minimum:"1" maximum:"100" default:"50" example:"50" doc:"The maximum number of results."`
		Cursor      string     `query:"cursor" maxLength:"512" doc:"The nextCursor value from the previous page."`
		IfNoneMatch string     `header:"If-None-Match" example:"W/\"5f0c6b1d2e3a4958\"" doc:"The ETag of a cached page. The response is 304 if the page is unchanged."`
	}
	listOrder  string
	listedRoom struct {
		room.Summary
		Listeners *int `json:"listeners,omitempty" example:"120" doc:"The approximate number of listeners across the mesh. Omitted if this node has no count."`

		Lookalike bool `json:"lookalike,omitempty" example:"true" doc:"Whether another host of a public room has a similar name. Both are marked."`
	}
	listBody struct {
		Rooms      []listedRoom `json:"rooms" nullable:"false" doc:"The rooms on this page."`
		Total      int          `json:"total" example:"612" doc:"The total number of rooms across all pages."`
		NextCursor string       `json:"nextCursor,omitempty" doc:"The cursor for the next page. Omitted on the last page. A search of ended rooms can return a short or empty page that has a cursor."`
		Incomplete bool         `json:"incomplete,omitempty" example:"true" doc:"Whether total is only a lower bound. It counts at most 5,000 older ended rooms, or 200 with q or tag. While the control log is unavailable, those rooms are also missing from the pages."`
	}
	listResponse struct {
		Status int
		Link   string `header:"Link" doc:"The next page, rel=\"next\" (RFC 8288)."`
		ETag   string `header:"ETag" example:"W/\"5f0c6b1d2e3a4958\"" doc:"Identifies the page's content. Changes to a room's seq, home or standby do not affect it."`
		Body   listBody
	}
)

const (
	suggested listOrder = "suggested"
	agenda    listOrder = "agenda"
)

func (a *routes) registerLobby() {
	api.Register(a, api.Operation{
		ID: "listRooms", Method: http.MethodGet, Path: "/v1/rooms", Tag: "Rooms", Summary: "List rooms",
		About: "Lists the rooms in the lobby. Paging with cursors returns each room that exists throughout exactly once, even while " +
			"other rooms are added or removed. Unlisted and private rooms, rooms that ended locked, and rooms whose replay is shared only by " +
			"link appear only with the " +
			"token of their host or creator, a token for that room, or an operator token. An ended room is listed for a week, and a public " +
			"replay for as long as its recording is kept.",
		AcceptsToken: true, IgnoresBadToken: true, Errors: []int{http.StatusNotModified, http.StatusUnauthorized, http.StatusForbidden},
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, a.listRooms)
}

func (a *routes) listRooms(ctx context.Context, in *listCall) (*listResponse, error) {
	q, err := a.lobbyQuery(ctx, in)
	if err != nil {
		return nil, err
	}
	counts := a.countHistory.at(time.Time{}, a.cfg.Now(), a.ListenerCounts)
	var rooms []*lobby.Entry
	out := &listResponse{Status: http.StatusOK}
	if in.Order == suggested && in.State == room.Live {
		var after suggestionsCursor
		if after, err = parseSuggestions(in.Cursor); err != nil {
			return nil, err
		}
		if in.Cursor != "" {
			counts = a.countHistory.at(time.UnixMilli(after.At), a.cfg.Now(), a.ListenerCounts)
		}
		after.At = counts.when.UnixMilli()
		var next *lobby.Seen
		index := a.cfg.Control.Directory.List(room.Live)
		rooms, out.Body.Total, next = index.Suggest(q, lobby.Reader{Languages: in.Languages, At: counts.when, Listeners: counts.listeners}, after.Seen, in.Limit)
		if next != nil {
			out.Body.NextCursor = suggestionsCursor{after.At, *next}.cursor()
		}
	} else {
		p, ok, err := api.ParseCursor(in.Cursor)
		if err != nil {
			return nil, err
		}
		request := lobby.Request{Query: q, Phase: in.State, Agenda: in.Order == agenda, Limit: in.Limit}
		if ok {
			request.After = &lobby.SortKey{Rank: p.Rank, ID: rotunda.RoomID(p.ID)}
		}
		page := a.cfg.Control.Directory.Page(ctx, request)
		if rooms, out.Body.Total, out.Body.Incomplete = page.Rooms, page.Total, page.Incomplete; page.Next != nil {
			out.Body.NextCursor = api.Place{Rank: page.Next.Rank, ID: string(page.Next.ID)}.Cursor()
		}
	}
	out.Body.Rooms = listed(q, rooms, counts.listeners)
	similar := a.cfg.Control.Directory.Lookalikes(rooms)
	for i, e := range rooms {
		out.Body.Rooms[i].Lookalike = similar[e.ID]
		if e.RecordingOwner != "" && e.RecordingOwnerName == "" { // an earlier release wrote the summary
			p, _ := a.ProfileOf(ctx, e.RecordingOwner)
			out.Body.Rooms[i].RecordingOwnerName = p.Name
		}
	}
	out.Link = in.nextLink(out.Body.NextCursor)
	if out.ETag = out.Body.etag(); etag.Matches(in.IfNoneMatch, out.ETag) {
		return &listResponse{Status: http.StatusNotModified, ETag: out.ETag}, nil
	}
	return out, nil
}

// lobbyQuery returns the query of a list request. Only mine needs a token. The lobby treats an invalid token as absent. A lookup by
// external ID refuses it, because its caller would conclude that a private room does not exist.
func (a *routes) lobbyQuery(ctx context.Context, in *listCall) (lobby.Query, error) {
	tag, err := room.Tag(in.Tag)
	if err != nil {
		return lobby.Query{}, err
	}
	if in.Order == agenda && !in.Mine && len(in.Hosts) == 0 {
		return lobby.Query{}, fmt.Errorf("order: %w: agenda requires host or mine", room.ErrInvalid)
	}
	f := lobby.Filter{Mine: in.Mine, OnStage: in.OnStage}
	if in.Replay != "" {
		f.Replay = new(in.Replay == "true")
	}
	for _, host := range in.Hosts {
		f.Hosts = append(f.Hosts, rotunda.UserID(host))
	}
	q := a.asOfNow(lobby.NewQuery(tag, in.Search, in.External).Where(f))
	if c, _ := api.OptionalClaims(ctx); c.User != "" {
		return q.For(lobby.Caller{User: c.User, Room: c.Room, Operator: c.Operator, Backend: c.AssignHost, Shows: a.cfg.People.ShowsOf(c.User)}), nil
	}
	if presented, placeholder, err := api.IgnoredToken(ctx); in.Mine || placeholder || in.External != "" && presented {
		return lobby.Query{}, err
	}
	return q, nil
}

// asOfNow returns q for the current time, so that it omits expired replays.
func (a *routes) asOfNow(q lobby.Query) lobby.Query {
	return q.At(a.cfg.Now(), a.Offers().RecordingKeep())
}

// nextLink returns the Link header that leads to the page at cursor, or "" if cursor is empty.
func (in *listCall) nextLink(cursor string) string {
	if cursor == "" {
		return ""
	}
	q := url.Values{"host": in.Hosts}
	for name, v := range map[string]string{
		"state": string(in.State), "tag": in.Tag, "q": in.Search, "externalId": in.External, "order": string(in.Order),
		"languages": strings.Join(in.Languages, ","), "replay": in.Replay, "cursor": cursor, "limit": strconv.Itoa(in.Limit),
	} {
		if v != "" {
			q.Set(name, v)
		}
	}
	if in.OnStage {
		q.Set("onStage", "true")
	}
	if in.Mine {
		q.Set("mine", "true")
	}
	return "</v1/rooms?" + q.Encode() + `>; rel="next"`
}

func listed(q lobby.Query, rooms []*lobby.Entry, listeners map[rotunda.RoomID]int) []listedRoom {
	out := make([]listedRoom, len(rooms))
	for i, e := range rooms {
		out[i].Summary = q.Summary(e)
		out[i].Tags = append([]string{}, e.Tags...) // encode an empty list as [], not null
		if n, known := listeners[e.ID]; known && e.State == room.Live {
			out[i].Listeners = &n
		}
	}
	return out
}

// etag returns a weak validator (RFC 9110 §8.8.1) of the page's visible content. It omits the cursor's value, because the page's last room
// determines where the next page begins.
func (b listBody) etag() string {
	h := fnv.New64a()
	e := json.NewEncoder(h)
	_ = e.Encode([]any{b.Total, b.NextCursor != "", b.Incomplete}) // writing to a hash never fails, and numbers and strings always encode
	for _, r := range b.Rooms {
		r.Seq, r.Home, r.Standby = 0, "", ""
		_ = e.Encode(r)
	}
	return fmt.Sprintf(`W/"%016x"`, h.Sum64())
}

// suggestionsCursor is the pagination cursor for suggested rooms. It holds the client's position and identifies the
// snapshot of listener counts that ranked the first page.
type suggestionsCursor struct {
	At int64 `json:"at"` // time of the snapshot, in Unix milliseconds
	lobby.Seen
}

func (s suggestionsCursor) cursor() string {
	b, err := json.Marshal(s)
	if err != nil {
		panic(err) // numbers and ids always encode
	}
	return base64.RawURLEncoding.EncodeToString(b)
}

// parseSuggestions decodes a suggestionsCursor. An empty cursor means the first page. Errors wrap ErrCursor.
func parseSuggestions(cursor string) (s suggestionsCursor, err error) {
	if cursor == "" {
		return s, nil
	}
	b, err := base64.RawURLEncoding.Strict().DecodeString(cursor)
	if err == nil {
		err = json.Unmarshal(b, &s)
	}
	if err != nil {
		return suggestionsCursor{}, fmt.Errorf("cursor: %w", api.ErrCursor)
	}
	return s, nil
}

const (
	// countsInterval is how long one snapshot of listener counts is used to rank suggestions.
	countsInterval = 5 * time.Second
	// countSnapshotsMax is how many snapshots are kept for clients that are paging: five minutes' worth. A slower
	// client may miss a room.
	countSnapshotsMax = 60
)

// countHistory holds recent snapshots of listener counts, so that a client's later pages use the same ranking as its
// first.
type countHistory struct {
	mu        sync.Mutex      // guards the rest
	snapshots []countSnapshot // oldest first
}

type countSnapshot struct {
	when      time.Time
	listeners map[rotunda.RoomID]int // immutable
}

// at returns the snapshot that was taken at the time began, or the oldest remaining snapshot if that one has been
// evicted. If began is zero, it returns the latest snapshot. Whenever a new snapshot is due, it calls newest to get the
// listener counts.
func (t *countHistory) at(began, now time.Time, newest func() map[rotunda.RoomID]int) countSnapshot {
	t.mu.Lock()
	defer t.mu.Unlock()
	if n := len(t.snapshots); n == 0 || now.Sub(t.snapshots[n-1].when).Abs() >= countsInterval {
		t.snapshots = append(t.snapshots[max(0, n+1-countSnapshotsMax):], countSnapshot{now.Truncate(time.Millisecond), newest()})
	}
	if began.IsZero() {
		return t.snapshots[len(t.snapshots)-1]
	}
	for _, one := range t.snapshots {
		if !one.when.Before(began) {
			return one
		}
	}
	return t.snapshots[len(t.snapshots)-1]
}
