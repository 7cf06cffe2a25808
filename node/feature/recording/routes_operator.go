package recording

import (
	"context"
	"net/http"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/node/feature"
)

type (
	// StoredRecording says where a recording is stored.
	StoredRecording struct {
		Room        rotunda.RoomID   `json:"room" example:"k3v9q7m2x4ab" doc:"The recorded room."`
		Title       string           `json:"title,omitempty" example:"What the tide leaves behind" doc:"The room's title. Omitted if the room ended over a week ago or is restricted to other regions."`
		HostName    string           `json:"hostName,omitempty" example:"Ada" doc:"The name of the recording's owner. Omitted like the title."`
		EndedAt     *time.Time       `json:"endedAt,omitempty" doc:"When the room ended. Omitted like the title, and for a live room."`
		State       string           `json:"state" example:"ok" doc:"One of ok, live, single, incomplete, damaged, unavailable, unknown, deleting and unchecked, as in rotunda recordings list."`
		Nodes       []rotunda.NodeID `json:"nodes" nullable:"false" doc:"The reachable nodes that have a copy."`
		Unreachable []rotunda.NodeID `json:"unreachable,omitempty" nullable:"false" doc:"The nodes that should have a copy and did not respond."`
		Bucket      bool             `json:"bucket" example:"false" doc:"Whether the recording is in the bucket."`
		Bytes       int64            `json:"bytes" example:"1048576" doc:"The size of the largest copy."`
	}
	storedRecordingsBody struct {
		Recordings []StoredRecording `json:"recordings" nullable:"false" doc:"The recordings, sorted by room ID."`
		Total      int               `json:"total" example:"12" doc:"The number of recordings on all pages."`
		Bytes      int64             `json:"bytes" example:"12582912" doc:"The total size of the recordings on all pages."`
		NextCursor string            `json:"nextCursor,omitempty" doc:"The cursor for the next page. Omitted on the last page."`
	}
)

func (a *routes) registerOperator() {
	feature.RegisterOperator(a, api.Operation{
		ID: "listRecordings", Method: http.MethodGet, Path: "/recordings", Summary: "List recordings and their copies", Audit: api.NotAudited,
		About: "Asks every node and the bucket, so it can take several seconds.", Errors: []int{http.StatusServiceUnavailable},
	}, a.listStoredRecordings)
}

func (a *routes) listStoredRecordings(ctx context.Context, in *api.PageCall) (*api.PageOf[storedRecordingsBody], error) {
	all := a.locate(ctx)
	some, next, err := api.Page(all, func(r Location) api.Place { return api.Place{ID: string(r.Room)} }, in.Cursor, in.Limit)
	if err != nil {
		return nil, err
	}
	out := storedRecordingsBody{Recordings: []StoredRecording{}, Total: len(all), NextCursor: next}
	for _, r := range all {
		out.Bytes += r.Bytes
	}
	for _, l := range some {
		r := StoredRecording{Room: l.Room, State: l.State, Nodes: append([]rotunda.NodeID{}, l.Nodes...), Unreachable: l.Unreachable, Bucket: l.Bucket, Bytes: l.Bytes}
		if s, ok := a.cfg.Control.Directory.Find(ctx, r.Room); ok {
			if r.Title, r.HostName, r.EndedAt = s.Title, s.HostName, s.EndedAt; s.RecordingOwner != "" {
				r.HostName = s.RecordingOwnerName
			}
		}
		out.Recordings = append(out.Recordings, r)
	}
	return &api.PageOf[storedRecordingsBody]{Link: api.NextLink("/v1/operator/recordings", nil, in.Limit, next), Body: out}, nil
}
