package etcd

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"
	"testing"

	"rotunda/control/eventlog"
)

func TestTable(t *testing.T) {
	ctx, l := t.Context(), open(t, Config{Name: "one", DataDir: t.TempDir()})
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	scan := func(table eventlog.Table, prefix, after string, limit int) (text string) {
		t.Helper()
		rows, err := table.Scan(ctx, prefix, after, limit)
		check(err)
		for _, r := range rows {
			text += r.Key + "=" + string(r.Value) + " "
		}
		return text
	}
	_, err := l.Append(ctx, "_owner", eventlog.Batch{Records: []eventlog.Record{{ID: "1"}}})
	check(err)
	for _, table := range []eventlog.Table{new(eventlog.MemoryTable), l.Table("_owner")} {
		create := eventlog.Update{If: []eventlog.Row{{Key: "a/1"}}, Put: []eventlog.Row{{Key: "a/1", Value: []byte("x")}, {Key: "a/2"}, {Key: "a/3"}, {Key: "b/1"}}}
		check(table.Update(ctx, create))
		if err := table.Update(ctx, create); !errors.Is(err, eventlog.ErrConflict) {
			t.Errorf("%T: a stale update returned %v, want ErrConflict", table, err)
		}
		rows, err := table.Get(ctx, "missing", "a/1")
		if err != nil || rows[0].Key != "missing" || rows[0].Version != 0 || string(rows[1].Value) != "x" {
			t.Fatalf("%T: Get = %+v, %v", table, rows, err)
		}
		check(table.Update(ctx, eventlog.Update{If: rows, Delete: []string{"a/2"}}))
		if got, want := scan(table, "a/", "", 1)+scan(table, "a/", "a/1", 9)+scan(table, "a/", "b/1", 9)+scan(table, "b/", "a/3", 9), "a/1=x a/3= b/1= "; got != want {
			t.Errorf("%T: scanned %q, want %q", table, got, want)
		}
	}
	var backup bytes.Buffer
	check(l.Backup(ctx, &backup))
	restored := open(t, Config{Name: "two", DataDir: t.TempDir()})
	_, err = restored.Restore(ctx, imageOf(t, backup.Bytes()))
	check(err)
	if got, want := scan(restored.Table("_owner"), "", "", 9), "a/1=x a/3= b/1= "; got != want {
		t.Errorf("restored %q, want %q", got, want)
	}
}

func TestTableWatch(t *testing.T) {
	for _, table := range []eventlog.Table{new(eventlog.MemoryTable), open(t, Config{Name: "one", DataDir: t.TempDir()}).Table("_owner")} {
		ctx, stop := context.WithCancel(t.Context())
		calls := make(chan []eventlog.RowChange, 8)
		var watching sync.WaitGroup
		watching.Go(func() { _ = table.Watch(ctx, "a/", func(c []eventlog.RowChange) { calls <- c }) })
		if first := <-calls; first != nil {
			t.Errorf("%T: the first call has %v, want nil", table, first)
		}
		for _, u := range []eventlog.Update{{Put: []eventlog.Row{{Key: "b/1"}, {Key: "a/1"}}}, {Delete: []string{"a/1", "a/missing", "b/1"}}} {
			if err := table.Update(ctx, u); err != nil {
				t.Fatal(err)
			}
			if got, want := <-calls, []eventlog.RowChange{{Key: "a/1", Deleted: u.Put == nil}}; !slices.Equal(got, want) {
				t.Errorf("%T: changes = %v, want %v", table, got, want)
			}
		}
		stop()
		watching.Wait()
	}
}
