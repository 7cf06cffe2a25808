package logqueue

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestBlockedOutputDropsAndCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size, kept = 1024, 1 + queueMax/1024
		r, out := io.Pipe()
		w := New(out)
		var want strings.Builder
		for i := range kept + 7 {
			if fmt.Fprintf(w, "%*d\n", size-1, i); i < kept {
				fmt.Fprintf(&want, "%*d\n", size-1, i)
			}
			synctest.Wait()
		}
		w.Flush(time.Second) // returns although nothing reads
		go func() {
			w.Flush(time.Second)
			out.Close()
		}()
		if got, _ := io.ReadAll(r); string(got) != want.String() || w.Dropped() != 7 {
			t.Errorf("got %d lines and %d dropped, want the first %d in order and 7", len(got)/size, w.Dropped(), kept)
		}
	})
}
