package jobstatus

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestBoard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		available, damaged := true, errors.New("damaged")
		b := New(func() bool { return available })
		want := func(when, text string) {
			t.Helper()
			if got := fmt.Sprint(b.Failing()); !strings.Contains(got, text) {
				t.Errorf("%s: %s, want %q in it", when, got, text)
			}
		}
		twice := func(subject string, err error) {
			b.Record(RoomCompaction, subject, err)
			time.Sleep(persistence)
			b.Record(RoomCompaction, subject, err)
		}

		b.Record(RoomRetention, "a", damaged)
		twice("b", context.Canceled)
		available = false
		twice("c", damaged)
		available = true
		want("after one failure, a shutdown and an outage", "[]")

		twice("d", damaged)
		twice("e", damaged)
		b.Record(RoomCompaction, "f", nil)
		want("while two rooms fail", "room-compaction of d and 1 more has been failing since 2000-01-01T00:02:00Z: damaged")
		b.Record(RoomCompaction, "d", nil)
		want("after one has succeeded", "room-compaction of e has")
		time.Sleep(retentionMin + time.Second)
		want("after the attempts have stopped", "[]")

		time.Sleep(6 * time.Hour)
		b.Record(RoomRetention, "a", damaged)
		time.Sleep(7 * time.Hour)
		want("between the attempts of a rare job", "room-retention of a has")
	})
}
