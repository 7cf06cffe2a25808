package segment

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/node/audio/mix"
)

// A program is mixed in spans. Each span is a function of the packets around it, so all nodes compute the same frames,
// whichever spans were mixed in advance. Time is divided into cells of SpanCell; a span starts at the first quiet
// moment of its cell.
const (
	// SpanCell is the mean length of a span.
	SpanCell = 20 * time.Second
	// cutSearch is how far into its cell a span may start. If there is no quiet moment in that time, the span starts at
	// the beginning of the cell.
	cutSearch = 10 * time.Second
	// cutQuiet is the silence required before and after a quiet moment.
	cutQuiet = 80 * time.Millisecond
	// warmUp is how much audio before a span is mixed and discarded, so that the mixer learns the speakers and their
	// jitter.
	warmUp = 2 * time.Second
	// A span with an interpreter has more packets around it. channelLookback restores the ducking and the speakers'
	// loudness at its start; that audio is decoded but not encoded. channelLookahead distinguishes pauses from mutes.
	channelLookback, channelLookahead = 10 * time.Second, mix.DuckHold
	// reorderMax is how long after the next packet in sequence a reordered packet can arrive. The speaker's node drops
	// packets that arrive later.
	reorderMax = 1500 * time.Millisecond
	// idleMax is how long the mixer's output is kept after the last packet. It covers two DTX intervals.
	idleMax = 900 * time.Millisecond
	// SpanReach is how far a span's inputs extend past the start of its cell. Later packets do not affect the span.
	SpanReach = SpanCell + cutSearch + channelLookahead
	// SegmentMax is an upper bound on the time from a segment's first packet to its last.
	SegmentMax = 2 * time.Minute

	// spanVersion is part of every span's digest. Change it when the same packets give different frames.
	// channelVersion replaces it for spans with an interpreter.
	spanVersion, channelVersion = "rotunda span 2\n", "rotunda channel span 3\n"
)

// Cell returns the start of the cell that contains t.
func (t Ticks) Cell() Ticks { return t - t%Ticks(0).Add(SpanCell) }

// Span is a part of a program, with the packets that it is mixed from.
type Span struct {
	Cell, From, Until Ticks
	packets           []trackPacket // without duplicates, in order of time
}

// Spans divides the packets of several nodes into spans. It reads each source at most once, in order of Begun. Create
// it with NewSpans.
type Spans struct {
	Unread int // sources that could not be read

	sources []Source      // not read yet, the earliest first
	packets []trackPacket // read and still needed, in order of time
	cell    Ticks         // cell of the next span
}

// NewSpans returns an iterator over the spans of the sources, starting with the cell that contains from.
func NewSpans(sources []Source, from Ticks) *Spans {
	earliest := from.Cell().Add(-SegmentMax - channelLookback).Micros()
	sources = slices.DeleteFunc(slices.Clone(sources), func(s Source) bool { return s.Begun < earliest })
	slices.SortStableFunc(sources, func(a, b Source) int { return cmp.Compare(a.Begun, b.Begun) })
	return &Spans{sources: sources, cell: from.Cell()}
}

// Next returns the next span that has packets, and false after the last one.
func (s *Spans) Next() (Span, bool) {
	for {
		cell := s.cell
		s.cell = cell.Add(SpanCell)
		s.read(cell.Add(SpanReach))
		s.packets = s.packets[search(s.packets, cell.Add(-channelLookback)):]
		span := Span{Cell: cell, From: cut(s.packets, cell), Until: cut(s.packets, s.cell)}
		if span.packets = between(s.packets, span.From.Add(-warmUp), span.Until.Add(warmUp)); len(span.packets) > 0 {
			if span.Language() != "" {
				span.packets = between(s.packets, span.From.Add(-channelLookback), span.Until.Add(channelLookahead))
			}
			span.packets = reorder(span.packets)
			return span, true
		}
		next := int64(microsMax)
		if len(s.packets) > 0 {
			next = s.packets[0].Origin
		}
		if len(s.sources) > 0 {
			next = min(next, s.sources[0].Begun-originSkewMax)
		}
		if next >= microsMax || s.cell.Micros() >= microsMax {
			return Span{}, false
		}
		s.cell = max(s.cell, TicksOf(next).Add(-SpanReach).Cell())
	}
}

