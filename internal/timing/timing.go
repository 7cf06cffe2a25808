// Package timing separates assertions about wall-clock speed from the other assertions of a test.
//
// Such assertions hold only on an idle machine. `make test-timing` enforces them. The other suites run the same tests
// and only log a missed bound.
package timing

import (
	"os"
	"testing"
)

// Enforced reports whether a missed wall-clock bound fails the test. `make test-timing` sets ENFORCE_TIMING=1.
// The name has no ROTUNDA_ prefix, because a node rejects such variables if it does not know them.
func Enforced() bool { return os.Getenv("ENFORCE_TIMING") == "1" }

// Errorf reports a missed wall-clock bound: a latency or a rate. Loss, counts, order and access use t.Errorf.
// It fails the test if bounds are enforced, and logs the message otherwise.
func Errorf(t testing.TB, format string, args ...any) {
	t.Helper()
	if Enforced() {
		t.Errorf(format, args...)
		return
	}
	t.Logf("not enforced without ENFORCE_TIMING=1: "+format, args...)
}
