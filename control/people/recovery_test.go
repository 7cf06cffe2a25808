package people_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
	"rotunda/control/people"
)

func TestRecoveryRowsAreSweptAndHiddenFromEdges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, ctx := new(eventlog.Memory), t.Context()
		s := open(t, log)
		for _, u := range []rotunda.UserID{"g_ada", "g_bob"} {
			if _, err := s.SetRecoveryKey(ctx, token.Claims{User: u}, token.RecoveryKey(token.RecoveryOwner{User: u}, "00")); err != nil {
				t.Fatal(err)
			}
		}
		if err := s.Forget(ctx, "g_bob", "g_bob"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Hour)
		rows, err := log.Table(people.Chain).Scan(ctx, "recovery/", "", 10)
		if err != nil || len(rows) != 1 || !strings.HasSuffix(rows[0].Key, "/g_ada") {
			t.Fatalf("rows = %v, %v, want only Ada's", rows, err)
		}
		if _, err := s.RowsForEdge(ctx, []string{rows[0].Key}); !errors.Is(err, people.ErrInvalid) {
			t.Errorf("RowsForEdge = %v, want ErrInvalid", err)
		}
	})
}

// hookedLog calls a function before each append.
type hookedLog struct {
	*eventlog.Memory
	before func()
}

func (l *hookedLog) Append(ctx context.Context, id rotunda.RoomID, b eventlog.Batch) (eventlog.Position, error) {
	l.before()
	return l.Memory.Append(ctx, id, b)
}

// Another device cannot replace the recovery key between the two writes of a sign-out, or after them.
func TestSignOutLocksTheRecoveryKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, ctx := &hookedLog{new(eventlog.Memory), func() {}}, t.Context()
		here, there := open(t, log), open(t, log.Memory)
		ada, thief := claims("g_ada", "own", time.Now()), claims("g_ada", "other", time.Now())
		key := func(secret string) string { return token.RecoveryKey(token.RecoveryOwner{User: ada.User}, secret) }
		if _, err := there.SetRecoveryKey(ctx, thief, key("leaked")); err != nil {
			t.Fatal(err)
		}
		attempts := 0
		log.before = func() {
			attempts++
			if _, err := there.SetRecoveryKey(ctx, thief, key("stolen")); !errors.Is(err, people.ErrRevoked) {
				t.Errorf("attempt %d: got %v, want ErrRevoked", attempts, err)
			}
		}
		if replaced, err := here.SignOutGuest(ctx, ada, key("new")); !replaced || err != nil || attempts == 0 {
			t.Fatalf("SignOutGuest = %t, %v after %d attempts", replaced, err, attempts)
		}
		log.before()
		if _, err := there.Recover(ctx, key("new")); err != nil {
			t.Errorf("the new key: %v", err)
		}
	})
}
