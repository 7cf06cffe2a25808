package api

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"path"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"rotunda"
	"rotunda/control/auth/token"
)

const (
	// downloadTokenLifetime is how long a download token is valid.
	downloadTokenLifetime = time.Hour
	// downloadTimeout is how long a client may take to read a recording: three hours at playback speed, plus a margin.
	downloadTimeout = 4 * time.Hour
)

// AudioFormat is a file format of recordings. Its value is the file name extension.
type AudioFormat string

// The supported audio formats.
const (
	FormatOpus AudioFormat = ".opus" // Opus in Ogg
	FormatM4A  AudioFormat = ".m4a"  // Opus in MP4
	FormatMP3  AudioFormat = ".mp3"  // only where ffmpeg is installed
)

var contentTypes = map[AudioFormat]string{FormatOpus: "audio/ogg; codecs=opus", FormatM4A: "audio/mp4", FormatMP3: "audio/mpeg"}

func (a *API) registerDownloads() {
	const root = "/v1/rooms/{room}/recording"
	file := func(id, path, summary, about string, types ...string) operation {
		content := map[string]*huma.MediaType{}
		for _, t := range types {
			content[t] = &huma.MediaType{Schema: &huma.Schema{Type: huma.TypeString, Format: "binary"}}
		}
		return operation{
			id: id, method: http.MethodGet, path: path, tag: "Recording", summary: summary, about: about, known: true, linked: true, loose: true, purpose: forDownload,
			errors: []int{http.StatusNotModified, http.StatusUnauthorized, http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable},
			more: map[string]*huma.Response{
				"200": {Description: "The file.", Content: content}, "206": {Description: "The requested range.", Content: content},
			},
		}
	}
	as := func(format AudioFormat) func(context.Context, *recordingCall) (*huma.StreamResponse, error) {
		return func(ctx context.Context, in *recordingCall) (*huma.StreamResponse, error) {
			return a.download(ctx, in.Room, in.Lang, format)
		}
	}
	register(a, file("getRecording", root+".opus", "Download a recording",
		"An Ogg Opus file with tags and chapters, once the room has ended. Every node serves the same bytes and ETag, and supports ranges. A token is needed if "+
			"guests are not allowed or the recording is private; a download token is sufficient. The first request waits until the file is built. "+
			"A 404 error of type nothing-kept gives the cause in its detail field. Unknown query parameters are ignored.", "audio/ogg"), as(FormatOpus))
	register(a, file("getRecordingMP4", root+".m4a", "Download a recording as MP4",
		"The same Opus packets in an MP4 file, for older versions of Safari. Otherwise like recording.opus.", "audio/mp4"), as(FormatM4A))
	register(a, file("getRecordingFile", root+"/files/{name}", "Download a recording under a file name",
		"For programs that name a download after its URL. Only the extension matters: .opus, .m4a, or .mp3 where ffmpeg is installed. Otherwise like recording.opus.",
		"audio/ogg", "audio/mp4", "audio/mpeg"),
		func(ctx context.Context, in *recordingFileCall) (*huma.StreamResponse, error) {
			return a.download(ctx, in.Room, in.Lang, AudioFormat(path.Ext(in.Name)))
		})
	register(a, operation{
		id: "createDownloadToken", method: http.MethodPost, path: root + "/download-token", tag: "Recording", summary: "Get a download token",
		about: "For links and players, which cannot send headers. As `?token=` it grants access to the audio and transcript files of this recording for an hour, and to nothing else. " +
			"An operator's download token expires no later than the operator's own token. If the node has no signing key, only that node accepts it.",
		user: true, status: http.StatusCreated, errors: []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable},
	}, a.createDownloadToken)
}

