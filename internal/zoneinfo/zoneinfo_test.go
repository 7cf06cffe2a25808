package zoneinfo

import (
	"testing"
	"time"
)

func TestEveryZoneLoads(t *testing.T) {
	if len(database.File) < 590 || Version() < "2026f" {
		t.Errorf("the database %q has %d zones", Version(), len(database.File))
	}
	for _, f := range database.File {
		if _, err := Load(f.Name); err != nil {
			t.Errorf("%s: %v", f.Name, err)
		}
	}
	for _, name := range []string{"", "Local", "localtime", "Europe", "europe/berlin", "right/UTC", "../UTC", "Europe//Berlin"} {
		if _, err := Load(name); err == nil {
			t.Errorf("Load(%q) succeeded", name)
		}
	}
}

// The rules of the first three zones changed in 2026.
func TestOffsets(t *testing.T) {
	for name, want := range map[string][2]int{
		"America/Vancouver": {-7, -7}, "America/Edmonton": {-6, -6}, "Africa/Casablanca": {0, 0},
		"Europe/Berlin": {1, 2}, "Europe/Dublin": {0, 1}, "US/Pacific": {-8, -7}, "UTC": {0, 0},
	} {
		zone, err := Load(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, year := range []int{2027, 2050} {
			for i, month := range []time.Month{time.January, time.July} {
				if _, got := time.Date(year, month, 15, 19, 0, 0, 0, zone).Zone(); got != want[i]*3600 {
					t.Errorf("%s in %v %d has the offset %d s, want %d h", name, month, year, got, want[i])
				}
			}
		}
	}
}
