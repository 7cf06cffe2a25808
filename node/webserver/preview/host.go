package preview

import (
	"bytes"
	"cmp"
	"context"
	"image"
	"image/draw"
	_ "image/jpeg" // avatars are JPEG or PNG
	"math"
	"net/http"

	"rotunda"
	"rotunda/control/room"
	"rotunda/internal/roomlink"
	"rotunda/node/webserver/brand"
)

// Profile holds the details of a host that previews show.
type Profile struct {
	User   rotunda.UserID
	Bio    string
	Avatar string // identifies the image; empty if there is none
}

// avatarSize is the diameter of a host's avatar, in pixels. A larger photo could exceed sizeMax.
const avatarSize = 208

// HostPreview returns the preview of a host's page. live is the title of the host's live room, if there is one.
func HostPreview(p Profile, name, language, live string) Preview {
	// The key in the cache of images cannot be a room's ID, because it contains a slash.
	c := Preview{Room: rotunda.RoomID("u/" + p.User), Profile: p, Host: name, Language: language, Title: live}
	if live != "" {
		c.State = room.Live
	}
	return c
}

// HostTags returns the lines of HTML for the head of a host's page. c is a result of HostPreview.
func (s *Server) HostTags(c Preview) string {
	w, link := wordsOf(c.Language), roomlink.Host(s.cfg.URL, c.Profile.User)
	p := page{url: link, title: cmp.Or(plain(c.Host), s.cfg.Brand.Title()), description: plain(c.Profile.Bio)}
	p.picture = roomlink.HostFile(s.cfg.URL, c.Profile.User, "card.png?v="+c.version())
	if c.State == room.Live {
		p.description = w.live + " · \u2068" + plain(c.Title) + "\u2069"
	}
	p.description = cmp.Or(p.description, with(w.hosted, "\u2068"+p.title+"\u2069"))
	return s.branded(p, "&")
}

// ServeHost serves the image of a host's page. c is a result of HostPreview.
func (s *Server) ServeHost(w http.ResponseWriter, r *http.Request, c Preview) {
	guardImage(w.Header())
	s.serveCard(w, r, c, (*painter).paintHost)
}

// paintFunc draws a preview. avatar may be nil.
type paintFunc func(p *painter, c Preview, avatar image.Image) ([]byte, error)

// serveCard serves the image of a preview, or a substitute with a short cache lifetime.
func (s *Server) serveCard(w http.ResponseWriter, r *http.Request, c Preview, paint paintFunc) {
	shown, fresh := s.pictureWithAvatar(r.Context(), c, paint), pictureFresh
	if shown.of != c {
		fresh = stopgapFresh
	}
	serve(w, r, shown, fresh)
}

// pictureWithAvatar is like pictureOf. It loads the avatar only to draw a new image, and omits it if that fails.
func (s *Server) pictureWithAvatar(ctx context.Context, c Preview, paint paintFunc) picture {
	known, ok := s.kept.Get(c.cacheKey())
	if ok && known.of == c {
		return known
	}
	avatar := s.loadAvatar(ctx, c.Profile.Avatar)
	if avatar == nil {
		c.Profile.Avatar = "" // the next request tries again
	}
	return s.pictureOf(c, func(p *painter) ([]byte, error) { return paint(p, c, avatar) })
}

// loadAvatar returns a decoded avatar. It returns nil if that fails, or if no image may be drawn now.
func (s *Server) loadAvatar(ctx context.Context, id string) image.Image {
	if id == "" || s.drawn.Tokens() < 1 {
		return nil
	}
	file, err := s.cfg.Avatar(ctx, id)
	if err != nil {
		return nil
	}
	m, _, err := image.Decode(bytes.NewReader(file))
	if err != nil {
		return nil
	}
	return m
}

// paintHost draws the image of a host's page, with the avatar in the centre of the dome. avatar may be nil.
func (p *painter) paintHost(c Preview, avatar image.Image) ([]byte, error) {
	to, live := p.ground(), ""
	if c.State == room.Live {
		label := wordsOf(c.Language).live
		if drawable, _ := p.bold.drawable(label); drawable != label {
			label = english.live
		}
		if err := p.pill(to, label, true); err != nil {
			return nil, err
		}
		live = c.Title
	}
	name, _ := p.bold.drawable(c.Host)
	if err := p.column(to, cmp.Or(name, tagline), live, c.Profile.Bio); err != nil {
		return nil, err
	}
	p.portrait(to, avatar, image.Pt(domeX, domeY), avatarSize)
	return p.encode(to)
}

// portrait draws an avatar in a ring, unless it is nil.
func (p *painter) portrait(to *image.RGBA, avatar image.Image, centre image.Point, diameter int) {
	if avatar == nil {
		return
	}
	ring, _ := p.accent()
	p.disc(to, float64(centre.X), float64(centre.Y), float64(diameter/2+diameter/32), ring)
	m := brand.Fit(avatar, diameter, diameter)
	draw.DrawMask(to, m.Rect.Add(centre.Sub(m.Rect.Size().Div(2))), m, image.Point{}, circle(m.Rect), image.Point{}, draw.Over)
}

// circle returns an antialiased mask of the circle that fits into a square at the origin.
func circle(square image.Rectangle) *image.Alpha {
	mask, radius := image.NewAlpha(square), float64(square.Dx())/2
	for i := range mask.Pix {
		x, y := float64(i%mask.Stride)+0.5-radius, float64(i/mask.Stride)+0.5-radius
		mask.Pix[i] = uint8(255 * min(1, max(0, radius-math.Hypot(x, y))))
	}
	return mask
}
