package recording

import (
	"context"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/report"
)

func (a *routes) registerReports() {
	api.Register(a, a.NoticeOperation(api.Operation{
		ID: "reportReplay", Path: "/v1/rooms/{room}/replay/reports", Summary: "Report a replay",
		About: "Available to everyone who can play the recording. ",
		Edge:  api.Proxy, Tokens: api.RoomTokens, Audit: api.NotAudited,
	}), func(ctx context.Context, in *api.RoomAnd[api.NoticeBody]) (*api.BodyOf[api.Report], error) {
		s, err := a.Playable(ctx, rotunda.RoomID(in.Room))
		if err != nil {
			return nil, err
		}
		return a.FileNotice(ctx, s, in.Body.Report(report.Replay))
	})
}
