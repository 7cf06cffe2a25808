//go:build drill

package e2e

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"
)

var pushFollowers = flag.Int("push.followers", 100_000, "number of followers in TestPushCapacity")

// Followers are restored from a backup. Their host starts a room, and the sending node is killed after a third of the
// notifications. `make push-bench` runs this test to measure throughput, which needs real time.
func TestPushCapacity(t *testing.T) {
	const limit = 60 * time.Second
	service := startCountingService(t, *pushFollowers)
	m := startMesh(t)
	ada := newCaller(t, m.urls[0], "Ada")
	size, restored := m.restoreFollowers(t, service, ada)
	_, sizeBefore := m.backupOf(t, 1)

	began := time.Now()
	room := ada.room("Tides · المد والجزر")
	until(t, "a third of the followers are notified", func() bool { n, _ := service.counts(); return n > service.total/3 })
	sender := slices.IndexFunc([]int{0, 1, 2}, func(i int) bool { return m.series(t, i, `rotunda_push_tries_total{result="accepted"}`) > 0 })
	if sender < 0 {
		t.Fatal("no node reports accepted messages")
	}
	m.kill(t, sender)
	killed, survivor := time.Since(began), (sender+1)%len(m.urls)
	close(service.resume)
	for asked := time.Now(); ; asked = rest(asked) {
		if _, n := service.counts(); n == service.total {
			break
		} else if time.Since(began) > 2*limit {
			t.Fatalf("only %d of %d followers were notified", n, service.total)
		}
	}
	_, sizeAfter := m.backupOf(t, survivor)

	service.mu.Lock()
	defer service.mu.Unlock()
	took := service.lastAt.Sub(began)
	fmt.Printf("%d followers notified in %.1f s; sender killed at %.1f s; %d repeats; the log grew by %d bytes\n", service.total, took.Seconds(), killed.Seconds(), service.repeats, sizeAfter-sizeBefore)
	fmt.Printf("followers take %.1f MB in a backup, restored in %.1f s; the store's file has %.1f MB\n", float64(size)/1e6, restored.Seconds(), m.series(t, survivor, "rotunda_log_size_bytes")/1e6)
	if took > limit {
		t.Errorf("notifying all followers took %v, want at most %v", took, limit)
	}
	if service.repeats == 0 || len(service.payloads) != 1 {
		t.Errorf("got %d repeats and the payloads %v; want repeats, and identical payloads", service.repeats, service.payloads)
	}
	service.wantStarted(room, "Tides · المد والجزر")
}
