package segment

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/node/audio/mix"
)

// A program is mixed in spans. Each span is a function of the packets around it and their positions, so all nodes compute
// the same frames, whichever spans were mixed in advance. Time is divided into cells of SpanCell; a span starts at
// the first quiet moment of its cell.
const (
	// SpanCell is the mean length of a span.
	SpanCell = 20 * time.Second
	// cutSearch is how far into its cell a span may start. If there is no quiet moment in that time, the span starts at
	// the beginning of the cell.
	cutSearch = 10 * time.Second
	// cutQuiet is the silence required before and after a quiet moment.
	cutQuiet = 80 * time.Millisecond
	// The packets in lookback before a span restore the mixer's state: steady noise, stereo, ducking and loudness.
	// Those in lookahead after it distinguish an interpreter's pauses from mutes.
	lookback, lookahead = 10 * time.Second, mix.DuckHold
	// OriginSkewMax is how much earlier than a segment's first packet its other packets can be stamped, in microseconds.
	OriginSkewMax = int64(2 * time.Second / time.Microsecond)
	// reorderMax is how long after the next packet in sequence a reordered packet can arrive. The speaker's node drops
	// packets that arrive later.
	reorderMax = 1500 * time.Millisecond
	// SpanReach is how far a span's inputs extend past the start of its cell. Later packets do not affect the span.
	SpanReach = SpanCell + cutSearch + lookahead + placeWindow
	// SegmentMax is an upper bound on the time from a segment's first packet to its last.
	SegmentMax = 2 * time.Minute

	// spanVersion is part of every span's digest. Change it when the same packets give different frames.
	spanVersion = "rotunda span 4\n"
	// ceilingVersion is like spanVersion, but affects only spans that are subject to the loudness ceiling.
	ceilingVersion = 4
)

// Source is a segment that can be read.
type Source struct {
	Track
	Label Label
	Begun int64 // Origin of its first packet, or a little earlier
	Read  func() ([]Packet, error)
}

// trackPacket is a packet together with the track that it belongs to.
type trackPacket struct {
	Track
	queued
	label Label // set for an interpreter's packet
	at    Ticks // set by the placer
}

// Cell returns the start of the cell that contains t.
func (t Ticks) Cell() Ticks { return t - t%Ticks(0).Add(SpanCell) }

// Span is a part of a program, with the packets that it is mixed from.
type Span struct {
	Cell, From, Until Ticks
	packets           []trackPacket // without duplicates, in order of position
}

// Spans divides the packets of several nodes into spans. It reads each source at most once, in order of Begun. Create
// it with NewSpans.
type Spans struct {
	Unread int // sources that could not be read

	sources []Source      // not read yet, the earliest first
	start   int64         // packets with an earlier Origin are ignored
	pending []trackPacket // read but not placed, in order of time
	placer  placer
	packets []trackPacket // placed and still needed, in order of position
	cell    Ticks         // cell of the next span
}

// NewSpans returns an iterator over the spans of the sources, starting with the cell that contains from.
func NewSpans(sources []Source, from Ticks) *Spans {
	start := placerStart(from.Cell().Add(-lookback)).Micros()
	sources = slices.DeleteFunc(slices.Clone(sources), func(s Source) bool { return s.Begun < start-SegmentMax.Microseconds() })
	slices.SortStableFunc(sources, func(a, b Source) int { return cmp.Compare(a.Begun, b.Begun) })
	return &Spans{sources: sources, start: start, cell: from.Cell(), placer: placer{map[sessionID]*placement{}, map[rotunda.SSRC]*placement{}}}
}

// Next returns the next span that has packets, and false after the last one.
func (s *Spans) Next() (Span, bool) {
	for {
		cell := s.cell
		s.cell = cell.Add(SpanCell)
		s.read(cell.Add(SpanReach))
		s.place(cell.Add(SpanReach - placeWindow))
		s.packets = slices.Delete(s.packets, 0, search(s.packets, cell.Add(-lookback)))
		span := Span{Cell: cell, From: cut(s.packets, cell), Until: cut(s.packets, s.cell)}
		if len(between(s.packets, span.From.Add(-idleMax), span.Until)) > 0 {
			span.packets = slices.Clone(between(s.packets, span.From.Add(-lookback), span.Until.Add(lookahead)))
			return span, true
		}
		next := int64(microsMax)
		if len(s.packets) > 0 {
			next = s.packets[0].at.Micros()
		} else if len(s.pending) > 0 {
			next = s.pending[0].Origin
		}
		if len(s.sources) > 0 {
			next = min(next, s.sources[0].Begun-OriginSkewMax)
		}
		if next >= microsMax || s.cell.Micros() >= microsMax {
			return Span{}, false
		}
		s.cell = max(s.cell, TicksOf(next).Add(-SpanReach).Cell())
	}
}

