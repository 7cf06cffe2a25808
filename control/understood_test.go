package control

import (
	"testing"
	"testing/synctest"

	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// A node that meets events of a newer version leaves snapshots of that room to the newer nodes.
func TestNoSnapshotOfWhatIsNotUnderstood(t *testing.T) {
	for _, data := range []string{`{"seq":2,"type":"sparkled"}`, `{"seq":2,"type":"muted","user":"bob","until":"tomorrow"}`} {
		bubble(t, func(t *testing.T, log *faulty) {
			n := start(t, log, "n1")
			synctest.Wait()
			id := n.create("Talk")
			b := eventlog.Batch{After: headOf(t, log, id), Records: []eventlog.Record{{ID: "newer", Data: []byte(data)}}}
			if _, err := log.Append(t.Context(), id, b); err != nil {
				t.Fatal(err)
			}
			for i := range compactedEvery + 10 {
				n.do(id, ada, room.Publish{Node: "n1"})
				if i%10 == 0 {
					synctest.Wait()
				}
			}
			if s, err := log.Snapshots(t.Context(), id); err != nil || len(s) != 0 {
				t.Errorf("%s: %d snapshots, %v", data, len(s), err)
			}
		})
	}
}
