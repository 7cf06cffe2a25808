package captions

import (
	"context"
	"fmt"
	"net/http"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/control/caption"
	"rotunda/control/room"
)

type (
	deviceLineBody struct {
		ID         string `json:"id" minLength:"1" maxLength:"64" example:"u17" doc:"Identifies the line among the caller's. A later post with this ID replaces a partial line."`
		Text       string `json:"text" example:"Good evening." doc:"Plain text of up to 500 characters. An empty text removes a partial line."`
		Partial    bool   `json:"partial,omitempty" example:"false" doc:"Whether the line is still in progress."`
		DelayMs    int    `json:"delayMs,omitempty" example:"400" doc:"How long ago the speech ended, in milliseconds."`
		DurationMs int    `json:"durationMs,omitempty" example:"1800" doc:"How long the speech lasted, in milliseconds. The default is an estimate."`
	}
	deviceStateBody struct {
		Captioned bool `json:"captioned" example:"true" doc:"Whether the caller's device captions their speech."`
	}
)

// errTooMuchText refuses a line from a speaker's device that has more text than the speaker can have said in the room.
var errTooMuchText = fmt.Errorf("the room has not heard enough of the speaker for this text: %w", room.ErrConflict)

// errOlderNode refuses the setting while an older node is running, because that node would accept any text from a speaker's device.
var errOlderNode = fmt.Errorf("captions from the speakers' devices require every core node to be upgraded: %w", room.ErrConflict)

// deviceRate keeps one speaker from using the whole room's rate.
var deviceRate = api.Rate{PerSecond: 4, Burst: 12}

func (a *routes) registerDeviceCaptions(path string, errs []int) {
	api.Register(a, api.Operation{
		ID: "postOwnCaption", Storage: api.Unbudgeted, Method: http.MethodPost, Path: path, Tag: captionsTag, Summary: "Caption your own speech",
		About: "Publishes a machine caption of the caller's speech in the room's caption language, if the setting devices is on. The room accepts " +
			"40 characters for each second in which it has heard the caller, until 5 seconds after their speech.",
		NeedsToken: true, Consistency: api.Preferred, Status: http.StatusNoContent, Errors: errs, Rate: api.NewLimiter(deviceRate),
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.NotAudited,
	}, a.postOwnCaption)
	api.Command(a, api.Operation{
		ID: "reportCaptioning", Method: http.MethodPut, Path: path, Tag: captionsTag, Summary: "Report whether your device captions your speech",
		About: "Sets the caller's field captioned in the room's participants, until their microphone connects again.",
		Edge:  api.Proxy, Tokens: api.RoomTokens, Audit: api.NotAudited,
	}, func(in *api.RoomAnd[deviceStateBody]) (string, room.Command) {
		return in.Room, room.ReportCaptioning{On: in.Body.Captioned}
	})
}

func (a *routes) postOwnCaption(ctx context.Context, in *api.RoomAnd[deviceLineBody]) (*struct{}, error) {
	c := api.ClaimsOf(ctx)
	_, s, err := a.RoomActor(ctx, c, rotunda.RoomID(in.Room))
	if err != nil {
		return nil, err
	}
	if err := a.MayFollow(s, c); err != nil {
		return nil, err
	}
	if err := s.CheckDeviceCaptions(c.User); err != nil {
		return nil, err
	}
	lines := []caption.Post{{
		ID: caption.DeviceLineID(c.User, in.Body.ID), Speaker: c.User, Text: in.Body.Text, Partial: in.Body.Partial, Machine: true,
		DelayMs: in.Body.DelayMs, DurationMs: in.Body.DurationMs,
	}}
	post := func() error { return a.service.submit(ctx, s.ID, captionRequest{Posts: lines, Device: true}) }
	return nil, a.metered(ctx, token.Claims{User: s.Host}, s, lines, post)
}
