package timer

import (
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// clocks are those that this system has.
var clocks = map[string]func(ring func()) clock{"the system's": newClock, "the runtime's": newRuntimeClock}

func open(newClock func(ring func()) clock) (clock, chan time.Time) {
	rung := make(chan time.Time, 100)
	return newClock(func() { rung <- time.Now() }), rung
}

func TestRingsWhenItIsTime(t *testing.T) {
	for name, newClock := range clocks {
		t.Run(name, func(t *testing.T) {
			c, rung := open(newClock)
			defer c.close()
			for _, d := range []time.Duration{1, 300 * time.Microsecond, 5 * time.Millisecond} {
				set := time.Now()
				c.set(d)
				if early := d - (<-rung).Sub(set); early > 0 {
					t.Errorf("set to %v it rang %v before", d, early)
				}
			}
		})
	}
}

func TestSetAgainForgetsWhatWasSet(t *testing.T) {
	for name, newClock := range clocks {
		t.Run(name, func(t *testing.T) {
			c, rung := open(newClock)
			defer c.close()
			c.set(time.Hour)
			c.set(time.Millisecond)
			<-rung
			set := time.Now()
			c.set(time.Hour)
			c.set(20 * time.Millisecond)
			if d := (<-rung).Sub(set); d < 20*time.Millisecond {
				t.Errorf("it rang after %v", d)
			}
			if len(rung) > 0 {
				t.Error("it rang twice")
			}
		})
	}
}

func TestClosedItIsSilent(t *testing.T) {
	a := New()
	a.Set(0)
	<-a.C
	a.Set(time.Hour)
	a.Close()
	a.Set(0) // whoever sets it late does no harm
	if len(a.C) > 0 {
		t.Error("it rang")
	}
}

func TestSettingAllocatesNothing(t *testing.T) {
	a := New()
	defer a.Close()
	if n := testing.AllocsPerRun(100, func() { a.Set(0); <-a.C }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
