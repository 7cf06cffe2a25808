package outbox_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"

	"rotunda/control/atomicfile"
	"rotunda/control/outbox"
)

// On a full disk, a decision is saved in space from the reserve, even if another program takes the first releases. Put fails
// only when the reserve is empty, and the reserve is filled again once the decisions are in the log.
func TestReserve(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		spare := filepath.Join(dir, "spare")
		reserved := func() int64 {
			info, err := os.Stat(spare)
			if err != nil {
				t.Fatal(err)
			}
			return info.Size()
		}
		failures, cause := 0, error(syscall.ENOSPC)
		disk := &atomicfile.Disk{Around: func(s atomicfile.Step, do func() error) error {
			if s.Name == atomicfile.Write && failures > 0 {
				failures--
				return &os.PathError{Op: "write", Path: s.Path, Err: cause}
			}
			return do()
		}}
		cfg := &outbox.Config{Broadcast: func([]byte) error { return nil }, Dir: filepath.Join(dir, "outbox"), Reserve: outbox.NewReserve(spare)}
		o := outbox.New(cfg, disk, slog.New(slog.DiscardHandler))
		o.Restore(nil)
		puts := 0
		put := func(failing int) error {
			failures, puts = failing, puts+1
			return o.Put(fmt.Sprint(puts), []byte("ban eve"), func() ([]byte, error) { return nil, nil })
		}

		if err := put(0); err != nil || reserved() != outbox.ReserveSize {
			t.Errorf("with free space: error %v and %d bytes in reserve, want none and all", err, reserved())
		}
		cause = syscall.EIO
		if err := put(1); !errors.Is(err, syscall.EIO) || reserved() != outbox.ReserveSize {
			t.Errorf("on a failing disk: error %v and %d bytes in reserve, want EIO and all", err, reserved())
		}
		cause = syscall.ENOSPC
		if err := put(3); err != nil {
			t.Errorf("on a full disk: %v", err)
		}
		if spent := outbox.ReserveSize - reserved(); spent <= 0 || spent > 64<<10 {
			t.Errorf("three attempts released %d bytes, want 1 to 65536", spent)
		}
		if err := put(1000); !errors.Is(err, syscall.ENOSPC) || reserved() != 0 {
			t.Errorf("beyond the reserve: error %v and %d bytes in reserve, want ENOSPC and none", err, reserved())
		}

		go o.Run(t.Context(), outbox.Log{
			Pending: func(string) bool { return false },
			Compare: func(context.Context, bool) (available, more bool) { return true, true }, // other nodes' decisions remain
		})
		synctest.Wait()
		if reserved() != outbox.ReserveSize {
			t.Errorf("after the outage: %d bytes in reserve, want %d", reserved(), outbox.ReserveSize)
		}
	})
}
