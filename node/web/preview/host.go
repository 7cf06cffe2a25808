package preview

import (
	"bytes"
	"cmp"
	"image"
	"image/draw"
	_ "image/jpeg" // avatars are JPEG or PNG
	"math"
	"net/http"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/web/brand"
)

// Profile holds the details that appear only in the preview of a host's page.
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
	w, link := wordsOf(c.Language), s.cfg.URL+"/u/"+string(c.Profile.User)
	p := page{url: link, title: cmp.Or(plain(c.Host), s.cfg.Brand.Title()), description: plain(c.Profile.Bio), picture: link + "/card.png?v=" + c.version()}
	if c.State == room.Live {
		p.description = w.live + " · \u2068" + plain(c.Title) + "\u2069"
	}
	p.description = cmp.Or(p.description, with(w.hosted, "\u2068"+p.title+"\u2069"))
	return s.branded(p, "&")
}

// ServeHost serves the image of a host's page. c is a result of HostPreview. It calls avatar only to draw a new image,
// and omits the avatar if that fails.
func (s *Server) ServeHost(w http.ResponseWriter, r *http.Request, c Preview, avatar func() ([]byte, error)) {
	guardImage(w.Header())
	wanted, face := c, image.Image(nil)
	if known, ok := s.kept.Get(c.Room); c.Profile.Avatar != "" && (!ok || known.of != c) {
		if face = s.loadAvatar(avatar); face == nil {
			c.Profile.Avatar = "" // the next request tries again
		}
	}
	shown, fresh := s.pictureOf(c, func(p *painter) ([]byte, error) { return p.paintHost(c, face) }), pictureFresh
	if shown.of != wanted {
		fresh = stopgapFresh
	}
	serve(w, r, shown, fresh)
}

// loadAvatar returns the decoded result of load. It returns nil if that fails, or if no image may be drawn now.
func (s *Server) loadAvatar(load func() ([]byte, error)) image.Image {
	if s.drawn.Tokens() < 1 {
		return nil
	}
	file, err := load()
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
	if err := p.column(to, cmp.Or(name, p.name()), live, c.Profile.Bio); err != nil {
		return nil, err
	}
	if avatar != nil {
		ring, _ := p.accent()
		p.disc(to, domeX, domeY, avatarSize/2+6, ring)
		m := brand.Fit(avatar, avatarSize, avatarSize)
		at := m.Rect.Add(image.Pt(domeX, domeY).Sub(m.Rect.Size().Div(2)))
		draw.DrawMask(to, at, m, image.Point{}, circle(m.Rect), image.Point{}, draw.Over)
	}
	return p.encode(to)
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
