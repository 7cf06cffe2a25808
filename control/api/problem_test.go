package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"

	"rotunda"
	"rotunda/control/api/apitest"
	"rotunda/control/api/ranking"
	"rotunda/control/room"
)

// What is our own fault is said to nobody, and logged.
func TestInternalErrorsStayInside(t *testing.T) {
	w := httptest.NewRecorder()
	WriteProblem(w, httptest.NewRequest("GET", "/v1/rooms", nil), fmt.Errorf("dial /var/secret: %w", http.ErrAbortHandler))
	if w.Code != 500 || strings.Contains(w.Body.String(), "secret") || !strings.Contains(w.Body.String(), "urn:rotunda:problem:internal") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

// The table is the documentation: every type once with one status, all in the same form.
func TestErrorTable(t *testing.T) {
	status := map[string]int{}
	check := func(s int, slug, title string) {
		if before, ok := status[slug]; ok && before != s {
			t.Errorf("%s is %d and %d", slug, before, s)
		}
		status[slug] = s
		if slug == "" || title == "" || slug != strings.ToLower(slug) || strings.ContainsAny(slug, " _") || http.StatusText(s) == "" {
			t.Errorf("row %d %q %q", s, slug, title)
		}
	}
	for _, r := range rules {
		check(r.status, r.slug, r.title)
		if p, known := problemOf(rules, fmt.Errorf("somewhere: %w", r.err)); !known || p.Type != problemPrefix+r.slug || p.Status != r.status {
			t.Errorf("%v becomes %+v", r.err, p)
		}
	}
	for s, r := range byStatus {
		check(s, r.slug, r.title)
	}
}

// Who asks outside is told the regions, whether there is a node in them or not.
func TestOutsideTellsRegions(t *testing.T) {
	world := members{apitest.Member("self", "us-east", rotunda.Alive, 0, 0), apitest.Member("in", "eu-west", rotunda.Alive, 0, 0)}
	a := newAPI(t, world...)
	for slug, f := range map[string]rotunda.Fence{"elsewhere": {"eu-west"}, "regions-away": {"ap-south", "mars"}} {
		w := httptest.NewRecorder()
		WriteProblem(w, httptest.NewRequest("GET", "/v1/rooms/in-x", nil), a.outside(t.Context(), f))
		var p problem
		if err := json.Unmarshal(w.Body.Bytes(), &p); err != nil || p.Type != problemPrefix+slug || len(p.Regions) != len(f) || p.Regions[0] != f[0] || w.Code != 503 {
			t.Errorf("%v: %d %s", f, w.Code, w.Body)
		}
	}
}

func TestRedirectElsewhere(t *testing.T) {
	for _, c := range []struct{ path, header, location string }{
		{"/v1/rooms/r/whep?pass=p", "", "https://lost.example/v1/rooms/r/whep?pass=p&sent-on="},
		{"/v1/rooms/r/listen.opus", "Sec-Fetch-Mode", "https://lost.example/v1/rooms/r/listen.opus?sent-on="},
		{"/v1/rooms/r", "", "https://lost.example/v1/rooms/r"},
		{"/v1/rooms/r/whep?sent-on", "", ""},
		{"/v1/rooms/r/whep", "Origin", ""},
		{"/v1/rooms/r/events", "Sec-Fetch-Mode", ""},
	} {
		w, q := httptest.NewRecorder(), httptest.NewRequest("GET", c.path, nil)
		if c.header != "" {
			q.Header.Set(c.header, "x")
		}
		redirectElsewhere(w, q, []ranking.EdgeEntry{{URL: "https://lost.example"}}, strings.Contains(c.path, "/whep") || strings.HasSuffix(c.path, ".opus"))
		if got := w.Header().Get("Location"); got != c.location {
			t.Errorf("%s with %q: Location %q, want %q", c.path, c.header, got, c.location)
		}
		if body := w.Body.String(); c.location == "" && (w.Code != http.StatusServiceUnavailable || !strings.Contains(body, "problem:elsewhere") || !strings.Contains(body, "lost.example")) {
			t.Errorf("%s with %q: %d %s, want the problem elsewhere with edges", c.path, c.header, w.Code, body)
		}
	}
}

// Clients choose their message by the code, because one problem type has several causes.
func TestRefusalsNameTheirCause(t *testing.T) {
	for code, err := range map[string]error{"floor-taken": room.ErrFloorTaken, "silenced": room.ErrSilenced, "raid": room.ErrRaid, "locked": room.ErrLocked} {
		if p, _ := problemOf(rules, fmt.Errorf("unmute: %w", err)); len(p.Errors) != 1 || p.Errors[0].Code != code {
			t.Errorf("%v: got %+v, want the code %s", err, p.Errors, code)
		}
	}
}

// The page is checked against the OpenAPI document, so that must list the types that package whip writes.
func TestSessionProblemsAreDocumented(t *testing.T) {
	source, err1 := os.ReadFile("../../node/media/whip/whip.go")
	document, err2 := os.ReadFile(apitest.DocumentFile())
	found := regexp.MustCompile(`problem\(w, http\.\w+, "([a-z-]+)"`).FindAllSubmatch(source, -1)
	if err := errors.Join(err1, err2); err != nil || len(found) == 0 {
		t.Fatalf("found %d types: %v", len(found), err)
	}
	for _, match := range found {
		if !regexp.MustCompile(`Types:[a-z, -]* ` + string(match[1]) + `[,.]`).Match(document) {
			t.Errorf("the OpenAPI document lacks the type %s; add it to sessionProblems", match[1])
		}
	}
}
