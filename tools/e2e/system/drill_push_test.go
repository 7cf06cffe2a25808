//go:build drill

package system

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"rotunda/tools/e2e"
)

var pushFollowers = flag.Int("push.followers", 100_000, "number of followers in TestPushCapacity")

// Followers are restored from a backup. Their host starts a room, and the sending node is killed after a third of the
// notifications. `make push-bench` runs this test to measure throughput, which needs real time.
func TestPushCapacity(t *testing.T) {
	const limit = 60 * time.Second
	service := e2e.StartCountingService(t, *pushFollowers)
	m := e2e.StartMesh(t)
	ada := e2e.NewCaller(t, m.URLs[0], "Ada")
	size, restored := restoreFollowers(t, m, service, ada)
	_, sizeBefore := backupOf(t, m, 1)

	began := time.Now()
	room := ada.Room("Tides · المد والجزر")
	e2e.Until(t, "a third of the followers are notified", func() bool { n, _ := service.Counts(); return n > service.Total/3 })
	sender := slices.IndexFunc([]int{0, 1, 2}, func(i int) bool { return m.Series(t, i, `rotunda_push_tries_total{result="accepted"}`) > 0 })
	if sender < 0 {
		t.Fatal("no node reports accepted messages")
	}
	m.Kill(t, sender)
	killed, survivor := time.Since(began), (sender+1)%len(m.URLs)
	close(service.Resume)
	for asked := time.Now(); ; asked = e2e.Rest(asked) {
		if _, n := service.Counts(); n == service.Total {
			break
		} else if time.Since(began) > 2*limit {
			t.Fatalf("only %d of %d followers were notified", n, service.Total)
		}
	}
	_, sizeAfter := backupOf(t, m, survivor)

	service.Mu.Lock()
	defer service.Mu.Unlock()
	took := service.LastAt.Sub(began)
	fmt.Printf("%d followers notified in %.1f s; sender killed at %.1f s; %d repeats; the log grew by %d bytes\n", service.Total, took.Seconds(), killed.Seconds(), service.Repeats, sizeAfter-sizeBefore)
	fmt.Printf("followers take %.1f MB in a backup, restored in %.1f s; the store's file has %.1f MB\n", float64(size)/1e6, restored.Seconds(), m.Series(t, survivor, "rotunda_log_size_bytes")/1e6)
	if took > limit {
		t.Errorf("notifying all followers took %v, want at most %v", took, limit)
	}
	if service.Repeats == 0 || len(service.Payloads) != 1 {
		t.Errorf("got %d repeats and the payloads %v; want repeats, and identical payloads", service.Repeats, service.Payloads)
	}
	service.WantStarted(room, "Tides · المد والجزر")
}
