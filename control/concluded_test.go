package control

import (
	"strings"
	"testing"

	"rotunda/control/room"
)

// A node that still follows a fully compacted room finds nothing to repair and does not restore erased data.
func TestCompactedRoomsNeedNoRepair(t *testing.T) {
	log, c := onEtcd(t)
	const id = "year00000001"
	if err := liveThrough(t, c, 1); err != nil {
		t.Fatal(err)
	}
	whole := func(when string) {
		t.Helper()
		names, err := c.Mend(t.Context(), id)
		if err != nil || len(names) > 0 {
			t.Errorf("%s: mended %q, %v", when, names, err)
		}
	}
	whole("folded for good")
	if err := c.Erase(t.Context(), id, room.Actor{System: true}); err != nil {
		t.Fatal(err)
	}
	whole("erased")
	segments, err := log.Segments(t.Context(), id, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range segments {
		for _, e := range s.Kept {
			if !strings.Contains(string(e.Data), string(room.EventErased)) {
				t.Errorf("erased, the log still has %.200s", e.Data)
			}
		}
	}
}
