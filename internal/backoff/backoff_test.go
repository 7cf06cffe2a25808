package backoff

import (
	"testing"
	"time"
)

func TestDelay(t *testing.T) {
	p := Policy{Min: 6 * time.Second, Max: 30 * time.Second}
	for n, want := range map[int]time.Duration{0: 0, 1: 6, 2: 12, 3: 24, 4: 30, 64: 30, 1 << 30: 30} {
		want *= time.Second
		if got := p.Delay(n, 0); got != want {
			t.Errorf("Delay(%d, 0) = %v, want %v", n, got, want)
		}
		if got := p.Delay(n, 0.5).Round(time.Millisecond); got != want*5/6 {
			t.Errorf("Delay(%d, 0.5) = %v, want %v", n, got, want*5/6)
		}
	}
}
