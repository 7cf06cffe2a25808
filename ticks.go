package rotunda

import "time"

// Three ticks of ClockRate last exactly 62,500 ns. Dividing first keeps the conversions within 64 bits, whereas the product
// of a number of ticks and time.Second overflows after 53 hours.
const ticksPerUnit, unit = 3, 3 * time.Second / ClockRate

// DurationOf returns the duration of n ticks of ClockRate, rounded towards zero. It is exact for every result that fits in a time.Duration.
func DurationOf[T ~int | ~int32 | ~uint32 | ~int64 | ~uint64](n T) time.Duration {
	return time.Duration(n/ticksPerUnit)*unit + time.Duration(n%ticksPerUnit)*unit/ticksPerUnit
}

// TicksIn returns the number of ticks of ClockRate in d, rounded towards zero. It never overflows.
func TicksIn(d time.Duration) int64 {
	return int64(d/unit*ticksPerUnit + d%unit*ticksPerUnit/unit)
}
