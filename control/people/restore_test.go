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

// replacedLog is a log that is replaced by another during the test.
type replacedLog struct {
	eventlog.Log // the original log
	next         atomic.Pointer[eventlog.Memory]
	replaced     context.Context // done when the log is replaced
}

func (l *replacedLog) current() eventlog.Log {
	if next := l.next.Load(); next != nil {
		return next
	}
	return l.Log
}

func (l *replacedLog) Ping(ctx context.Context) (string, error) { return l.current().Ping(ctx) }

func (l *replacedLog) Head(ctx context.Context, id rotunda.RoomID) (eventlog.Position, error) {
	return l.current().Head(ctx, id)
}

func (l *replacedLog) Read(ctx context.Context, id rotunda.RoomID, after eventlog.Position, limit int) ([]eventlog.Entry, eventlog.Position, error) {
	return l.current().Read(ctx, id, after, limit)
}

func (l *replacedLog) Repair(ctx context.Context, id rotunda.RoomID, from eventlog.Copy, keep func(eventlog.Entry) bool) (eventlog.Repair, error) {
	return l.current().Repair(ctx, id, from, keep)
}

func (l *replacedLog) Append(ctx context.Context, id rotunda.RoomID, b eventlog.Batch) (eventlog.Position, error) {
	return l.current().Append(ctx, id, b)
}

func (l *replacedLog) Listen(ctx context.Context, id rotunda.RoomID, fn func(rotunda.RoomID, []eventlog.Entry) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if l.next.Load() == nil {
		defer context.AfterFunc(l.replaced, cancel)()
	}
	return l.current().Listen(ctx, id, fn)
}

// The control log is lost and replaced by a restored backup, which then receives new entries. The new log is
// authoritative, even for a node that had seen more of the old one. Tokens that were revoked after the backup stay
// revoked on all nodes.
func TestRestoredLogIsAuthoritative(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, next := new(eventlog.Memory), &eventlog.Memory{ID: "another"}
		replaced, replace := context.WithCancel(t.Context())
		a := open(t, &replacedLog{Log: first, replaced: replaced})
		l := &replacedLog{Log: first, replaced: replaced}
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
		replace()
		time.Sleep(time.Minute)
		for name, s := range map[string]*people.Store{"the node that saw the old log": b, "the new node": c} {
			for _, jti := range []string{"kept", "after-the-backup", "since-the-restore"} {
				if err := s.Refused(claims("bob", jti, now)); err == nil {
					t.Errorf("%s accepts the revoked token %q", name, jti)
				}
			}
		}
	})
}
