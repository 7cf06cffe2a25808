package transcript

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/budget"
	"rotunda/control/caption"
	"rotunda/control/room"
	"rotunda/control/sanitize"
	"rotunda/node/feature"
)

// routes serves the feature's part of the API.
type routes struct {
	*api.Router
	service    *Service
	recordings func() (feature.Recordings, bool)
}

type (
	transcriptCall struct {
		Room     string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		Language string `query:"lang" maxLength:"64" example:"en" doc:"A BCP 47 tag, which selects the closest language. The default is the room's caption language, or else the language of the first line."`
		Token    string `query:"token" doc:"The bearer token, for clients that send no headers. The WebVTT and text files also accept a download token."`
	}
	transcriptBody struct {
		Language  string           `json:"lang,omitempty" example:"en" doc:"The language of lines. Omitted if the recording has no transcript."`
		Languages []string         `json:"languages" nullable:"false" example:"[\"en\"]" doc:"All languages of the transcript."`
		Truncated bool             `json:"truncated" example:"false" doc:"Whether the transcript ends early because it reached its size limit."`
		Lines     []transcriptLine `json:"lines" nullable:"false" doc:"The lines, sorted by start time."`
	}
	transcriptLine struct {
		ID      string         `json:"id" example:"5f0c2a9be1d47c36" doc:"Identifies the line in corrections."`
		Speaker rotunda.UserID `json:"speaker,omitempty" example:"g_7h2k9m4p" doc:"The speaker's user ID. Omitted if unknown."`
		Name    string         `json:"name,omitempty" example:"Ada" doc:"The speaker's display name. Omitted if unknown."`
		Text    string         `json:"text" example:"Good evening." doc:"Plain text."`
		From    float64        `json:"from" example:"61.4" doc:"Seconds from the beginning of the recording's file."`
		Until   float64        `json:"until" example:"63.2" doc:"The end, in seconds from the beginning of the file."`
		Machine bool           `json:"machine,omitempty" example:"true" doc:"Whether a machine produced the line."`
		Edited  bool           `json:"edited,omitempty" example:"false" doc:"Whether the line was corrected."`
	}
	transcriptFile struct {
		Type        string `header:"Content-Type" example:"text/vtt; charset=utf-8" doc:"The media type."`
		Language    string `header:"Content-Language" example:"en" doc:"The transcript's language."`
		Disposition string `header:"Content-Disposition" example:"attachment; filename=\"transcript-k3v9q7m2x4ab-en.vtt\"" doc:"The file name."`
		Body        []byte
	}
	transcriptLineCall struct {
		Room string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		ID   string `path:"id" maxLength:"64" example:"5f0c2a9be1d47c36" doc:"The line's id in the transcript."`
	}
	transcriptChange struct {
		ID   string `json:"id" example:"5f0c2a9be1d47c36" doc:"The line's id."`
		Text string `json:"text" example:"Good evening." doc:"The text as it was stored. Empty if the line was deleted."`
	}
	transcriptCorrection struct {
		Room string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		ID   string `path:"id" maxLength:"64" example:"5f0c2a9be1d47c36" doc:"The line's id in the transcript."`
		Body struct {
			Text string `json:"text" example:"Good evening." doc:"The corrected text, of 1 to 500 characters."`
		}
	}
)

func (a *routes) register() {
	const tag, root = "Recording", "/v1/rooms/{room}/recording/transcript"
	refusals := []int{http.StatusUnauthorized, http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable}
	api.Register(a, api.Operation{
		ID: "getTranscript", Method: http.MethodGet, Path: root, Tag: tag, Summary: "Get a recording's transcript",
		About: "Returns the final captions of the recording in one language, with positions in its file. There are no lines if the room had no " +
			"captions. Available to everyone who can play the recording.",
		AcceptsToken: true, TokenInQuery: true, Consistency: api.Strict, Errors: refusals,
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditDownload,
	}, a.getTranscript)
	file := func(id, extension, mediaType, name string, encode func([]Cue) []byte) {
		api.Register(a, api.Operation{
			ID: id, Method: http.MethodGet, Path: root + extension, Tag: tag, Summary: "Download a transcript as " + name,
			About:        "Returns the lines of getTranscript as a file in UTF-8, with the speakers' names. A download token is sufficient.",
			AcceptsToken: true, TokenInQuery: true, Consistency: api.Strict, IgnoresUnknownQuery: true, Purpose: api.ForDownload, Errors: refusals,
			Responses: map[int]api.Content{http.StatusOK: {Description: "The transcript.", Types: []string{mediaType}}},
			Edge:      api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditDownload,
		}, func(ctx context.Context, in *transcriptCall) (*transcriptFile, error) {
			body, cues, err := a.transcriptOf(ctx, in)
			if err != nil {
				return nil, err
			}
			language := cmp.Or(body.Language, caption.Undetermined)
			return &transcriptFile{
				Type: mediaType + "; charset=utf-8", Language: language, Body: encode(cues),
				Disposition: `attachment; filename="transcript-` + in.Room + "-" + language + extension + `"`,
			}, nil
		})
	}
	file("getTranscriptVTT", ".vtt", "text/vtt", "WebVTT", WebVTT)
	file("getTranscriptText", ".txt", "text/plain", "text", Text)
	const who = "The room must have ended. Requires the token of the recording's owner, or the scope room:manage."
	api.Register(a, api.Operation{
		ID: "correctTranscriptLine", Storage: api.Reserved, Method: http.MethodPatch, Path: root + "/{id}", Tag: tag, Summary: "Correct a line of a transcript",
		About: "Replaces the line's text and marks the line as edited. " + who, NeedsToken: true, Errors: refusals[1:],
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.NotAudited,
	}, func(ctx context.Context, in *transcriptCorrection) (*api.BodyOf[transcriptChange], error) {
		text, err := sanitize.Line(in.Body.Text, caption.TextMax)
		if err != nil || text == "" {
			return nil, fmt.Errorf("text: %w: must have 1 to %d characters", room.ErrInvalid, caption.TextMax)
		}
		return a.correctTranscript(ctx, rotunda.RoomID(in.Room), in.ID, text)
	})
	api.Register(a, api.Operation{
		ID: "deleteTranscriptLine", Method: http.MethodDelete, Path: root + "/{id}", Tag: tag, Summary: "Delete a line of a transcript",
		About: "Permanently deletes the line. The audio is unchanged. " + who, NeedsToken: true, Errors: refusals[1:],
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.NotAudited,
	}, func(ctx context.Context, in *transcriptLineCall) (*api.BodyOf[transcriptChange], error) {
		return a.correctTranscript(ctx, rotunda.RoomID(in.Room), in.ID, "")
	})
}

