package timing

import "testing"

// recorder counts the failures and log lines of a test.
type recorder struct {
	testing.TB
	errors, logs int
}

func (r *recorder) Errorf(string, ...any) { r.errors++ }
func (r *recorder) Logf(string, ...any)   { r.logs++ }

func TestErrorfFailsOnlyWhenEnforced(t *testing.T) {
	for _, c := range []struct {
		env          string
		errors, logs int
	}{{"1", 1, 0}, {"", 0, 1}, {"0", 0, 1}} {
		t.Setenv("ENFORCE_TIMING", c.env)
		r := &recorder{TB: t}
		Errorf(r, "took %d ms", 7)
		if r.errors != c.errors || r.logs != c.logs {
			t.Errorf("ENFORCE_TIMING=%q: %d errors and %d logs, want %d and %d", c.env, r.errors, r.logs, c.errors, c.logs)
		}
	}
}
