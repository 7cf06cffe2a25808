package etcd

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"rotunda/control/eventlog"
	"rotunda/control/eventlog/eventlogtest"
)

// When the disk of the node that stores the log fills up, appends from all nodes fail with the reason until there is
// space again.
func TestControlNodeDiskFull(t *testing.T) {
	a := newAuthority(t)
	address := ports(t, 1)[0]
	var free atomic.Int64
	free.Store(1 << 40)
	server := open(t, Config{
		Name: "one", DataDir: t.TempDir(), ListenClient: address, TLS: a.node(t, "one"), free: func(string) (int64, error) { return free.Load(), nil },
	})
	remote := open(t, Config{Endpoints: []string{"https://" + address}, TLS: a.node(t, "two")})
	at := eventlogtest.MustAppend(t, remote, "r", eventlog.Position{}, "a")
	for _, low := range []int64{0, diskLow - 1} {
		free.Store(low)
		for _, l := range []*Log{server, remote} {
			eventually(t, "Ping reports the full disk", func() error {
				if _, err := l.Ping(t.Context()); err == nil || !strings.Contains(err.Error(), "the disk of one is full") {
					return errors.New("Ping returned " + errorText(err))
				}
				return nil
			})
			if _, err := l.Append(t.Context(), "r", eventlog.Batch{After: at, Records: eventlogtest.Records("b")}); !errors.Is(err, eventlog.ErrUnavailable) {
				t.Errorf("append: %v, want ErrUnavailable", err)
			}
			eventlogtest.WantRead(t, l, "r", eventlog.Position{}, "a")
		}
		free.Store(diskGood)
		for _, l := range []*Log{server, remote} {
			eventually(t, "Ping succeeds again", func() error { _, err := l.Ping(t.Context()); return err })
		}
	}
	eventlogtest.MustAppend(t, server, "r", eventlogtest.MustAppend(t, remote, "r", at, "b"), "c")
}

func errorText(err error) string {
	if err == nil {
		return "no error"
	}
	return err.Error()
}

// A partitioned member never applies its own removal. The others later reject it, and it becomes their client.
func TestAMemberMissesItsRemoval(t *testing.T) {
	t.Parallel()
	logs := newCluster(t, 3).open(t)
	at := appendUntilKept(t, logs[0], "r", eventlog.Position{}, "three")
	removed := logs[2].server().Server
	removed.PauseSending() // also pauses receiving
	eventually(t, "the member is removed", func() error { return logs[0].RemoveMember(t.Context(), "node-2") })
	eventually(t, "the removed member becomes a client", func() error {
		if logs[2].server() != nil {
			return errors.New("it still runs an embedded etcd")
		}
		return nil
	})
	if removed.Cluster().Member(removed.MemberID()) == nil {
		t.Error("invalid test setup: the member applied its own removal")
	}
	appendUntilKept(t, logs[2], "r", at, "as a client")
}
