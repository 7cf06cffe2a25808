package segment

import (
	"time"

	"rotunda"
)

const (
	// placeWindow is how far the placer looks ahead for the packet with the least network delay.
	placeWindow = 2 * time.Second
	// pauseMin is the silence after which a track may move.
	pauseMin = 400 * time.Millisecond
	// A track is moved in a pause if it deviates from the clock by more than pauseDrift.
	pauseDrift = 15 * time.Millisecond
	// In its first pause of each anchorPeriod, a track moves to the nearest slot. Placers that started at different times agree from then on.
	// A track that has not paused after anchorWait moves only if it deviates by more than soundDrift, so that jitter does not move it.
	anchorPeriod, anchorWait, soundDrift = 2 * time.Minute, 30 * time.Second, 12 * time.Millisecond
)

// placer puts packets on the grid of slots. They keep the spacing of their RTP timestamps, and Origin corrects that in pauses.
type placer struct {
	tracks map[sessionID]*placement
	latest map[rotunda.SSRC]*placement // the session of each speaker's latest packet
}

// placement describes the newest packet of a microphone session.
type placement struct {
	first           Packet // the first one that was placed
	seq             rotunda.Seq
	end, arrived    Ticks  // its end on the grid, and according to its Origin
	expected, spoke uint32 // the timestamps of its end and of the last packet that was not quiet
	period          Ticks  // in which the track was last anchored
}

// placerStart returns where a placer must start to have anchored all tracks at t.
func placerStart(t Ticks) Ticks {
	return t.Add(-anchorWait).floor(ticks(anchorPeriod)).Add(-placeWindow)
}

// place returns the position of the first of the packets, which are in order of time. It reports false for a stray packet.
func (pl *placer) place(packets []trackPacket) (at Ticks, ok bool) {
	p := &packets[0]
	period := p.arrival.floor(ticks(anchorPeriod))
	id := sessionID{p.Track, p.Seq.Session()}
	t, known := pl.tracks[id]
	if known = known && !restarts(p.Packet, t.first, Packet{Seq: t.seq, Timestamp: t.expected, Origin: t.arrived.Micros()}); !known {
		t = &placement{first: p.numbers(), end: leastDelayed(packets).round(frameTicks), expected: p.Timestamp, spoke: p.Timestamp, period: period}
		pl.tracks[id] = t
	}
	gap := Ticks(int32(p.Timestamp - t.expected))
	if p.Seq == t.seq+1 && gap.abs() <= frameTicks*3/4 { // earlier releases stored the sender's uneven timestamps
		gap = 0
	}
	gap = gap.round(min(p.length, frameTicks))
	if at = t.end + gap; known && p.Seq <= t.seq {
		return at, (p.arrival - at).abs() <= ticks(reorderMax+stepMin)
	}
	at = max(at, t.end)
	pauses, tolerance := Ticks(p.Timestamp-t.spoke) > ticks(pauseMin), stepMin
	switch other := pl.latest[p.SSRC]; {
	case other != nil && other != t && (!known || gap > ticks(stepMin)) && (p.arrival-other.arrived).abs() < frameTicks:
		at, t.period = other.end.round(frameTicks), other.period // the voice continues in another session
	case pauses && t.period < period:
		t.period, tolerance = period, 0
	case pauses:
		tolerance = pauseDrift
	case t.period < period && p.arrival >= period.Add(anchorWait):
		t.period, tolerance = period, soundDrift
	}
	if tolerance < pauseDrift || (p.arrival-at).abs() > ticks(tolerance) {
		if want := leastDelayed(packets); (want - at).abs() > ticks(tolerance) {
			at = want.round(frameTicks)
		}
	}
	if !p.quiet {
		t.spoke = p.Timestamp
	}
	t.seq, t.end, t.arrived, t.expected = p.Seq, at+p.length, p.arrival+p.length, t.expected+uint32(gap+p.length)
	pl.latest[p.SSRC] = t
	return at, true
}

// leastDelayed returns the position that the first packet would have with the least delay of its track in placeWindow.
func leastDelayed(packets []trackPacket) Ticks {
	first := &packets[0]
	at, before := first.arrival, first
	for i := 1; i < len(packets) && packets[i].Origin < first.Origin+placeWindow.Microseconds(); i++ {
		if p := &packets[i]; p.Track == first.Track && p.Seq > before.Seq {
			if p.jumps(&before.queued) {
				break
			}
			at, before = min(at, p.arrival-p.after(&first.queued)), p
		}
	}
	return at
}
