package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"rotunda"
	"rotunda/control/room"
	"rotunda/control/token"
)

// Recordings are what this node has of rooms that were recorded. Its methods may be called concurrently.
type Recordings interface {
	// Allowed reports whether hosts may record. What was recorded may be there all the same.
	Allowed() bool
	// File returns the room's recording as an Ogg Opus file. The error wraps fs.ErrNotExist if there is no recording, and
	// ErrRecordingUnavailable if no copy of it is reachable.
	File(ctx context.Context, id rotunda.RoomID) (RecordedFile, error)
	// MP4 is the same in an MP4 file. Errors as for File.
	MP4(ctx context.Context, id rotunda.RoomID) (RecordedFile, error)
	// Index says what is in it. Errors as for File.
	Index(ctx context.Context, id rotunda.RoomID) (RecordedIndex, error)
	// Kept is for how long after a room's end it is there.
	Kept() time.Duration
}

// RecordedFile is an open recording. The caller closes File.
type RecordedFile struct {
	File *os.File
	// ETag identifies the content and is the same on every node. The API adds the quotes if they are missing.
	ETag string
	// Complete is false if segments may be missing because a node or the bucket was unreachable.
	Complete bool
}

// RecordedIndex is what is in a file.
type RecordedIndex struct {
	Began  time.Time // the time of day at its beginning
	Length time.Duration
	Size   int64
	Turns  []RecordedTurn
	Pauses []RecordedPause

	Complete bool // as in RecordedFile
}

// RecordedPause is a time in which nobody is heard, counted from the beginning of the file.
type RecordedPause struct{ From, Until time.Duration }

// RecordedTurn is a time in which somebody talks, counted from the beginning of the file.
type RecordedTurn struct {
	SSRC        rotunda.SSRC
	From, Until time.Duration
}

// recordingReadMax is how long the reader of a recording may take for all of it: three hours at the pace of listening.
const recordingReadMax = 4 * time.Hour

// recordable says why hosts may not record, nil where they may.
func (a *API) recordable() error {
	if a.cfg.Recordings == nil || !a.cfg.Recordings.Allowed() {
		return errRecording
	}
	return nil
}

func (a *API) registerRecording() {
	const tag, root = "Recording", "/v1/rooms/{room}/recording"
	command(a, operation{
		id: "startRecording", method: http.MethodPost, path: root, tag: tag, summary: "Record the room",
		about: "Everybody is told, and two seconds later it begins. Only who agrees is recorded; the caller does so by it. The host, where the operator " +
			"allows it (403 of the type recording-off).",
		check: a.recordable,
	}, func(in *roomCall) (string, room.Command) { return in.Room, room.Record{} })
	command(a, operation{
		id: "stopRecording", method: http.MethodDelete, path: root, tag: tag, summary: "Record the room no more",
		about: "What was recorded stays. Host and co-hosts.", operator: true,
	}, func(in *roomCall) (string, room.Command) { return in.Room, room.StopRecord{} })
	command(a, operation{
		id: "deleteRecording", method: http.MethodDelete, path: "/v1/rooms/{room}/recording.opus", tag: tag, summary: "Delete what was recorded",
		about: "On every node and for good, once the room is over. The host, and the operator.", operator: true,
	}, func(in *roomCall) (string, room.Command) { return in.Room, room.DropRecord{} })
	a.registerAgreement()
	sound := map[string]*huma.MediaType{"audio/ogg": {Schema: &huma.Schema{Type: huma.TypeString, Format: "binary"}}}
	register(a, operation{
		id: "getRecording", method: http.MethodGet, path: "/v1/rooms/{room}/recording.opus", tag: tag, summary: "Hear a recorded room",
		about: "As an Ogg Opus file, once the room is over: with a length, an ETag and ranges. Whoever may come in may hear it: anybody, or where no guests come in who has a " +
			"token. The first who asks waits until it is made. 404 of the type nothing-kept where nothing was recorded, or is kept no more.",
		known: true, linked: true, errors: []int{http.StatusNotModified, http.StatusUnauthorized, http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable},
		more: map[string]*huma.Response{
			"200": {Description: "The sound.", Content: sound}, "206": {Description: "The part of it that Range asks for.", Content: sound},
		},
	}, a.recording)
	inMP4 := map[string]*huma.MediaType{"audio/mp4": {Schema: &huma.Schema{Type: huma.TypeString, Format: "binary"}}}
	register(a, operation{
		id: "getRecordingMP4", method: http.MethodGet, path: "/v1/rooms/{room}/recording.m4a", tag: tag, summary: "Hear a recorded room in a player that does not take Ogg",
		about: "The same Opus packets in an MP4 file, as older versions of Safari want them. All else as for recording.opus.",
		known: true, linked: true, errors: []int{http.StatusNotModified, http.StatusUnauthorized, http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable},
		more: map[string]*huma.Response{
			"200": {Description: "The sound.", Content: inMP4}, "206": {Description: "The part of it that Range asks for.", Content: inMP4},
		},
	}, a.recordingMP4)
	register(a, operation{
		id: "getRecordingIndex", method: http.MethodGet, path: root, tag: tag, summary: "What is in a recorded room",
		about: "For whom the recording can be heard: its chapters, who talks when, how long it is, and until when it is kept.", known: true, linked: true,
		errors: []int{http.StatusUnauthorized, http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable},
	}, a.recordingIndex)
	command(a, operation{
		id: "editRecording", method: http.MethodPatch, path: root, tag: tag, summary: "Trim a recording, name its chapters, say who may hear it",
		about: "Members that are not there stay as they are. Nothing is deleted: what is trimmed comes back with whole. The host, also after the room's end.",
	}, editOf)
	register(a, operation{
		id: "getRecordingTrack", method: http.MethodGet, path: root + ".vtt", tag: tag, summary: "The same as a track for players",
		about: "A WebVTT file.", known: true, linked: true,
		errors: []int{http.StatusUnauthorized, http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable},
		more: map[string]*huma.Response{"200": {
			Description: "The track.", Content: map[string]*huma.MediaType{"text/vtt": {Schema: &huma.Schema{Type: huma.TypeString}}},
		}},
	}, a.recordingTrack)
}

