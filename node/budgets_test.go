package node

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"rotunda/control/auth/token"
	"rotunda/node/config"
	"rotunda/node/feature/captions"
	"rotunda/node/feature/operator"
	"rotunda/node/feature/recording"
)

// A guest fills the transcript of a recorded room until the budget stops both captions and microphones. An operator then resets it.
func TestCaptionsAndMicrophonesAreCharged(t *testing.T) {
	virtual(t, func(t *testing.T) {
		m := startNodesWith(t, 1, allowRecording, recording.Feature(), captions.Feature(), operator.Feature())
		m.setLimits(0, func(l *config.Limits) { l.GuestStorageMiB = 1 })
		eve := m.guest(0, "Eve")
		id := eve.createRoom("Spam")
		eve.do("POST", "/rooms/"+id+"/recording", nil, nil, http.StatusOK)
		text, sent := strings.Repeat("𠀀", 500), 0
		for ; ; sent += len(text) {
			status, body := eve.ask("POST", "/rooms/"+id+"/captions", map[string]any{"lines": []any{map[string]any{"text": text}}}, "")
			if status != http.StatusNoContent || sent > 2<<20 {
				if status != http.StatusConflict || !strings.Contains(string(body), "limits.guest_storage_mib") || sent < 3<<19 {
					t.Fatalf("after %d bytes: %d %s", sent, status, body)
				}
				break
			}
			time.Sleep(askAgain)
		}
		if res := eve.asks(id+"/whip", m.playersOffer()); res.StatusCode != http.StatusConflict {
			t.Errorf("a microphone session beyond the budget: %d, want 409", res.StatusCode)
		}
		olga, name := m.signedIn(0, token.Claims{User: "olga", Operator: true}), "guest:"+string(eve.User)
		_, listed := olga.ask("GET", "/operator/budgets", nil, "")
		if warnings := fmt.Sprint(m.nodes[0].Status().Warnings); !strings.Contains(string(listed), name) || !strings.Contains(warnings, name) {
			t.Errorf("the operator sees %s and the warnings %s, want %s in both", listed, warnings, name)
		}
		olga.do("DELETE", "/operator/budgets/"+name, nil, nil, http.StatusNoContent)
		eve.do("PATCH", "/rooms/"+id, map[string]any{"title": "Tides"}, nil, http.StatusOK)
		eve.do("POST", "/rooms/"+id+"/end", nil, nil, http.StatusOK)
	})
}

// With the default configuration, a back end can keep more rooms open than the 1,000 of a guest.
func TestBackEndHasNoRoomLimitByDefault(t *testing.T) {
	virtual(t, func(t *testing.T) {
		m := startNodesWith(t, 1, allowRecording)
		m.setLimits(0, func(l *config.Limits) { l.Rooms, l.UserCommands = "1000/s burst 2000", "1000/s burst 2000" })
		backend := m.signedIn(0, token.Claims{User: "backend", Create: true})
		for range 1001 {
			backend.do("POST", "/rooms", map[string]any{"title": "Class", "startsAt": time.Now().Add(time.Hour)}, nil, http.StatusCreated)
		}
	})
}