// read reads all sources that can have packets before until.
func (s *Spans) read(until Ticks) {
	before := len(s.pending)
	for ; len(s.sources) > 0 && s.sources[0].Begun-OriginSkewMax < until.Micros(); s.sources = s.sources[1:] {
		source := s.sources[0]
		packets, err := source.Read()
		if err != nil {
			s.Unread++
			continue
		}
		for _, p := range packets {
			if q, ok := newQueued(p); ok && p.Origin >= s.start {
				s.pending = append(s.pending, trackPacket{Track: source.Track, queued: q, label: source.Label})
			}
		}
	}
	if len(s.pending) > before {
		// Nodes may label copies of a packet differently, and release 0.6.0 omits the loudness. The same copy must be kept whichever was read first.
		slices.SortFunc(s.pending, func(a, b trackPacket) int {
			if order := byTime(a, b); order != 0 {
				return order
			}
			return cmp.Or(cmp.Compare(b.label, a.label), cmp.Compare(b.Loudness, a.Loudness))
		})
		s.pending = slices.CompactFunc(s.pending, func(a, b trackPacket) bool { return byTime(a, b) == 0 })
	}
}

// place places the pending packets before until.
func (s *Spans) place(until Ticks) {
	n := 0
	for ; n < len(s.pending) && s.pending[n].Origin < until.Micros(); n++ {
		if at, ok := s.placer.place(s.pending[n:]); ok {
			s.pending[n].at = at
			s.packets = append(s.packets, s.pending[n])
		}
	}
	s.pending = slices.Delete(s.pending, 0, n)
	slices.SortFunc(s.packets, byPosition)
}

// byPosition orders placed packets. Of a speaker's packets for one slot, the first is played: sound before silence, and
// then the earlier session.
func byPosition(a, b trackPacket) int {
	switch {
	case a.at != b.at:
		return cmp.Compare(a.at, b.at)
	case a.quiet == b.quiet:
		return cmp.Or(bySequence(a, b), cmp.Compare(a.Origin, b.Origin))
	case a.quiet:
		return 1
	}
	return -1
}

// byTime orders packets by Origin and then by track and sequence number. Copies of a packet on different nodes compare
// equal, because Origin is set only once, by the node that received the packet from the speaker.
func byTime(a, b trackPacket) int {
	if a.Origin != b.Origin {
		return cmp.Compare(a.Origin, b.Origin)
	}
	return bySequence(a, b)
}

func bySequence(a, b trackPacket) int {
	return cmp.Or(cmp.Compare(a.SSRC, b.SSRC), cmp.Compare(a.Epoch, b.Epoch), cmp.Compare(a.Seq, b.Seq))
}

// search returns the index of the first packet at or after t.
func search(packets []trackPacket, t Ticks) int {
	n, _ := slices.BinarySearchFunc(packets, t, func(p trackPacket, at Ticks) int { return cmp.Compare(p.at, at) })
	return n
}

// between returns the packets in [from, until).
func between(packets []trackPacket, from, until Ticks) []trackPacket {
	return packets[search(packets, from):search(packets, until)]
}

// cut returns where the span of a cell starts.
func cut(packets []trackPacket, cell Ticks) Ticks {
	at := cell
	for _, p := range packets[search(packets, cell.Add(-cutQuiet)):] {
		if p.at >= at.Add(cutQuiet) {
			break
		}
		if !p.quiet {
			at = p.at.Add(cutQuiet + rotunda.FrameDuration)
			at -= at % frameTicks
		}
		if at >= cell.Add(cutSearch) {
			return cell
		}
	}
	return at
}

// Digest identifies the span's bounds and packets in 63 bits. Spans with the same digest have the same frames.
func (s Span) Digest() uint64 {
	h := sha256.New()
	b := binary.BigEndian.AppendUint64([]byte(spanVersion), uint64(s.From))
	h.Write(binary.BigEndian.AppendUint64(b, uint64(s.Until)))
	for _, p := range s.packets {
		b = binary.BigEndian.AppendUint32(b[:0], uint32(p.SSRC))
		for _, n := range [...]uint64{uint64(p.Epoch), uint64(p.Seq), uint64(p.Origin), uint64(p.at)} {
			b = binary.BigEndian.AppendUint64(b, n)
		}
		if p.Loudness != 0 {
			b = append(b, ceilingVersion, p.Loudness)
		}
		h.Write(append(b, p.label.Language()...))
	}
	return binary.BigEndian.Uint64(h.Sum(nil)) >> 1
}

// Speakers lists the speakers whose packets the span is mixed from and those who are interpreted in it, in ascending
// order.
func (s Span) Speakers() []rotunda.SSRC {
	all, labels := map[rotunda.SSRC]bool{}, map[Label]bool{}
	for _, p := range s.packets {
		all[p.SSRC], labels[p.label] = true, true
	}
	for label := range labels {
		for _, ssrc := range label.Speakers() {
			all[ssrc] = true
		}
	}
	return slices.Sorted(maps.Keys(all))
}

// Language returns the language of the span's interpreters, or "" if it has only the floor's packets.
func (s Span) Language() string {
	for _, p := range s.packets {
		if p.label != "" {
			return p.label.Language()
		}
	}
	return ""
}

// Complete reports whether no speaker's sequence numbers have a gap.
func (s Span) Complete() bool {
	last := map[Track]rotunda.Seq{}
	for _, p := range s.packets {
		if before, ok := last[p.Track]; ok && p.Seq > before+1 {
			return false
		}
		last[p.Track] = p.Seq
	}
	return true
}
