package recording

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/people"
	"rotunda/control/room"
	"rotunda/node/feature"
)

// profileRefresh is the minimum interval between two extensions of a publisher's profile.
const profileRefresh = 7 * 24 * time.Hour

// keepConfig holds what the routes need to keep published replays.
type keepConfig struct {
	limit  int64 // bytes for each owner
	size   func(context.Context, rotunda.RoomID) (int64, error)
	cutOut cutOutFunc
}

// cutOutFunc is described at store.Store.CutOut.
type cutOutFunc func(context.Context, rotunda.RoomID, []rotunda.SSRC) ([]rotunda.SSRC, error)

type keepingBody struct {
	Kept     bool       `json:"kept" doc:"Whether the replay stays until it is unpublished." example:"true"`
	Until    *time.Time `json:"until,omitempty" doc:"When the operator's settings delete even a kept replay." example:"2031-11-23T13:00:00Z"`
	Obstacle string     `json:"obstacle,omitempty" enum:"off,consent,limit" doc:"Why the replay cannot be kept." example:"consent"`
	Speakers []string   `json:"speakers,omitempty" nullable:"false" doc:"The names of those who consented only to the retention period." example:"[\"Bob\"]"`
	Size     int64      `json:"size" doc:"The bytes of all recorded audio, including trimmed parts." example:"14420000"`
	Used     int64      `json:"used" doc:"The bytes of the owner's kept replays." example:"144200000"`
	Limit    int64      `json:"limit" doc:"The owner's storage limit in bytes." example:"2000000000"`

	cutOut []rotunda.UserID
}

// The values of keepingBody.Obstacle.
const (
	obstacleOff     = "off"
	obstacleConsent = "consent"
	obstacleLimit   = "limit"
)

func (a *routes) registerKeeping() {
	const tag, path = "Recording", "/v1/rooms/{room}/recording/keep"
	refusals := []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable, http.StatusGatewayTimeout}
	api.Register(a, api.Operation{
		ID: "getRecordingKeep", Method: http.MethodGet, Path: path, Tag: tag, Summary: "Check whether a replay is kept",
		About:      "Also returns the owner's storage use and limit. Only the recording's owner and the room's back end can read it.",
		NeedsToken: true, Consistency: api.Strict, Errors: refusals,
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.NotAudited,
	}, func(ctx context.Context, in *api.RoomCall) (*api.BodyOf[keepingBody], error) {
		_, status, err := a.keepingOf(ctx, rotunda.RoomID(in.Room))
		return &api.BodyOf[keepingBody]{Body: status}, err
	})
	api.Register(a, api.Operation{
		ID: "keepRecording", Storage: api.Reserved, Method: http.MethodPut, Path: path, Tag: tag, Summary: "Keep a published replay",
		About: "Suspends the retention period until the replay is unpublished. Every speaker except the caller must have consented with " +
			"whilePublished or be wholly cut out, and the replay must fit into the owner's storage limit. " +
			"Only the recording's owner and the room's back end can keep it.",
		NeedsToken: true, Consistency: api.Strict, Errors: refusals,
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, func(ctx context.Context, in *api.RoomCall) (*api.RoomResponse, error) {
		s, status, err := a.keepingOf(ctx, rotunda.RoomID(in.Room))
		switch {
		case err != nil:
			return nil, err
		case status.Obstacle == obstacleOff:
			return nil, fmt.Errorf("replays cannot be kept in a private room, or with the operator's settings: %w", room.ErrConflict)
		case status.Obstacle == obstacleLimit:
			return nil, fmt.Errorf("the replay has %d bytes, and its owner uses %d of %d: %w", status.Size, status.Used, status.Limit, room.ErrConflict)
		}
		if s, err = a.Execute(ctx, s.ID, room.KeepRecording{Bytes: status.Size, CutOut: status.cutOut}); err != nil {
			return nil, err
		}
		return a.RoomResponse(s, room.Reader{User: access.ReaderOf(api.ClaimsOf(ctx), s)}), nil
	})
}

// owned is like Playable, but also fails unless the caller may edit the recording.
func (a *routes) owned(ctx context.Context, id rotunda.RoomID) (*room.State, error) {
	s, err := a.Playable(ctx, id)
	if err == nil && !mayEdit(ctx, s) {
		return nil, fmt.Errorf("only the recording's owner can do this: %w", room.ErrForbidden)
	}
	return s, err
}

