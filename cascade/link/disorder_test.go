//go:build !race

package link_test

import (
	"testing"
	"time"

	"rotunda/cascade/wire"
)

// QUIC declares a late packet lost, and takes that back when it arrives. A link must still measure the path's loss and repair it.
func TestRepairInSpiteOfDisorder(t *testing.T) {
	const rtt, step = 200 * time.Millisecond, 20 * time.Millisecond
	for _, c := range []trial{
		trial{streams: 1, late: .01}.lasting(5 * time.Minute),
		trial{streams: 1, share: .05, late: .01}.lasting(5 * time.Minute),
		trial{streams: 5, share: .05, late: .01, duplicate: .02, step: step}.lasting(time.Minute),
		trial{streams: 80, share: .05, late: .01, duplicate: .02, step: step}.lasting(15 * time.Second),
	} {
		c.rtt, c.seed = rtt, 1
		r := c.run(t)
		if r.disturbed.Late == 0 || c.duplicate > 0 && r.disturbed.Duplicated == 0 {
			t.Errorf("%v: the path has disturbed only %+v", c, r.disturbed)
		}
		if r.unusable > .001 || r.worst >= wire.Lossy {
			t.Errorf("%v: %.3f %% of the frames are missing or late, and the link was %q; want at most 0.1 %%", c, 100*r.unusable, r.worst)
		}
		if loss := float64(r.sender.Lost) / float64(r.sender.Sent); loss < c.share/2 || loss > 2*(c.share+c.late) {
			t.Errorf("%v: the link reports %d of %d packets as lost", c, r.sender.Lost, r.sender.Sent)
		}
	}
}
