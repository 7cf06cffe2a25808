// Package playout turns a room's program into a continuous stream of Opus packets, for outputs that have no jitter buffer.
//
// The stream advances in real time: when no packets arrive, it is filled with silence. Late packets are still written, and
// the next pause removes their delay. The package is pure, and a Timeline is not safe for concurrent use.
package playout

import (
	"math"
	"time"

	"rotunda"
	"rotunda/node/audio/opus/packet"
	"rotunda/node/media/egress"
	"rotunda/node/media/ingest"
)

const (
	// aheadMax is how far the stream may run ahead of the clock. Some lead is needed, because later packets can arrive
	// with less network delay than the first packet did.
	aheadMax = 60 * time.Millisecond
	// lateWait is how long a packet may be late before silence is written in its place.
	lateWait = 120 * time.Millisecond
	// delayMax limits the delay that builds up when packets keep arriving after lateWait. The next pause removes that
	// delay. It exceeds the longest burst that a speaker's node passes on.
	delayMax = ingest.LiveMax + 2*time.Second
	// While the stream leads the clock by more than shortenFrom, it leaves out every second packet of a pause. A pause has quietLevel, in -dBov.
	shortenFrom, quietLevel = 500 * time.Millisecond, 60
	// pauseMin is the number of ticks kept of a gap during that time, so that sentences stay apart.
	pauseMin = 5 * rotunda.FrameTicks
	// reorderMax is how many ticks a reordered packet can be behind the newest one. An older timestamp belongs to a
	// different clock.
	reorderMax = 5 * rotunda.ClockRate
	// concealMax is the longest gap, in ticks, that is left to the player's packet loss concealment.
	concealMax = 3 * rotunda.FrameTicks
	// bridgeMax is the longest time, in ticks, for which overdue speech is concealed. After digital silence, the decoder would
	// fade in the late packets.
	bridgeMax = rotunda.ClockRate / 2
	// catchUpMax is the longest delay that is filled with silence. It exceeds what any player buffers.
	catchUpMax = time.Minute
)

// Lag bounds how far a stream is behind the clock after Fill.
const Lag = lateWait + rotunda.FrameDuration

// Silence is an Opus packet with 20 ms of digital silence.
var Silence = []byte{0xf8, 0xff, 0xfe}

// A WriteFunc receives the stream's next packet, which lasts ticks. from is the program's packet, or nil if the payload fills a gap.
// The arguments are valid only during the call.
type WriteFunc func(payload []byte, ticks int, from *egress.Packet)

// Timeline places a program's packets in a stream. Create it with New.
type Timeline struct {
	write   WriteFunc
	order   egress.Reorderer
	began   time.Time
	ticks   int64         // ticks of audio written since began
	known   bool          // a packet has arrived since began
	next    uint32        // timestamp that follows the newest packet
	silence int64         // ticks of silence written since the newest packet
	toc     byte          // TOC byte of the newest packet
	dtx     bool          // the newest packet was DTX, so empty frames continue its comfort noise
	quiet   bool          // the newest packet was quiet, and was written
	current egress.Packet // the packet that is being written, kept here to avoid an allocation
}

// New returns a Timeline whose stream begins at the given time.
func New(began time.Time, write WriteFunc) *Timeline {
	return &Timeline{write: write, order: egress.Reorderer{Wait: lateWait}, began: began}
}

// ahead returns how far the written audio is ahead of the clock.
func (t *Timeline) ahead(now time.Time) time.Duration {
	return rotunda.DurationOf(t.ticks) - now.Sub(t.began)
}

// Push adds a packet of the program, in any order.
func (t *Timeline) Push(now time.Time, p *egress.Packet) {
	t.skipSuspension(now)
	t.order.Push(now, *p, t.play)
}

// Replay adds a packet from a rewind buffer. Call it in the order of the timestamps, and before the first Push.
func (t *Timeline) Replay(k egress.Kept) {
	t.add(k.At, egress.Packet{Timestamp: k.Timestamp, Level: k.Level, Sources: k.Sources, Origin: k.Origin, Payload: k.Payload})
}

func (t *Timeline) play(now time.Time, p egress.Packet, _ int) { t.add(now, p) }

// add appends the program's next packet and reports whether it was written. It drops a packet that is invalid or
// reordered, or that would exceed delayMax.
func (t *Timeline) add(now time.Time, p egress.Packet) bool {
	timestamp, level, payload := p.Timestamp, p.Level, p.Payload
	info, err := packet.Parse(payload)
	if err != nil {
		return false
	}
	gap := int64(int32(timestamp - t.next))
	if t.known && gap < 0 && gap > -reorderMax {
		return false
	}
	missing := gap - t.silence
	switch {
	case !t.known || gap <= -reorderMax: // the timestamp has no known relation to the stream
		t.writeSilence(now, math.MaxInt64, 0)
	case missing <= concealMax:
		t.conceal(now, missing)
	case t.ahead(now) > shortenFrom:
		t.writeSilence(now, min(missing, pauseMin), delayMax)
	default:
		t.writeSilence(now, missing, aheadMax)
	}
	t.known, t.next, t.silence = true, timestamp+uint32(info.Ticks()), 0
	if ahead := t.ahead(now); ahead > delayMax || ahead > shortenFrom && t.quiet && level >= quietLevel {
		t.quiet = false
		return false
	}
	t.quiet = level >= quietLevel
	t.toc, t.dtx = payload[0], packet.IsDTX(payload)
	t.current = p
	t.put(payload, info.Ticks(), &t.current)
	return true
}

// conceal fills a short gap with empty frames of the same duration as the newest packet's (RFC 7845 §4.1).
func (t *Timeline) conceal(now time.Time, missing int64) {
	info, _ := packet.Parse([]byte{t.toc &^ 3}) // a lone TOC byte is always a valid packet
	for n := int64(info.FrameTicks); missing >= n && t.ahead(now) < aheadMax; missing -= n {
		t.put([]byte{t.toc &^ 3}, info.FrameTicks, nil)
	}
}

// writeSilence writes up to ticks of silence and returns how many ticks it wrote. It stops early if the stream would
// lead the clock by more than the argument ahead.
func (t *Timeline) writeSilence(now time.Time, ticks int64, ahead time.Duration) (written int64) {
	for ; written <= ticks-rotunda.FrameTicks && t.ahead(now)+rotunda.FrameDuration <= ahead; written += rotunda.FrameTicks {
		b := Silence
		bridges := t.known && !t.quiet && t.silence+written < bridgeMax
		if info, _ := packet.Parse([]byte{t.toc &^ 3}); (t.dtx || bridges) && info.FrameTicks == rotunda.FrameTicks {
			b = []byte{t.toc &^ 3}
		}
		t.put(b, rotunda.FrameTicks, nil)
	}
	return written
}

func (t *Timeline) put(b []byte, ticks int, from *egress.Packet) {
	t.write(b, ticks, from)
	t.ticks += int64(ticks)
}

// Fill writes silence for the time whose packets are overdue. Unless packets wait for an earlier one, the stream then lags by less than Lag.
func (t *Timeline) Fill(now time.Time) {
	t.skipSuspension(now)
	if t.order.Release(now, t.play); t.order.NextTimeout().IsZero() {
		t.silence += t.writeSilence(now, math.MaxInt64, -lateWait)
	}
}

// skipSuspension leaves out the time during which the process did not run. Filling a day with silence would allocate more
// than a gigabyte, and delay the players by a day.
func (t *Timeline) skipSuspension(now time.Time) {
	if behind := -t.ahead(now); behind > catchUpMax {
		t.ticks += rotunda.TicksIn(behind)
		t.known = false
	}
}
