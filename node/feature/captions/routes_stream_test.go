package captions

import (
	"testing"
	"time"

	"rotunda/control/auth/token"
	"rotunda/control/room"
)

func TestCaptionReaderIsRemoved(t *testing.T) {
	s := room.New("k3v9q7m2x4ab")
	s.Apply(room.Event{Type: room.EventRemoved, User: "bob", At: time.Now()})
	removal, _ := s.Removed("bob")
	for name, c := range map[string]struct {
		reader captionReader
		want   bool
	}{
		"removed while reading": {captionReader{who: token.Claims{User: "bob"}}, true},
		"returned afterwards":   {captionReader{who: token.Claims{User: "bob"}, removal: removal}, false},
		"manager":               {captionReader{who: token.Claims{User: "bob", Room: s.ID, Manage: true}}, false},
		"another user":          {captionReader{who: token.Claims{User: "cyd"}}, false},
	} {
		if got := c.reader.removed(s); got != c.want {
			t.Errorf("%s: removed = %v, want %v", name, got, c.want)
		}
	}
}
