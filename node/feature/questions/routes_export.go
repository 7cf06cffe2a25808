package questions

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/room"
	"rotunda/node/feature/questions/board"
)

func (a *routes) registerExports() {
	operation := func(id, path, summary, rows string) api.Operation {
		return api.Operation{
			ID: id, Method: http.MethodGet, Path: path + ".csv", Tag: tag, Summary: summary,
			About: "Returns a CSV file with one row for " + rows + ", in UTF-8 with a byte order mark. An apostrophe precedes any text that a " +
				"spreadsheet would read as a formula. " + hostsOnly,
			NeedsToken: true, Consistency: api.Strict, Errors: []int{http.StatusForbidden, http.StatusServiceUnavailable},
			Responses: map[int]api.Content{http.StatusOK: {Description: "The file.", Types: []string{"text/csv"}}},
			Edge:      api.Proxy, Tokens: api.RoomTokens, Audit: api.NotAudited,
		}
	}
	questions := operation("exportQuestions", questionsPath, "Download the questions", "each question")
	questions.Rate = api.NewLimiter(api.Rate{PerSecond: 0.2, Burst: 10}) // each request reads the whole table
	api.Register(a, questions, a.exportQuestions)
	api.Register(a, operation("exportPolls", pollsPath, "Download the polls' results", "each option of each poll"), a.exportPolls)
}

func (a *routes) exportQuestions(ctx context.Context, in *api.RoomCall) (*api.CSV, error) {
	c, err := a.moderator(ctx, in.Room, false)
	if err != nil {
		return nil, err
	}
	b, err := a.sv.store(c.state.ID).read(ctx, prefix, a.sv.damaged)
	if err != nil {
		return nil, err
	}
	records := [][]string{{"question", "votes", "status", "name", "anonymous", "askedAt", "user"}}
	for _, status := range []board.Status{board.Answered, board.Approved, board.Pending} {
		for q := range b.List(a.cfg.Now(), board.Query{Status: status, Order: board.Top}) {
			if a.sv.withdrawn(c.state, q) {
				continue
			}
			if q.Anonymous { // the file may be passed on
				q.Name, q.User = "", ""
			}
			records = append(records, []string{
				q.Text, strconv.Itoa(q.Votes), string(q.Status), q.Name, strconv.FormatBool(q.Anonymous), timestamp(q.At), string(q.User),
			})
		}
	}
	return api.CSVFile("questions-"+string(c.state.ID), records), nil
}

func (a *routes) exportPolls(ctx context.Context, in *api.RoomCall) (*api.CSV, error) {
	c, err := a.moderator(ctx, in.Room, false)
	if err != nil {
		return nil, err
	}
	records := [][]string{{"poll", "question", "option", "votes", "openedAt", "closedAt"}}
	for _, p := range c.state.Polls.All {
		if p.Open() {
			b, err := a.sv.store(c.state.ID).read(ctx, pollPrefix(p.ID), a.sv.damaged)
			if err != nil {
				return nil, err
			}
			p.Counts = b.Counts(p)
		}
		for i, option := range p.Options {
			records = append(records, []string{strconv.Itoa(int(p.ID)), p.Text, option, strconv.Itoa(p.Counts[i]), timestamp(p.OpenedAt), timestamp(p.ClosedAt)})
		}
	}
	return api.CSVFile("polls-"+string(c.state.ID), records), nil
}

// userData implements feature.Feature.UserData.
func (sv *service) userData(ctx context.Context, u rotunda.UserID, s *room.State, data map[string]any) error {
	if s == nil {
		return nil
	}
	b, err := sv.store(s.ID).read(ctx, questionPrefix, sv.damaged)
	if own := b.By(u); len(own) > 0 {
		data["questions"] = own
	}
	return err
}

func timestamp(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}
