// Package seed chooses the seeds of randomized tests. A test that fails prints its seed, and the environment variable
// ROTUNDA_SEED replays it. A seed determines a test's inputs and faults, but only tools/replay fixes the order of goroutines.
package seed

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"

	"rotunda/internal/replay"
)

// Random returns a new seed, or ROTUNDA_SEED if it is set.
func Random(t testing.TB) uint64 {
	t.Helper()
	return Fixed(t, uint64(rand.Uint32()))
}

// Fixed returns the given seed, or ROTUNDA_SEED if it is set.
func Fixed(t testing.TB, given uint64) uint64 {
	t.Helper()
	seed, ok := requested(t)
	if !ok {
		seed = given
	}
	logOnFailure(t, seed)
	return seed
}

// Each runs f as a subtest for each seed below n, or below nThorough if ROTUNDA_THOROUGH is set. If ROTUNDA_SEED is set, it
// runs only that seed.
func Each(t *testing.T, n, nThorough int, f func(t *testing.T, seed uint64)) {
	t.Helper()
	first, ok := requested(t)
	if ok {
		n = 1
	} else if os.Getenv("ROTUNDA_THOROUGH") != "" {
		n = nThorough
	}
	for i := range uint64(n) {
		t.Run(fmt.Sprint("seed=", first+i), func(t *testing.T) {
			logOnFailure(t, first+i)
			f(t, first+i)
		})
	}
}

func requested(t testing.TB) (seed uint64, ok bool) {
	t.Helper()
	text := os.Getenv("ROTUNDA_SEED")
	if text == "" {
		return 0, false
	}
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("ROTUNDA_SEED is %q, want a non-negative integer", text)
	}
	return seed, true
}

func logOnFailure(t testing.TB, seed uint64) {
	t.Cleanup(func() {
		if !t.Failed() || replay.Enabled { // tools/replay prints its own command
			return
		}
		env := fmt.Sprint("ROTUNDA_SEED=", seed)
		if os.Getenv("ROTUNDA_THOROUGH") != "" {
			env += " ROTUNDA_THOROUGH=1"
		}
		test, _, _ := strings.Cut(t.Name(), "/")
		t.Logf("to replay, run this in the package's directory: %s go test -run '^%s$'", env, test)
	})
}