// playable returns the room if the caller may play its recording.
func (a *routes) playable(ctx context.Context, id rotunda.RoomID) (*room.State, error) {
	recordings, ok := a.recordings()
	if !ok {
		return nil, fmt.Errorf("%w: this node does not serve recordings", api.ErrNothingKept)
	}
	return recordings.Playable(ctx, id)
}

// transcriptCues returns the cues of a recording in all languages, and whether the transcript is truncated.
func (a *routes) transcriptCues(ctx context.Context, s *room.State) ([]Cue, bool, error) {
	if !s.Captions.InUse() {
		return nil, false, nil
	}
	t, err := a.service.Read(ctx, s.ID)
	if err != nil || len(t.Lines) == 0 {
		return nil, false, err
	}
	if s, err = a.playable(ctx, s.ID); err != nil { // Read has updated the state, which may have another trim or access
		return nil, false, err
	}
	recordings, _ := a.recordings() // playable has found them
	position, length, err := recordings.Timeline(ctx, s)
	if err != nil {
		return nil, false, err
	}
	timeline := Timeline{Position: position, Length: length, Begins: s.Recording.Edit.Begins, Ends: s.Recording.Edit.Ends, Cuts: s.Recording.Edit.Cuts}
	return timeline.Cues(t.Lines, func(u rotunda.UserID) string {
		name, _ := s.SpeakerName(u)
		return cmp.Or(s.Consents()[u].Name, name)
	}), t.Truncated, nil
}

// transcriptOf returns a transcript without its lines, and the cues in the requested language, if the caller may play the
// recording.
func (a *routes) transcriptOf(ctx context.Context, in *transcriptCall) (body transcriptBody, cues []Cue, err error) {
	s, err := a.playable(ctx, rotunda.RoomID(in.Room))
	if err != nil {
		return body, nil, err
	}
	if _, err := caption.ParseLanguage(in.Language); in.Language != "" && err != nil {
		return body, nil, fmt.Errorf("lang: %w: must be a language tag such as en or pt-BR", room.ErrInvalid)
	}
	if cues, body.Truncated, err = a.transcriptCues(ctx, s); err != nil {
		return body, nil, err
	}
	if !s.ID.Private() && s.Recording.Edit.Access != room.AccessPrivate { // nothing private may outlast a sign-out in the browser's cache
		api.AllowStoring(ctx)
	}
	body.Languages = []string{}
	for _, c := range cues {
		if !slices.Contains(body.Languages, c.Language) {
			body.Languages = append(body.Languages, c.Language)
		}
	}
	var ok bool
	switch body.Language, ok = caption.MatchLanguage(cmp.Or(in.Language, s.CaptionLanguage()), body.Languages); {
	case !ok && in.Language != "":
		return body, nil, fmt.Errorf("%w: %s is not among its languages %v", ErrUnknownLanguage, in.Language, body.Languages)
	case !ok && len(cues) > 0:
		body.Language = cues[0].Language
	}
	return body, slices.DeleteFunc(cues, func(c Cue) bool { return c.Language != body.Language }), nil
}

func (a *routes) getTranscript(ctx context.Context, in *transcriptCall) (*api.BodyOf[transcriptBody], error) {
	body, cues, err := a.transcriptOf(ctx, in)
	if err != nil {
		return nil, err
	}
	body.Lines = make([]transcriptLine, len(cues))
	for i, c := range cues {
		body.Lines[i] = transcriptLine{
			ID: c.ID, Speaker: c.Speaker, Name: c.Name, Text: c.Text, Machine: c.Machine, Edited: c.Edited,
			From: float64(c.From.Milliseconds()) / 1000, Until: float64(c.Until.Milliseconds()) / 1000,
		}
	}
	return &api.BodyOf[transcriptBody]{Body: body}, nil
}

// correctTranscript replaces the text of a line, or deletes the line if text is empty.
func (a *routes) correctTranscript(ctx context.Context, id rotunda.RoomID, line, text string) (*api.BodyOf[transcriptChange], error) {
	s, err := a.playable(ctx, id)
	if err != nil {
		return nil, err
	}
	if who := api.ClaimsOf(ctx); !who.Manages(id) && !s.OwnsRecording(access.Rights(who)) {
		return nil, fmt.Errorf("only the recording's owner and the room's back end can edit the transcript: %w", room.ErrForbidden)
	}
	if err := a.service.Correct(ctx, s, line, text); err != nil {
		return nil, err
	}
	budget.Stored(ctx, int64(len(text)))
	return &api.BodyOf[transcriptChange]{Body: transcriptChange{line, text}}, nil
}
