package captions

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/control/budget"
	"rotunda/control/caption"
	"rotunda/control/room"
)

// routes serves the feature's part of the API.
type routes struct {
	*api.Router
	cfg         api.Config
	service     *service
	transcripts *budget.Cap // what this node has charged for each room
}

const captionsTag = "Rooms"

var (
	errNoRecognizer  = fmt.Errorf("no speech recognizer is configured for this room: %w", room.ErrConflict)
	errNoTranslation = fmt.Errorf("no translation server is configured for this room, or a node has not been upgraded: %w", room.ErrConflict)
)

type (
	captionsBody struct {
		Lines []caption.Post `json:"lines" nullable:"false" minItems:"1" maxItems:"16" doc:"The lines, in order."`
	}
	captionSettingsEdit struct {
		Recognizer *bool   `json:"recognizer,omitempty" example:"true" doc:"Switch the mesh's speech recognizer on or off."`
		Devices    *bool   `json:"devices,omitempty" example:"false" doc:"Let each speaker's device caption their speech. This and recognizer switch each other off."`
		Language   *string `json:"language,omitempty" example:"en" doc:"The language of the recognizer and of lines that name none. An empty value selects the room's language."`

		Translations *[]string `json:"translations,omitempty" example:"[\"es\"]" doc:"Up to 10 languages to translate into. An empty list turns translation off."`
	}
	captionSettings struct {
		Recognizer          bool   `json:"recognizer" example:"false" doc:"Whether the mesh's speech recognizer is switched on."`
		Devices             bool   `json:"devices" example:"false" doc:"Whether each speaker's device may caption their speech."`
		RecognizerAvailable bool   `json:"recognizerAvailable" example:"true" doc:"Whether the operator has configured a recognizer for this room."`
		RecognizerProblem   string `json:"recognizerProblem,omitempty" example:"failing" doc:"Why the recognizer produces no captions although it is on: failing, waiting (for capacity) or unavailable."`
		Language            string `json:"language" example:"en" doc:"The language of the recognizer and of lines that name none. It is und if unknown."`
		URL                 bool   `json:"url" example:"false" doc:"Whether the room has a caption URL."`

		Translations         []string `json:"translations" nullable:"false" example:"[\"es\"]" doc:"The languages that were chosen for translation."`
		TranslationAvailable bool     `json:"translationAvailable" example:"true" doc:"Whether the operator has a translation server that this room may use."`
		FailingTranslations  []string `json:"failingTranslations,omitempty" example:"[\"es\"]" doc:"The languages whose translation is failing."`
	}
	captionSettingsAnswer struct {
		ETag string `header:"ETag" example:"\"17\"" doc:"The room's sequence number, for the header Rotunda-After."`
		Body captionSettings
	}
)

func (a *routes) register() {
	const path = "/v1/rooms/{room}/captions"
	errs := []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable, http.StatusGatewayTimeout}
	api.Register(a, api.Operation{
		ID: "postCaptions", Storage: api.Unbudgeted, Method: http.MethodPost, Path: path, Tag: captionsTag, Summary: "Post captions",
		About: "Publishes partial or final lines in a live room. A room accepts 50 lines per second, in up to 16 languages. Requires " +
			"the host or co-host role, or a token for this room with the scope room:caption.",
		NeedsToken: true, Consistency: api.Preferred, Status: http.StatusNoContent, Errors: errs,
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.NotAudited,
	}, a.postCaptions)
	api.Register(a, api.Operation{
		ID: "getCaptionSettings", Method: http.MethodGet, Path: path + "/settings", Tag: captionsTag, Summary: "Get the caption settings",
		About:      "Requires the host or co-host role, or a token for this room with the scope room:caption.",
		NeedsToken: true, Consistency: api.Preferred, Errors: []int{http.StatusForbidden, http.StatusServiceUnavailable},
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.NotAudited,
	}, func(ctx context.Context, in *api.RoomCall) (*captionSettingsAnswer, error) {
		s, err := a.captioner(ctx, rotunda.RoomID(in.Room))
		if err != nil {
			return nil, err
		}
		return a.captionSettings(s), nil
	})
	api.Register(a, api.Operation{
		ID: "setCaptionSettings", Method: http.MethodPatch, Path: path + "/settings", Tag: captionsTag, Summary: "Change the caption settings",
		About:      "Omitted fields are unchanged. Requires the host or co-host role. In a private room, only the host can turn translation on.",
		NeedsToken: true, Consistency: api.Preferred, Errors: errs,
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, a.setCaptionSettings)
	a.registerCaptionStream(path)
	a.registerDeviceCaptions(path+"/device", errs)
	a.registerCaptionURL(path+"/url", errs)
}

