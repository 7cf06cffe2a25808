package atomicfile

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var timeout Timeout
		resume, began := make(chan struct{}), time.Now()
		op := func() error { <-resume; return io.ErrShortWrite }
		for range 3 {
			if err := timeout.Do(time.Second, op); !errors.Is(err, ErrStalled) || time.Since(began) != time.Second {
				t.Errorf("Do = %v after %v, want ErrStalled after 1s", err, time.Since(began))
			}
		}
		close(resume)
		synctest.Wait()
		if err := timeout.Do(time.Second, op); !errors.Is(err, io.ErrShortWrite) {
			t.Errorf("after the stall, Do = %v, want the operation's error", err)
		}
	})
}
