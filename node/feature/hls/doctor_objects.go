package hls

import (
	"crypto/rand"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"rotunda/internal/hlswire"
	"rotunda/internal/wait"
)

const (
	// Each request to an origin below checkPath gets another response after checkHold.
	checkPath = "/cdn/check/"
	checkHold = 300 * time.Millisecond
	checkBody = "rotunda "
)

// The name of an object below checkPath begins with its kind, which the response repeats. None has a status of 5xx, because anyone could then
// make a CDN take its origins out of service.
const (
	plainCheck    = "plain"    // it lives as long as a segment; all others live as long as a playlist
	briefCheck    = "brief"    // it differs from plainCheck only in that
	missingCheck  = "missing"  // its status is 404
	redirectCheck = "redirect" // it redirects to a plainCheck
	slowCheck     = "slow"     // it takes as long as the request for a future segment
	untilCheck    = "until"    // its status is 404 after the Unix time in milliseconds that follows
)

// newURL returns the URL of an object that no cache holds.
func (c checker) newURL(kind, extension string) string {
	return c.cdn + checkPath + kind + "-" + strings.ToLower(rand.Text()) + extension
}

func serveCheck(w http.ResponseWriter, r *http.Request) {
	kind, _, _ := strings.Cut(r.PathValue("file"), "-")
	hold, life, status := checkHold, hlswire.ChangingLife, http.StatusOK
	switch digits, timed := strings.CutPrefix(kind, untilCheck); {
	case timed:
		if end, _ := strconv.ParseInt(digits, 10, 64); time.Now().UnixMilli() > end {
			status = http.StatusNotFound
		}
		kind = untilCheck
	case kind == missingCheck:
		status = http.StatusNotFound
	case kind == redirectCheck:
		status = http.StatusFound
		w.Header().Set("Location", checker{}.newURL(plainCheck+"-"+kind, ".mp4"))
	case kind == slowCheck:
		hold = holdMax
	case kind != briefCheck:
		kind, life = plainCheck, hlswire.SegmentLife
	}
	if wait.Sleep(r.Context(), hold) {
		hlswire.SetHeaders(w.Header(), life)
		w.Header().Set("Content-Type", "text/plain")
		w.WriteHeader(status)
		_, _ = io.WriteString(w, checkBody+kind+" "+rand.Text()) // fails only if the client has disconnected
	}
}
