package ceiling

import (
	"cmp"
	"slices"

	"rotunda"
)

// keptFrames is the number of packets that a Meter keeps. It covers the reordering that a session accepts for packets of 20 ms.
const keptFrames = 64 + primeFrames

// A listener plays a late frame in its place, or not at all. A Meter's own decoder skips it, and an order measures the first case.
type order struct {
	kept      []keptPacket // the newest packets with audio, by sequence number
	meter     *Meter       // has decoded the kept packets up to the newest; nil unless frames remain
	remaining int          // frames with audio that the last late frame can still amplify
}

type keptPacket struct {
	seq      rotunda.Seq
	loudness uint8
	payload  []byte
}

// position returns the index that a frame has among the kept packets.
func (o *order) position(f *rotunda.Frame) int {
	i, _ := slices.BinarySearchFunc(o.kept, f.Seq, func(p keptPacket, seq rotunda.Seq) int { return cmp.Compare(p.seq, seq) })
	return i
}

// keep stores a copy of a measured frame.
func (o *order) keep(f *rotunda.Frame) {
	if isDTX(f.Payload) {
		return
	}
	var buffer []byte
	if len(o.kept) == keptFrames {
		buffer = o.kept[0].payload[:0]
		o.kept = slices.Delete(o.kept, 0, 1)
	}
	o.kept = slices.Insert(o.kept, o.position(f), keptPacket{f.Seq, f.Loudness, append(buffer, f.Payload...)})
}

// measureAgain raises the loudness of the newest frame to what it is after a recent late frame.
func (o *order) measureAgain(f *rotunda.Frame) {
	if o.meter == nil {
		return
	}
	if f.Loudness = max(f.Loudness, o.meter.loudness(f, f.Payload)); !isDTX(f.Payload) {
		o.remaining--
	}
	if o.remaining == 0 {
		o.meter = nil
	}
}

// measureLate is like Measure, for a frame that others have overtaken. Its loudness includes what it adds to theirs.
func (m *Meter) measureLate(f *rotunda.Frame) (power float64) {
	m.Interrupt()
	o := &m.order
	at := o.position(f)
	if at < primeFrames && len(o.kept) == keptFrames { // its place is no longer known, and it is too late for live listeners
		f.Loudness = loudnessOf(refusedPower)
		return 0
	}
	var earlier [][]byte
	for _, p := range o.kept[max(0, at-primeFrames):at] {
		earlier = append(earlier, p.payload)
	}
	inOrder, late := primedMeter(f, earlier...), rotunda.Frame{Origin: f.Origin, Level: f.Level, Payload: f.Payload}
	inOrder.suspect, inOrder.distrust = 1, m.distrust
	power = inOrder.measure(&late)
	m.suspect = max(m.suspect, inOrder.suspect)

	total, later := powers[late.Loudness], o.kept[at:min(at+spliceFrames, len(o.kept))]
	for _, p := range later {
		total += max(0, powers[inOrder.loudness(f, p.payload)]-max(loudPower, powers[p.loudness]))
	}
	if remaining := spliceFrames - len(later); remaining > 0 {
		o.meter, o.remaining = inOrder, remaining
	}
	f.Level, f.Loudness = late.Level, max(late.Loudness, loudnessOf(total))
	return power
}
