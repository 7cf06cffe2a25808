package statistics

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/people"
)

// csvPage is the number of episodes that a download reads at a time.
const csvPage = 100

type (
	// OwnerCall names a host or a show.
	OwnerCall struct {
		User string `path:"user" example:"g_7h2k9m4p" doc:"The ID of a host or a show."`
	}
	statisticsCall struct {
		OwnerCall
		api.PageCall
	}
	statisticsBody struct {
		Episodes   []episodeStatistics `json:"episodes" nullable:"false" doc:"The rooms that have started, newest first."`
		NextCursor string              `json:"nextCursor,omitempty" doc:"The cursor for the next page. Omitted on the last page."`
	}
	episodeStatistics struct {
		Room      rotunda.RoomID `json:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		Title     string         `json:"title" example:"What the tide leaves behind" doc:"The title of the room or of its replay."`
		StartedAt time.Time      `json:"startedAt" example:"2026-11-23T12:00:00Z" doc:"When the room started."`
		Peak      int            `json:"peakListeners" example:"52" doc:"The highest number of listeners at one time."`
		Listeners int            `json:"listeners" example:"84" doc:"The number of distinct listeners who were never on stage, and at least the peak. From 250 on, it is an estimate."`
		Minutes   *int64         `json:"minutesListened,omitempty" example:"2310" doc:"The total time of all live listeners. Omitted for rooms that a release up to 0.9.0 served."`
		Plays     int64          `json:"plays" example:"120" doc:"The number of plays of the replay, including downloads by podcast apps."`
		Followers *int           `json:"newFollowers,omitempty" example:"7" doc:"The users who began to follow between this room's start and that of the next. Omitted like minutesListened."`
	}
)

func (e episode) view() episodeStatistics {
	v := episodeStatistics{Room: e.Room, Title: e.Title, StartedAt: e.StartedAt, Peak: e.Peak, Listeners: e.Listeners, Plays: e.Plays}
	measured := e.Listened > 0 || e.Peak == 0
	if measured {
		v.Minutes = new(int64(e.Listened.Duration().Round(time.Minute) / time.Minute))
	}
	if measured || e.Followers > 0 {
		v.Followers = &e.Followers
	}
	return v
}

func (st *store) routes(r *api.Router) {
	const tag, path = "Profiles", "/v1/hosts/{user}/statistics"
	refusals := []int{http.StatusForbidden, http.StatusServiceUnavailable}
	api.Register(r, api.Operation{
		ID: "getStatistics", Method: http.MethodGet, Path: path, Tag: tag, Summary: "Get the statistics of a host's or a show's rooms",
		About:      "Requires the token of that host, or of a member of the show's team. Rooms that are restricted to regions are omitted.",
		NeedsToken: true, Errors: refusals,
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, func(ctx context.Context, in *statisticsCall) (*api.PageOf[statisticsBody], error) {
		if err := r.CheckTeam(ctx, rotunda.UserID(in.User), people.TeamHost); err != nil {
			return nil, err
		}
		body, err := st.page(ctx, rotunda.UserID(in.User), in.PageCall)
		link := api.NextLink("/v1/hosts/"+url.PathEscape(in.User)+"/statistics", nil, in.Limit, body.NextCursor)
		return &api.PageOf[statisticsBody]{Link: link, Body: body}, err
	})
	api.Register(r, api.Operation{
		ID: "getStatisticsCSV", Method: http.MethodGet, Path: path + ".csv", Tag: tag, Summary: "Download the statistics of a host's or a show's rooms",
		About: "Returns all pages of getStatistics as one CSV file, in UTF-8 with a byte order mark. An apostrophe precedes any text " +
			"that a spreadsheet would read as a formula.",
		NeedsToken: true, Errors: refusals,
		Responses: map[int]api.Content{http.StatusOK: {Description: "The file.", Types: []string{"text/csv"}}},
		Edge:      api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, func(ctx context.Context, in *OwnerCall) (*api.CSV, error) {
		if err := r.CheckTeam(ctx, rotunda.UserID(in.User), people.TeamHost); err != nil {
			return nil, err
		}
		return st.csv(ctx, rotunda.UserID(in.User))
	})
}

func (st *store) page(ctx context.Context, owner rotunda.UserID, in api.PageCall) (statisticsBody, error) {
	body := statisticsBody{Episodes: []episodeStatistics{}}
	place, continues, err := api.ParseCursor(in.Cursor)
	var after string
	if continues {
		after = episodeKey(owner, place)
	} else if err == nil {
		err = st.saveRecent(ctx, owner)
	}
	if err != nil {
		return body, err
	}
	episodes, err := st.list(ctx, owner, after, in.Limit+1)
	if len(episodes) > in.Limit {
		episodes, body.NextCursor = episodes[:in.Limit], episodes[in.Limit-1].place().Cursor()
	}
	for _, e := range episodes {
		body.Episodes = append(body.Episodes, e.view())
	}
	return body, err
}

func (st *store) csv(ctx context.Context, owner rotunda.UserID) (*api.CSV, error) {
	records := [][]string{{"room", "title", "startedAt", "peakListeners", "listeners", "minutesListened", "plays", "newFollowers"}}
	for next := (api.PageCall{Limit: csvPage}); ; {
		page, err := st.page(ctx, owner, next)
		if err != nil {
			return nil, err
		}
		for _, e := range page.Episodes {
			records = append(records, []string{
				string(e.Room), e.Title, e.StartedAt.Format(time.RFC3339), cell(&e.Peak), cell(&e.Listeners), cell(e.Minutes), cell(&e.Plays), cell(e.Followers),
			})
		}
		if next.Cursor = page.NextCursor; next.Cursor == "" {
			return api.CSVFile("statistics", records), nil
		}
	}
}

// cell returns a number as text, or "" if it is unknown.
func cell[N int | int64](n *N) string {
	if n == nil {
		return ""
	}
	return strconv.FormatInt(int64(*n), 10)
}
