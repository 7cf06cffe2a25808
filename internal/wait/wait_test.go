package wait

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		for _, c := range []struct {
			d, took time.Duration
			want    bool
		}{
			{time.Second, time.Second, true},
			{0, 0, true},
			{time.Hour, 2 * time.Second, false},
			{0, 0, false},
		} {
			began := time.Now()
			if got := Sleep(ctx, c.d); got != c.want || time.Since(began) != c.took {
				t.Errorf("Sleep(%v) = %t after %v, want %t after %v", c.d, got, time.Since(began), c.want, c.took)
			}
		}
	})
}

func TestBackoff(t *testing.T) {
	b := Backoff{Min: time.Second, Max: 5 * time.Second}
	for range 2 {
		for i, want := range []time.Duration{1, 2, 4, 5, 5} {
			if got := b.Next(); got >= want*time.Second || got < want*time.Second*2/3 {
				t.Errorf("delay %d = %v, want up to a third less than %v", i, got, want*time.Second)
			}
		}
		b.Reset()
	}
}
