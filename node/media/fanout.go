package media

import (
	"time"

	"rotunda/node/media/egress"
	"rotunda/node/media/rtp"
)

// do sends a job's packet to everybody it is for.
func (sh *shard) do(now time.Time, j *job) {
	if j.session != nil {
		j.session.sentAt = now
		sh.send(now, j.session, j.track, separately, j)
		return
	}
	st := &j.room.seats[sh.index]
	st.sentAt = now
	if j.begins {
		st.reseat(j.frames, j.lowBegins)
	}
	maker := singly
	switch j.rendition {
	case mergedFrames:
		maker = merged
	case lowBitrate:
		maker = transcoded
	}
	st.recent[maker.Series].fetch(j)
	list := st.lists[j.rendition]
	first := st.rotate(len(list))
	sh.each(now, list[first:], maker, j)
	sh.each(now, list[:first], maker, j)
	if j.rendition == singleFrames {
		sh.each(now, st.lists[undecided], maker, j)
	}
	if j.rendition != redundant {
		st.recent[maker.Series].put(j)
	}
}

// rotate returns the index at which the next fan-out to n sessions begins. A full queue drops the end of a burst, so a fixed order would
// silence the same listeners each time, and they would have no loss to report. Steps of the golden ratio spread the drops evenly.
func (st *seats) rotate(n int) int {
	st.phase += 0x9e3779b9
	return int(uint64(st.phase) * uint64(n) >> 32)
}

// some is how many sessions' memory is asked for at once. One after another they cost half as much again: the processor waits for where
// in memory each is (its page), if not for what is there.
const some = 8

// each makes a packet for every session of a list. No session is still in the cache from the previous packet, so the loop
// prefetches the sessions ahead in two steps: first their outlets, then what those refer to.
func (sh *shard) each(now time.Time, list []*Session, maker egress.Maker, j *job) {
	if len(list) == 0 {
		return
	}
	part := func(i int) []*Session { return list[min(max(i, 0), len(list)):min(max(i+some, 0), len(list))] }
	for i := -2 * some; i < len(list); i += some {
		for _, n := range part(i + 2*some) {
			fetchOutlet(n)
		}
		for _, n := range part(i + some) {
			n.fetchFurther()
		}
		for _, n := range part(i) {
			sh.send(now, n, 0, maker, j)
		}
	}
}

// send makes one packet of one session.
func (sh *shard) send(now time.Time, n *Session, index int, maker egress.Maker, j *job) {
	to := n.to.Load()
	if to == nil || n.sender == nil || n.ended.Load() || n.paused(now, sh.server.silenceLimit()) {
		return
	}
	t := &n.tracks[index]
	was, _, _ := t.splice.Back(0)
	sequence, timestamp, begun := t.splice.Number(now, maker, j.sequence, j.timestamp)
	if t.splice.IsStale(sequence) {
		sh.server.metrics.EgressDropped.With("duplicate").Inc()
		return
	}
	if step := int16(sequence - t.sent.Next(sequence)); step != 0 {
		t.skipped.Add(max(int32(step), -1)) // a late packet fills one gap
	}
	if was != maker || n.changed && index == 0 {
		n.changed = n.changed && index != 0
		t.series = t.sent.Next(sequence)
		if begun { // it has a mark that is the track's own
			t.series = sequence + 1
		}
	} else if age := int16(sequence - t.series); age > egress.SpliceHorizon || age < -egress.SpliceHorizon {
		t.series = sequence - egress.SpliceHorizon
	}
	h := t.header(j, sequence, timestamp)
	h.Marker = h.Marker || begun
	if j.rendition == redundant {
		h.PayloadType = t.payload.red
		if j.payload[0]&0x7f != t.payload.opus {
			rtp.Retype(j.payload, t.payload.opus)
		}
	}
	head := sh.head[:h.Put(sh.head[:])]
	b, err := n.sender.RTP(sh.batch.slots[sh.batch.n][:], head, j.payload, &t.sent)
	if err != nil {
		sh.server.metrics.EgressDropped.With("duplicate").Inc()
		return
	}
	sh.media++
	sh.commit(to, len(b))
	if !n.first {
		n.first = true
		if !n.untimed.Load() {
			sh.server.metrics.JoinTime.Observe(now.Sub(n.asked).Seconds())
		}
	}
	if report, due := t.clock.sent(now, timestamp, j.origin, len(j.payload)); due {
		report.SSRC = t.ssrc
		sh.put(to, n.sender.RTCP(sh.report[:0], rtp.AppendSenderReport(sh.plain[:0], report, cname)))
	}
}

// header is that of a packet in the track's own numbers.
func (t *track) header(j *job, sequence uint16, timestamp uint32) rtp.Header {
	return rtp.Header{
		PayloadType: t.payload.opus, Marker: j.marker, Sequence: sequence, Timestamp: timestamp, SSRC: t.ssrc,
		Sources: &j.sources, LevelID: t.payload.level, Level: j.level,
	}
}

// again sends packets of the program once more, as they were.
func (sh *shard) again(n *Session, index int, m rtp.Missing) {
	to := n.to.Load()
	if to == nil || n.sender == nil || n.ended.Load() || n.takes == redundant || n.takes == lowBitrate && n.congested.Load() {
		return
	}
	t := &n.tracks[index]
	for i := range 17 {
		if i > 0 && m.Also>>(i-1)&1 == 0 {
			continue
		}
		sequence := m.Sequence + uint16(i)
		maker, theirs, later := t.splice.Back(sequence)
		if int16(sequence-t.series) < 0 || maker == separately || maker.Series == egress.NoSeries {
			continue // it was another packet, and would not be the same to the bit
		}
		j, ok := n.seats.recent[maker.Series].find(theirs)
		if !ok {
			continue
		}
		h := t.header(&j, sequence, j.timestamp+later)
		head := sh.head[:h.Put(sh.head[:])]
		if b := n.sender.AgainRTP(sh.batch.slots[sh.batch.n][:], head, j.payload, &t.sent); b != nil {
			sh.media++
			sh.commit(to, len(b))
			t.resent.Add(1)
			sh.server.metrics.EgressResent.Inc()
		}
	}
}
