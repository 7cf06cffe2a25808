package control

import (
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// An offline decision survives a start with an empty log, and is appended once the log has the room again.
func TestOutboxSurvivesAnEmptyLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, dir := newMesh(t), t.TempDir()
		a := m.start("a", dir)
		id := stage(a.node)
		a.watch(id)
		away(a)
		a.do(id, ada, room.Remove{User: "cyd", Ban: true})
		a.cancel()

		backup := m.log
		m.log = new(eventlog.Memory)
		m.start("a", dir)
		time.Sleep(time.Hour) // virtual time
		if files, err := os.ReadDir(dir); err != nil || len(files) != 1 {
			t.Fatalf("the outbox has %v (%v), want the decision", files, err)
		}

		entries, _, err := backup.Read(t.Context(), id, eventlog.Position{}, eventlog.ReadMax)
		must(t, err)
		restored := eventlog.Batch{Summary: []byte("{}")}
		for _, e := range entries {
			restored.Records = append(restored.Records, eventlog.Record{ID: e.ID, Data: e.Data})
		}
		_, err = m.log.Append(t.Context(), id, restored)
		must(t, err)
		time.Sleep(2 * unknownRetry)
		if !slices.ContainsFunc(m.entries(id), func(e room.Event) bool { return e.Is[room.EventRemoved]() && e.User() == "cyd" && e.View().Ban }) {
			t.Error("the restored log does not have the ban")
		}
		if files, err := os.ReadDir(dir); err != nil || len(files) != 0 {
			t.Errorf("the outbox has %v (%v) after the decision was appended", files, err)
		}
	})
}
