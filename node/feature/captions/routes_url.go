package captions

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"strconv"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/control/caption"
	"rotunda/control/room"
)

// errCaptionKey is the response to a wrong key. It does not reveal whether the room exists.
var errCaptionKey = fmt.Errorf("the caption URL is wrong or has been revoked: %w", room.ErrForbidden)

type (
	captionURLBody struct {
		URL string `json:"url" format:"uri" example:"https://rooms.example.org/v1/rooms/k3v9q7m2x4ab/closedcaption?secret=M7QX2K5VJ3ZB6TNW4HDY7RCF2A" doc:"The caption URL. It cannot be retrieved again."`
	}
	captionURLAnswer struct {
		ETag string `header:"ETag" example:"\"17\"" doc:"The room's sequence number, for the header Rotunda-After."`
		Body captionURLBody
	}
	captionSeqCall struct {
		Room   string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		Secret string `query:"secret" example:"M7QX2K5VJ3ZB6TNW4HDY7RCF2A" doc:"The key, which is part of the caption URL."`
	}
	captionTextCall struct {
		Room     string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		Secret   string `query:"secret" example:"M7QX2K5VJ3ZB6TNW4HDY7RCF2A" doc:"The key, which is part of the caption URL."`
		Seq      string `query:"seq" example:"41" doc:"A number that increases with each line and repeats on a retry."`
		Language string `query:"lang" example:"en-US" doc:"A BCP 47 tag. The default is the language in the caption settings."`
	}
)

func (a *routes) registerCaptionURL(path string, errs []int) {
	api.Register(a, api.Operation{
		ID: "createCaptionURL", Method: http.MethodPost, Path: path, Tag: captionsTag, Summary: "Create the caption URL",
		About:      "Returns a URL for software that can send captions to Zoom, and revokes the previous one. Requires the host or co-host role.",
		NeedsToken: true, Errors: errs,
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.AuditChange,
	}, a.createCaptionURL)
	api.Command(a, api.Operation{
		ID: "revokeCaptionURL", Method: http.MethodDelete, Path: path, Tag: captionsTag, Summary: "Revoke the caption URL",
		About: "Posts to the URL are refused from then on. Requires the host or co-host role.",
		Edge:  api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, func(in *api.RoomCall) (string, room.Command) { return in.Room, room.SetCaptionKey{} })

	const url = "/v1/rooms/{room}/closedcaption"
	text := []string{"text/plain"}
	api.RegisterStream(a, api.Operation{
		ID: "postCaptionText", Method: http.MethodPost, Path: url, Tag: captionsTag, Summary: "Post a line to the caption URL",
		About: "Accepts Zoom's closed caption protocol. The body is one final line of plain text, in UTF-8, or in UTF-16 or Windows-1252 if " +
			"Content-Type says so. A " +
			"post that repeats the seq and text of a recent one is ignored. A post that overlaps the previous one continues its line.",
		Purpose: api.ForCaptionURL, Consistency: api.Preferred, IgnoresUnknownQuery: true, Errors: append([]int{http.StatusRequestTimeout, http.StatusRequestEntityTooLarge}, errs...),
		Request:   &api.Content{Description: "The line.", Types: text},
		Responses: map[int]api.Content{http.StatusOK: {Description: "The current time.", Types: text}},
		Edge:      api.Proxy, Tokens: api.NoTokens, Audit: api.NotAudited,
	}, func(_ context.Context, in *captionTextCall) (api.Stream, error) {
		return plainText(func(r *http.Request) (string, error) {
			err := a.postCaptionText(r, in)
			return a.cfg.Now().UTC().Format("2006-01-02T15:04:05.000"), err
		}), nil
	})
	api.RegisterStream(a, api.Operation{
		ID: "getCaptionSeq", Method: http.MethodGet, Path: url + "/seq", Tag: captionsTag, Summary: "Get the caption URL's last sequence number",
		About:   "Captioning software calls this to continue its numbering after a restart.",
		Purpose: api.ForCaptionURL, Consistency: api.Preferred, IgnoresUnknownQuery: true, Errors: []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable},
		Responses: map[int]api.Content{http.StatusOK: {Description: "The last seq that was posted, or 0.", Types: text}},
		Edge:      api.Proxy, Tokens: api.NoTokens, Audit: api.NotAudited,
	}, func(_ context.Context, in *captionSeqCall) (api.Stream, error) {
		return plainText(func(r *http.Request) (string, error) {
			s, err := a.roomOfCaptionURL(r.Context(), rotunda.RoomID(in.Room), in.Secret)
			if err != nil || s.Phase == room.Scheduled {
				return "0", err
			}
			seq, err := a.service.lastURLSeq(r.Context(), s.ID, captionKeyID(s))
			return strconv.FormatUint(seq, 10), err
		}), nil
	})
}

// plainText returns a response with the text or the error that handle returns.
func plainText(handle func(*http.Request) (string, error)) api.Stream {
	return func(w http.ResponseWriter, r *http.Request) error {
		text, err := handle(r)
		if err == nil {
			w.Header().Set("Content-Type", "text/plain; charset=utf-8")
			_, _ = io.WriteString(w, text) // a client that misses it retries
		}
		return err
	}
}