// read reads all sources that can have packets before until.
func (s *Spans) read(until Ticks) {
	before := len(s.packets)
	for ; len(s.sources) > 0 && s.sources[0].Begun-originSkewMax < until.Micros(); s.sources = s.sources[1:] {
		source := s.sources[0]
		packets, err := source.Read()
		if err != nil {
			s.Unread++
			continue
		}
		for _, p := range packets {
			s.packets = append(s.packets, trackPacket{source.Track, p, source.Label})
		}
	}
	if len(s.packets) > before {
		// Nodes may label copies of a packet differently. The same copy must be kept whichever was read first.
		slices.SortFunc(s.packets, func(a, b trackPacket) int {
			if order := byTime(a, b); order != 0 {
				return order
			}
			return cmp.Compare(b.label, a.label)
		})
		s.packets = slices.CompactFunc(s.packets, func(a, b trackPacket) bool { return byTime(a, b) == 0 })
	}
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
	n, _ := slices.BinarySearchFunc(packets, t.Micros(), func(p trackPacket, at int64) int { return cmp.Compare(p.Origin, at) })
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
		origin := TicksOf(p.Origin)
		if origin >= at.Add(cutQuiet) {
			break
		}
		if p.Level < quietLevel {
			at = origin.Add(cutQuiet + rotunda.FrameDuration)
			at -= at % frameTicks
		}
		if at >= cell.Add(cutSearch) {
			return cell
		}
	}
	return at
}

// reorder returns a sorted copy of the packets in which each reordered packet has the Origin of its successor in
// sequence, so that it is played in sequence order.
func reorder(packets []trackPacket) []trackPacket {
	packets = slices.Clone(packets)
	slices.SortStableFunc(packets, bySequence)
	for i := len(packets) - 2; i >= 0; i-- {
		p, next := &packets[i], &packets[i+1]
		if late := p.Origin - next.Origin; p.Track == next.Track && late > 0 && late <= reorderMax.Microseconds() {
			p.Origin = next.Origin
		}
	}
	slices.SortStableFunc(packets, byTime)
	return packets
}

// Digest identifies the span's bounds and packets in 63 bits. Spans with the same digest have the same frames.
func (s Span) Digest() uint64 {
	h := sha256.New()
	version := spanVersion
	if s.Language() != "" {
		version = channelVersion
	}
	b := binary.BigEndian.AppendUint64([]byte(version), uint64(s.From))
	h.Write(binary.BigEndian.AppendUint64(b, uint64(s.Until)))
	for _, p := range s.packets {
		b = binary.BigEndian.AppendUint32(b[:0], uint32(p.SSRC))
		for _, n := range [...]uint64{uint64(p.Epoch), uint64(p.Seq), uint64(p.Origin)} {
			b = binary.BigEndian.AppendUint64(b, n)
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

var errSpanEnds = errors.New("end of the span")

// Mix calls out with each frame of the span and its position, and returns the first error that out returns. A frame
// belongs to the span during which the mixer emits it. Each forwarded packet is therefore in exactly one span, although
// its position can be slightly outside that span. Periods without recorded packets have no frames. To mix only the end
// of a span, which is faster, a caller may raise s.From; the encoded bytes then differ from those of a full mix.
func (s Span) Mix(codecs mix.Codecs, out func(at Ticks, f *rotunda.Frame) error) error {
	var zero Ticks // position of timestamp 0
	from, until := s.From.Time(), s.Until.Time()
	var p *player
	p = newPlayer(codecs, func(now time.Time, f *rotunda.Frame) error {
		if zero == 0 {
			zero = TicksOf(now.UnixMicro()) - Ticks(f.Timestamp)
		}
		switch {
		case !now.Before(until):
			return errSpanEnds
		case now.Before(from) || now.Sub(p.latest) > idleMax:
			return nil
		}
		return out(zero+Ticks(f.Timestamp), f)
	})
	lookback := warmUp
	if s.Language() != "" {
		lookback, p.encodeFrom = channelLookback, from.Add(-warmUp)
	}
	packets := s.packets[search(s.packets, s.From.Add(-lookback)):]
	p.mutes = findMutes(packets)
	for _, packet := range packets {
		if p.push(packet); p.err != nil {
			break
		}
	}
	if err := p.finish(); !errors.Is(err, errSpanEnds) {
		return err
	}
	return nil
}
