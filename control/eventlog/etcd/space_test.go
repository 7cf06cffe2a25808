package etcd

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"rotunda"
	"rotunda/control/eventlog"
)

// A log that has reached its quota accepts appends again after unused space is reclaimed.
func TestCompact(t *testing.T) {
	l := open(t, Config{Name: "one", DataDir: t.TempDir(), Quota: 4 << 20})
	write := func(room int, n int) (at eventlog.Position, err error) {
		for range n {
			b := eventlog.Batch{After: at, Records: []eventlog.Record{{ID: "x", Data: make([]byte, eventlog.DataMax)}}}
			if at, err = l.Append(t.Context(), numberedRoom(room), b); err != nil {
				return at, err
			}
		}
		return at, nil
	}
	var full error
	stop := time.Now().Add(20 * time.Second) // etcd checks the size on disk
	for room := 0; full == nil; room++ {
		if time.Now().After(stop) {
			t.Fatal("the log never reached its quota")
		}
		var end eventlog.Position
		if end, full = write(room, 5); full != nil {
			break
		}
		if full = l.PutSnapshot(t.Context(), numberedRoom(room), eventlog.NewSnapshot(numberedRoom(room), end, nil)); full == nil {
			full = l.Finalize(t.Context(), numberedRoom(room), end, func(eventlog.Entry) bool { return false })
		}
	}
	if !errors.Is(full, eventlog.ErrUnavailable) {
		t.Fatalf("at the limit: %v, want ErrUnavailable", full)
	}
	before, after, err := l.Compact(t.Context())
	if err != nil || after > before/2 {
		t.Errorf("Compact: %d bytes before, %d after, %v; want at most half the size", before, after, err)
	}
	if _, err := write(-1, 5); err != nil {
		t.Errorf("append after Compact: %v", err)
	}
	if err := eventlog.VerifyAll(t.Context(), l, func(eventlog.Report) error { return nil }); err != nil {
		t.Error(err)
	}
}

func numberedRoom(n int) rotunda.RoomID { return rotunda.RoomID(fmt.Sprint("compacted-", n)) }

func TestQuotaOfAnExternalEtcd(t *testing.T) {
	const gib = 1 << 30
	for name, c := range map[string]struct {
		status           *etcdserverpb.StatusResponse
		configured, want int64
	}{
		"reported":             {&etcdserverpb.StatusResponse{DbSize: gib, DbSizeQuota: 5 * gib}, 3 * gib, 5 * gib},
		"configured":           {&etcdserverpb.StatusResponse{DbSize: gib}, 3 * gib, 3 * gib},
		"default":              {&etcdserverpb.StatusResponse{DbSize: gib}, 0, 2 * gib},
		"default and exceeded": {&etcdserverpb.StatusResponse{DbSize: 2*gib + 4096, Errors: []string{"NOSPACE"}}, 0, 2 * gib},
		"evidently raised":     {&etcdserverpb.StatusResponse{DbSize: 3 * gib}, 0, 8 * gib},
	} {
		if got := spaceOf(c.status, c.configured).Quota; got != c.want {
			t.Errorf("%s: quota = %d, want %d", name, got, c.want)
		}
	}
}
