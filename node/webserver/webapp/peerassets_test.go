package webapp

import (
	"context"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"rotunda/client/web"
)

func TestPeerAssets(t *testing.T) {
	own, err := fs.Glob(web.Bundle, "dist/assets/*.js")
	if err != nil || len(own) == 0 || Asset(strings.TrimPrefix(own[0], "dist/")) == nil || Asset("index.html") != nil {
		t.Fatalf("the bundle has the assets %q, %v", own, err)
	}
	var fetched []string
	h := WithPeerAssets(http.NotFoundHandler(), func(_ context.Context, name string) []byte {
		if fetched = append(fetched, name); name == "assets/app-NEXT.js" {
			return []byte("next()")
		}
		return nil
	})
	for _, path := range []string{"/assets/app-NEXT.js", "/assets/app-NEXT.js", "/assets/gone.js", "/assets/page.html", strings.TrimPrefix(own[0], "dist")} {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest("GET", path, nil))
		served := w.Body.String() == "next()" && strings.HasPrefix(w.Header().Get("Content-Type"), "text/javascript")
		if served != (path == "/assets/app-NEXT.js") {
			t.Errorf("%s: %d %q", path, w.Code, w.Body)
		}
	}
	if want := []string{"assets/app-NEXT.js", "assets/gone.js"}; !slices.Equal(fetched, want) {
		t.Errorf("fetched %q, want %q", fetched, want)
	}
}