type (
	recordingBody struct {
		Began    time.Time          `json:"began" doc:"The time of day at the beginning of the file." example:"2026-11-23T12:01:02Z"`
		Duration float64            `json:"duration" doc:"In seconds." example:"3605.22"`
		Size     int64              `json:"size" doc:"Of the file, in bytes." example:"14420000"`
		Expires  time.Time          `json:"expires" doc:"Until when it is kept." example:"2026-12-23T13:01:02Z"`
		Access   string             `json:"access" enum:"link,public,private" doc:"Who may hear it: whoever has the room's link, everybody by the host's feed, or the host." example:"link"`
		Cut      bool               `json:"cut" doc:"Whether it was trimmed." example:"false"`
		Complete bool               `json:"complete" doc:"False if parts may be missing because a node that stores them is unreachable. The file is rebuilt when the node returns." example:"true"`
		Chapters []recordingChapter `json:"chapters" nullable:"false" doc:"Those that the host has named, or the room's titles and links from when they were shown."`

		Pauses []recordingPause `json:"pauses" nullable:"false" doc:"Of two seconds or more, in which nobody is heard."`
		Turns  []recordingTurn  `json:"turns" nullable:"false" doc:"In the order in which they begin. Pauses of less than three seconds do not end one, and words of less than a second are left out."`
	}
	recordingPause struct {
		From  float64 `json:"from" doc:"Seconds from the beginning of the file." example:"95.4"`
		Until float64 `json:"until" doc:"The same for the end." example:"99.1"`
	}
	recordingChapter struct {
		From  float64   `json:"from" doc:"Seconds from the beginning of the file." example:"610"`
		At    time.Time `json:"at" doc:"The time of day then." example:"2026-11-23T12:11:12Z"`
		Title string    `json:"title" doc:"What it is about." example:"Questions"`
	}
	recordingEdit struct {
		Room string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		Body struct {
			Begins   *time.Time     `json:"begins,omitempty" doc:"The time of day from which it is heard: its began, and seconds from the beginning of the file." example:"2026-11-23T12:02:00Z"`
			Ends     *time.Time     `json:"ends,omitempty" doc:"The same for the end." example:"2026-11-23T13:00:00Z"`
			Whole    bool           `json:"whole,omitempty" doc:"All of it is heard again." example:"false"`
			Access   *string        `json:"access,omitempty" enum:"link,public,private" doc:"Who may hear it." example:"public"`
			Chapters *[]chapterName `json:"chapters,omitempty" maxItems:"100" doc:"The chapters; none: the room's titles and links."`
		}
	}
	chapterName struct {
		At    time.Time `json:"at" doc:"The time of day at which it begins." example:"2026-11-23T12:11:12Z"`
		Title string    `json:"title" minLength:"1" maxLength:"120" doc:"What it is about." example:"Questions"`
	}
	recordingTurn struct {
		User  rotunda.UserID `json:"user" doc:"Who." example:"g_7h2k9m4p"`
		Name  string         `json:"name,omitempty" doc:"What others saw of them; not there: the room does not know." example:"Ada"`
		From  float64        `json:"from" doc:"Seconds from the beginning of the file." example:"61.4"`
		Until float64        `json:"until" doc:"The same for the end." example:"95.02"`
	}
)

