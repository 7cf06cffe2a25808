package node

import (
	"strings"
	"testing"
	"time"

	"rotunda/node/config"
)

func TestCheckNamesTheDescriptorLimit(t *testing.T) {
	cfg := config.Config{}.WithDefaults()
	if err := checkDescriptors(cfg, 1024); err == nil || !strings.Contains(err.Error(), "1024 open files") {
		t.Errorf("limit 1024: got %v, want an error that names the limit", err)
	}
	for _, limit := range []int{0, 524_288} {
		if err := checkDescriptors(cfg, limit); err != nil {
			t.Errorf("limit %d: got %v, want no error", limit, err)
		}
	}
}

func TestStartIsReportedAfterAGracePeriod(t *testing.T) {
	starting := &Node{began: time.Now(), ready: make(chan struct{})}
	starting.verdict.Store(new(verdict))
	if starting.refusesClients(starting.began) || !starting.refusesClients(starting.began.Add(startGrace)) {
		t.Errorf("gossip must report a start as not ready from %v on", startGrace)
	}
}
