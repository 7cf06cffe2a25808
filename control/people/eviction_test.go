package people

import (
	"fmt"
	"testing"
	"time"

	"rotunda"
)

func TestOnlyIdleGuestsAreEvicted(t *testing.T) {
	s, until := NewState(), time.Date(2099, 1, 1, 0, 0, 0, 0, time.UTC)
	s.Profiles["account"] = Profile{}
	for i := range profilesMax - 1 {
		s.Profiles[rotunda.UserID(fmt.Sprint("g_", i))] = Profile{Until: until}
	}
	if idle, ok := s.evictionFor("g_new"); ok {
		t.Errorf("evicted %s, although every guest is active", idle)
	}
	s.Profiles["g_7"] = Profile{Until: until.Add(-idleMin)}
	if idle, ok := s.evictionFor("g_new"); !ok || idle != "g_7" {
		t.Errorf("evictionFor = %q, %v, want g_7", idle, ok)
	}
	if idle, ok := s.evictionFor("g_1"); ok {
		t.Errorf("evicted %s for a user who already has a profile", idle)
	}
}
