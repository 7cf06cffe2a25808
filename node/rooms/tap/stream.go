package tap

import (
	"bytes"
	"slices"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/opus/packet"
	"rotunda/node/audio/pcm"
	"rotunda/node/media/audiosocket"
	"rotunda/node/media/egress"
	"rotunda/node/media/ingest"
)

const (
	// reorderWait is how long packets wait for an earlier one before it counts as lost.
	reorderWait = 40 * time.Millisecond
	// concealMax is how many lost frames in a row are concealed. The rest of a longer gap is silence.
	concealMax = 5
	// fillDelay is how long a packet may be overdue before silence is delivered in its place. It equals the longest wait for
	// a retransmission on a speaker's uplink.
	fillDelay = 120 * time.Millisecond
	// trailingSilence is how long a speaker's stream is filled with silence after their last packet.
	trailingSilence = time.Second
	// driftMax is how far a stream's position may be from the clock. It bounds the silence that is delivered at once.
	// After a stall, the position can also lead by the length of the burst.
	driftMax = time.Second
	// pauseMin is the number of frames kept of a pause while the stream catches up after a burst, so that sentences stay apart.
	pauseMin = 5
	// silencePower is the mean square below which a packet counts as silent: -80 dBov.
	silencePower = 1e-8
	// silentSizeMax is the size of a packet of digital silence. The first one after speech can decode to a remnant of it.
	silentSizeMax = 3
)

// Packet is one Opus packet of a stream.
type Packet = egress.Packet

// shared holds the state that is common to all streams of a Router.
type shared struct {
	origin  time.Time
	stats   Stats
	samples [opus.SamplesMax]float32    // scratch space
	silence [rotunda.FrameTicks]float32 // always zero
}

// group is the outputs of a stream that share a format.
type group struct {
	format    audiosocket.Format
	converter *audiosocket.Converter // nil for Opus
	outputs   []*Output
}

// stream orders the packets of one source, decodes them, and fills the gaps. Its position follows the clock, so that an
// hour of a room gives an hour of samples. A packet that arrives after its time was filled is still delivered, and the
// next pause is shortened instead.
type stream struct {
	*shared
	user    rotunda.UserID // empty for a mix
	groups  []group
	decodes bool          // an output has a PCM format
	decoder *opus.Decoder // nil until it is needed

	order     egress.Reorderer
	timestamp uint32 // expected of the next packet

	position time.Time // of the next sample
	expected time.Time // when the next packet should arrive
	filled   bool      // silence was delivered since the last packet
}

func newStream(now time.Time, sh *shared, user rotunda.UserID) *stream {
	return &stream{shared: sh, user: user, order: egress.Reorderer{Wait: reorderWait}, position: now, expected: now}
}

// setOutputs replaces the outputs and reports whether there are any.
func (s *stream) setOutputs(outputs []*Output) bool {
	for i := range s.groups {
		s.groups[i].outputs = nil
	}
	s.decodes = false
	for _, o := range outputs {
		isPCM := o.Format.Encoding != audiosocket.Opus
		i := slices.IndexFunc(s.groups, func(g group) bool { return g.format == o.Format })
		if i < 0 {
			i, s.groups = len(s.groups), append(s.groups, group{format: o.Format})
			if isPCM {
				s.groups[i].converter = audiosocket.NewConverter(o.Format)
			}
		}
		s.groups[i].outputs = append(s.groups[i].outputs, o)
		s.decodes = s.decodes || isPCM
	}
	s.groups = slices.DeleteFunc(s.groups, func(g group) bool { return len(g.outputs) == 0 })
	if !s.decodes {
		s.decoder = nil
	}
	return len(outputs) > 0
}

// reset discards the packets that wait. The next packet starts a new sequence.
func (s *stream) reset() {
	s.order.Reset()
	s.decoder = nil
}

// push adds a packet, and delivers it if no earlier one is missing.
func (s *stream) push(now time.Time, p Packet) { s.order.Push(now, p, s.play) }