type (
	recordingFileCall struct {
		Room        string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		Name        string `path:"name" maxLength:"255" example:"2026-11-23-tides-k3v9q7m2x4ab.mp3" doc:"Any file name with the extension of the format."`
		Token       string `query:"token" doc:"A download token or a bearer token, for players that send no headers."`
		Lang        string `query:"lang" example:"es" doc:"Selects an interpretation channel, one of the languages in the recording's index. By default, the original audio is used."`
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

func (a *API) download(ctx context.Context, id, language string, format AudioFormat) (*huma.StreamResponse, error) {
	s, err := a.playable(ctx, rotunda.RoomID(id))
	if err != nil {
		return nil, err
	}
	if contentTypes[format] == "" {
		return nil, errNoPath
	}
	channel, err := a.recordedChannel(ctx, s, language)
	if err != nil {
		return nil, err
	}
	f, name, err := channel.Export(ctx, s, format)
	if errors.Is(err, errors.ErrUnsupported) {
		return nil, fmt.Errorf("%w: this node needs ffmpeg to make %s files", errNothingKept, format)
	}
	if err != nil {
		return nil, a.recordingError(s, err)
	}
	return &huma.StreamResponse{Body: func(ctx huma.Context) {
		defer f.File.Close()
		r, w := humago.Unwrap(ctx)
		_ = http.NewResponseController(w).SetWriteDeadline(a.cfg.Now().Add(downloadTimeout)) // if unsupported, the server's timeouts apply
		h := w.Header()
		h.Set("Content-Type", contentTypes[format])
		h.Set("Content-Disposition", mime.FormatMediaType("inline", map[string]string{"filename": name}))
		h.Set("ETag", `"`+strings.Trim(f.ETag, `"`)+`"`)
		if !f.Complete {
			h.Set("Cache-Control", "no-store")
		}
		http.ServeContent(w, r, "", time.Time{}, f.File) // no Last-Modified: it would differ between nodes
		_ = http.NewResponseController(w).SetWriteDeadline(time.Time{})
	}}, nil
}

func (a *API) createDownloadToken(ctx context.Context, in *downloadCall) (*bodyOf[downloadToken], error) {
	s, err := a.playable(ctx, rotunda.RoomID(in.Room))
	if err != nil {
		return nil, err
	}
	who := claimsOf(ctx)
	signer := a.keys.Load().signer
	if signer == nil {
		signer = a.localKeys.signer
	}
	// The download token reuses the caller's jti, so revoking the caller's token also revokes the download token.
	c := token.Claims{User: who.User, Room: s.ID, Role: who.Role, Manage: who.Administers(s.ID), ID: who.ID, Issued: who.Issued, Expires: a.derivedExpiry(who, downloadTokenLifetime)}
	raw, err := signer.MintDownload(c)
	if err != nil {
		return nil, err
	}
	return &bodyOf[downloadToken]{downloadToken{raw, c.Expires}}, nil
}

// derivedExpiry returns the expiry of a token with the given lifetime that is issued to the caller. It is capped for an
// operator, whose access must end with their own token.
func (a *API) derivedExpiry(caller token.Claims, lifetime time.Duration) time.Time {
	expires := a.cfg.Now().UTC().Truncate(time.Second).Add(lifetime)
	if caller.Operator && caller.Expires.Before(expires) {
		return caller.Expires
	}
	return expires
}

// checkDownload returns the claims of a download token. The error wraps token.ErrInvalid for any other token.
func (a *API) checkDownload(raw string) (token.Claims, error) {
	c, err := a.keys.Load().keyring.CheckDownload(a.cfg.Now(), raw)
	if errors.Is(err, token.ErrInvalid) {
		c, err = a.localKeys.keyring.CheckDownload(a.cfg.Now(), raw)
	}
	if err != nil {
		return token.Claims{}, err
	}
	return c, a.cfg.People.Refused(c)
}

// authenticateDownload is Authenticate for the audio and transcript files of a recording. It also accepts download tokens.
func (a *API) authenticateDownload(r *http.Request) (token.Claims, error) {
	if raw, err := bearerToken(r); err == nil {
		if c, err := a.checkDownload(raw); !errors.Is(err, token.ErrInvalid) {
			return c, err
		}
	}
	return a.Authenticate(r)
}

// newLocalKeys generates a key pair for signing download tokens on a node that has no configured signing key.
func newLocalKeys() (keys, error) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return keys{}, err
	}
	signer, err1 := token.NewSigner("local", private)
	ring, err2 := token.NewKeyring(map[string]ed25519.PublicKey{"local": public})
	return keys{ring, signer}, errors.Join(err1, err2)
}
