package recording

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/control/room"
	"rotunda/node/feature/recording/store"
)

func (a *routes) registerTracks() {
	const root = "/v1/rooms/{room}/recording/tracks"
	api.Register(a, api.Operation{
		ID: "listSpeakerTracks", Method: http.MethodGet, Path: root, Tag: "Recording", Summary: "List a recording's separate tracks",
		About:      "Lists the consenting speakers and interpreters who have recorded audio, sorted by name. Only the recording's owner and the room's back end can list them.",
		NeedsToken: true, Consistency: api.Strict, Errors: []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable},
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.NotAudited,
	}, a.listTracks)
	types := []string{"audio/ogg"}
	api.RegisterStream(a, api.Operation{
		ID: "getSpeakerTrack", Method: http.MethodGet, Path: root + "/{user}", Tag: "Recording", Summary: "Download a speaker's track",
		About: "An Ogg Opus file with one speaker's own packets, and silence between them. All tracks of a recording have the same start and length. Only the recording's " +
			"owner and the room's back end can download it, also with a download token. A user who is not listed gets a 404 error of type nothing-kept. Otherwise like recording.opus.",
		NeedsToken: true, TokenInQuery: true, IgnoresUnknownQuery: true, Purpose: api.ForDownload, Consistency: api.Strict,
		Errors: []int{http.StatusNotModified, http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable},
		Responses: map[int]api.Content{
			http.StatusOK:             {Description: "The file.", Types: types, Binary: true},
			http.StatusPartialContent: {Description: "The requested range.", Types: types, Binary: true},
		},
		Edge: api.Redirect, Tokens: api.RoomTokens, Audit: api.NotAudited,
	}, a.downloadTrack)
}

type (
	speakerTrackCall struct {
		Room        string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		User        string `path:"user" maxLength:"64" example:"g_7h2k9m4p" doc:"The speaker's user ID."`
		Token       string `query:"token" doc:"A download token or a bearer token, for links, which send no headers."`
		IfNoneMatch string `header:"If-None-Match" doc:"The ETag of a cached copy. The response is 304 if that copy is current."`
	}
	speakerTracks struct {
		Tracks []speakerTrack `json:"tracks" nullable:"false" doc:"One track for each speaker."`
	}
	speakerTrack struct {
		User     rotunda.UserID `json:"user" doc:"The speaker's user ID." example:"g_7h2k9m4p"`
		Name     string         `json:"name" doc:"The speaker's display name when they consented. Empty if unknown." example:"Ada"`
		Language string         `json:"language,omitempty" doc:"For an interpreter, the language that they interpreted last." example:"es"`
	}
)

// mayDownloadTracks returns nil if the holder of a token may get the separate tracks of a room's recording.
func (a *routes) mayDownloadTracks(s *room.State, who token.Claims) error {
	if err := a.mayPlay(s, who); err != nil {
		return err
	}
	if backEnd := who.Manages(s.ID) && !who.FromOperator; !backEnd && !s.OwnsRecording(access.Rights(who)) {
		return fmt.Errorf("%w: only the recording's owner can download its separate tracks", room.ErrForbidden)
	}
	return nil
}

// ownRecording returns the room if the caller may get the separate tracks of its recording.
func (a *routes) ownRecording(ctx context.Context, id string) (*room.State, error) {
	s, err := a.cfg.Control.Get(ctx, rotunda.RoomID(id))
	if err != nil {
		return nil, err
	}
	return s, a.mayDownloadTracks(s, api.ClaimsOf(ctx))
}

func (a *routes) listTracks(ctx context.Context, in *downloadCall) (*api.BodyOf[speakerTracks], error) {
	s, err := a.ownRecording(ctx, in.Room)
	if err != nil {
		return nil, err
	}
	speakers, err := a.files.Speakers(ctx, s.ID)
	if err != nil {
		return nil, a.recordingError(s, err)
	}
	tracks := []speakerTrack{}
	for u, consent := range s.Consents() {
		if language, ok := speakers[s.SSRC(u)]; ok {
			tracks = append(tracks, speakerTrack{u, consent.Name, language})
		}
	}
	slices.SortFunc(tracks, func(a, b speakerTrack) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.User, b.User)) })
	return &api.BodyOf[speakerTracks]{Body: speakerTracks{tracks}}, nil
}

func (a *routes) downloadTrack(ctx context.Context, in *speakerTrackCall) (api.Stream, error) {
	s, err := a.ownRecording(ctx, in.Room)
	if err != nil {
		return nil, err
	}
	return a.sendTrack(ctx, s, rotunda.UserID(in.User), a.mayDownloadTracks), nil
}

// sendTrack responds with a user's track, for as long as allowed returns nil.
func (a *routes) sendTrack(ctx context.Context, s *room.State, u rotunda.UserID, allowed func(*room.State, token.Claims) error) api.Stream {
	who := api.ClaimsOf(ctx)
	rule := untilWithdrawal(s, func(now *room.State) error { return allowed(now, who) })
	return a.Download(s, access.Download, rule, func(w http.ResponseWriter, r *http.Request) error {
		f, name, err := a.files.Track(r.Context(), s, u)
		if errors.Is(err, store.ErrNoTrack) {
			return fmt.Errorf("%w: %w", api.ErrNothingKept, err)
		}
		if err != nil {
			return a.recordingError(s, err)
		}
		return a.sendFile(w, r, f, FormatOpus, "attachment", name, nil)
	})
}
