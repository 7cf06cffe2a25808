package etcd

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/eventlog/eventlogtest"
)

func backupOf(t *testing.T, l *Log) []byte {
	t.Helper()
	var backup bytes.Buffer
	if _, err := l.Ping(t.Context()); errors.Join(err, l.Backup(t.Context(), &backup)) != nil {
		t.Fatal("the backup failed:", err)
	}
	return backup.Bytes()
}

func imageOf(t *testing.T, backup []byte) *eventlog.Image {
	t.Helper()
	im, err := ReadImage(bytes.NewReader(backup), nil)
	if err != nil {
		t.Fatal(err)
	}
	return im
}

// setRow deletes the row if value is empty.
func setRow(t *testing.T, l *Log, id rotunda.RoomID, key, value string) {
	t.Helper()
	u := eventlog.Update{Put: []eventlog.Row{{Key: key, Value: []byte(value)}}}
	if value == "" {
		u = eventlog.Update{Delete: []string{key}}
	}
	if err := l.Table(id).Update(t.Context(), u); err != nil {
		t.Fatal(err)
	}
}

func wantRows(t *testing.T, l *Log, id rotunda.RoomID, want string) {
	t.Helper()
	rows, err := l.Table(id).Scan(t.Context(), "", "", 9)
	var got []string
	for _, r := range rows {
		got = append(got, r.Key+"="+string(r.Value))
	}
	if strings.Join(got, " ") != want || err != nil {
		t.Errorf("%s has %q, want %q: %v", id, got, want, err)
	}
}

// Nodes write their streams back before the operator restores an old backup, and later a newer one.
func TestRestoreTables(t *testing.T) {
	lost, fresh := open(t, Config{Name: "one", DataDir: t.TempDir()}), open(t, Config{Name: "two", DataDir: t.TempDir()})
	for _, id := range []rotunda.RoomID{"ended", "live", "_same-key", "_new-key", "_no-entries"} {
		if id != "_no-entries" {
			eventlogtest.MustAppend(t, lost, id, eventlog.Position{}, "a")
		}
		setRow(t, lost, id, "1", "x")
		setRow(t, lost, id, "2", "y")
	}
	eventlogtest.Compacted(t, lost, "long", 5, 1, 2)
	old := backupOf(t, lost)
	restore := func(l *Log, backup []byte, writes bool, forked ...rotunda.RoomID) {
		t.Helper()
		done, err := l.Restore(t.Context(), imageOf(t, backup), "_same-key", "_new-key")
		if err != nil || done.Written > 0 != writes || !slices.Equal(done.Forked, forked) {
			t.Errorf("got %+v and %v, want writes: %t, and the forks %v", done, err, writes, forked)
		}
	}
	setRow(t, lost, "_no-entries", "1", "")
	restore(lost, old, false)
	wantRows(t, lost, "_no-entries", "2=y")

	eventlogtest.MustAppend(t, fresh, "live", eventlog.Position{}, "a", "b")
	eventlogtest.MustAppend(t, fresh, "_same-key", eventlog.Position{}, "a")
	eventlogtest.MustAppend(t, fresh, "_new-key", eventlog.Position{}, "other")
	setRow(t, fresh, "live", "2", "z")
	restore(fresh, old, true, "_new-key")
	for id, want := range map[rotunda.RoomID]string{"ended": "1=x 2=y", "live": "1=x 2=z", "_same-key": "1=x 2=y", "_new-key": "", "_no-entries": "1=x 2=y"} {
		wantRows(t, fresh, id, want)
	}
	setRow(t, fresh, "ended", "1", "")
	restore(fresh, old, false, "_new-key")
	wantRows(t, fresh, "ended", "2=y")

	// The newer backup has a deletion, a new row and an erasure.
	setRow(t, lost, "ended", "3", "new")
	end, _ := lost.Head(t.Context(), "long")
	end = eventlogtest.MustAppend(t, lost, "long", end, "erased")
	if err := errors.Join(lost.PutSnapshot(t.Context(), "long", eventlog.NewSnapshot("long", end, nil)),
		lost.Finalize(t.Context(), "long", end, func(eventlog.Entry) bool { return false })); err != nil {
		t.Fatal(err)
	}
	restore(fresh, backupOf(t, lost), true, "_new-key")
	wantRows(t, fresh, "ended", "2=y 3=new")
	wantRows(t, fresh, "_no-entries", "2=y")
	if head, _ := fresh.Head(t.Context(), "long"); head != end || bytes.Contains(backupOf(t, fresh), []byte(entryPrefix("long"))) {
		t.Errorf("the erased room ends at %v, want %v, and no entries", head, end)
	}
}

func TestVersionCountsRows(t *testing.T) {
	l := open(t, Config{Name: "one", DataDir: t.TempDir()})
	for _, c := range []struct {
		table   rotunda.RoomID
		value   string
		changes bool
	}{{"_t", "1", true}, {"_leases", "1", false}, {"_leases", "2", false}, {"_t", "", true}} {
		before, err1 := l.Version(t.Context(), "_leases")
		setRow(t, l, c.table, "key", c.value)
		if after, err2 := l.Version(t.Context(), "_leases"); err1 != nil || err2 != nil || before != after != c.changes {
			t.Errorf("%+v: the version was %d and is %d: %v, %v", c, before, after, err1, err2)
		}
	}
}

// A copy of a running node's files has an earlier write-ahead log than store. etcd would hang, but the store can be read.
func TestStoreAheadOfTheWAL(t *testing.T) {
	cfg, earlier := Config{Name: "one", DataDir: t.TempDir()}, t.TempDir()
	l, wal := open(t, cfg), filepath.Join(cfg.DataDir, "etcd", "member", "wal")
	files, _ := filepath.Glob(filepath.Join(wal, "*.wal"))
	old := backupOf(t, l)
	content, err := os.ReadFile(files[0])
	end := eventlogtest.MustAppend(t, l, "room", eventlog.Position{}, "a")
	if err := errors.Join(err, l.Close(), os.Rename(wal, filepath.Join(earlier, "wal")), os.Mkdir(wal, 0o700), os.WriteFile(files[0], content, 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"write-ahead log ends at", "write-ahead log is empty"} {
		if _, err := Open(t.Context(), cfg); !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), want) || os.Truncate(files[0], 0) != nil {
			t.Fatalf("got %v, want ErrDamaged and %q", err, want)
		}
	}
	if im, err := DirImage(cfg.DataDir); err != nil || im.Streams["room"].End() != end || !im.Seen.Covers(imageOf(t, old).Seen) {
		t.Errorf("the store has %+v: %v", im, err)
	}
}
