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

	"rotunda"
	"rotunda/control/room"
	"rotunda/control/token"
)

// Recordings are what this node has of rooms that were recorded. Its methods may be called concurrently.
type Recordings interface {
	// Allowed reports whether hosts may record. What was recorded may be there all the same.
	Allowed() bool
	// Export returns the recording of a room that has ended as a tagged file, and a name for the file. The error wraps fs.ErrNotExist if
	// there is no recording, ErrRecordingUnavailable if no copy of it is reachable, and errors.ErrUnsupported if this node cannot
	// make the format.
	Export(ctx context.Context, s *room.State, format AudioFormat) (f RecordedFile, name string, err error)
	// Index describes the recording's content. It returns the same errors as Export.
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

// Size returns the file's length in bytes.
func (f RecordedFile) Size() (int64, error) {
	info, err := f.File.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// RecordedIndex is what is in a file.
type RecordedIndex struct {
	Began  time.Time // the time of day at its beginning
	Length time.Duration
	Size   int64
	Turns  []RecordedTurn
	Pauses []RecordedPause
	Skips  []RecordedSkip // in file order

	Complete bool // as in RecordedFile
}

// RecordedSkip says that Length of silence was removed at the position At of the file.
type RecordedSkip struct{ At, Length time.Duration }

// RecordedPause is a time in which nobody is heard, counted from the beginning of the file.
type RecordedPause struct{ From, Until time.Duration }

// RecordedTurn is a time in which somebody talks, counted from the beginning of the file.
type RecordedTurn struct {
	SSRC        rotunda.SSRC
	From, Until time.Duration
}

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
		about: "Deletes it permanently on every node, once the room has ended. For the user who started the recording, and the operator.", operator: true,
	}, func(in *roomCall) (string, room.Command) { return in.Room, room.DropRecord{} })
	a.registerAgreement()
	a.registerDownloads()
	register(a, operation{
		id: "getRecordingIndex", method: http.MethodGet, path: root, tag: tag, summary: "What is in a recorded room",
		about: "For whom the recording can be heard: its chapters, who talks when, how long it is, and until when it is kept.", known: true, linked: true,
		errors: []int{http.StatusUnauthorized, http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable},
	}, a.recordingIndex)
	command(a, operation{
		id: "editRecording", method: http.MethodPatch, path: root, tag: tag, summary: "Trim a recording, name its chapters, say who may hear it",
		about: "Members that are not there stay as they are. Nothing is deleted: what is trimmed comes back with whole. For the user who started the recording, also after the room has ended.",
	}, editOf)
	register(a, operation{
		id: "getRecordingTrack", method: http.MethodGet, path: root + ".vtt", tag: tag, summary: "The same as a track for players",
		about: "A WebVTT file.", loose: true, known: true, linked: true,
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
		Access   string             `json:"access" enum:"link,public,private" doc:"Who may hear it: whoever has the room's link, everybody through the owner's feed, or only the owner." example:"link"`
		Cut      bool               `json:"cut" doc:"Whether it was trimmed." example:"false"`
		Complete bool               `json:"complete" doc:"False if parts may be missing because a node that stores them is unreachable. The file is rebuilt when the node returns." example:"true"`
		Chapters []recordingChapter `json:"chapters" nullable:"false" doc:"Those that the owner has named, or the room's titles and links from when they were shown."`

		Pauses []recordingPause `json:"pauses" nullable:"false" doc:"Of two seconds or more, in which nobody is heard."`
		Skips  []recordingSkip  `json:"skips" nullable:"false" doc:"Where long silences were shortened. The time of day at a position is began, plus the position, plus the lengths of the skips up to it."`
		Turns  []recordingTurn  `json:"turns" nullable:"false" doc:"In the order in which they begin. Pauses of less than three seconds do not end one, and words of less than a second are left out."`
	}
	recordingSkip struct {
		At     float64 `json:"at" doc:"Seconds from the beginning of the file." example:"96.4"`
		Length float64 `json:"length" doc:"Seconds of silence that were removed there." example:"181.5"`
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
			Begins   *time.Time     `json:"begins,omitempty" doc:"The time of day from which it is heard: see skips for how to compute it from a position in the file." example:"2026-11-23T12:02:00Z"`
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
	Token       string `query:"token" doc:"The bearer token, for players that send no headers. Audio files also accept a download token."`
	Edition     string `query:"edition" maxLength:"20" example:"2" doc:"Anything. Browsers hold for some minutes what a link has played: after a change, another one is played anew."`
	IfNoneMatch string `header:"If-None-Match" doc:"The ETag of what is known already: 304 when nothing has changed."`
}

// playable returns the room if the caller may play its recording.
func (a *API) playable(ctx context.Context, id rotunda.RoomID) (*room.State, error) {
	s, err := a.cfg.Control.Get(ctx, id)
	if err != nil {
		return nil, err
	}
	who, known := ctx.Value(claimsKey{}).(token.Claims)
	privileged := known && (who.Runs(id) || s.OwnsRecording(room.Actor{User: who.User, Role: who.Role}))
	switch {
	case !known && !a.cfg.Guests:
		return nil, ErrNoToken
	case known && !privileged && (s.Banned(who.User) || a.cfg.Control.Barred(s.Host, who.User)):
		return nil, room.ErrBanned
	case known && who.For(id) != nil:
		return nil, who.For(id)
	case s.Phase != room.Ended:
		return nil, errUnfinished
	case !s.Erased.At.IsZero() || !s.Recording.DroppedAt.IsZero():
		return nil, fmt.Errorf("%w: the recording was deleted", errNothingKept)
	case s.Recording.Since.IsZero() || a.cfg.Recordings == nil:
		return nil, fmt.Errorf("%w: the room was not recorded", errNothingKept)
	case s.Recording.Edition.Access == room.AccessPrivate && !privileged:
		return nil, fmt.Errorf("%w: the recording is private", errNothingKept)
	}
	return s, nil
}

// recordingError explains an error of Recordings to the caller.
func (a *API) recordingError(s *room.State, err error) error {
	switch edition := s.Recording.Edition; {
	case !errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("recording: %w", err)
	case a.cfg.Now().Sub(s.EndedAt) > a.cfg.Recordings.Kept():
		return fmt.Errorf("%w: the recording has expired", errNothingKept)
	case !edition.Begins.IsZero() || !edition.Ends.IsZero():
		return fmt.Errorf("%w: the trimmed recording has no audio", errNothingKept)
	}
	return fmt.Errorf("%w: no speaker who agreed to be recorded has spoken, or all have withdrawn; speakers agree while the room is live with PUT /v1/rooms/%s/recording/agreement", errNothingKept, s.ID)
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
	s, err := a.playable(ctx, rotunda.RoomID(in.Room))
	if err != nil {
		return nil, err
	}
	f, _, err := a.cfg.Recordings.Export(ctx, s, FormatOpus)
	if err != nil {
		return nil, a.recordingError(s, err)
	}
	size, err := f.Size()
	if err := errors.Join(err, f.File.Close()); err != nil {
		return nil, fmt.Errorf("recording: %w", err)
	}
	index, err := a.cfg.Recordings.Index(ctx, s.ID)
	if err != nil {
		return nil, a.recordingError(s, err)
	}
	edition, pauses, chapters, skips := s.Recording.Edition, []recordingPause{}, []recordingChapter{}, []recordingSkip{}
	for _, skip := range index.Skips {
		skips = append(skips, recordingSkip{skip.At.Seconds(), skip.Length.Seconds()})
	}
	for _, c := range index.Chapters(s.Chapters()) {
		chapters = append(chapters, recordingChapter{c.From.Seconds(), c.At, c.Title})
	}
	for _, p := range index.Pauses {
		pauses = append(pauses, recordingPause{p.From.Seconds(), p.Until.Seconds()})
	}
	return &recordingBody{
		Began: index.Began, Duration: index.Length.Seconds(), Size: size, Expires: s.EndedAt.Add(a.cfg.Recordings.Kept()), Access: accesses[edition.Access],
		Cut: !edition.Begins.IsZero() || !edition.Ends.IsZero(), Complete: index.Complete, Chapters: chapters, Pauses: pauses, Skips: skips, Turns: turnsOf(s, index.Turns),
	}, nil
}

// RecordedChapter is a chapter at its place in a file.
type RecordedChapter struct {
	From time.Duration
	room.Chapter
}

// Position returns the position in the file of a time of day. A time within a removed silence maps to the cut, and a time before
// the file to 0.
func (i RecordedIndex) Position(t time.Time) time.Duration {
	position := max(0, t.Sub(i.Began))
	for _, skip := range i.Skips {
		if position > skip.At {
			position = max(skip.At, position-skip.Length)
		}
	}
	return position
}

// Chapters are those that a file has. One that began before it is its first.
func (i RecordedIndex) Chapters(all []room.Chapter) (in []RecordedChapter) {
	for _, c := range all {
		from := i.Position(c.At)
		if from >= i.Length {
			break
		}
		if from == 0 {
			in, c.At = in[:0], i.Began
		}
		if n := len(in); n > 0 && in[n-1].From == from { // both lie in one removed silence
			in = in[:n-1]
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