// play delivers the gap before a packet, and then the packet. It is an egress.PlayFunc.
func (s *stream) play(now time.Time, p Packet, lost int) {
	if lost < 0 {
		lost, s.timestamp = 0, p.Timestamp
		s.fill(now, driftMax)
	}
	gap := int(int32(p.Timestamp-s.timestamp)) / rotunda.FrameTicks
	info, err := packet.Parse(p.Payload)
	if err != nil {
		return // the next packet's timestamp shows the gap
	}
	if s.decodes && s.decoder == nil {
		s.decoder, _ = opus.NewDecoder() // without a decoder, the stream is silent
	}
	if !s.filled && s.decoder != nil {
		gap -= s.conceal(min(lost, gap, concealMax), lost == gap && lost <= concealMax, p.Payload)
	}
	samples := s.samples[:info.Ticks()]
	if s.decoder != nil {
		s.stats.Decoded++
		_, err = s.decoder.Decode(p.Payload, samples)
	}
	if s.decoder == nil || err != nil {
		clear(samples)
	}
	if info.Empty {
		p.Payload = nil
	}
	if s.user == "" && s.filled && (len(p.Payload) <= silentSizeMax || pcm.Power(samples) < silencePower) {
		// A keepalive does not end the pause. It replaces one frame of the filling, which keeps its pace.
		clear(samples)
		s.deliver(samples, p.Payload)
		return
	}
	if s.position.Sub(now) > driftMax/2 {
		for range min(gap, pauseMin) {
			s.deliverSilence()
		}
	}
	s.fill(now, time.Duration(gap)*rotunda.FrameDuration)
	s.deliver(samples, p.Payload)
	s.timestamp, s.expected, s.filled = p.Timestamp+uint32(len(samples)), now.Add(rotunda.DurationOf(len(samples))), false
}

// conceal delivers replacements for n lost frames and returns how many it delivered. If the last of them directly
// precedes next, it is recovered from the in-band error correction of next.
func (s *stream) conceal(n int, adjacent bool, next []byte) int {
	for i := range n {
		samples := s.samples[:rotunda.FrameTicks]
		var err error
		if adjacent && i == n-1 {
			_, err = s.decoder.DecodeLost(next, samples)
		} else {
			_, err = s.decoder.Conceal(samples)
		}
		if err != nil {
			clear(samples)
		}
		s.stats.Decoded++
		s.deliver(samples, nil)
	}
	return max(n, 0)
}

// fill delivers silence until the position has reached the time to, but no more than limit. The position of a stream
// that was not filled in time jumps instead.
func (s *stream) fill(to time.Time, limit time.Duration) {
	if behind := to.Sub(s.position); behind > driftMax || behind < -driftMax-ingest.LiveMax {
		s.position = to
	}
	for ; limit > 0 && to.Sub(s.position) >= rotunda.FrameDuration/2; limit -= rotunda.FrameDuration {
		s.deliverSilence()
	}
}

func (s *stream) deliverSilence() {
	s.deliver(s.silence[:], nil)
}

// deliver sends samples to the PCM outputs and payload, unless it is nil, to the Opus outputs.
func (s *stream) deliver(samples []float32, payload []byte) {
	timestamp := uint32(rotunda.TicksIn(s.position.Sub(s.origin)))
	s.position = s.position.Add(rotunda.DurationOf(len(samples)))
	for _, g := range s.groups {
		if g.converter == nil && payload == nil {
			continue
		}
		chunk := &audiosocket.Chunk{User: s.user, Timestamp: timestamp}
		if g.converter == nil {
			chunk.Payload = bytes.Clone(payload)
		} else {
			s.stats.Converted++
			chunk.Payload = g.converter.Convert(samples)
		}
		for _, o := range g.outputs {
			o.Sink(chunk)
		}
	}
}

// tick delivers overdue packets and silence. It returns when to call it again, or the zero time if nothing is pending.
func (s *stream) tick(now time.Time) time.Time {
	s.order.Release(now, s.play)
	if due := s.order.NextTimeout(); !due.IsZero() {
		return due
	}
	if !s.decodes {
		return time.Time{}
	}
	if s.user != "" && now.Sub(s.expected) > fillDelay+trailingSilence {
		s.position, s.decoder, s.filled = time.Time{}, nil, true // the next packet starts at the time of its arrival
		return time.Time{}
	}
	if now.Sub(s.position) > driftMax {
		s.position = now.Add(-fillDelay)
	}
	if due := s.expected.Add(fillDelay); now.Before(due) {
		return due
	}
	for now.Sub(s.position) >= fillDelay {
		s.filled = true
		s.deliverSilence()
	}
	return s.position.Add(fillDelay)
}
