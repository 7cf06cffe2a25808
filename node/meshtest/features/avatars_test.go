package features_test

import (
	"bytes"
	"image"
	"image/png"
	"io"
	"net/http"
	"testing"

	"rotunda/node/meshtest"
)

// A picture uploaded at one node is shown by the other.
func testPicturesOnEveryNode(t *testing.T, m *meshtest.Mesh) {
	ada := m.Nth(0).Guest("Ada")
	var b bytes.Buffer
	noError(t, png.Encode(&b, image.NewGray(image.Rect(0, 0, 300, 200))))
	q, err := http.NewRequest("PUT", ada.Base+"/v1/profile/avatar", &b)
	noError(t, err)
	q.Header.Set("Authorization", "Bearer "+ada.Token())
	q.Header.Set("Content-Type", "image/png")
	a, err := m.Client().Do(q)
	noError(t, err)
	a.Body.Close()
	if a.StatusCode != http.StatusOK {
		t.Fatal(a.Status)
	}
	var list struct {
		People []struct {
			Avatar string `json:"avatar"`
		} `json:"people"`
	}
	m.Await("the other node knows of it", func() bool {
		ada.AtNth(1).Do("GET", "/people?user="+ada.ID(), nil, &list, http.StatusOK)
		return len(list.People) == 1 && list.People[0].Avatar != ""
	})
	a, err = m.Client().Get(m.Nth(1).URL + list.People[0].Avatar)
	noError(t, err)
	defer a.Body.Close()
	picture, err := io.ReadAll(a.Body)
	noError(t, err)
	if a.StatusCode != http.StatusOK || a.Header.Get("Content-Type") != "image/jpeg" || len(picture) == 0 {
		t.Errorf("%s, %s, %d bytes", a.Status, a.Header.Get("Content-Type"), len(picture))
	}
}
