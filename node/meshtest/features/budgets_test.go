package features_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/control/auth/token"
	"rotunda/node/config"
	"rotunda/node/feature/captions"
	"rotunda/node/feature/operator"
	"rotunda/node/feature/recording"
	"rotunda/node/meshtest"
)

// A guest fills the transcript of a recorded room until the budget stops both captions and microphones. An operator then resets it.
func TestCaptionsAndMicrophonesAreCharged(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodesWith(t, 1, meshtest.AllowRecording, recording.Feature(), captions.Feature(), operator.Feature())
		m.Nth(0).SetLimits(func(l *config.Limits) { l.GuestStorageMiB = 1 })
		eve := m.Nth(0).Guest("Eve")
		id := eve.CreateTitledRoom("Spam")
		eve.Do("POST", "/rooms/"+id+"/recording", nil, nil, http.StatusOK)
		text, sent := strings.Repeat("𠀀", 500), 0
		for ; ; sent += len(text) {
			status, body := eve.Try("POST", "/rooms/"+id+"/captions", map[string]any{"lines": []any{map[string]any{"text": text}}}, "")
			if status != http.StatusNoContent || sent > 2<<20 {
				if status != http.StatusConflict || !strings.Contains(string(body), "limits.guest_storage_mib") || sent < 3<<19 {
					t.Fatalf("after %d bytes: %d %s", sent, status, body)
				}
				break
			}
			time.Sleep(meshtest.PollEvery)
		}
		if res := eve.PostOffer(id+"/whip", m.PlayersOffer()); res.StatusCode != http.StatusConflict {
			t.Errorf("a microphone session beyond the budget: %d, want 409", res.StatusCode)
		}
		olga, name := m.Nth(0).SignIn(token.Claims{User: "olga", Operator: true}), "guest:"+eve.ID()
		_, listed := olga.Try("GET", "/operator/budgets", nil, "")
		if warnings := m.Nth(0).Warnings(); !strings.Contains(string(listed), name) || !strings.Contains(warnings, name) {
			t.Errorf("the operator sees %s and the warnings %s, want %s in both", listed, warnings, name)
		}
		olga.Do("DELETE", "/operator/budgets/"+name, nil, nil, http.StatusNoContent)
		eve.Do("PATCH", "/rooms/"+id, map[string]any{"title": "Tides"}, nil, http.StatusOK)
		eve.Do("POST", "/rooms/"+id+"/end", nil, nil, http.StatusOK)
	})
}

// With the default configuration, a back end can keep more rooms open than the 1,000 of a guest.
func TestBackEndHasNoRoomLimitByDefault(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodesWith(t, 1, meshtest.AllowRecording)
		m.Nth(0).SetLimits(func(l *config.Limits) { l.Rooms, l.UserCommands = "1000/s burst 2000", "1000/s burst 2000" })
		backend := m.Nth(0).SignIn(token.Claims{User: "backend", Create: true})
		for range 1001 {
			backend.Do("POST", "/rooms", map[string]any{"title": "Class", "startsAt": time.Now().Add(time.Hour)}, nil, http.StatusCreated)
		}
	})
}
