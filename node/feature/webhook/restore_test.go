package webhook_test

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/control/eventlog"
	"rotunda/node/feature/webhook"
)

// After the control log is replaced by an empty one, a node writes nothing to it, so that a backup can still be
// restored.
func TestEmptyLogStaysEmpty(t *testing.T) {
	r, checkpointFile := receive(t, nil), filepath.Join(t.TempDir(), "witness")
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t)
		m.checkpointFile = checkpointFile
		for _, c := range []struct {
			log     string
			written bool
		}{{"first", true}, {"second", false}} {
			m.log = &eventlog.Memory{ID: c.log}
			n := m.start("n1", r.target())
			time.Sleep(time.Minute) // synctest's fake clock
			n.stop()
			if head, err := m.log.Head(t.Context(), webhook.Stream); err != nil || head.Seq > 0 != c.written {
				t.Errorf("the %s log has %d webhook entries (%v)", c.log, head.Seq, err)
			}
		}
	})
}
