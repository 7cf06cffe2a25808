package people_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/people"
)

// lost is a log that is replaced by another during the test.
type lost struct {
	eventlog.Log // the original log
	next         atomic.Pointer[eventlog.Memory]
	gone         context.Context // done when the log is replaced
}

func (l *lost) now() eventlog.Log {
	if next := l.next.Load(); next != nil {
		return next
	}
	return l.Log
}

func (l *lost) Ping(ctx context.Context) (string, error) { return l.now().Ping(ctx) }

func (l *lost) Head(ctx context.Context, id rotunda.RoomID) (eventlog.Position, error) {
	return l.now().Head(ctx, id)
}

func (l *lost) Read(ctx context.Context, id rotunda.RoomID, after eventlog.Position, limit int) ([]eventlog.Entry, eventlog.Position, error) {
	return l.now().Read(ctx, id, after, limit)
}

func (l *lost) Mend(ctx context.Context, id rotunda.RoomID, from eventlog.Copy, keep func(eventlog.Entry) bool) (eventlog.Repair, error) {
	return l.now().Mend(ctx, id, from, keep)
}

func (l *lost) Append(ctx context.Context, id rotunda.RoomID, b eventlog.Batch) (eventlog.Position, error) {
	return l.now().Append(ctx, id, b)
}

func (l *lost) Listen(ctx context.Context, id rotunda.RoomID, fn func(rotunda.RoomID, []eventlog.Entry) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if l.next.Load() == nil {
		defer context.AfterFunc(l.gone, cancel)()
	}
	return l.now().Listen(ctx, id, fn)
}

// The log is lost and replaced by one that was restored from the last backup and has advanced since. The new log is authoritative, even on a
// node that had seen more events. Users that this node knows were refused after the backup stay refused on all nodes.
func TestAnotherLogCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, next := new(eventlog.Memory), &eventlog.Memory{ID: "another"}
		gone, goes := context.WithCancel(t.Context())
		a := open(t, &lost{Log: first, gone: gone})
		l := &lost{Log: first, gone: gone}
		b := open(t, l)
		ctx, now := t.Context(), time.Now()
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		must(a.Revoke(ctx, "olga", "kept", now.Add(time.Hour)))
		must(a.Revoke(ctx, "olga", "after-the-backup", now.Add(time.Hour)))
		synctest.Wait()
		entries, _, err := first.Read(ctx, people.Chain, eventlog.Position{}, 1)
		must(err)
		_, err = next.Append(ctx, people.Chain, eventlog.Batch{Records: []eventlog.Record{entries[0].Record}})
		must(err)
		c := open(t, next)
		must(c.Revoke(ctx, "olga", "since-the-restore", now.Add(time.Hour)))
		l.next.Store(next)
		goes()
		time.Sleep(time.Minute)
		for name, s := range map[string]*people.Store{"the node that knew more": b, "another": c} {
			for _, jti := range []string{"kept", "after-the-backup", "since-the-restore"} {
				if err := s.Refused(claims("bob", jti, now)); err == nil {
					t.Errorf("%s takes the token that was revoked %s", name, jti)
				}
			}
		}
	})
}
