package ingest

import (
	"time"

	"rotunda"
)

const (
	// silentLevel is the level, in -dBov, from which a packet is digital silence. A microphone is louder even in a quiet room.
	silentLevel = 120
	// onsetPause is the length of digital silence, in ticks, that indicates a muted sender.
	onsetPause = 8 * frame
)

// onset keeps the first words of a sender that sends only digital silence until its user unmutes. Those words arrive before the
// room's log has confirmed the unmute.
//
// It keeps only a run of sound that began after a pause, while the gate was shut. What a user goes on saying after a host has muted
// them is therefore not kept. The next pause discards the run, because the user may have muted again.
type onset struct {
	sounded bool
	sound   uint32 // timestamp of the newest packet with sound
	silent  bool   // digital silence has followed that packet

	keeping bool // arriving packets go to kept
	kept    backlog
	due     time.Time // when an open gate releases kept; zero until ReleaseAt
	whole   bool      // kept began after a pause, so all of it may pass
	first   uint16    // sequence number of the first released packet
}

// KeepOnsets declares that the sender mutes itself by sending digital silence. The gate then keeps up to LiveMax of the speech that
// begins while it is shut. After each Open, that speech and all further packets wait for ReleaseAt.
func (g *Gate) KeepOnsets() {
	if g.onset == nil {
		g.onset = new(onset)
	}
}

// AwaitsRelease reports whether the gate has opened, and needs a call of ReleaseAt.
func (g *Gate) AwaitsRelease() bool {
	return g.onset != nil && g.onset.keeping && g.shut == None && g.onset.due.IsZero()
}

// ReleaseAt sets the time from which an open gate lets the waiting packets pass.
func (g *Gate) ReleaseAt(at time.Time) {
	if g.AwaitsRelease() {
		g.onset.due = at
	}
}

// DiscardOnset drops the speech that was kept while the gate was shut, and the rest of that run until the gate opens.
func (g *Gate) DiscardOnset() {
	if o := g.onset; o != nil {
		o.keeping, o.whole, o.due = false, false, time.Time{}
		for ; len(o.kept.packets) > 0; o.kept.pop() {
			g.push(o.kept.packets[0])
		}
	}
}

// keep reports whether p has to wait for a release, and stores it in that case.
func (g *Gate) keep(p Packet) bool {
	o := g.onset
	sound, since := p.HasLevel && p.Level&0x7f < silentLevel, int64(int32(p.Timestamp-o.sound))
	newer := since > 0 || since < -rotunda.TicksIn(LateMax) // the timestamps wrap during a long mute
	o.silent = o.silent || newer && p.HasLevel && !sound
	paused := !o.sounded || newer && o.silent && (since >= onsetPause || since < 0)
	if sound && (paused || newer) {
		o.sounded, o.sound, o.silent = true, p.Timestamp, false
	}
	if g.shut != None && paused {
		g.DiscardOnset()
		o.keeping = sound
	}
	if !o.keeping {
		return false
	}
	if len(o.kept.packets) == 0 {
		o.whole = paused
	}
	if !o.kept.push(p) {
		g.refuse(p.Arrival, Rate)
	}
	g.expireOnset(p.Arrival)
	return true
}

// expireOnset makes a shut gate drop the kept packets that are too old to be played live.
func (g *Gate) expireOnset(now time.Time) {
	for kept := &g.onset.kept; g.shut != None && len(kept.packets) > 0 && now.Sub(kept.packets[0].Arrival) > LiveMax; kept.pop() {
		g.push(kept.packets[0])
	}
}

// release moves the kept packets to the backlog, which paces them.
func (g *Gate) release(now time.Time) {
	o := g.onset
	o.keeping, o.due = false, time.Time{}
	if o.whole = o.whole && len(o.kept.packets) > 0; o.whole {
		o.first = o.kept.packets[0].Sequence
	}
	for ; len(o.kept.packets) > 0; o.kept.pop() {
		if !g.backlog.push(o.kept.packets[0]) {
			g.refuse(now, Rate)
		}
	}
}
