package control

import (
	"testing"

	"rotunda/metrics"
)

func TestRetiringBeforeTheDirectoryHasLoaded(t *testing.T) {
	c := &Control{cfg: Config{Metrics: metrics.New("test", "test")}, archive: new(archiveCache)}
	if c.directory.noteRetired(c, "room", 1); len(c.Rooms()) != 0 {
		t.Errorf("the directory lists %v", c.Rooms())
	}
}
