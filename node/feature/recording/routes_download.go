package recording

import (
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/room"
	"rotunda/control/sanitize"
	"rotunda/node/audio/mp4"
	"rotunda/node/feature/recording/store"
	"rotunda/node/webserver/preview"
)

const (
	// downloadTokenLifetime is how long a download token is valid.
	downloadTokenLifetime = time.Hour
	// downloadTimeout is how long a client may take to read a recording: three hours at playback speed, plus a margin.
	downloadTimeout = 4 * time.Hour
)

var contentTypes = map[AudioFormat]string{FormatOpus: "audio/ogg; codecs=opus", FormatM4A: "audio/mp4", FormatMP3: "audio/mpeg"}

func (a *routes) registerDownloads() {
	const root = "/v1/rooms/{room}/recording"
	file := func(id, path, summary, about string, types ...string) api.Operation {
		return api.Operation{
			ID: id, Method: http.MethodGet, Path: path, Tag: "Recording", Summary: summary, About: about, AcceptsToken: true, TokenInQuery: true, IgnoresUnknownQuery: true, Purpose: api.ForDownload,
			Consistency: api.Strict,
			Errors:      []int{http.StatusNotModified, http.StatusUnauthorized, http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable},
			Responses: map[int]api.Content{
				http.StatusOK:             {Description: "The file.", Types: types, Binary: true},
				http.StatusPartialContent: {Description: "The requested range.", Types: types, Binary: true},
			},
			Edge: api.Redirect, Tokens: api.RoomTokens, Audit: api.AuditDownload,
		}
	}
	as := func(format AudioFormat) func(context.Context, *audioCall) (api.Stream, error) {
		return func(ctx context.Context, in *audioCall) (api.Stream, error) {
			return a.download(ctx, in.Room, in.Lang, format, in.Download)
		}
	}
	api.RegisterStream(a, file("getRecording", root+".opus", "Download a recording",
		"An Ogg Opus file with tags and chapters, once the room has ended. Every node serves the same bytes and ETag, and supports ranges. A token is needed if "+
			"guests are not allowed or the recording is private; a download token is sufficient. The first request waits until the file is built. "+
			"A 404 error of type nothing-kept gives the cause in its detail field. Unknown query parameters are ignored.", "audio/ogg"), as(FormatOpus))
	api.RegisterStream(a, file("getRecordingMP4", root+".m4a", "Download a recording as MP4",
		"The same Opus packets in an MP4 file, for older versions of Safari. It returns 404 if the recording is longer than 24 h 51 min. Otherwise like recording.opus.", "audio/mp4"), as(FormatM4A))
	api.RegisterStream(a, file("getRecordingFile", root+"/files/{name}", "Download a recording under a file name",
		"For programs that name a download after its URL. Only the extension matters: .opus, .m4a, or .mp3 where ffmpeg is installed. Otherwise like recording.opus.",
		"audio/ogg", "audio/mp4", "audio/mpeg"),
		func(ctx context.Context, in *recordingFileCall) (api.Stream, error) {
			return a.download(ctx, in.Room, in.Lang, AudioFormat(path.Ext(in.Name)), in.Download)
		})
	api.Register(a, api.Operation{
		ID: "createDownloadToken", Storage: api.Unbudgeted, Method: http.MethodPost, Path: root + "/download-token", Tag: "Recording", Summary: "Get a download token",
		About: "For links and players, which cannot send headers. As `?token=` it grants access to the audio and transcript files of this recording for an hour, and to nothing else. " +
			"An operator's download token expires no later than the operator's own token. If the node has no signing key, only that node accepts it.",
		NeedsToken: true, Consistency: api.Strict, Status: http.StatusCreated, Errors: []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable},
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditDownload,
	}, a.createDownloadToken)
}

type (
	audioCall struct {
		Room        string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		Token       string `query:"token" doc:"A download token or a bearer token, for players that send no headers."`
		Edition     string `query:"edition" maxLength:"20" example:"2" doc:"An arbitrary cache-busting value. Change it after editing the recording."`
		Lang        string `query:"lang" example:"es" doc:"Selects one of the interpretation channels in the recording's index, instead of the original audio."`
		Download    bool   `query:"download" doc:"Makes a browser save the file instead of playing it, also from a link on another origin."`
		IfNoneMatch string `header:"If-None-Match" doc:"The ETag of a cached copy. The response is 304 if that copy is current."`
	}
	recordingFileCall struct {
		Room        string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		Name        string `path:"name" maxLength:"255" example:"2026-11-23-tides-k3v9q7m2x4ab.mp3" doc:"Any file name with the extension of the format."`
		Start       string `query:"t" example:"1795435872" doc:"With end, selects a passage of an MP3 file. Both are Unix seconds, as in a passage's link."`
		Edition     string `query:"edition" maxLength:"20" example:"2" doc:"An arbitrary cache-busting value."`
		End         string `query:"end" example:"1795435932" doc:"The end of the passage."`
		Token       string `query:"token" doc:"A download token or a bearer token, for players that send no headers."`
		Lang        string `query:"lang" example:"es" doc:"Selects an interpretation channel, one of the languages in the recording's index. By default, the original audio is used."`
		Download    bool   `query:"download" doc:"Makes a browser save the file instead of playing it, also from a link on another origin."`
		IfNoneMatch string `header:"If-None-Match" doc:"The ETag of a cached copy. The response is 304 if that copy is current."`
	}
	downloadCall struct {
		Room string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
	}
	downloadToken struct {
		Token   string    `json:"token" doc:"The download token." example:"eyJhbGciOiJFZERTQSIs…"`
		Expires time.Time `json:"expires" doc:"When the token expires." example:"2026-11-23T14:00:00Z"`
	}
)

