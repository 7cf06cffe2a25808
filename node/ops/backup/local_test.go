package backup

import (
	"context"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/eventlog/etcd"
	"rotunda/node/config"
)

// testLog is a log whose backups have 20 kB.
type testLog struct {
	id       string
	restored eventlog.Clock
	version  atomic.Int64
}

func (l *testLog) ID() string { return l.id }

func (l *testLog) Version(context.Context, rotunda.RoomID) (int64, error) {
	return l.version.Load() + 1, nil
}

func (l *testLog) Seen(context.Context) (eventlog.Clock, error) {
	return l.restored.Join(eventlog.Clock{l.id: l.version.Load() + 1}), nil
}

func (l *testLog) Backup(_ context.Context, w io.Writer, _ ...etcd.Files) error {
	_, err := w.Write(make([]byte, 20_000))
	return err
}

// machine is the disk of a node with local backups.
type machine struct {
	t           *testing.T
	data        string
	free, total int64
	problems    []string
	noRooms     bool
}

func (m *machine) TryWrite(string) error            { return nil }
func (m *machine) Space(string) (free, total int64) { return m.free, m.total }

func (m *machine) local(build string, log Log) *Service {
	return &Service{
		Describe: func() About { return Describe(config.Config{ID: "a", Data: m.data}, "", build, time.Now()) }, Build: build, Log: log,
		Cores: func() int { return 1000 }, KeysChanged: func() time.Time { return time.Time{} }, Disks: m, // so many nodes pause for pauseMax
		Logger: slog.New(slog.DiscardHandler), HasRooms: func() bool { return !m.noRooms },
	}
}

// run runs a node for some time, and checks its problem and its backups, whose names are shortened to their day, hour and kind.
func (m *machine) run(l *Service, d time.Duration, problem string, want ...string) {
	m.t.Helper()
	stop := start(m.t.Context(), func(ctx context.Context) { l.RunLocal(ctx, func(problems []string) { m.problems = problems }) })
	time.Sleep(d)
	synctest.Wait()
	stop()
	var got []string
	for _, b := range must(localOf(m.data).list(m.t.Context())) { // the oldest first
		got = append(got, b.at.Format("2T15")+strings.TrimSuffix(string(b.kind), nameSuffix))
	}
	if text := strings.Join(m.problems, "; "); !slices.Equal(got, want) || !strings.Contains(text, problem) || problem == "" && text != "" {
		m.t.Errorf("on %s, the node has %v and the problems %q, want %v and %q", time.Now().Format("Jan 2 15:04"), got, text, want, problem)
	}
}

func TestLocalBackups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		m, log := &machine{t: t, data: t.TempDir(), free: 1 << 40, total: 1 << 40}, &testLog{id: "first"}
		l := m.local("1", log)
		m.run(l, 4*day+2*time.Hour, "", "3T00", "4T00", "5T00")
		for _, want := range []string{"5T02", "5T03"} { // a change replaces the current backup
			log.version.Add(1)
			m.run(l, time.Hour, "", "3T00", "4T00", "5T00", want)
		}

		m.run(m.local("2", log), 5*day, "", "5T03.before-upgrade", "8T00", "9T00", "10T00")
		m.run(m.local("2", log), day+time.Hour, "", "9T00", "10T00", "11T00")

		// The only backup with the rooms survives a long stop and restarts, for as long as the log lacks it.
		time.Sleep(10 * day)
		log = &testLog{id: "empty"}
		m.run(m.local("2", log), time.Hour, "log restore", "11T00.lost-log", "21T05")
		m.run(m.local("2", log), 8*day, "log restore", "11T00.lost-log", "27T00", "28T00", "29T00")
		log = &testLog{id: "restored", restored: eventlog.Clock{"first": 3, "empty": 1}}
		m.run(m.local("2", log), time.Hour, "", "27T00", "28T00", "29T00", "29T06")

		m.free, m.total = 600_000, 600_000 // a tenth holds two
		m.run(m.local("2", log), time.Hour, "", "29T00", "29T07")
		m.free = 10_000
		m.run(m.local("2", log), time.Hour, "nearly full", "29T07")
	})
}

// Another node has restored an older backup of the log.
func TestNodeMergesItsNewerBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, first := &machine{t: t, data: t.TempDir()}, &testLog{id: "first"}
		first.version.Store(9)
		m.run(m.local("1", first), time.Hour, "", "1T00")
		second := &testLog{id: "second", restored: eventlog.Clock{"first": 5}}
		l := m.local("1", second)
		l.CatchUp = func(context.Context) { second.restored["first"] = 10 }
		m.run(l, time.Hour, "", "1T00", "1T01")
		l.Log, l.CatchUp = &testLog{id: "third", restored: eventlog.Clock{"first": 5}}, func(context.Context) {} // it fails
		m.run(l, time.Hour, "log restore", "1T00", "1T01.lost-log", "1T02")
	})
}

func TestOnlyALogThatHasHadRoomsCountsAsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &machine{t: t, data: t.TempDir(), free: 1 << 40, total: 1 << 40, noRooms: true}
		m.run(m.local("1", &testLog{id: "own"}), time.Hour, "", "1T00")
		m.noRooms = false
		m.run(m.local("1", &testLog{id: "joined"}), time.Hour, "", "1T00", "1T01")
		m.noRooms = true // they are archived
		m.run(m.local("1", &testLog{id: "joined"}), time.Hour, "", "1T00", "1T02")
		m.run(m.local("1", &testLog{id: "empty"}), time.Hour, "log restore", "1T00", "1T02.lost-log", "1T03")
	})
}

func TestLogOfAnEarlierReleaseIsBackedUpFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &machine{t: t, data: t.TempDir()}
		l := m.local("1", &testLog{id: "first"})
		for range 2 { // a crash must not replace that backup
			l.BeforeStart(t.Context())
			time.Sleep(time.Hour)
		}
		m.run(l, time.Hour, "", "1T00.before-upgrade", "1T02")
	})
}

func TestScheduleStoresChangesWithinAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, log := newTestNode(t, "a", t.TempDir(), nil), &testLog{id: "first"}
		a.Log, a.cfg.Backup.Every = log, "6h"
		defer start(t.Context(), a.Run)()
		time.Sleep(121 * time.Minute)
		a.want("", "a_0000")
		log.version.Add(1)
		time.Sleep(30 * time.Minute)
		a.want("", "a_0000", "a_0230.update")
		time.Sleep(210 * time.Minute)
		a.want("", "a_0000", "a_0600")
	})
}
