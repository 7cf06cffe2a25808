package store

import (
	"slices"
	"time"

	"rotunda"
	"rotunda/node/feature/recording/segment"
)

const (
	// gapMin is the shortest loss that is reported. An ordinary failover loses less.
	gapMin = 3 * time.Second
	// gapFramesMin is the least number of frames that a speaker sends in gapMin, with DTX.
	gapFramesMin = 7
	// recoveryLead is how long before its event in the log a recovery may have taken effect.
	recoveryLead = 2 * time.Second
)

// Gap is a period in which a speaker was live, but no node recorded them.
type Gap struct {
	From  time.Time `json:"from"`
	Until time.Time `json:"until"`
}

// gapProbe finds the packets of one speaker on both sides of a room.Recovery.
type gapProbe struct {
	ssrc          rotunda.SSRC
	since, at     time.Time // since when the speaker could be recorded, and the time of the recovery
	republished   bool
	before, after probedPacket // zero: none
}

type probedPacket struct {
	origin int64
	epoch  rotunda.Epoch
	seq    rotunda.Seq
}

// gapFinder finds the gaps of a recording while its segments are read. It is not safe for concurrent use.
type gapFinder struct {
	room   Room
	probes []*gapProbe
	unread map[int]segment.Source // by index in the sources
}

// findGaps returns a gapFinder, and changes the sources so that it sees the packets that are read from them.
func findGaps(room Room, sources []segment.Source) *gapFinder {
	f := &gapFinder{room: room, unread: map[int]segment.Source{}}
	for _, r := range room.Recoveries {
		for _, ssrc := range r.Speakers {
			if room.Speakers[ssrc] {
				since := slices.MaxFunc([]time.Time{r.Since.Add(room.RecordAfter), room.ConsentedAt[ssrc], room.TrimStart}, time.Time.Compare)
				f.probes = append(f.probes, &gapProbe{ssrc: ssrc, since: since, at: r.At, republished: r.Republished})
			}
		}
	}
	for i, s := range sources {
		sources[i].Read = func() ([]segment.Packet, error) {
			delete(f.unread, i)
			packets, err := s.Read()
			for _, p := range f.probes {
				if p.ssrc == s.SSRC {
					p.observe(s.Epoch, packets)
				}
			}
			return packets, err
		}
		if slices.ContainsFunc(f.probes, func(p *gapProbe) bool { return p.ssrc == s.SSRC }) {
			f.unread[i] = sources[i]
		}
	}
	return f
}

func (p *gapProbe) observe(epoch rotunda.Epoch, packets []segment.Packet) {
	split := p.at.Add(-recoveryLead).UnixMicro()
	for _, packet := range packets {
		switch seen := (probedPacket{packet.Origin, epoch, packet.Seq}); {
		case seen.origin <= split && seen.origin > p.before.origin:
			p.before = seen
		case seen.origin > split && (p.after.origin == 0 || seen.origin < p.after.origin):
			p.after = seen
		}
	}
}

// gap returns the period without packets, and whether audio was lost in it. A mute or a pause skips no sequence numbers, and
// a microphone keeps its numbering when it is published again.
func (p *gapProbe) gap() (g Gap, lost bool) {
	g = Gap{From: time.UnixMicro(max(p.before.origin, p.since.UnixMicro())).UTC(), Until: p.at}
	resumed := time.UnixMicro(p.after.origin).UTC()
	if p.after.origin == 0 || p.after.epoch != p.before.epoch && resumed.Sub(p.at) > gapMin {
		return g, !p.republished && p.before.origin != 0 // the session ended before the recovery
	}
	skipped := int64(p.after.seq) - int64(p.before.seq)
	if lostUntil := time.UnixMicro(p.before.origin).Add(time.Duration(skipped) * rotunda.FrameDuration); lostUntil.After(g.Until) {
		g.Until = lostUntil.UTC() // the speaker's node became reachable only after the recovery
	}
	if resumed.Sub(g.Until) <= gapMin {
		g.Until = resumed
	}
	if p.after.epoch != p.before.epoch { // the first frames of a new session may precede the recorder's subscription
		skipped -= int64(time.Second / rotunda.FrameDuration)
	}
	return g, skipped > gapFramesMin
}

// gaps returns the gaps between the trim points, in order and without overlaps. Call it after the program has been played.
func (f *gapFinder) gaps() (merged []Gap) {
	for _, s := range f.unread { // playback skips the segments outside the trim points
		_, _ = s.Read() // a failure marks the file as incomplete
	}
	var all []Gap
	for _, p := range f.probes {
		g, lost := p.gap()
		if end := f.room.TrimEnd; !end.IsZero() && g.Until.After(end) {
			g.Until = end
		}
		if lost && g.Until.Sub(g.From) >= gapMin && !f.room.Cuts.Cover(g.From, g.Until) {
			all = append(all, g)
		}
	}
	slices.SortFunc(all, func(a, b Gap) int { return a.From.Compare(b.From) })
	for _, g := range all {
		if last := len(merged) - 1; last < 0 || g.From.After(merged[last].Until) {
			merged = append(merged, g)
		} else if g.Until.After(merged[last].Until) {
			merged[last].Until = g.Until
		}
	}
	return merged
}
