package httpstream

import (
	"math"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/opus/packet"
)

const (
	// packetLeast is how many bytes 20 ms have at least, silence too: 120 kbit/s, as radio stations send. Players buffer by bytes, and are as
	// late as what they hold lasts: Chromium takes 32 KiB at a time, MPlayer begins with 64.
	packetLeast = 300
	// aheadMax is how far a program may run ahead of the clock: packets come a little sooner than the first one did.
	aheadMax = 60 * time.Millisecond
	// awaited is how late a packet may come and still find its place.
	awaited = 120 * time.Millisecond
	// lateMost is how late the sound may become by packets that come later than that, one after another. A pause makes up for it.
	lateMost = time.Second
	// forgotten is how many ticks a packet may be behind the newest one; one further behind is of another clock.
	forgotten = 5 * rotunda.ClockRate
	// concealed is how long a hole is at most that players are to fill with what the voice might have gone on like.
	concealed = 3 * rotunda.FrameTicks
)

// stillness is an Opus packet of 20 ms digital silence.
var stillness = packet.Pad(nil, []byte{0xf8, 0xff, 0xfe}, packetLeast)

// timeline makes pages of a program's packets. A second of it takes a second, whatever comes: where nothing does there is silence, as
// time passes. It is pure.
type timeline struct {
	pages *opus.Pages
	began time.Time
	ticks int64  // that have been written since
	known bool   // a packet has come since
	next  uint32 // timestamp behind the newest one
	hush  int64  // ticks of silence that were written since it came
	toc   byte   // of the newest packet
	dtx   bool   // its sender called it silence: what follows it sounds like that
	buf   []byte
}

// ahead is how much more than the time that has passed has been written.
func (t *timeline) ahead(now time.Time) time.Duration {
	return time.Duration(t.ticks)*time.Second/rotunda.ClockRate - now.Sub(t.began)
}

// add takes the next packet of the program and reports whether it is heard: not where it was overtaken, or everything is too late.
func (t *timeline) add(now time.Time, timestamp uint32, payload []byte) bool {
	info, err := packet.Parse(payload)
	if err != nil {
		return false
	}
	gap := int64(int32(timestamp - t.next))
	if t.known && gap < 0 && gap > -forgotten {
		return false
	}
	missing := gap - t.hush
	switch {
	case !t.known || gap < 0: // nothing says when it was
		t.still(now, math.MaxInt64, 0)
	case missing <= concealed:
		t.conceal(now, missing)
	default:
		t.still(now, missing, aheadMax)
	}
	t.known, t.next, t.hush = true, timestamp+uint32(info.Ticks()), 0
	if t.ahead(now) > lateMost {
		return false
	}
	t.toc, t.dtx = payload[0], len(payload) <= 2
	t.buf = packet.Pad(t.buf[:0], payload, packetLeast*info.Ticks()/rotunda.FrameTicks)
	t.put(t.buf, info.Ticks())
	return true
}

// conceal fills a short hole with frames of no bytes, as long as the newest packet's (RFC 7845 §4.1).
func (t *timeline) conceal(now time.Time, missing int64) {
	info, _ := packet.Parse([]byte{t.toc &^ 3}) // one byte is always a packet
	for n := int64(info.FrameTicks); missing >= n && t.ahead(now) < aheadMax; missing -= n {
		t.put(t.empty(info.FrameTicks), info.FrameTicks)
	}
}

// empty is a packet of one frame without a byte.
func (t *timeline) empty(ticks int) []byte {
	t.buf = packet.Pad(t.buf[:0], []byte{t.toc &^ 3}, packetLeast*ticks/rotunda.FrameTicks)
	return t.buf
}

// still writes silence: at most so many ticks, and no more than until it is so far ahead of the clock.
func (t *timeline) still(now time.Time, ticks int64, ahead time.Duration) (written int64) {
	for ; written <= ticks-rotunda.FrameTicks && t.ahead(now)+rotunda.FrameDuration <= ahead; written += rotunda.FrameTicks {
		b := stillness
		if info, _ := packet.Parse([]byte{t.toc &^ 3}); t.dtx && info.FrameTicks == rotunda.FrameTicks {
			b = t.empty(rotunda.FrameTicks)
		}
		t.put(b, rotunda.FrameTicks)
	}
	return written
}

func (t *timeline) put(b []byte, ticks int) {
	t.pages.Add(b, ticks)
	t.ticks += int64(ticks)
}

// cut returns the pages of what has come since the last cut, and of silence where nothing has.
func (t *timeline) cut(now time.Time) (pages []byte, packets int) {
	t.hush += t.still(now, math.MaxInt64, -awaited)
	return t.pages.Cut()
}

// begin begins anew, after a time in which nobody was there.
func (t *timeline) begin(now time.Time) { *t = timeline{pages: t.pages, began: now} }
