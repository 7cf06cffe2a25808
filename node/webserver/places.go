package webserver

import (
	"net/http"
	"sync"

	"rotunda"
	"rotunda/node/media/httpstream"
)

// A player cannot read the response's headers, so it names its own place with a random key of this length.
const placeKeyMin, placeKeyMax = 16, 64

// placeKey names the place of an HTTP stream. The zero value names none.
type placeKey struct {
	room rotunda.RoomID
	key  string
}

func placeKeyOf(r *http.Request) placeKey {
	key := r.URL.Query().Get("place")
	if len(key) < placeKeyMin || len(key) > placeKeyMax {
		return placeKey{}
	}
	return placeKey{rotunda.RoomID(r.PathValue("room")), key}
}

// streamPlaces holds the open HTTP streams whose place a later request may take over. The zero value is empty, and it is safe for concurrent use.
type streamPlaces struct{ streams sync.Map }

// add enters a stream until remove is called.
func (p *streamPlaces) add(k placeKey, s *httpstream.Stream) (remove func()) {
	if k != (placeKey{}) {
		p.streams.Store(k, s)
	}
	return func() { p.streams.CompareAndDelete(k, s) }
}

// take removes and returns the stream of a place, or nil if there is none. Only one request can thus replace it.
func (p *streamPlaces) take(k placeKey) *httpstream.Stream {
	found, _ := p.streams.LoadAndDelete(k)
	s, _ := found.(*httpstream.Stream)
	return s
}
