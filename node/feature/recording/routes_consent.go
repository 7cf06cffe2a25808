package recording

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"time"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/room"
)

func (a *routes) registerConsent() {
	const tag, path = "Recording", "/v1/rooms/{room}/recording/agreement"
	api.Command(a, api.Operation{
		ID: "agreeRecording", Method: http.MethodPut, Path: path, Tag: tag, Summary: "Consent to be recorded",
		About: "The caller's audio is recorded from now on, whenever the room is recorded, including speech that they upload after an outage. " +
			"The recording's owner may publish it.",
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.NotAudited,
	}, func(in *consentCall) (string, room.Command) {
		extend := !rotunda.CapabilityExtendConsent.LackedBy(a.cfg.Mesh.Members())
		return in.Room, room.GiveConsent{WhilePublished: in.WhilePublished, Extend: extend}
	})
	api.Register(a, api.Operation{
		ID: "getAgreement", Method: http.MethodGet, Path: path, Tag: tag, Summary: "Get the caller's consent",
		About:      "Reports whether the caller has consent to withdraw, even if they are banned.",
		NeedsToken: true, Purpose: api.ForWithdrawal, Errors: []int{http.StatusForbidden, http.StatusServiceUnavailable},
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.NotAudited,
	}, a.getAgreement)
	api.Register(a, api.Operation{
		ID: "refuseRecording", Storage: api.Unbudgeted, Method: http.MethodDelete, Path: path, Tag: tag, Summary: "Withdraw consent",
		About: "Deletes all of the caller's audio from the recording within a minute, even if the room has ended or the caller is " +
			"banned. Backups keep the audio until they are deleted. Only this path accepts a withdrawal token; with " +
			"that token, the response omits the content of a private room.",
		NeedsToken: true, Purpose: api.ForWithdrawal, Errors: []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable, http.StatusGatewayTimeout},
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.NotAudited,
	}, a.withdraw)
	api.Register(a, api.Operation{
		ID: "keepAgreement", Method: http.MethodPost, Path: path, Tag: tag, Summary: "Get a withdrawal token",
		About: "The token withdraws the caller's consent in this room and does nothing else. It is valid for as long as the recording exists, also after a sign-out " +
			"or a key rotation. The caller's first token and the latest three are valid. `/r/{room}#token=…` opens a page that uses it.",
		NeedsToken: true, Status: http.StatusCreated, Errors: []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable, http.StatusGatewayTimeout},
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, a.createWithdrawalToken)
}

type consentCall struct {
	Room           string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
	WhilePublished bool   `query:"whilePublished" example:"true" doc:"The consent text said that the retention period does not start while the replay is published."`
}

type agreementKey struct {
	Token   string    `json:"token" doc:"The withdrawal token." example:"withdraw.g_7h2k9m4p.N4QZ7TQK2M5XW3RJ6VYH2LCE7A"`
	Expires time.Time `json:"expires" doc:"The token is valid at least until this time, unless the recording is deleted." example:"2026-12-23T12:00:00Z"`
}

type agreement struct {
	Agreed bool `json:"agreed" doc:"Whether the caller has consented to the room's recording." example:"true"`
}

func (a *routes) getAgreement(ctx context.Context, in *api.RoomCall) (*api.BodyOf[agreement], error) {
	id := rotunda.RoomID(in.Room)
	who, _, err := a.RoomActor(ctx, api.ClaimsOf(ctx), id)
	if err != nil {
		return nil, err
	}
	s, err := a.cfg.Control.Get(ctx, id)
	if err != nil {
		return nil, err
	}
	return &api.BodyOf[agreement]{Body: agreement{s.HasConsented(who.User)}}, nil
}

func (a *routes) createWithdrawalToken(ctx context.Context, in *api.RoomCall) (*api.BodyOf[agreementKey], error) {
	id, key := rotunda.RoomID(in.Room), rand.Text()
	who, _, err := a.RoomActor(ctx, api.ClaimsOf(ctx), id)
	if err != nil {
		return nil, err
	}
	s, err := a.cfg.Control.Do(ctx, id, who, room.AddWithdrawalKey{Key: key})
	if err != nil {
		return nil, err
	}
	if !s.IsWithdrawalKey(who.User, key) { // the key was not stored: this is a retry of a request that another node answered
		return nil, fmt.Errorf("the token was issued before and cannot be shown again: %w", room.ErrConflict)
	}
	expires := s.RecordingExpiry(a.cfg.Now().UTC().Truncate(time.Second), a.offer.Keep)
	if s.Phase == room.Ended {
		expires = a.expiry(s)
	}
	return &api.BodyOf[agreementKey]{Body: agreementKey{api.WithdrawalPrefix + string(who.User) + "." + key, expires}}, nil
}

func (a *routes) withdraw(ctx context.Context, in *api.RoomCall) (*api.RoomResponse, error) {
	id, c := rotunda.RoomID(in.Room), api.ClaimsOf(ctx)
	who, _, err := a.RoomActor(ctx, c, id)
	if err != nil {
		return nil, err
	}
	s, err := a.cfg.Control.Do(ctx, id, who, room.WithdrawConsent{})
	if err != nil {
		return nil, err
	}
	reader := room.Reader{User: access.ReaderOf(c, s)}
	if api.IsWithdrawalToken(c) || a.cfg.Access.Admits(s, api.HolderOf(ctx)) != nil {
		reader.User = ""
		if id.Private() {
			s = &room.State{ID: id, Seq: s.Seq, Phase: s.Phase, Details: room.Details{Mode: s.Details.Mode, Policy: s.Details.Policy}}
		}
	}
	return a.RoomResponse(s, reader), nil
}
