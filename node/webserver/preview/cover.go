package preview

import (
	"bytes"
	"image"
	"image/draw"
	"image/jpeg"
	"net/http"
	"strconv"
	"time"

	"rotunda"
)

// ServeHostCover serves the cover of a host's podcast. c is a result of HostPreview, and has an avatar. Directories keep a cover
// until its URL changes, so the response is an error rather than a substitute if the cover cannot be drawn now.
func (s *Server) ServeHostCover(w http.ResponseWriter, r *http.Request, c Preview) {
	guardImage(w.Header())
	c = Preview{Room: rotunda.RoomID("cover/" + c.Profile.User), Host: c.Host, Profile: Profile{Avatar: c.Profile.Avatar}}
	shown := s.pictureWithAvatar(r.Context(), c, (*painter).paintHostCover)
	if shown.of != c {
		w.Header().Set("Retry-After", strconv.Itoa(int(stopgapFresh/time.Second)))
		http.Error(w, "The cover is not available yet.", http.StatusServiceUnavailable)
		return
	}
	serve(w, r, shown, pictureFresh)
}

// paintHostCover draws the avatar above the host's name. Avatars have too few pixels to fill the cover.
func (p *painter) paintHostCover(c Preview, avatar image.Image) ([]byte, error) {
	const diameter = 900
	to := image.NewRGBA(image.Rect(0, 0, coverSize, coverSize))
	draw.Draw(to, to.Rect, image.NewUniform(paper), image.Point{}, draw.Src)
	centre := image.Pt(coverSize/2, coverSize/2)
	if name, _ := p.bold.drawable(c.Host); name != "" {
		centre.Y = coverMiddle
		if err := p.coverName(to, name); err != nil {
			return nil, err
		}
	}
	p.portrait(to, avatar, centre, diameter)
	var b bytes.Buffer
	err := jpeg.Encode(&b, to, &jpeg.Options{Quality: 85})
	return b.Bytes(), err
}