type recordingCall struct {
	Room        string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
	Token       string `query:"token" doc:"The bearer token, for players that send no headers."`
	Edition     string `query:"edition" maxLength:"20" example:"2" doc:"Anything. Browsers hold for some minutes what a link has played: after a change, another one is played anew."`
	IfNoneMatch string `header:"If-None-Match" doc:"The ETag of what is known already: 304 when nothing has changed."`
}

// heard returns a room whose recording may be heard by who asks.
func (a *API) heard(ctx context.Context, in *recordingCall) (*room.State, error) {
	id := rotunda.RoomID(in.Room)
	s, err := a.cfg.Control.Get(ctx, id)
	if err != nil {
		return nil, err
	}
	who, known := ctx.Value(claimsKey{}).(token.Claims)
	switch {
	case !known && !a.cfg.Guests:
		return nil, ErrNoToken
	case known && (s.Banned(who.User) || a.cfg.Control.Barred(s.Host, who.User)):
		return nil, room.ErrBanned
	case known && who.For(id) != nil:
		return nil, who.For(id)
	case s.Phase != room.Ended:
		return nil, errUnfinished
	case !s.Erased.At.IsZero() || s.Recording.Since.IsZero() || a.cfg.Recordings == nil, s.Recording.Edition.Access == room.AccessPrivate && who.User != s.Host:
		return nil, errNothingKept
	}
	return s, nil
}

// accesses are the names of who may hear a recording.
var accesses = map[room.Access]string{room.AccessLink: "link", room.AccessPublic: "public", room.AccessPrivate: "private"}

func editOf(in *recordingEdit) (string, room.Command) {
	edit := room.EditRecord{Begins: in.Body.Begins, Ends: in.Body.Ends}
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
	return in.Room, edit
}

// indexOf is what is in a recording.
func (a *API) indexOf(ctx context.Context, in *recordingCall) (*recordingBody, error) {
	s, err := a.heard(ctx, in)
	if err != nil {
		return nil, err
	}
	index, err := a.cfg.Recordings.Index(ctx, s.ID)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errNothingKept
	}
	if err != nil {
		return nil, fmt.Errorf("recording: %w", err)
	}
	edition, pauses, chapters := s.Recording.Edition, []recordingPause{}, []recordingChapter{}
	for _, c := range index.Chapters(s.Chapters()) {
		chapters = append(chapters, recordingChapter{c.From.Seconds(), c.At, c.Title})
	}
	for _, p := range index.Pauses {
		pauses = append(pauses, recordingPause{p.From.Seconds(), p.Until.Seconds()})
	}
	return &recordingBody{
		Began: index.Began, Duration: index.Length.Seconds(), Size: index.Size, Expires: s.EndedAt.Add(a.cfg.Recordings.Kept()), Access: accesses[edition.Access],
		Cut: !edition.Begins.IsZero() || !edition.Ends.IsZero(), Complete: index.Complete, Chapters: chapters, Pauses: pauses, Turns: turnsOf(s, index.Turns),
	}, nil
}

// RecordedChapter is a chapter at its place in a file.
type RecordedChapter struct {
	From time.Duration
	room.Chapter
}

