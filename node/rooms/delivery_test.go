package rooms

import (
	"testing"
	"time"

	"rotunda"
	"rotunda/metrics"
	"rotunda/node/media/egress"
	"rotunda/node/rooms/desired"
)

// countingOutput counts the packets of a program.
type countingOutput struct{ packets int }

func (o *countingOutput) Program(time.Time, *egress.Packet) { o.packets++ }

// An output receives each packet once, from its registration on, and a packet allocates nothing.
func TestOutputsOfAProgram(t *testing.T) {
	d := &delivery{
		metrics: metrics.New("test", ""), enforced: &enforcement{}, program: *egress.NewProgram(0, 0),
		newer: make(chan struct{}), onNewer: func(rotunda.Epoch) {},
	}
	from := &desired.Pull{Stream: rotunda.StreamID{Track: rotunda.Program, Epoch: 1}}
	d.expect(rotunda.Program)
	f := &rotunda.Frame{Payload: []byte{0xf8, 1, 2}}
	send := func() {
		f.Seq++
		f.Timestamp += rotunda.FrameTicks
		d.frame(from, f)
	}
	var early, late countingOutput
	d.addOutput(&early)
	send()
	d.addOutput(&late)
	d.addOutput(&early)
	if allocs := testing.AllocsPerRun(99, send); allocs != 0 { // 100 calls
		t.Errorf("a packet allocates %v times, want 0", allocs)
	}
	if early.packets != 101 || late.packets != 100 {
		t.Errorf("the outputs received %d and %d packets, want 101 and 100", early.packets, late.packets)
	}
}