// keepingOf reports whether a replay is kept or could be, if the caller may edit it.
func (a *routes) keepingOf(ctx context.Context, id rotunda.RoomID) (s *room.State, b keepingBody, err error) {
	if s, err = a.owned(ctx, id); err != nil {
		return nil, b, err
	}
	kept, retention := s.Recording.Kept, a.offer.Keep
	b = keepingBody{Kept: kept.Active() && retention.Outlasts(), Size: kept.Bytes, Limit: a.keeping.limit}
	if !b.Kept && (!a.offer.KeepsPublished() || id.Private()) {
		return s, keepingBody{Obstacle: obstacleOff}, nil
	}
	if retention.Max > 0 {
		b.Until = new(s.RetainedFrom().Add(retention.Max))
	}
	owner, _ := s.RecordingOwner()
	// Unpublishing starts a new retention period. If those replays did not count here, keeping them in turn would evade the limit.
	others, err := a.cfg.Control.Directory.KeptBytes(ctx, owner, id, !kept.Unpublished.IsZero())
	if b.Used = others + kept.Bytes; err != nil || b.Kept {
		return s, b, err
	}
	if b.Size, err = a.keeping.size(ctx, id); err != nil {
		return nil, b, a.recordingError(s, err)
	}
	if b.Speakers, b.cutOut, err = a.notConsenting(ctx, s); err != nil {
		return nil, b, a.recordingError(s, err)
	}
	switch {
	case len(b.Speakers) > 0:
		b.Obstacle = obstacleConsent
	case b.Used+b.Size > b.Limit:
		b.Obstacle = obstacleLimit
	}
	return s, b, nil
}

// notConsenting divides the speakers who consented only to the retention period into the names of those in the replay, and the others.
func (a *routes) notConsenting(ctx context.Context, s *room.State) (names []string, cutOut []rotunda.UserID, err error) {
	users := s.NotConsentingToKeep(api.ClaimsOf(ctx).User)
	if len(users) == 0 {
		return nil, nil, nil
	}
	var tracks []rotunda.SSRC
	for _, u := range users {
		tracks = append(tracks, s.SSRC(u))
	}
	silent, err := a.keeping.cutOut(ctx, s.ID, tracks)
	for _, u := range users {
		if slices.Contains(silent, s.SSRC(u)) {
			cutOut = append(cutOut, u)
		} else {
			names = append(names, cmp.Or(s.Consents()[u].Name, string(u)))
		}
	}
	return names, cutOut, err
}

// withdrawExpired withdraws the expired consents of a kept replay after the grace, which deletes those speakers' audio and captions.
func withdrawExpired(ctx context.Context, h *feature.Host, s *room.State) error {
	horizon := h.Expiry.Horizon()
	for _, u := range s.NotConsentingToKeep("") {
		if s.ConsentExpired(u, horizon.Time, horizon.Replays) {
			if _, err := h.Control.Do(ctx, s.ID, room.Actor{System: true}, room.WithdrawConsent{User: u}); err != nil {
				return err
			}
		}
	}
	return nil
}

// expiry returns the time until which the recording of an ended room exists at least, unless it is deleted.
func (a *routes) expiry(s *room.State) time.Time {
	return s.RecordingExpiry(a.cfg.Now().Truncate(time.Hour), a.offer.Keep)
}

// extendProfile keeps a guest's profile from expiring while they have a kept replay, because their feed shows it.
func extendProfile(ctx context.Context, h *feature.Host, s *room.State) error {
	now, user := h.Mesh.Now(), s.Publisher()
	if !s.Recording.Kept.Active() || s.RecordingExpired(now, h.Retention()) || h.People.Banned(user) {
		return nil
	}
	err := h.People.Load(ctx, user)
	until := now.Add(people.GuestTokenLifeMax)
	if p, ok := h.People.Profile(user); err == nil && ok && !p.Until.IsZero() && until.Sub(p.Until) > profileRefresh {
		_, err = h.People.EditProfile(ctx, user, until, func(*people.Profile) {})
	}
	return err
}

// maintain returns the feature's Prune hook.
func maintain(h *feature.Host, plays *playCounter) func(context.Context, *room.State) error {
	return func(ctx context.Context, s *room.State) error {
		return errors.Join(plays.prune(ctx, s), extendProfile(ctx, h, s), withdrawExpired(ctx, h, s))
	}
}
