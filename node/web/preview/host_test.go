package preview

import (
	"bytes"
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
		s.ServeHost(w, httptest.NewRequest("GET", "/", nil), c, func() ([]byte, error) { return avatar, err })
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
}
