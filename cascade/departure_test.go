package cascade_test

import (
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
)

// When an autoscaler drains and stops most nodes at once, the remaining node must not report any of them as dead.
func TestManyNodesLeaveAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2)
		w.add("eu", 9)
		defer w.close()
		w.settle(2 * time.Minute)
		remaining, leaving := w.order[0], w.order[1:]
		for _, id := range leaving {
			w.nodes[id].SetDraining(true)
		}
		time.Sleep(time.Minute)
		for _, id := range leaving {
			w.nodes[id].stop()
		}
		time.Sleep(time.Minute)
		for _, id := range leaving {
			if state := w.state(remaining, id); state != rotunda.Left {
				t.Errorf("%s is %s, want left", id, state)
			}
		}
	})
}
