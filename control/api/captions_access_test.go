package api

import (
	"bytes"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/room"
	"rotunda/node/feature/transcript"
)

func TestOperatorAccessToCaptionsIsAudited(t *testing.T) {
	s := room.New(rotunda.PrivateID("k3v9q7m2x4ab"))
	for route, want := range map[string]string{
		"/captions": "listenIn", "/recording/transcript": "downloadRecording", "/recording/transcript.vtt": "downloadRecording",
	} {
		var log bytes.Buffer
		a := &API{cfg: Config{Now: time.Now, Logger: slog.New(slog.NewTextHandler(&log, nil))}}
		r := httptest.NewRequest("GET", "/v1/rooms/"+string(s.ID)+route, nil)
		a.auditAccess(r, token.Claims{User: "olga", Operator: true}, s, room.Visitor{User: "olga", Ticket: true})
		if !strings.Contains(log.String(), "operator: "+want) {
			t.Errorf("GET %s logged %q, want %s", route, &log, want)
		}
	}
}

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

func TestRoomWithoutCaptionsReadsNoTranscript(t *testing.T) {
	a := &API{cfg: Config{Transcripts: transcript.New(transcript.Config{})}} // it has no log, so any read panics
	if cues, _, err := a.transcriptCues(t.Context(), room.New("k3v9q7m2x4ab")); err != nil || len(cues) != 0 {
		t.Errorf("transcriptCues = %v, %v; want no cues", cues, err)
	}
}