func (a *routes) download(ctx context.Context, id, language string, format AudioFormat, save bool) (api.Stream, error) {
	s, err := a.Playable(ctx, rotunda.RoomID(id))
	if err != nil {
		return nil, err
	}
	if contentTypes[format] == "" {
		return nil, api.ErrNoPath
	}
	channel, err := a.recordedChannel(ctx, s, language)
	if err != nil {
		return nil, err
	}
	disposition := "inline"
	if save {
		disposition = "attachment"
	}
	who, _ := api.OptionalClaims(ctx)
	rule := untilWithdrawal(s, func(now *room.State) error { return a.mayPlay(now, who) })
	return a.Download(s, access.Download, rule, func(w http.ResponseWriter, r *http.Request) error {
		return a.serveFile(w, r, s, channel, format, disposition)
	}), nil
}

// untilWithdrawal returns the rule of a download that began in the state s. It lasts while allowed returns nil, no
// speaker withdraws and nothing is cut.
func untilWithdrawal(s *room.State, allowed func(*room.State) error) func(*room.State) error {
	return func(now *room.State) error {
		if err := allowed(now); err != nil {
			return err
		}
		if cutSince(s, now) {
			return fmt.Errorf("a passage was cut from the recording; download it again: %w", room.ErrConflict)
		}
		if withdrawn(s, now) {
			return fmt.Errorf("a speaker has withdrawn from the recording; download it again: %w", room.ErrConflict)
		}
		return nil
	}
}

// withdrawn reports whether a speaker has withdrawn their consent between two states of a room.
func withdrawn(before, after *room.State) bool {
	for u := range before.Consents() {
		if before.SSRC(u) != 0 && !after.HasConsented(u) {
			return true
		}
	}
	return false
}

func (a *routes) serveFile(w http.ResponseWriter, r *http.Request, s *room.State, channel string, format AudioFormat, disposition string) error {
	if index, err := a.files.Index(r.Context(), s.ID, channel); err != nil {
		return a.recordingError(s, err)
	} else if index.OnlyGaps() { // a podcast app would keep the silence
		return fmt.Errorf("the recording has only gaps: %w", store.ErrUnavailable)
	}
	f, name, err := a.files.Export(r.Context(), s, channel, format)
	if errors.Is(err, errors.ErrUnsupported) {
		return fmt.Errorf("%w: this node needs ffmpeg to make %s files", api.ErrNothingKept, format)
	}
	if errors.Is(err, mp4.ErrTooLong) {
		return fmt.Errorf("%w: %w; download the recording as .opus or .mp3", api.ErrNothingKept, err)
	}
	if err != nil {
		return a.recordingError(s, err)
	}
	if passage, ok := preview.PassageOf(r.URL.Query()); ok && format == FormatMP3 {
		defer f.File.Close()
		return a.sendPassage(w, r, s, channel, f, disposition, name, passage)
	}
	return a.sendFile(w, r, f, format, disposition, name, a.episodeMeter(r, s, format))
}

// sendFile responds with a file or a range of it, and closes the file. meter may be nil.
func (a *routes) sendFile(w http.ResponseWriter, r *http.Request, f RecordedFile, format AudioFormat, disposition, name string, meter playMeter) error {
	defer f.File.Close()
	content, err := f.content()
	if err != nil {
		return fmt.Errorf("recording: %w", err)
	}
	a.sendContent(w, r, f, meter.watch(content), format, disposition, name)
	return nil
}

// sendContent responds with content from the file f, or with a range of it.
func (a *routes) sendContent(w http.ResponseWriter, r *http.Request, f RecordedFile, content io.ReadSeeker, format AudioFormat, disposition, name string) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(downloadTimeout)) // if unsupported, the server's timeouts apply
	h := w.Header()
	h.Set("Content-Type", contentTypes[format])
	h.Set("Content-Disposition", contentDisposition(disposition, name))
	h.Set("ETag", `"`+f.ETag+`"`)
	if !f.Complete {
		h.Set("Cache-Control", "no-store")
	}
	http.ServeContent(w, r, "", time.Time{}, content) // no Last-Modified: it would differ between nodes
	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{})
}

func (a *routes) createDownloadToken(ctx context.Context, in *downloadCall) (*api.BodyOf[downloadToken], error) {
	s, err := a.Playable(ctx, rotunda.RoomID(in.Room))
	if err != nil {
		return nil, err
	}
	raw, expires, err := a.MintDownloadToken(ctx, s.ID, downloadTokenLifetime)
	if err != nil {
		return nil, err
	}
	return &api.BodyOf[downloadToken]{Body: downloadToken{raw, expires}}, nil
}

// contentDisposition formats the header with a file's name. A name that is not ASCII also gets an ASCII form, because curl
// reads only that (RFC 6266 §4.3).
func contentDisposition(disposition, name string) string {
	plain := sanitize.ASCII(name)
	format := func(name string) string {
		return mime.FormatMediaType(disposition, map[string]string{"filename": name})
	}
	if plain == name {
		return format(name)
	}
	return format(plain) + strings.TrimPrefix(format(name), disposition)
}

// cutSince reports whether audio was cut between two states of a room.
func cutSince(before, after *room.State) bool {
	return slices.ContainsFunc(after.Recording.Edit.Cuts, func(c room.Cut) bool { return !before.Recording.Edit.Cuts.Cover(c.From, c.Until) })
}