func (a *routes) createCaptionURL(ctx context.Context, in *api.RoomCall) (*captionURLAnswer, error) {
	id, key := rotunda.RoomID(in.Room), rand.Text()
	s, err := a.Execute(ctx, id, room.SetCaptionKey{Key: key})
	if err != nil {
		return nil, err
	}
	if !s.AcceptsCaptionKey(key) { // the request repeats one that another node has carried out
		return nil, fmt.Errorf("the caption URL was already created; create another to see it: %w", room.ErrConflict)
	}
	base := cmp.Or(a.cfg.PublicURL, a.cfg.Self.Addresses.HTTP)
	if id.Fenced() { // the public name may lead outside the room's regions, and captioning software may not follow redirects
		base = a.cfg.Self.Addresses.HTTP
	}
	return &captionURLAnswer{api.ETag(s), captionURLBody{fmt.Sprintf("%s/v1/rooms/%s/closedcaption?secret=%s", strings.TrimSuffix(base, "/"), id, key)}}, nil
}

// roomOfCaptionURL returns the room if key is that of its caption URL. In a series, the URL leads to the current occurrence.
func (a *routes) roomOfCaptionURL(ctx context.Context, id rotunda.RoomID, key string) (*room.State, error) {
	s, err := a.cfg.Control.Get(ctx, id)
	if err == nil && s.Series.Next != "" {
		var current *room.State
		current, err = a.cfg.Control.CurrentOccurrence(ctx, s)
		s = cmp.Or(current, s)
	}
	if errors.Is(err, control.ErrUnknownRoom) || err == nil && (!s.AcceptsCaptionKey(key) || a.cfg.Access.Banned(s, s.Issuer(room.CaptionURL))) {
		return nil, errCaptionKey
	}
	return s, err
}

// captionKeyID distinguishes the room's caption URL from its earlier ones.
func captionKeyID(s *room.State) string { return fmt.Sprintf("%.8s", s.Captions.KeyHash) }

func (a *routes) postCaptionText(r *http.Request, in *captionTextCall) error {
	body, err := io.ReadAll(r.Body) // bounded by admit
	if err != nil {
		return err
	}
	if len(body) > api.BodyMax {
		return api.ErrTooLarge
	}
	s, err := a.roomOfCaptionURL(r.Context(), rotunda.RoomID(in.Room), in.Secret)
	if err != nil {
		return err
	}
	if err := s.CheckCaptioner(s.Issuer(room.CaptionURL)); err != nil { // the URL may be older than the recording
		return err
	}
	text, err := decodeCaptionText(body, r.Header.Get("Content-Type"))
	if err != nil || rotunda.Blank(text) { // captioning software sends empty posts to test the connection
		return err
	}
	post, from := caption.Post{Text: text, Language: fromZoomLanguage(in.Language)}, caption.URLPost{KeyHash: captionKeyID(s)}
	if in.Seq != "" {
		if from.Seq, err = strconv.ParseUint(strings.TrimSpace(in.Seq), 10, 64); err != nil {
			return fmt.Errorf("%w: seq must be a whole number", caption.ErrInvalid)
		}
		// A retry gets the same ID at every node. The text is part of it, because restarted software reuses numbers.
		sum := sha256.Sum256([]byte(from.KeyHash + text))
		post.ID = fmt.Sprintf("url-%d-%x", from.Seq, sum[:6])
	}
	lines := []caption.Post{post}
	submit := func() error { return a.service.submit(r.Context(), s.ID, captionRequest{Posts: lines, URL: from}) }
	return a.metered(r.Context(), token.Claims{User: s.Host}, s, lines, submit)
}

// fromZoomLanguage corrects the tag jp-JP, which Zoom's caption API documents for Japanese.
func fromZoomLanguage(tag string) string {
	if parsed, err := caption.ParseLanguage(tag); err == nil && (parsed == "jp" || strings.HasPrefix(parsed, "jp-")) {
		return "ja" + parsed[len("jp"):]
	}
	return tag
}

// decodeCaptionText converts the body of a post to UTF-8. It has another encoding only if contentType or a byte-order mark says so.
func decodeCaptionText(body []byte, contentType string) (string, error) {
	_, params, _ := mime.ParseMediaType(contentType) // a malformed type names no character set
	var declared transform.Transformer = transform.Nop
	switch strings.ToLower(params["charset"]) {
	case "utf-16", "utf-16le":
		declared = unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewDecoder()
	case "utf-16be":
		declared = unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM).NewDecoder()
	case "windows-1252", "cp1252", "iso-8859-1", "latin1":
		if !utf8.Valid(body) { // some HTTP libraries declare ISO-8859-1 for any text
			declared = charmap.Windows1252.NewDecoder()
		}
	}
	text, _, err := transform.Bytes(unicode.BOMOverride(declared), body)
	if err != nil || bytes.Contains(text, []byte{0}) || !utf8.Valid(body) && bytes.ContainsRune(text, utf8.RuneError) {
		return "", fmt.Errorf("%w: the text is not UTF-8; send UTF-8, or name the charset UTF-16 or Windows-1252 in Content-Type", caption.ErrInvalid)
	}
	return string(text), nil
}
