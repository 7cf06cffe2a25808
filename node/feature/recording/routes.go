package recording

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/control/caption"
	"rotunda/control/room"
	"rotunda/internal/roomlink"
	"rotunda/node/feature/recording/store"
)

// routes serves the feature's part of the API. Router and cfg are set when the API is created.
type routes struct {
	*api.Router
	cfg    api.Config
	files  files
	feeds  *feeds
	locate func(context.Context) []Location
	offer  api.RecordingOffer

	store   *store.Store
	meshNow func() time.Time // the mesh's clock
	keeping keepConfig
	plays   *playCounter

	checkSpace func() error     // may be nil
	now        func() time.Time // by which recordings expire; nil: the API's clock
}

func (a *routes) extension() api.Extension {
	return api.Extension{
		Routes: func(r *api.Router) {
			a.Router, a.cfg = r, r.Config()
			if a.now == nil {
				a.now = a.cfg.Now
			}
			r.OfferRecording(a.offer)
			a.register()
			r.Handle(api.Operation{
				Method: http.MethodGet, Path: "/feeds/{file}", Kind: api.Web, Compressed: true, Edge: api.Proxy, Tokens: api.NoTokens, Audit: api.NotAudited,
			}, a.feeds.ServeHTTP)
			if a.feeds != nil { // an edge only declares the routes
				a.feeds.links, a.feeds.notesOf = a.Links(), a.notesOf
			}
		},
		Problems: []api.ProblemType{
			{Err: errUnfinished, Status: http.StatusConflict, Type: "not-over", Title: "The recording is available after the room ends", Before: "full"},
			{
				Err: store.ErrUnavailable, Status: http.StatusServiceUnavailable, Type: "recording-unavailable", Title: "The recording is temporarily unavailable",
				RetryAfter: 30 * time.Second, Before: "log-unavailable",
			},
		},
	}
}

// checkStart returns an error if recording is disabled or has no storage.
func (a *routes) checkStart() error {
	if err := a.CheckRecording(); err != nil || a.checkSpace == nil {
		return err
	}
	return a.checkSpace()
}

