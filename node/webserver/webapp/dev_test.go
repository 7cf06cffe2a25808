package webapp

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/fstest"

	"rotunda/node/webserver/brand"
)

func TestDevHandlerServesEachNewBuild(t *testing.T) {
	files := fstest.MapFS{}
	h := devHandler(files, brand.Brand{}, nil)
	for _, want := range []string{"first build", "second build"} {
		files["index.html"] = &fstest.MapFile{Data: []byte(want)}
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/", nil))
		if got := w.Body.String(); w.Code != http.StatusOK || got != want {
			t.Errorf("GET / = %d %q, want 200 %q", w.Code, got, want)
		}
	}
}
