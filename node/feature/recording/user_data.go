package recording

import (
	"context"
	"errors"
	"net/http"
	"net/url"

	"rotunda"
	"rotunda/control/api"
	auditlog "rotunda/control/audit"
	"rotunda/control/room"
	"rotunda/node/feature/recording/store"
)

func (a *routes) registerVoice() {
	api.RegisterStream(a, api.Operation{
		ID: "getUserVoice", Method: http.MethodGet, Path: "/v1/operator/rooms/{room}/voices/{user}", Tag: "Operator", Summary: "Download a user's voice",
		About: "Returns the file of getSpeakerTrack, for a user who has asked for their data.", NeedsToken: true, Consistency: api.Strict,
		Errors:    []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable},
		Responses: map[int]api.Content{http.StatusOK: {Description: "The file.", Types: []string{"audio/ogg"}, Binary: true}},
		Edge:      api.Redirect, Tokens: api.OperatorTokens, Audit: api.AuditChange.As("exportUserVoice"),
	}, func(ctx context.Context, in *voiceCall) (api.Stream, error) {
		s, err := a.Playable(ctx, rotunda.RoomID(in.Room))
		if err != nil {
			return nil, err
		}
		a.Audit(ctx, auditlog.Entry{Room: s.ID, User: in.User})
		return a.sendTrack(ctx, s, in.User, a.mayPlay), nil
	})
}

type voiceCall struct {
	Room string         `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
	User rotunda.UserID `path:"user" maxLength:"64" example:"g_7h2k9m4p" doc:"The speaker's user ID."`
}

// userData implements feature.Feature.UserData. It adds the path of the user's track.
func (a *routes) userData(ctx context.Context, u rotunda.UserID, s *room.State, data map[string]any) error {
	if s == nil || !s.HasConsented(u) || s.SSRC(u) == 0 || s.StartedAt.IsZero() || s.RecordingExpired(a.now(), a.offer.Keep) {
		return nil
	}
	speakers, err := a.files.Speakers(ctx, s.ID)
	// After any other error, the download fails too, so the export reports this one file as missing.
	if _, spoke := speakers[s.SSRC(u)]; spoke || s.Phase != room.Ended || err != nil && !errors.Is(err, store.ErrNone) {
		data["voice"] = "/v1/operator/rooms/" + string(s.ID) + "/voices/" + url.PathEscape(string(u))
	}
	return nil
}
