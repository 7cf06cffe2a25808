package api

import (
	"bytes"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/audit"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

func TestAuditOfRestrictedRoomOmitsUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := audit.New(audit.Config{Log: new(eventlog.Memory), Node: "n1"})
		go func() { _ = log.Run(t.Context()) }()
		synctest.Wait()
		var line bytes.Buffer
		e := audit.Entry{Action: "warn", Room: rotunda.FencedID("k3v9q7m2x4ab"), User: "eve", UserName: "Eve", Detail: "Spam."}
		Record(t.Context(), log, slog.New(slog.NewTextHandler(&line, nil)), e)
		synctest.Wait()
		if got := log.Entries(); len(got) != 1 || got[0].User != "" || got[0].UserName != "" || got[0].Detail != "" {
			t.Errorf("entries = %+v, want one without the user and the reason", got)
		}
		if !strings.Contains(line.String(), "user=eve") {
			t.Errorf("the log line %q does not name the user", &line)
		}
	})
}

func TestOperatorAccessToCaptionsIsAudited(t *testing.T) {
	s := room.New(rotunda.PrivateID("k3v9q7m2x4ab"))
	for route, want := range map[string]string{
		"/captions": "listenIn", "/recording/transcript": "downloadRecording", "/recording/transcript.vtt": "downloadRecording",
	} {
		var log bytes.Buffer
		a := &Router{cfg: Config{Now: time.Now, Logger: slog.New(slog.NewTextHandler(&log, nil))}}
		r := httptest.NewRequest("GET", "/v1/rooms/"+string(s.ID)+route, nil)
		a.auditAccess(r, token.Claims{User: "olga", Operator: true}, s, room.Visitor{User: "olga", Ticket: true})
		if !strings.Contains(log.String(), "operator: "+want) {
			t.Errorf("GET %s logged %q, want %s", route, &log, want)
		}
	}
}
