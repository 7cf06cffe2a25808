package preview

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"
	"weak"

	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/time/rate"

	"rotunda"
	"rotunda/node/webserver/brand"
)

// Bounds of the work that strangers can cause. A picture costs some 60 ms of a core.
const (
	keptMax       = 128 // pictures, of at most sizeMax bytes each
	drawnPerSec   = 4
	drawnAtOnce   = 12
	pictureFresh  = time.Minute      // how long others may show a picture without asking again
	stopgapFresh  = 10 * time.Second // the same for one that is not of the room as it is
	versionLength = 8
)

// Config is what a Server needs.
type Config struct {
	URL  string                                  // of this node, as browsers have it, without a slash at the end
	Look func(id rotunda.RoomID) (Preview, bool) // false: there is no such room, or it is not to be spoken of
	// Measure returns how long a passage of a playable replay lasts, or 0 if that is not known yet. It reports false if the
	// passage is outside the replay.
	Measure func(id rotunda.RoomID, p Passage) (time.Duration, bool)
	Avatar  func(ctx context.Context, id string) ([]byte, error) // returns the file of a Profile.Avatar
	Brand   brand.Brand
	Logger  *slog.Logger
}

// Server answers for the previews of rooms' links: Tags for their pages, ServeHTTP for their pictures.
type Server struct {
	cfg   Config
	drawn *rate.Limiter

	none    func() picture        // of no room; as cover, it is drawn when it is first asked for
	cover   func() picture        // of feeds
	drawing sync.Mutex            // held while painter draws
	painter weak.Pointer[painter] // 9 MiB that a node of which nobody asks for pictures has not to keep

	kept *lru.Cache[rotunda.RoomID, picture]
}

// picture is what was drawn of a card.
type picture struct {
	of   Preview
	file []byte // PNG, or JPEG for a host's cover
	etag string
	made time.Time // sent as Last-Modified, which Apple Podcasts requires of a cover
}

// New makes a Server. It draws nothing yet, so that a node starts quickly.
func New(cfg Config) *Server {
	s := &Server{cfg: cfg, drawn: rate.NewLimiter(drawnPerSec, drawnAtOnce)}
	s.kept, _ = lru.New[rotunda.RoomID, picture](keptMax) // fails only if the size is not positive
	s.none, s.cover = s.once((*painter).blank), s.once((*painter).cover)
	return s
}

// once returns a picture that is the same for ever, and draws it the first time. Where that fails the picture is empty.
func (s *Server) once(draw func(*painter) ([]byte, error)) func() picture {
	return sync.OnceValue(func() picture {
		s.drawing.Lock()
		defer s.drawing.Unlock()
		b, err := s.draw(draw)
		if err != nil {
			s.cfg.Logger.Error("cannot render a static preview image", "error", err)
			return picture{}
		}
		return newPicture(Preview{}, b)
	})
}

func newPicture(of Preview, b []byte) picture {
	return picture{of: of, file: b, etag: `"` + digest(b) + `"`, made: time.Now()}
}

func digest(b []byte) string {
	sum := sha256.Sum256(b)
	return base64.RawURLEncoding.EncodeToString(sum[:12])
}

// version is short and another one where the card is.
func (c Preview) version() string {
	return digest(fmt.Appendf(nil, "%+v", c))[:versionLength]
}

// Tags are the lines of HTML that the page of a room, or with "" the page of none, has in its head. All of it is escaped.
// query is that of the page's link, and may name a passage of the room's replay.
func (s *Server) Tags(id rotunda.RoomID, query url.Values) string {
	p, separator := pageOfNone(s.cfg.URL, id), "?"
	p.title = s.cfg.Brand.Title()
	if c, ok := s.cfg.Look(id); ok {
		p, separator = pageOf(s.cfg.URL, c), "&"
		if passage, named := PassageOf(query); named && c.Replay.Playable {
			if length, inside := s.cfg.Measure(id, passage); inside {
				p = pageOfPassage(s.cfg.URL, c, passage, length)
			}
		}
	}
	return s.branded(p, separator)
}

// branded returns a page's tags with the service's branding. separator begins another parameter in the image's URL.
func (s *Server) branded(p page, separator string) string {
	b := s.cfg.Brand
	p.site = b.Title()
	if b != (brand.Brand{}) { // messengers cache images by URL, so new branding needs a new one
		looks := b.Title() + b.CSS()
		if logo := b.Raster(); logo != nil {
			looks += logo.Path
		}
		p.picture += separator + "b=" + digest([]byte(looks))[:versionLength]
	}
	return p.tags()
}

// ServeHTTP answers the picture of the room that the path's {room} names, and without one the picture of none.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	guardImage(w.Header())
	id := r.PathValue("room")
	if id == "" {
		serve(w, r, s.none(), pictureFresh)
		return
	}
	c, ok := s.cfg.Look(rotunda.RoomID(id))
	if !ok {
		http.NotFound(w, r)
		return
	}
	if c.Replay.Playable && r.URL.Query().Has("passage") {
		c = c.AsPassage(0)
	}
	s.serveCard(w, r, c, (*painter).paint)
}

// guardImage sets the security headers of a preview image, which other sites may embed.
func guardImage(h http.Header) {
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'")
	h.Set("Cross-Origin-Resource-Policy", "cross-origin")
}

// Cover answers the square picture of feeds.
func (s *Server) Cover(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cross-Origin-Resource-Policy", "cross-origin")
	serve(w, r, s.cover(), pictureFresh)
}

// serve answers a picture that others may show for that long without asking again.
func serve(w http.ResponseWriter, r *http.Request, p picture, fresh time.Duration) {
	if len(p.file) == 0 {
		http.Error(w, "the preview image could not be rendered", http.StatusInternalServerError)
		return
	}
	h := w.Header()
	h.Set("Content-Type", http.DetectContentType(p.file))
	h.Set("ETag", p.etag)
	h.Set("Cache-Control", "public, max-age="+strconv.Itoa(int(fresh/time.Second)))
	http.ServeContent(w, r, "", p.made, bytes.NewReader(p.file))
}

// cacheKey returns the key of the preview's image. A room has one image for its own link, and one for all its passages.
func (c Preview) cacheKey() rotunda.RoomID {
	if c.passage {
		return "passage/" + c.Room
	}
	return c.Room
}

// pictureOf is the room's picture: the one that is kept, a new one, or, where too many are wanted, the nearest to it that there is.
func (s *Server) pictureOf(c Preview, paint func(*painter) ([]byte, error)) picture {
	known, ok := s.kept.Get(c.cacheKey())
	if ok && known.of == c {
		return known
	}
	if !s.drawn.Allow() {
		if !ok {
			return s.none()
		}
		return known
	}
	s.drawing.Lock()
	defer s.drawing.Unlock()
	if now, ok := s.kept.Get(c.cacheKey()); ok && now.of == c { // a concurrent request has drawn it
		return now
	}
	b, err := s.draw(paint)
	if err != nil {
		s.cfg.Logger.Error("cannot render the room's link preview image", "room", c.Room, "error", err)
		return known
	}
	drawn := newPicture(c, b)
	s.kept.Add(c.cacheKey(), drawn)
	return drawn
}

// draw draws with the painter of last time, where that is still there. s.drawing is held.
func (s *Server) draw(what func(*painter) ([]byte, error)) ([]byte, error) {
	p := s.painter.Value()
	if p == nil {
		var err error
		if p, err = newPainter(s.cfg.Brand); err != nil {
			return nil, err
		}
		s.painter = weak.Make(p)
	}
	return what(p)
}
