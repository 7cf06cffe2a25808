package outbox_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/atomicfile"
	"rotunda/control/outbox"
)

// A decision is on disk when Put returns, is resent for nodes that missed it, and is deleted once it is in the log.
// After a restart, saved decisions are restored, and unreadable files are left in place.
func TestOutbox(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "outbox")
		var sent atomic.Int64
		cfg := &outbox.Config{
			Seal: func(m []byte) ([]byte, error) { return m, nil },
			Open: func(b []byte) (rotunda.NodeID, []byte, error) { return "n", b, nil },
			Broadcast: func([]byte) error {
				sent.Add(1)
				return errors.New("no peers")
			},
			Dir: dir,
		}
		files := func() []string {
			found, err := filepath.Glob(filepath.Join(dir, "*"))
			if err != nil {
				t.Fatal(err)
			}
			return found
		}
		open := func() (o *outbox.Outbox, names []string) {
			o = outbox.New(cfg, new(atomicfile.Disk), slog.New(slog.DiscardHandler))
			o.Restore(func(name string, data []byte) (outbox.Seal, error) {
				if string(data) != "ban eve" {
					return nil, errors.New("not a decision")
				}
				names = append(names, name)
				return func() ([]byte, error) { return data, nil }, nil
			})
			return o, names
		}
		o, _ := open()
		if err := o.Put("one", []byte("ban eve"), func() ([]byte, error) { return []byte("ban eve"), nil }); err != nil {
			t.Fatal(err)
		}
		if len(files()) != 1 || sent.Load() != 1 {
			t.Fatalf("files %v, sent %d times, want one file and one send", files(), sent.Load())
		}
		if err := os.WriteFile(filepath.Join(dir, "6f6464.fact"), []byte("?"), 0o600); err != nil {
			t.Fatal(err)
		}
		o, names := open()
		if !slices.Equal(names, []string{"one"}) {
			t.Fatalf("found %v, want one", names)
		}
		var available atomic.Bool
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() {
			ended <- o.Run(ctx, outbox.Log{
				Pending: func(string) bool { return !available.Load() },
				Compare: func(context.Context, bool) (bool, bool) { return available.Load(), !available.Load() },
			})
		}()
		o.Wake()
		time.Sleep(time.Minute + time.Second)
		if sent.Load() != 3 {
			t.Errorf("sent %d times in a minute, want 3", sent.Load())
		}
		available.Store(true)
		time.Sleep(time.Second)
		if left := files(); len(left) != 1 || filepath.Base(left[0]) != "6f6464.fact" {
			t.Errorf("got files %v, want only the unreadable one", left)
		}
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

func TestFailedWriteIsRetried(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "outbox")
	seal := func() ([]byte, error) { return nil, nil }
	open := func() (o *outbox.Outbox, restored string) {
		o = outbox.New(&outbox.Config{Broadcast: func([]byte) error { return nil }, Dir: dir}, new(atomicfile.Disk), slog.New(slog.DiscardHandler))
		o.Restore(func(_ string, data []byte) (outbox.Seal, error) { restored += string(data); return seal, nil })
		return o, restored
	}
	o, _ := open()
	if err := os.Rename(dir, dir+".away"); err != nil {
		t.Fatal(err)
	}
	if o.Put("one", []byte("ban eve"), seal) == nil {
		t.Fatal("Put has succeeded without its directory")
	}
	stopped, stop := context.WithCancel(t.Context())
	stop()
	log := outbox.Log{Pending: func(string) bool { return true }, Compare: func(context.Context, bool) (bool, bool) { return false, true }}
	if err := errors.Join(os.Rename(dir+".away", dir), o.Run(stopped, log)); err != nil {
		t.Fatal(err)
	}
	if _, restored := open(); restored != "ban eve" {
		t.Errorf("restored %q after the disk had recovered, want the decision", restored)
	}
}
