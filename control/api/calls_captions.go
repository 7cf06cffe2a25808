package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/caption"
	"rotunda/control/room"
)

// Captions carries the rooms' caption lines. Its methods may be called concurrently, and do not check permissions.
type Captions interface {
	// PostCaptions validates lines and publishes them.
	PostCaptions(ctx context.Context, id rotunda.RoomID, posts []caption.Post) error
	// PostURLCaptions is like PostCaptions, for a post to the caption URL.
	PostURLCaptions(ctx context.Context, id rotunda.RoomID, posts []caption.Post, from caption.URLPost) error
	// LastURLSeq returns the sequence number of the latest post to a live room's caption URL, or 0.
	LastURLSeq(ctx context.Context, id rotunda.RoomID, keyHash string) (uint64, error)
	// FollowCaptions calls fn with the room's state and recent lines, at once and after each change, until fn fails or
	// ctx ends.
	FollowCaptions(ctx context.Context, id rotunda.RoomID, fn func(*room.State, caption.History) error) error
}

const captionsTag = "Rooms"

var errNoRecognizer = fmt.Errorf("no speech recognizer is configured for this room: %w", room.ErrConflict)

type (
	captionsBody struct {
		Lines []caption.Post `json:"lines" nullable:"false" minItems:"1" maxItems:"16" doc:"The lines, in order."`
	}
	captionSettingsEdit struct {
		Recognizer *bool   `json:"recognizer,omitempty" example:"true" doc:"Switch the mesh's speech recognizer on or off."`
		Language   *string `json:"language,omitempty" example:"en" doc:"The language of the recognizer and of lines that name none. An empty value selects the room's language."`
	}
	captionSettings struct {
		Recognizer          bool   `json:"recognizer" example:"false" doc:"Whether the mesh's speech recognizer is switched on."`
		RecognizerAvailable bool   `json:"recognizerAvailable" example:"true" doc:"Whether the operator has configured a recognizer for this room."`
		Language            string `json:"language" example:"en" doc:"The language of the recognizer and of lines that name none. It is und if unknown."`
		URL                 bool   `json:"url" example:"false" doc:"Whether the room has a caption URL."`
	}
	captionSettingsAnswer struct{ Body captionSettings }
)

func (a *API) registerCaptions() {
	const path = "/v1/rooms/{room}/captions"
	errs := []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable, http.StatusGatewayTimeout}
	register(a, operation{
		id: "postCaptions", method: http.MethodPost, path: path, tag: captionsTag, summary: "Post captions",
		about: "Publishes partial or final lines in a live room. A room accepts 50 lines per second, in up to 16 languages. Requires " +
			"the host or co-host role, or a token for this room with the scope room:caption.",
		user: true, status: http.StatusNoContent, errors: errs,
	}, a.postCaptions)
	register(a, operation{
		id: "getCaptionSettings", method: http.MethodGet, path: path + "/settings", tag: captionsTag, summary: "Get the caption settings",
		about: "Requires the host or co-host role, or a token for this room with the scope room:caption.",
		user:  true, errors: []int{http.StatusForbidden, http.StatusServiceUnavailable},
	}, func(ctx context.Context, in *roomCall) (*captionSettingsAnswer, error) {
		s, err := a.captioner(ctx, rotunda.RoomID(in.Room))
		if err != nil {
			return nil, err
		}
		return a.captionSettings(s), nil
	})
	register(a, operation{
		id: "setCaptionSettings", method: http.MethodPatch, path: path + "/settings", tag: captionsTag, summary: "Change the caption settings",
		about: "Omitted fields are unchanged. Requires the host or co-host role.", user: true, errors: errs,
	}, a.setCaptionSettings)
	a.registerCaptionStream(path)
	a.registerCaptionURL(path+"/url", errs)
}

// captioner returns the room if the caller may post captions in it.
func (a *API) captioner(ctx context.Context, id rotunda.RoomID) (*room.State, error) {
	c := claimsOf(ctx)
	who, s, err := a.actor(ctx, c, id)
	if err != nil {
		return nil, err
	}
	if err := a.mayFollow(s, c); err != nil {
		return nil, err
	}
	if c.Manages(id) || c.Caption || s.MayCaption(who) { // a token with the scope names its room, which actor has checked
		return s, nil
	}
	// The role may be in an unclaimed grant, or in an event that this node has not applied yet.
	if who.Grant && who.Role.Rank() >= rotunda.Cohost.Rank() {
		s, err = a.cfg.Control.Do(ctx, id, who, room.Claim{})
	} else {
		s, err = a.cfg.Control.Newest(ctx, id)
	}
	if err != nil && !errors.Is(err, room.ErrForbidden) {
		return nil, err
	}
	if err != nil || !s.MayCaption(who) {
		return nil, fmt.Errorf("captions require the host or co-host role, or the scope %s: %w", token.ScopeCaption, room.ErrForbidden)
	}
	return s, nil
}

func (a *API) postCaptions(ctx context.Context, in *roomAnd[captionsBody]) (*struct{}, error) {
	s, err := a.captioner(ctx, rotunda.RoomID(in.Room))
	if err != nil {
		return nil, err
	}
	if a.cfg.Captions == nil {
		return nil, caption.ErrUnavailable
	}
	return nil, a.cfg.Captions.PostCaptions(ctx, s.ID, in.Body.Lines)
}

func (a *API) recognizerAvailable(s *room.State) bool {
	return a.cfg.CaptionRecognizer != nil && a.cfg.CaptionRecognizer(s)
}

func (a *API) captionSettings(s *room.State) *captionSettingsAnswer {
	return &captionSettingsAnswer{captionSettings{
		Recognizer: s.Captions.Recognizer, RecognizerAvailable: a.recognizerAvailable(s), Language: s.CaptionLanguage(), URL: s.Captions.KeyHash != "",
	}}
}

func (a *API) setCaptionSettings(ctx context.Context, in *roomAnd[captionSettingsEdit]) (*captionSettingsAnswer, error) {
	s, err := a.captioner(ctx, rotunda.RoomID(in.Room))
	if err != nil {
		return nil, err
	}
	if on := in.Body.Recognizer; on != nil && *on && !s.Captions.Recognizer && !a.recognizerAvailable(s) {
		return nil, errNoRecognizer
	}
	if s, err = a.captionCommand(ctx, "setCaptionSettings", s.ID, room.SetCaptions{Recognizer: in.Body.Recognizer, Language: in.Body.Language}); err != nil {
		return nil, err
	}
	return a.captionSettings(s), nil
}

// captionCommand runs cmd as the caller, for the operations that do not respond with the room.
func (a *API) captionCommand(ctx context.Context, operation string, id rotunda.RoomID, cmd room.Command) (*room.State, error) {
	actor, s, err := a.actor(ctx, claimsOf(ctx), id)
	if err != nil {
		return nil, err
	}
	actor = commandActor(claimsOf(ctx), s, actor, cmd, false)
	s, err = a.cfg.Control.Do(ctx, id, actor, cmd)
	if actor.System {
		err = a.audited(ctx, commandEntry(operation, id, cmd), err)
	}
	return s, err
}
