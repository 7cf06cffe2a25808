// Package backoff has the one rule for retries: each delay is twice the previous one, up to a limit, and has jitter.
// It is pure, so callers supply the random numbers. Retry loops use it through wait.Backoff.
package backoff

import "time"

// jitter is the largest share by which a delay is shortened, so that the limits remain upper bounds.
const jitter = 1.0 / 3

// Policy is a sequence of delays that double from Min up to Max.
type Policy struct{ Min, Max time.Duration }

// Step returns the delay after n consecutive failures, without jitter. It is 0 if there was no failure.
func (p Policy) Step(n int) time.Duration {
	if n <= 0 {
		return 0
	}
	if p.Min > p.Max>>(n-1) {
		return p.Max
	}
	return p.Min << (n - 1)
}

// Delay is like Step, with jitter. random is uniform in [0, 1).
func (p Policy) Delay(n int, random float64) time.Duration {
	d := p.Step(n)
	return d - time.Duration(jitter*random*float64(d))
}

// After returns the step that follows previous, or Min if previous is 0. It has no jitter, and is for hold-downs and timeouts.
func (p Policy) After(previous time.Duration) time.Duration {
	return min(max(2*previous, p.Min), p.Max)
}
