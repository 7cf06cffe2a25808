package cascade_test

import (
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
)

// Two nodes dial each other at almost the same time. Once audio flows in either direction, it does not stall.
func TestCrossedDialsDoNotInterruptAudio(t *testing.T) {
	reply := rotunda.StreamID{Room: "k3v8", Track: rotunda.Program, Epoch: 1}
	for _, order := range [][2]rotunda.NodeID{{"eu-1", "us-1"}, {"us-1", "eu-1"}} {
		for lead := time.Duration(0); lead <= 3*far; lead += far / 2 {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 1)
				w.add("us", 1)
				w.add("eu", 1)
				defer w.close()
				w.settle(10 * time.Second)
				first, second := order[0], order[1]
				defer w.speak(second, program).end()
				defer w.speak(first, reply).end()

				listeners := map[rotunda.NodeID]*heard{first: w.listen(first, program, second)}
				time.Sleep(lead)
				listeners[second] = w.listen(second, reply, first)
				time.Sleep(time.Second)
				for id, h := range listeners {
					if got := h.now(); len(got.count) < 30 || got.longest > 2*rotunda.FrameDuration {
						t.Errorf("%s dialled %v earlier: %s got %d frames with a longest gap of %v", first, lead, id, len(got.count), got.longest)
					}
				}
			})
		}
	}
}
