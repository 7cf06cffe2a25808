package rotunda_test

import (
	"math"
	"math/big"
	"math/rand/v2"
	"testing"
	"time"

	"rotunda"
)

// scale returns x*mul/div, rounded towards zero, with unlimited precision.
func scale(x, mul, div int64) int64 {
	product := new(big.Int).Mul(big.NewInt(x), big.NewInt(mul))
	return product.Quo(product, big.NewInt(div)).Int64()
}

func TestTickConversionsAreExact(t *testing.T) {
	durations := []time.Duration{0, 1, 20833, 20834, rotunda.FrameDuration, 54 * time.Hour, 365 * 24 * time.Hour, math.MaxInt64, math.MinInt64}
	random := rand.New(rand.NewPCG(1, 2))
	for range 10000 {
		durations = append(durations, time.Duration(random.Uint64())>>random.IntN(64))
	}
	for _, d := range durations {
		ticks := scale(int64(d), rotunda.ClockRate, int64(time.Second))
		if got := rotunda.TicksIn(d); got != ticks {
			t.Fatalf("TicksIn(%v) = %d, want %d", d, got, ticks)
		}
		if got, want := rotunda.DurationOf(ticks), time.Duration(scale(ticks, int64(time.Second), rotunda.ClockRate)); got != want {
			t.Fatalf("DurationOf(%d) = %v, want %v", ticks, got, want)
		}
	}
	if got, want := rotunda.DurationOf(uint32(math.MaxUint32)), rotunda.DurationOf(int64(math.MaxUint32)); got != want {
		t.Errorf("DurationOf(MaxUint32) = %v, want %v", got, want)
	}
	if got, want := rotunda.DurationOf(int32(math.MinInt32)), rotunda.DurationOf(int64(math.MinInt32)); got != want {
		t.Errorf("DurationOf(MinInt32) = %v, want %v", got, want)
	}
}
