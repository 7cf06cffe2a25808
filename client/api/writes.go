package api

import (
	"cmp"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"rotunda/internal/etag"
)

// writes remembers a user's latest write, so that reads of that room at any node include it. The terminal clients use one
// room at a time, so it remembers one room.
type writes struct {
	mu   sync.Mutex // guards what follows
	room string
	seq  uint64
}

// roomOf returns the room in a path below /v1/rooms, or "".
func roomOf(path string) string {
	_, rest, _ := strings.Cut(path, "/v1/rooms/")
	id, _, _ := strings.Cut(rest, "/")
	return id
}

// record remembers the ETag of a successful write.
func (w *writes) record(req *http.Request, res *http.Response) {
	id := cmp.Or(roomOf(req.URL.Path), roomOf(res.Header.Get("Location")))
	seq, ok := etag.Seq(res.Header.Get("ETag"))
	if req.Method == http.MethodGet || req.Method == http.MethodHead || id == "" || !ok {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if id != w.room || seq > w.seq {
		w.room, w.seq = id, seq
	}
}

// demand asks the node to answer a read with a state that includes the latest write.
func (w *writes) demand(req *http.Request) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if req.Method == http.MethodGet && w.seq > 0 && roomOf(req.URL.Path) == w.room {
		req.Header.Set("Rotunda-After", `"`+strconv.FormatUint(w.seq, 10)+`"`)
	}
}
