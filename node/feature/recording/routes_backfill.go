package recording

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/room"
	"rotunda/node/feature/recording/store"
)

// backfillBodyMax holds the largest request that the schema allows, with indentation.
const backfillBodyMax = 160 << 10

type (
	backfillCall struct {
		Room string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		Body struct {
			Packets []store.UploadedPacket `json:"packets,omitempty" maxItems:"200" nullable:"false" doc:"The audio, in order of time."`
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
	r := a.store.Backfill(ctx, s, s.SSRC(who.User), in.Body.Packets)
	if !r.Recording {
		return nil, store.ErrUnavailable
	}
	body.Now, body.Stored = a.meshNow().Add(-time.Since(arrived)).UnixMilli(), r.Stored
	for _, p := range r.Missing {
		body.Missing = append(body.Missing, missingPeriod{p.From / 1000, p.Until / 1000})
	}
	return &api.BodyOf[backfillBody]{Body: body}, nil
}

// uploadID is the format of a passage's ID.
const uploadID = "%d-%d-%d"

type recordingUpload struct {
	ID      string         `json:"id" doc:"Identifies the passage in an edit." example:"7-1795435262020-1795435270000"`
	User    rotunda.UserID `json:"user" doc:"The speaker's user ID." example:"g_7h2k9m4p"`
	Name    string         `json:"name,omitempty" doc:"The speaker's display name. Omitted if unknown." example:"Ada"`
	From    float64        `json:"from" doc:"Seconds from the beginning of the file." example:"61.4"`
	Length  float64        `json:"length" doc:"The passage's length in seconds." example:"7.98"`
	Dropped bool           `json:"dropped" doc:"Whether the owner has left it out." example:"false"`
}

// ownUploads returns the uploaded passages that trims and cuts have left, if the caller may edit the recording.
func ownUploads(ctx context.Context, s *room.State, index RecordedIndex) (all []recordingUpload) {
	if !mayEdit(ctx, s) {
		return nil
	}
	edit, users := s.Recording.Edit, consentingUsers(s)
	for _, u := range index.Uploads {
		user, from, until := users[u.SSRC], time.UnixMilli(u.From), time.UnixMilli(u.Until)
		if user == "" || !until.After(edit.Begins) || !edit.Ends.IsZero() && !from.Before(edit.Ends) || edit.Cuts.Cover(from, until) {
			continue
		}
		all = append(all, recordingUpload{
			ID: fmt.Sprintf(uploadID, u.SSRC, u.From, u.Until), User: user, Name: s.Consents()[user].Name,
			From: min(index.Position(from), index.Length).Seconds(), Length: until.Sub(from).Seconds(),
			Dropped: slices.ContainsFunc(edit.Dropped, func(d room.Upload) bool { return d.SSRC == u.SSRC && d.From <= u.From && u.Until <= d.Until }),
		})
	}
	return all
}

// parseUploads converts IDs to passages. A malformed ID becomes an empty passage, which room.EditRecording refuses.
func parseUploads(ids []string) []room.Upload {
	all := make([]room.Upload, len(ids))
	for i, id := range ids {
		var u room.Upload
		if _, err := fmt.Sscanf(id, uploadID, &u.SSRC, &u.From, &u.Until); err == nil && id == fmt.Sprintf(uploadID, u.SSRC, u.From, u.Until) {
			all[i] = u
		}
	}
	return all
}
