package preview

import (
	"bytes"
	"context"
	"errors"
	"image"
	"image/png"
	"log/slog"
	"math/rand/v2"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestHostPreview(t *testing.T) {
	s := New(Config{URL: "https://rooms.example.org", Logger: slog.New(slog.DiscardHandler)})
	c := HostPreview(Profile{User: "g_ada", Bio: strings.Repeat("Walks along shores. ", 14), Avatar: "1"}, `Ada "<b>"`, "en", "Tides")
	tags := s.HostTags(c)
	for _, want := range []string{`content="https://rooms.example.org/u/g_ada"`, `content="Ada &#34;&lt;b&gt;&#34;"`, "Live now", "/u/g_ada/card.png?v="} {
		if !strings.Contains(tags, want) {
			t.Errorf("the tags lack %s:\n%s", want, tags)
		}
	}

	noise := image.NewRGBA(image.Rect(0, 0, avatarSize, avatarSize)) // compresses worse than any photo
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise.Pix)
	for i := 3; i < len(noise.Pix); i += 4 {
		noise.Pix[i] = 0xff
	}
	var file bytes.Buffer
	if err := png.Encode(&file, noise); err != nil {
		t.Fatal(err)
	}
	get := func(avatar []byte, err error) string {
		w := httptest.NewRecorder()
		s.cfg.Avatar = func(context.Context, string) ([]byte, error) { return avatar, err }
		s.ServeHost(w, httptest.NewRequest("GET", "/", nil), c)
		if m, err := png.DecodeConfig(bytes.NewReader(w.Body.Bytes())); err != nil || m.Width != Width {
			t.Fatalf("status %d: %+v, %v", w.Code, m, err)
		}
		return w.Body.String()
	}
	without, with := get(nil, errors.New("unreachable")), get(file.Bytes(), nil)
	if with == without {
		t.Error("the image lacks the avatar after it has become available")
	}
	if get(nil, errors.New("unreachable")) != with {
		t.Error("the image was not cached")
	}
	w := httptest.NewRecorder()
	if s.ServeHostCover(w, httptest.NewRequest("GET", "/", nil), c); w.Code != 503 {
		t.Errorf("the cover without its avatar has the status %d, want 503", w.Code)
	}

	card := tides
	card.Title, card.Profile = strings.Repeat("Why the quick tide jumps ", 6), c.Profile
	if b, err := s.draw(func(p *painter) ([]byte, error) { return p.paint(card, noise) }); err != nil || len(b) < avatarSize*avatarSize {
		t.Errorf("a room's card with the avatar has %d bytes: %v", len(b), err)
	}
}