func (a *routes) register() {
	const tag, root = "Recording", "/v1/rooms/{room}/recording"
	api.Command(a, api.Operation{
		ID: "startRecording", Method: http.MethodPost, Path: root, Tag: tag, Summary: "Start recording",
		About: "Notifies everyone in the room and starts recording two seconds later. Only users who consent are recorded; this " +
			"call counts as the host's consent only if the host makes it. The host owns the recording. Requires the host role. Returns 403 recording-off if the operator has disabled " +
			"recording, and 409 if no node has space for it.",
		Check: a.checkStart,
		Edge:  api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, func(in *api.RoomCall) (string, room.Command) { return in.Room, room.Record{} })
	api.Command(a, api.Operation{
		ID: "stopRecording", Method: http.MethodDelete, Path: root, Tag: tag, Summary: "Stop recording",
		About: "Audio that was already recorded is kept. Requires the host or co-host role.", OperatorMay: true,
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, func(in *api.RoomCall) (string, room.Command) { return in.Room, room.StopRecording{} })
	api.Command(a, api.Operation{
		ID: "deleteRecording", Storage: api.Unbudgeted, Method: http.MethodDelete, Path: "/v1/rooms/{room}/recording.opus", Tag: tag, Summary: "Delete a recording",
		About: "Permanently deletes the recording on every node. The room must have ended. Only the recording's owner, the room's back end " +
			"and the operator can delete it.", OperatorMay: true,
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, func(in *api.RoomCall) (string, room.Command) { return in.Room, room.DeleteRecording{} })
	a.registerConsent()
	a.registerKeeping()
	a.registerPlays()
	a.registerBackfill()
	a.registerDownloads()
	a.registerTracks()
	a.registerVoice()
	a.registerOperator()
	a.registerReports()
	api.Register(a, api.Operation{
		ID: "getRecordingIndex", Method: http.MethodGet, Path: root, Tag: tag, Summary: "Get a recording's index",
		About:        "Returns the recording's chapters, speaker turns, show notes, duration and expiry time. Available to everyone who can play the recording.",
		AcceptsToken: true, TokenInQuery: true, Consistency: api.Strict,
		Errors: []int{http.StatusUnauthorized, http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable},
		Edge:   api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditDownload,
	}, a.recordingIndex)
	api.Register(a, api.Operation{
		ID: "editRecording", Storage: api.Reserved, Method: http.MethodPatch, Path: root, Tag: tag, Summary: "Edit a recording",
		About: "Trims or cuts the recording, drops uploaded passages, or sets its title, description, chapters or access. Omitted fields are unchanged. " +
			"No edit deletes audio. Only the recording's owner and the room's back end can edit it. addCuts, title and description return 409 " +
			"until the room has ended.",
		NeedsToken: true, Errors: []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable, http.StatusGatewayTimeout},
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, a.editRecording)
	api.RegisterStream(a, api.Operation{
		ID: "getRecordingTrack", Method: http.MethodGet, Path: root + ".vtt", Tag: tag, Summary: "Get a recording's WebVTT track",
		About: "A WebVTT file.", IgnoresUnknownQuery: true, AcceptsToken: true, TokenInQuery: true, Consistency: api.Strict,
		Errors:    []int{http.StatusUnauthorized, http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable},
		Responses: map[int]api.Content{http.StatusOK: {Description: "The track.", Types: []string{"text/vtt"}}},
		Edge:      api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditDownload,
	}, a.recordingTrack)
}

type (
	recordingBody struct {
		Began    time.Time          `json:"began" doc:"The wall-clock time at the start of the file." example:"2026-11-23T12:01:02Z"`
		Duration float64            `json:"duration" doc:"The duration in seconds." example:"3605.22"`
		Size     int64              `json:"size" doc:"The file size in bytes." example:"14420000"`
		Expires  time.Time          `json:"expires" doc:"When the recording expires. It advances while the replay is kept." example:"2026-12-23T13:01:02Z"`
		Access   string             `json:"access" enum:"link,public,private" doc:"Who can play the recording: anyone with the room's link, everyone through the owner's podcast feed, or only the owner." example:"link"`
		Cut      bool               `json:"cut" doc:"Whether the recording is trimmed." example:"false"`
		Complete bool               `json:"complete" doc:"False if the recording has gaps, or if a node that stores a part is unreachable. In the second case, the file is rebuilt when the node returns." example:"true"`
		Chapters []recordingChapter `json:"chapters" nullable:"false" doc:"The chapters that the owner has set. By default, they are derived from the room's titles, pinned links and answered questions."`

		Languages []string `json:"languages,omitempty" nullable:"false" doc:"The interpretation channels that have recorded audio. Select one with the lang parameter." example:"[\"es\"]"`

		AllChapters []chapterName `json:"allChapters,omitempty" nullable:"false" doc:"All chapters, including those that trimming has removed. Only the recording's owner receives them."`

		Notes string `json:"notes" doc:"The show notes in Markdown: the title, link, description, speakers, chapters and pinned links." example:"Spring tides"`

		MP3 bool `json:"mp3,omitempty" doc:"Whether this node can make MP3 files." example:"true"`

		MP3Ready bool `json:"mp3Ready,omitempty" doc:"Whether this node can send the MP3 file at once, because it has already encoded it." example:"true"`

		Gaps []recordingGap `json:"gaps,omitempty" nullable:"false" doc:"The periods whose audio is missing because of an outage, a full disk or a damaged file."`

		Uploads []recordingUpload `json:"uploads,omitempty" nullable:"false" doc:"The passages that were not heard live. Only the owner receives them."`

		Cuts []recordingCut `json:"cuts,omitempty" nullable:"false" doc:"The cuts, with the audio that each removes. Only the owner receives them."`

		Pauses []recordingPause `json:"pauses" nullable:"false" doc:"Silences of two seconds or more."`
		Skips  []recordingSkip  `json:"skips" nullable:"false" doc:"The places where long silences were shortened or passages were cut. The wall-clock time of a position is began, plus the position, plus the lengths of all skips up to it."`
		Turns  []recordingTurn  `json:"turns" nullable:"false" doc:"Speaker turns, sorted by start time. Pauses shorter than three seconds do not end a turn, and speech shorter than a second is omitted."`
	}
	recordingGap struct {
		From  time.Time `json:"from" doc:"The wall-clock time at which the gap starts." example:"2026-11-23T12:11:12Z"`
		Until time.Time `json:"until" doc:"The wall-clock time at which it ends." example:"2026-11-23T12:13:13Z"`
	}
	recordingSkip struct {
		At     float64 `json:"at" doc:"Seconds from the beginning of the file." example:"96.4"`
		Length float64 `json:"length" doc:"Seconds that were removed there." example:"181.5"`
	}
	recordingPause struct {
		From  float64 `json:"from" doc:"Seconds from the beginning of the file." example:"95.4"`
		Until float64 `json:"until" doc:"The end, in seconds from the beginning of the file." example:"99.1"`
	}
	recordingChapter struct {
		From  float64   `json:"from" doc:"Seconds from the beginning of the file." example:"610"`
		At    time.Time `json:"at" doc:"The wall-clock time at which the chapter starts." example:"2026-11-23T12:11:12Z"`
		Title string    `json:"title" doc:"The chapter title." example:"Questions"`
	}
	recordingEdit struct {
		Room string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		Body struct {
			Begins   *time.Time     `json:"begins,omitempty" doc:"The wall-clock time at which the trimmed recording starts. See skips for how to compute it from a position in the file." example:"2026-11-23T12:02:00Z"`
			Ends     *time.Time     `json:"ends,omitempty" doc:"The wall-clock time at which the trimmed recording ends." example:"2026-11-23T13:00:00Z"`
			Whole    bool           `json:"whole,omitempty" doc:"Undoes trimming. Cuts remain." example:"false"`
			Access   *string        `json:"access,omitempty" enum:"link,public,private" doc:"Who can play the recording." example:"public"`
			Chapters *[]chapterName `json:"chapters,omitempty" maxItems:"100" doc:"The chapters. An empty list restores the default chapters, derived from the room's titles, pinned links and answered questions."`

			DropUploads    []string `json:"dropUploads,omitempty" maxItems:"200" doc:"The IDs of uploaded passages to leave out." example:"[\"7-1000-9000\"]"`
			RestoreUploads []string `json:"restoreUploads,omitempty" maxItems:"200" doc:"The IDs of dropped passages to restore." example:"[]"`

			AddCuts    []room.Cut `json:"addCuts,omitempty" maxItems:"100" doc:"The passages to leave out of all audio files and the transcript."`
			RemoveCuts []room.Cut `json:"removeCuts,omitempty" maxItems:"100" doc:"The cuts to undo, as the room lists them in recording.cuts."`

			Title       *string `json:"title,omitempty" doc:"The replay's title, of up to 120 characters. Empty: the room's title." example:"Spring tides"`
			Description *string `json:"description,omitempty" doc:"The replay's description, of up to 2,000 characters." example:"With Bob."`
		}
	}
	chapterName struct {
		At    time.Time `json:"at" doc:"The wall-clock time at which the chapter starts." example:"2026-11-23T12:11:12Z"`
		Title string    `json:"title" minLength:"1" maxLength:"120" doc:"The chapter title." example:"Questions"`
	}
	recordingTurn struct {
		User  rotunda.UserID `json:"user" doc:"The speaker's user ID." example:"g_7h2k9m4p"`
		Name  string         `json:"name,omitempty" doc:"The speaker's display name. Omitted if unknown." example:"Ada"`
		From  float64        `json:"from" doc:"Seconds from the beginning of the file." example:"61.4"`
		Until float64        `json:"until" doc:"The end, in seconds from the beginning of the file." example:"95.02"`
	}
)

type recordingCall struct {
	Room        string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
	Token       string `query:"token" doc:"The bearer token, for players that send no headers. Audio files also accept a download token."`
	Edition     string `query:"edition" maxLength:"20" example:"2" doc:"An arbitrary cache-busting value. Browsers cache media for several minutes, so change it after editing the recording."`
	Lang        string `query:"lang" example:"es" doc:"Selects an interpretation channel, one of the languages in the recording's index. By default, the original audio is used."`
	IfNoneMatch string `header:"If-None-Match" doc:"The ETag of a cached copy. The response is 304 if that copy is current."`
}

// Playable returns the room if the caller may play its recording. The operation must be api.Strict.
func (a *routes) Playable(ctx context.Context, id rotunda.RoomID) (*room.State, error) {
	s, err := a.cfg.Control.Get(ctx, id)
	if err != nil {
		return nil, err
	}
	who, _ := api.OptionalClaims(ctx)
	if err := a.mayPlay(s, who); err != nil {
		return nil, err
	}
	if s.Recording.Edit.Access == room.AccessPrivate && !s.OwnsRecording(access.Rights(who)) {
		a.AuditPrivateRead(ctx, s.ID)
	}
	return s, nil
}

var errExpired = fmt.Errorf("%w: the recording has expired", api.ErrNothingKept)

// mayPlay returns nil if the holder of a token may play a room's recording. The claims are zero without a token.
func (a *routes) mayPlay(s *room.State, who token.Claims) error {
	who = a.cfg.Access.WithTeam(who, s) // a download is checked again after a change of the team
	known := who.User != ""
	privileged := known && (who.Administers(s.ID) || s.OwnsRecording(access.Rights(who)))
	switch {
	case !known && !a.cfg.Guests:
		return api.ErrNoToken
	case !privileged && a.cfg.Access.Banned(s, who.User):
		return room.ErrBanned
	case who.For(s.ID) != nil:
		return who.For(s.ID)
	case s.Phase != room.Ended:
		return errUnfinished
	case !s.Erased.At.IsZero() || !s.Recording.DeletedAt.IsZero():
		return fmt.Errorf("%w: the recording was deleted", api.ErrNothingKept)
	case s.Recording.Since.IsZero():
		return fmt.Errorf("%w: the room was not recorded", api.ErrNothingKept)
	case s.RecordingExpired(a.now(), a.offer.Keep):
		return errExpired
	case s.Recording.Edit.Access == room.AccessPrivate && !privileged:
		return fmt.Errorf("%w: the recording is private", api.ErrNothingKept)
	}
	return nil
}

// recordedChannel returns the recorded language that best matches the requested one, or "" for the floor if none is requested.
func (a *routes) recordedChannel(ctx context.Context, s *room.State, requested string) (string, error) {
	if requested == "" {
		return "", nil
	}
	index, err := a.files.Index(ctx, s.ID, "")
	if err != nil {
		return "", a.recordingError(s, err)
	}
	return s.ChannelAmong(index.Languages, requested)
}

// Timeline implements feature.Recordings.
func (a *routes) Timeline(ctx context.Context, s *room.State) (position func(time.Time) time.Duration, length time.Duration, err error) {
	index, err := a.files.Index(ctx, s.ID, "")
	if err != nil {
		return nil, 0, a.recordingError(s, err)
	}
	return index.Positions(), index.Length, nil
}

// recordingError converts an error from a.files into one that tells the client why the recording is unavailable.
func (a *routes) recordingError(s *room.State, err error) error {
	switch edition := s.Recording.Edit; {
	case !errors.Is(err, store.ErrNone):
		return fmt.Errorf("recording: %w", err)
	case s.RecordingExpired(a.now(), a.offer.Keep):
		return errExpired
	case edition.Trimmed():
		return fmt.Errorf("%w: the trimmed recording has no audio", api.ErrNothingKept)
	case len(edition.Cuts) > 0:
		return fmt.Errorf("%w: the recording has no audio outside its cuts", api.ErrNothingKept)
	}
	return fmt.Errorf("%w: no speaker who agreed to be recorded has spoken, or all have withdrawn; speakers agree while the room is live with PUT /v1/rooms/%s/recording/agreement", api.ErrNothingKept, s.ID)
}

// accesses maps a recording's access levels to their names in the API.
var accesses = map[room.Access]string{room.AccessLink: "link", room.AccessPublic: "public", room.AccessPrivate: "private"}

func editOf(in *recordingEdit) room.EditRecording {
	edit := room.EditRecording{Begins: in.Body.Begins, Ends: in.Body.Ends, Drop: parseUploads(in.Body.DropUploads), Restore: parseUploads(in.Body.RestoreUploads)}
	edit.AddCuts, edit.RemoveCuts, edit.Title, edit.Description = in.Body.AddCuts, in.Body.RemoveCuts, in.Body.Title, in.Body.Description
	if in.Body.Whole {
		edit.Begins, edit.Ends = new(time.Time), new(time.Time)
	}
	for access, name := range accesses {
		if in.Body.Access != nil && *in.Body.Access == name {
			edit.Access = &access
		}
	}
	if in.Body.Chapters != nil {
		chapters := []room.Chapter{}
		for _, c := range *in.Body.Chapters {
			chapters = append(chapters, room.Chapter(c))
		}
		edit.Chapters = &chapters
	}
	return edit
}

// indexOf returns the index of a recording, if the caller may play it.
func (a *routes) indexOf(ctx context.Context, in *recordingCall) (*recordingBody, error) {
	s, err := a.Playable(ctx, rotunda.RoomID(in.Room))
	if err != nil {
		return nil, err
	}
	channel, err := a.recordedChannel(ctx, s, in.Lang)
	if err != nil {
		return nil, err
	}
	f, _, err := a.files.Export(ctx, s, channel, FormatOpus)
	if err != nil {
		return nil, a.recordingError(s, err)
	}
	size, err := f.Size()
	if err := errors.Join(err, f.File.Close()); err != nil {
		return nil, fmt.Errorf("recording: %w", err)
	}
	index, err := a.files.Index(ctx, s.ID, channel)
	if err != nil {
		return nil, a.recordingError(s, err)
	}
	edition, pauses, chapters, skips := s.Recording.Edit, []recordingPause{}, []recordingChapter{}, []recordingSkip{}
	for _, skip := range index.Skips {
		skips = append(skips, recordingSkip{skip.At.Seconds(), skip.Length.Seconds()})
	}
	for _, c := range index.Chapters(publicChapters(s)) {
		chapters = append(chapters, recordingChapter{c.From.Seconds(), c.At, c.Title})
	}
	for _, p := range index.Pauses {
		pauses = append(pauses, recordingPause{p.From.Seconds(), p.Until.Seconds()})
	}
	var gaps []recordingGap
	for _, g := range index.Gaps {
		gaps = append(gaps, recordingGap(g))
	}
	notes, _ := a.notesOf(s, index, index.speakers())
	return &recordingBody{
		Notes:       notes.Markdown(roomlink.Room(a.Links().Of(s.Origin), s.ID)),
		MP3:         mp3Encoder(ctx) != "",
		MP3Ready:    a.files.HasMP3(ctx, s, channel),
		AllChapters: ownChapters(ctx, s), Languages: index.Languages, Gaps: gaps, Uploads: ownUploads(ctx, s, index), Cuts: ownCuts(ctx, s, index.Cuts),
		Began: index.Began, Duration: index.Length.Seconds(), Size: size, Expires: a.expiry(s), Access: accesses[edition.Access],
		Cut: edition.Trimmed(), Complete: index.Complete && len(gaps) == 0, Chapters: chapters, Pauses: pauses, Skips: skips, Turns: turnsOf(s, index.Turns),
	}, nil
}

// mayEdit reports whether the caller may edit a room's recording.
func mayEdit(ctx context.Context, s *room.State) bool {
	who, known := api.OptionalClaims(ctx)
	return known && (who.Manages(s.ID) || s.OwnsRecording(access.Rights(who)))
}

// ownChapters returns all chapters of a recording if the caller owns it, so that an edit can keep those outside the trim.
func ownChapters(ctx context.Context, s *room.State) (all []chapterName) {
	if !mayEdit(ctx, s) {
		return nil
	}
	for _, c := range s.Chapters() {
		title := []rune(c.Title) // a default chapter is named after a pin, which can be longer than a title
		all = append(all, chapterName{c.At, string(title[:min(len(title), room.ChapterTitleMax)])})
	}
	return all
}

func consentingUsers(s *room.State) map[rotunda.SSRC]rotunda.UserID {
	users := map[rotunda.SSRC]rotunda.UserID{}
	for u := range s.Consents() {
		users[s.SSRC(u)] = u
	}
	return users
}

// turnsOf adds the speaker's user ID and name to each turn. It omits the turns of speakers who have no consent on record.
func turnsOf(s *room.State, turns []store.Turn) []recordingTurn {
	users := consentingUsers(s)
	all := []recordingTurn{}
	for _, t := range turns {
		if u, ok := users[t.SSRC]; ok {
			all = append(all, recordingTurn{u, s.Consents()[u].Name, t.From.Seconds(), t.Until.Seconds()})
		}
	}
	return all
}

func (a *routes) recordingIndex(ctx context.Context, in *recordingCall) (*api.BodyOf[recordingBody], error) {
	index, err := a.indexOf(ctx, in)
	if err != nil {
		return nil, err
	}
	return &api.BodyOf[recordingBody]{Body: *index}, nil
}

// recordingTrack serves a WebVTT file (https://www.w3.org/TR/webvtt1/) with one cue for each speaker turn.
func (a *routes) recordingTrack(ctx context.Context, in *recordingCall) (api.Stream, error) {
	index, err := a.indexOf(ctx, in)
	if err != nil {
		return nil, err
	}
	return func(w http.ResponseWriter, _ *http.Request) error {
		w.Header().Set("Content-Type", "text/vtt; charset=utf-8")
		_, _ = io.WriteString(w, track(index.Turns)) // fails only if the client has disconnected
		return nil
	}, nil
}

func track(turns []recordingTurn) string {
	var b strings.Builder
	b.WriteString("WEBVTT\n")
	at := func(seconds float64) string {
		ms := int(seconds * 1000)
		return fmt.Sprintf("%02d:%02d:%02d.%03d", ms/3_600_000, ms/60_000%60, ms/1000%60, ms%1000)
	}
	for _, t := range turns {
		fmt.Fprintf(&b, "\n%s --> %s\n%s\n", at(t.From), at(t.Until), caption.EscapeVTT(cmp.Or(t.Name, string(t.User))))
	}
	return b.String()
}
