package env_test

import (
	"testing"
	"time"

	"rotunda/control/eventlog/etcd"
	"rotunda/node/env"
)

var _ env.Log = (*etcd.Log)(nil)

func TestWithDefaultsKeepsSetFields(t *testing.T) {
	e := env.Env{CPU: func() time.Duration { return time.Hour }}.WithDefaults()
	if e.Network == nil || e.NewTimer == nil || e.OpenLog != nil {
		t.Errorf("WithDefaults = %+v, want the system's network and timers, and no log opener", e)
	}
	if got := e.CPU(); got != time.Hour {
		t.Errorf("CPU = %v, want the hour that was set", got)
	}
}
