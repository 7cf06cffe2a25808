package etcd

import (
	"bytes"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/eventlog/eventlogtest"
)

// Nodes write their streams back before the operator restores the backup. The tables are restored all the same, once.
func TestRestoreTables(t *testing.T) {
	ctx := t.Context()
	lost, fresh := open(t, Config{Name: "one", DataDir: t.TempDir()}), open(t, Config{Name: "two", DataDir: t.TempDir()})
	update := func(l *Log, stream rotunda.RoomID, u eventlog.Update) {
		t.Helper()
		if err := l.Table(stream).Update(ctx, u); err != nil {
			t.Fatal(err)
		}
	}
	streams := []rotunda.RoomID{"ended", "live", "_same-key", "_new-key", "_no-entries"}
	for _, id := range streams {
		if id != "_no-entries" {
			eventlogtest.MustAppend(t, lost, id, eventlog.Position{}, "a")
		}
		update(lost, id, eventlog.Update{Put: []eventlog.Row{{Key: "1", Value: []byte("x")}, {Key: "2", Value: []byte("y")}}})
	}
	var backup bytes.Buffer
	if _, err := lost.Ping(ctx); errors.Join(err, lost.Backup(ctx, &backup)) != nil {
		t.Fatal("the backup failed:", err)
	}
	restore := func(l *Log, wantErr error, want Skipped, rows map[rotunda.RoomID]string) {
		t.Helper()
		skipped, err := l.Restore(ctx, bytes.NewReader(backup.Bytes()), "_same-key", "_new-key")
		if diff := cmp.Diff(want, skipped); diff != "" || !errors.Is(err, wantErr) {
			t.Errorf("error %v, want %v; skipped (-want +got):\n%s", err, wantErr, diff)
		}
		for id, want := range rows {
			found, err := l.Table(id).Scan(ctx, "", "", 9)
			got := ""
			for _, row := range found {
				got += string(row.Value)
			}
			if got != want || err != nil {
				t.Errorf("%s has the values %q, want %q: %v", id, got, want, err)
			}
		}
	}
	none, replaced := map[rotunda.RoomID]int{}, []rotunda.RoomID{"_new-key"}

	update(lost, "live", eventlog.Update{Delete: []string{"1"}})
	restore(lost, ErrNothingMissing, Skipped{Newer: none, InUse: 10}, map[rotunda.RoomID]string{"live": "y"})

	eventlogtest.MustAppend(t, fresh, "live", eventlog.Position{}, "a", "b")
	eventlogtest.MustAppend(t, fresh, "_same-key", eventlog.Position{}, "a")
	eventlogtest.MustAppend(t, fresh, "_new-key", eventlog.Position{}, "other")
	update(fresh, "live", eventlog.Update{Put: []eventlog.Row{{Key: "2", Value: []byte("z")}}})
	restore(fresh, nil, Skipped{Replaced: replaced, Newer: map[rotunda.RoomID]int{"live": 1}},
		map[rotunda.RoomID]string{"ended": "xy", "live": "xz", "_same-key": "xy", "_new-key": "", "_no-entries": "xy"})

	update(fresh, "ended", eventlog.Update{Delete: []string{"1"}})
	restore(fresh, ErrNothingMissing, Skipped{Replaced: replaced, Newer: none, InUse: 8}, map[rotunda.RoomID]string{"ended": "y"})
}