// Chapters are those that a file has. One that began before it is its first.
func (i RecordedIndex) Chapters(all []room.Chapter) (in []RecordedChapter) {
	for _, c := range all {
		from := max(0, c.At.Sub(i.Began))
		if from >= i.Length {
			break
		}
		if from == 0 {
			in, c.At = in[:0], i.Began
		}
		in = append(in, RecordedChapter{from, c})
	}
	return in
}

// turnsOf lists who talks when, by name.
func turnsOf(s *room.State, turns []RecordedTurn) []recordingTurn {
	users := map[rotunda.SSRC]rotunda.UserID{}
	for u := range s.Agreements() {
		users[s.SSRC(u)] = u
	}
	all := []recordingTurn{}
	for _, t := range turns {
		if u, ok := users[t.SSRC]; ok {
			all = append(all, recordingTurn{u, s.Agreements()[u].Name, t.From.Seconds(), t.Until.Seconds()})
		}
	}
	return all
}

func (a *API) recordingIndex(ctx context.Context, in *recordingCall) (*bodyOf[recordingBody], error) {
	index, err := a.indexOf(ctx, in)
	if err != nil {
		return nil, err
	}
	return &bodyOf[recordingBody]{*index}, nil
}

// recordingTrack says who talks when, for players: a WebVTT file (https://www.w3.org/TR/webvtt1/) with a cue for each turn.
func (a *API) recordingTrack(ctx context.Context, in *recordingCall) (*huma.StreamResponse, error) {
	index, err := a.indexOf(ctx, in)
	if err != nil {
		return nil, err
	}
	return &huma.StreamResponse{Body: func(ctx huma.Context) {
		ctx.SetHeader("Content-Type", "text/vtt; charset=utf-8")
		_, _ = io.WriteString(ctx.BodyWriter(), track(index.Turns)) // the client is gone, or gets it
	}}, nil
}

var cueText = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", "\n", " ", "\r", " ")

func track(turns []recordingTurn) string {
	var b strings.Builder
	b.WriteString("WEBVTT\n")
	at := func(seconds float64) string {
		ms := int(seconds * 1000)
		return fmt.Sprintf("%02d:%02d:%02d.%03d", ms/3_600_000, ms/60_000%60, ms/1000%60, ms%1000)
	}
	for _, t := range turns {
		fmt.Fprintf(&b, "\n%s --> %s\n%s\n", at(t.From), at(t.Until), cueText.Replace(cmp.Or(t.Name, string(t.User))))
	}
	return b.String()
}

func (a *API) recording(ctx context.Context, in *recordingCall) (*huma.StreamResponse, error) {
	return a.sound(ctx, in, "audio/ogg; codecs=opus", Recordings.File)
}

func (a *API) recordingMP4(ctx context.Context, in *recordingCall) (*huma.StreamResponse, error) {
	return a.sound(ctx, in, "audio/mp4", Recordings.MP4)
}

func (a *API) sound(ctx context.Context, in *recordingCall, kind string, open func(Recordings, context.Context, rotunda.RoomID) (RecordedFile, error)) (*huma.StreamResponse, error) {
	s, err := a.heard(ctx, in)
	if err != nil {
		return nil, err
	}
	f, err := open(a.cfg.Recordings, ctx, s.ID)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errNothingKept
	}
	if err != nil {
		return nil, fmt.Errorf("recording: %w", err)
	}
	return &huma.StreamResponse{Body: func(ctx huma.Context) {
		defer f.File.Close()
		r, w := humago.Unwrap(ctx)
		_ = http.NewResponseController(w).SetWriteDeadline(a.cfg.Now().Add(recordingReadMax)) // where it cannot, the server's own bounds hold
		w.Header().Set("Content-Type", kind)
		w.Header().Set("ETag", `"`+strings.Trim(f.ETag, `"`)+`"`)
		if !f.Complete {
			w.Header().Set("Cache-Control", "no-store")
		}
		http.ServeContent(w, r, "", time.Time{}, f.File) // no Last-Modified: it would differ between nodes
		_ = http.NewResponseController(w).SetWriteDeadline(time.Time{})
	}}, nil
}
