package people_test

import (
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
