package seed

import (
	"fmt"
	"regexp"
	"slices"
	"testing"
)

func TestEach(t *testing.T) {
	for _, c := range []struct {
		seed, thorough string
		want           []uint64
	}{{"", "", []uint64{0, 1}}, {"", "1", []uint64{0, 1, 2}}, {"17", "1", []uint64{17}}} {
		t.Setenv("ROTUNDA_SEED", c.seed)
		t.Setenv("ROTUNDA_THOROUGH", c.thorough)
		var got []uint64
		Each(t, 2, 3, func(_ *testing.T, seed uint64) { got = append(got, seed) })
		if !slices.Equal(got, c.want) {
			t.Errorf("seed %q, thorough %q: ran %v, want %v", c.seed, c.thorough, got, c.want)
		}
	}
}

// failedTest is a test that has failed and ended.
type failedTest struct {
	testing.TB
	log string
}

func (f *failedTest) Failed() bool                    { return true }
func (f *failedTest) Cleanup(cleanup func())          { cleanup() }
func (f *failedTest) Logf(format string, args ...any) { f.log += fmt.Sprintf(format, args...) }

func TestPrintedSeedReplays(t *testing.T) {
	failed := &failedTest{TB: t}
	want := Random(failed)
	match := regexp.MustCompile(`ROTUNDA_SEED=(\d+)`).FindStringSubmatch(failed.log)
	if match == nil {
		t.Fatalf("the log has no seed: %q", failed.log)
	}
	t.Setenv("ROTUNDA_SEED", match[1])
	if got := Random(t); got != want {
		t.Errorf("Random = %d, want %d", got, want)
	}
}
