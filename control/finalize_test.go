package control

import (
	"strings"
	"testing"
	"time"

	"rotunda/control/room"
)

// A node that still follows a fully compacted room finds nothing to repair and does not restore erased data.
func TestCompactedRoomsNeedNoRepair(t *testing.T) {
	log, c, stop := runOnEtcd(t)
	defer stop()
	const id = "year00000001"
	if _, err := simulateRoom(t, c, roomPlan{number: 1, events: yearEvents, host: "ada", began: time.Now()}); err != nil {
		t.Fatal(err)
	}
	wantNoRepair := func(when string) {
		t.Helper()
		names, err := c.Repair(t.Context(), id)
		if err != nil || len(names) > 0 {
			t.Errorf("%s: repaired %q, %v; want no repair", when, names, err)
		}
	}
	wantNoRepair("after the final compaction")
	if err := c.Erase(t.Context(), id, room.Actor{System: true}); err != nil {
		t.Fatal(err)
	}
	wantNoRepair("after erasure")
	segments, err := log.Segments(t.Context(), id, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range segments {
		for _, e := range s.Kept {
			if !strings.Contains(string(e.Data), "erased") {
				t.Errorf("after erasure, the log still contains %.200s", e.Data)
			}
		}
	}
}
