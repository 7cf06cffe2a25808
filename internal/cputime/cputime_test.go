package cputime

import (
	"testing"
	"time"
)

func TestCPU(t *testing.T) {
	before := CPU()
	for began := time.Now(); CPU() == before; {
		if time.Since(began) > 10*time.Second {
			t.Fatalf("CPU time did not advance in ten seconds: %v", before)
		}
	}
	if now := CPU(); now < before || now > time.Hour {
		t.Errorf("CPU returned %v and then %v, want an increase to less than an hour", before, now)
	}
}
