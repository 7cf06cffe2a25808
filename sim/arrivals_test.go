package sim

import "testing"

func TestArrivals(t *testing.T) {
	all := arrivalLoads(1)
	stampede, spread, sentOn, full := all[0], all[1], all[2], all[3]
	if stampede.WaitP95 < 15 || spread.WaitP95 > .1 || spread.Admitted != arrivalCapacity {
		t.Errorf("at the start: %+v; beforehand: %+v", stampede, spread)
	}
	if sentOn.Admitted != 2*arrivalCapacity || sentOn.Retries > 0 {
		t.Errorf("with another node: %+v, want everyone admitted", sentOn)
	}
	if arriving := 2 * arrivalCapacity / arrivalWithin.Seconds(); full.Admitted != arrivalCapacity || full.Retries == 0 || full.Retries > arriving/2 {
		t.Errorf("at the only node: %+v, want fewer retries than half of the %.0f arrivals a second", full, arriving)
	}
}