// captioner returns the room if the caller may post captions in it.
func (a *routes) captioner(ctx context.Context, id rotunda.RoomID) (*room.State, error) {
	c := api.ClaimsOf(ctx)
	who, s, err := a.RoomActor(ctx, c, id)
	if err != nil {
		return nil, err
	}
	if err := a.MayFollow(s, c); err != nil {
		return nil, err
	}
	if c.Manages(id) || c.Caption || s.MayCaption(who) { // a token with the scope names its room, which actor has checked
		return s, nil
	}
	if who.Grant && who.Role.Rank() >= rotunda.Cohost.Rank() { // the role may be in an unclaimed grant
		s, err = a.cfg.Control.Do(ctx, id, who, room.Claim{})
	}
	if err != nil && !errors.Is(err, room.ErrForbidden) {
		return nil, err
	}
	if err != nil || !s.MayCaption(who) {
		return nil, fmt.Errorf("captions require the host or co-host role, or the scope %s: %w", token.ScopeCaption, room.ErrForbidden)
	}
	return s, nil
}

func (a *routes) postCaptions(ctx context.Context, in *api.RoomAnd[captionsBody]) (*struct{}, error) {
	s, err := a.captioner(ctx, rotunda.RoomID(in.Room))
	if err != nil {
		return nil, err
	}
	c := api.ClaimsOf(ctx)
	if err := s.CheckCaptioner(c.User); err != nil && !c.Manages(s.ID) && !c.Caption {
		return nil, err
	}
	return nil, a.metered(ctx, c, s, in.Body.Lines, func() error { return a.service.post(ctx, s.ID, in.Body.Lines) })
}

// metered calls post, and charges the holder of c for the lines that the room's transcript will store. The room's home writes them
// later, so their size is computed here.
func (a *routes) metered(ctx context.Context, c token.Claims, s *room.State, lines []caption.Post, post func() error) error {
	var bytes int64
	for _, l := range lines {
		if !l.Partial && !s.Recording.Since.IsZero() {
			bytes += caption.StoredLineBytes + int64(len(l.Text))
		}
	}
	if bytes == 0 {
		return post()
	}
	ctx, err := a.Meter(ctx, api.Reserved, c, s.ID)
	if err == nil {
		err = post()
	}
	if err == nil {
		budget.Stored(ctx, a.transcripts.Take(s.ID, bytes))
	}
	return err
}

func (a *routes) captionSettings(s *room.State) *captionSettingsAnswer {
	problems := s.CurrentCaptionProblems()
	return &captionSettingsAnswer{api.ETag(s), captionSettings{
		Recognizer: s.Captions.Recognizer, RecognizerAvailable: a.service.recognizerAvailable(s), Language: s.CaptionLanguage(), URL: s.Captions.KeyHash != "",
		Translations: append([]string{}, s.Captions.Translations...), TranslationAvailable: a.translationAvailable(s),
		RecognizerProblem: problems.Recognizer, FailingTranslations: problems.Translations,
		Devices: s.Captions.Devices,
	}}
}

// translationAvailable reports whether a host may turn translation on. It assumes that the room's home has this node's configuration.
func (a *routes) translationAvailable(s *room.State) bool {
	host := a.service.host
	return host.Config.Translation.Serves(s.Fence) && !rotunda.CapabilityTranslation.LackedBy(host.Mesh.Cores())
}

func (a *routes) setCaptionSettings(ctx context.Context, in *api.RoomAnd[captionSettingsEdit]) (*captionSettingsAnswer, error) {
	s, err := a.captioner(ctx, rotunda.RoomID(in.Room))
	if err != nil {
		return nil, err
	}
	if on := in.Body.Recognizer; on != nil && *on && !s.Captions.Recognizer && !a.service.recognizerAvailable(s) {
		return nil, errNoRecognizer
	}
	if tags := in.Body.Translations; tags != nil && len(*tags) > len(s.Captions.Translations) && !a.translationAvailable(s) {
		return nil, errNoTranslation
	}
	if on := in.Body.Devices; on != nil && *on && rotunda.CapabilityDeviceCaptions.LackedBy(a.service.host.Mesh.Cores()) {
		return nil, errOlderNode
	}
	change := room.SetCaptions{Recognizer: in.Body.Recognizer, Devices: in.Body.Devices, Language: in.Body.Language, Translations: in.Body.Translations}
	if s, err = a.Execute(ctx, s.ID, change); err != nil {
		return nil, err
	}
	return a.captionSettings(s), nil
}
