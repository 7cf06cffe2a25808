package recording

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/room"
)

// backfillBodyMax holds the largest request that the schema allows, with indentation.
const backfillBodyMax = 160 << 10

type (
	backfillCall struct {
		Room string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		Body struct {
			Packets []uploadedPacket `json:"packets,omitempty" maxItems:"200" nullable:"false" doc:"The audio, in order of time."`
		}
	}
	backfillBody struct {
		Now     int64           `json:"now" example:"1795435272310" doc:"When the request arrived, in milliseconds since 1970 by the node's clock."`
		Stored  int             `json:"stored" example:"200" doc:"How many of the packets were stored."`
		Missing []missingPeriod `json:"missing" nullable:"false" doc:"The periods that are still missing."`
	}
	missingPeriod struct {
		From  int64 `json:"from" example:"1795435262020" doc:"The start, in milliseconds since 1970."`
		Until int64 `json:"until" example:"1795435270000" doc:"The end, in milliseconds since 1970."`
	}
)

func (a *routes) registerBackfill() {
	api.Register(a, api.Operation{
		ID: "backfillRecording", Storage: api.Unbudgeted, Method: http.MethodPost, Path: "/v1/rooms/{room}/recording/backfill", Tag: "Recording",
		Summary: "Upload speech from an outage", BodyMax: backfillBodyMax,
		About: "Adds the caller's audio that did not arrive live to the recording in progress. Call it without packets to get the node's clock " +
			"and the missing periods. These are interruptions of the caller's stream in the last three minutes, while the caller was unmuted " +
			"on stage and had consented. Other packets are ignored, and none is played live. A removed user cannot upload.",
		NeedsToken: true, Errors: []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable},
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.NotAudited,
	}, a.backfill)
}

func (a *routes) backfill(ctx context.Context, in *backfillCall) (*api.BodyOf[backfillBody], error) {
	body := backfillBody{Missing: []missingPeriod{}}
	arrived := time.Now()
	who, s, err := a.RoomActor(ctx, api.ClaimsOf(ctx), rotunda.RoomID(in.Room))
	switch {
	case err != nil:
		return nil, err
	case a.cfg.Access.Banned(s, who.User):
		return nil, room.ErrBanned
	case s.Phase != room.Live || !s.Recording.On:
		return nil, fmt.Errorf("the room is not being recorded: %w", room.ErrConflict)
	case !s.HasConsented(who.User) || s.SSRC(who.User) == 0:
		return nil, fmt.Errorf("only speakers who have consented can upload audio: %w", room.ErrForbidden)
	}
	if _, removed := s.Removed(who.User); removed && s.Role(who.User) == rotunda.Listener {
		return nil, fmt.Errorf("a removed user cannot upload audio: %w", room.ErrForbidden)
	}
	r := a.recorders.backfill(ctx, s, backfillRequest{SSRC: s.SSRC(who.User), Packets: in.Body.Packets})
	if !r.Recording {
		return nil, ErrUnavailable
	}
	body.Now, body.Stored = a.recorders.now().Add(-time.Since(arrived)).UnixMilli(), r.Stored
	for _, p := range r.Missing {
		body.Missing = append(body.Missing, missingPeriod{p.From / 1000, p.Until / 1000})
	}
	return &api.BodyOf[backfillBody]{Body: body}, nil
}

// roomRecorders reaches the nodes that record a room.
type roomRecorders struct {
	store *Store
	now   func() time.Time // the mesh's clock
}

// backfill sends a request to the room's home and its standby. It returns the home's response, or the standby's if the home does not record.
func (r roomRecorders) backfill(ctx context.Context, s *room.State, q backfillRequest) backfillResponse {
	var responses [2]backfillResponse
	var calls sync.WaitGroup
	for i, node := range []rotunda.NodeID{s.Home, s.Standby.Node} {
		if node == r.store.cfg.Node {
			responses[i] = r.store.recorders.backfill(s.ID, q)
		} else if node != "" {
			// After an error, the response says that the node does not record.
			calls.Go(func() { _ = r.store.surveyor.callJSON(ctx, node, request{Room: s.ID, Backfill: &q}, &responses[i]) })
		}
	}
	calls.Wait()
	if responses[0].Recording {
		return responses[0]
	}
	return responses[1]
}
