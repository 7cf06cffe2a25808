package mix

import (
	"time"

	"rotunda"
	"rotunda/node/audio/jitter"
	"rotunda/node/audio/opus/packet"
	"rotunda/node/audio/pcm"
)

const (
	// primePackets is how many forwarded packets are decoded and re-encoded, with the output discarded, before their
	// speaker is mixed. This primes the decoder, limiter and encoder as if they had been running all along.
	primePackets = 3
	// sizeWeight is the weight of the newest packet in the running mean of packet sizes.
	sizeWeight = 1. / 16
	// forwardBitrateMax is the default of Options.ForwardMax. It allows stereo music at 128 kbit/s
	// and the default of OBS. Higher rates are re-encoded to protect listeners on slow networks.
	forwardBitrateMax = 200_000
	// oversizedFor is the number of packets for which a speaker is re-encoded after exceeding Options.ForwardMax. Otherwise
	// every pause would lower the mean, and every sentence would start with a switch from forwarding to mixing.
	oversizedFor = 500
	// pauseMax is how long a speaker may send no packet before they count as muted. During a pause, Opus DTX sends a
	// packet every 400 ms.
	pauseMax = time.Second
	// onsetLevel is the level, in -dBov, that the first packet after an empty one must reach to count as speech. A
	// quieter packet is treated as a DTX comfort noise update.
	onsetLevel = 40
	// keepaliveAfter is how long after the last speech packet the mixer emits an empty frame if no other packet
	// arrives. Without that frame, the room's standby would assume after 240 ms that the home has failed, and take
	// over. During a pause the mixer waits for Options.Refresh plus refreshSlack instead, because DTX sends a packet
	// every 400 ms.
	keepaliveAfter, refreshSlack = 160 * time.Millisecond, 60 * time.Millisecond
	// A solo is a period in which the mixer forwards one speaker's packets. When a solo ends, the first mixed window
	// starts between phaseMin and phaseMax after the arrival of that speaker's last packet, so that most later packets
	// arrive in time. If the jitter buffer needs more delay, it stretches the audio.
	phaseMax = 30 * time.Millisecond
	phaseMin = 4 * time.Millisecond
	// Frames from earlier releases may lack an audio level. The mixer then decodes one in measureEvery to measure it.
	measureEvery = 5
)

// solo is the state of the mixer while only one speaker is active. That speaker's packets are forwarded as the program,
// unchanged and as soon as they arrive. The result sounds like the mix without the loss from re-encoding, because the
// mix also omits inactive speakers and plays a single speaker at unity gain. Lost, late and reordered packets reach the
// players as such, and the players handle them as on a direct connection.
//
// Forwarding has less delay than mixing, which adds a jitter buffer and two codecs. To hide the jump in time, a solo
// starts at the beginning of speech or between two words (overlap.go). It can also start in the middle of stereo music. A
// solo ends when another speaker becomes active (which masks the jump back), when the speaker mutes, or when a packet
// cannot be forwarded because of its duration or size.
//
// Pauses are forwarded like speech, so that the speaker's background noise does not drop out between sentences.
type solo struct {
	speaker *speaker // nil while the program is mixed

	seqOffset rotunda.Seq // added to the speaker's sequence numbers
	tsOffset  uint32      // added to the speaker's timestamps
	firstSeq  rotunda.Seq // packets with a lower sequence number are dropped as late
	newestSeq rotunda.Seq // the speaker's highest sequence number
	newestTS  uint32      // program timestamp of the newest packet
	sentTS    uint32      // timestamp of the last frame; later than newestTS after an empty frame in a pause
	arrived   time.Time   // when the newest packet arrived
	sent      time.Time   // when the program's last frame was emitted
	listed    bool        // the last frame listed the speaker as a source
	zero      time.Time   // time of program timestamp 0; each solo is aligned to it, which prevents drift
	lead      int         // frames by which the program is still ahead of the clock
	toc       byte        // TOC byte of the newest packet: mode, bandwidth and frame duration

	sizes       [primePackets]int
	count       int                                    // packets forwarded in this solo
	independent int                                    // mixed packets still to be encoded without prediction
	recent      [primePackets][rotunda.PayloadMax]byte // ring buffer of the last forwarded packets
}

// packetStats describes a speaker's recent packets. Each speaker has two: one for packets as they arrive, and one for
// packets as they are played.
type packetStats struct {
	meanSize  float64 // running mean, in bytes
	oversized int     // the number of further packets that must be re-encoded
	level     uint8   // level of the last packet, in -dBov
	previous  uint8   // level of the packet before it
	sound     uint8   // level of the last packet that was not empty; during a pause, that of the background
	paused    bool    // the last packet was empty or a comfort noise update
	dtxUpdate bool    // the last packet was a comfort noise update
}

// observe updates the statistics with a packet, and reports whether the packet can be forwarded without re-encoding.
func (p *packetStats) observe(payload []byte, level uint8, bitrateMax int) bool {
	info, err := packet.Parse(payload)
	// The isolated packets that Opus DTX sends during a pause must not count as speech.
	p.dtxUpdate = !info.Empty && p.paused && !p.dtxUpdate && level > onsetLevel
	p.paused = info.Empty || p.dtxUpdate
	p.previous, p.level = p.level, level
	if !info.Empty {
		p.sound = level
	}
	p.meanSize += (float64(len(payload)) - p.meanSize) * sizeWeight
	const perSecond = rotunda.ClockRate / window
	if p.meanSize*8*perSecond > float64(bitrateMax) {
		p.oversized = oversizedFor
	} else if p.oversized > 0 && !p.paused {
		p.oversized--
	}
	return err == nil && info.Ticks() == window && p.oversized == 0
}

// startsSolo reports whether the mixer should start to forward the speaker s, whose packet with the given level has
// just arrived. A solo starts only if no speaker is active and the packet is loud enough to be speech.
func (m *Mixer) startsSolo(s *speaker, level uint8) bool {
	for _, o := range m.speakers {
		if o.active || o != s && m.behind(o) && level > onsetLevel { // one speaker's noise must not replace that of two
			return false
		}
	}
	return !s.arriving.paused && (level <= m.threshold(s) || s == m.last && level < skipLevel)
}

// trySolo starts to forward the speaker s, beginning with the given packet from the jitter buffer, if maySwitchToSolo
// allows that. It reports whether it switched.
func (m *Mixer) trySolo(now time.Time, s *speaker, it jitter.Item) bool {
	if it.Kind != jitter.Play || !s.playing.observe(it.Payload, it.Level, m.opt.ForwardMax) || !m.mayForward(now, s) || !m.maySwitchToSolo(s, it) {
		return false
	}
	m.forwardFrom(now, s, it)
	return true
}

// forwardFrom starts a solo of s. It forwards the given packet, which was due to be mixed in the current window, and
// then all later packets in the speaker's jitter buffer.
func (m *Mixer) forwardFrom(now time.Time, s *speaker, it jitter.Item) {
	for _, o := range m.speakers {
		if o.n = 0; o != s {
			o.active, o.gain = false, 0
		}
	}
	m.ts -= window // the forwarded packet gets the timestamp of the current window
	m.solo.begin(m, m.clock, s, it.Seq, it.Stamp)
	for ok := true; ok && m.solo.speaker == s; it, ok = s.jit.Take() {
		f := rotunda.Frame{Seq: it.Seq, Timestamp: it.Stamp, Level: it.Level, Payload: it.Payload}
		m.send(now, s, &f, it.Level)
	}
	m.solo.measureLead(now)
}

// ticksAt returns the program timestamp that corresponds to the time now.
func (p *solo) ticksAt(now time.Time) uint32 {
	return uint32(rotunda.TicksIn(now.Sub(p.zero)))
}

// begin starts a solo of s at the packet with the given sequence number and timestamp.
func (p *solo) begin(m *Mixer, now time.Time, s *speaker, seq rotunda.Seq, stamp uint32) {
	next := uint32(0)
	if m.clock.IsZero() {
		m.clock, p.zero = now, now
	} else {
		if p.zero.IsZero() {
			p.zero = m.clock.Add(-rotunda.DurationOf(m.ts))
		}
		next = m.ts + uint32(max(window, int32(p.ticksAt(now)-m.ts)))
		if now.Sub(m.clock) > time.Hour { // after a long Pause, the difference may not fit in 31 bits
			next = p.ticksAt(now)
		}
	}
	p.speaker, p.count, p.lead = s, 0, 0
	m.shortLeft, m.fastLeft = 0, 0
	p.seqOffset, p.tsOffset, p.firstSeq, p.newestSeq = m.seq+1-seq, next-stamp, seq, seq-1
	p.arrived, p.sent, p.newestTS, p.sentTS = now, now, next-window, next-window
	m.limit = newLimiter()
}

// forward emits a newly arrived packet of the solo speaker as the program's next frame.
func (m *Mixer) forward(now time.Time, s *speaker, f *rotunda.Frame, level uint8) {
	p := &m.solo
	if !s.jit.Passed(now, f, s.arriving.paused || level >= pauseLevel) { // the sender has restarted its numbering or clock
		p.end(m, now)
		p.begin(m, now, s, f.Seq, f.Timestamp)
	}
	if p.skipsGap(s, f) {
		m.stats.Shortened += window
		return
	}
	m.send(now, s, f, level)
}

func (m *Mixer) send(now time.Time, s *speaker, f *rotunda.Frame, level uint8) {
	p := &m.solo
	if f.Seq < p.firstSeq {
		if level <= m.threshold(s) {
			m.gone.Missed++
		}
		return
	}
	if overlap := int32(p.sentTS + window - f.Timestamp - p.tsOffset); p.sentTS != p.newestTS && overlap > 0 {
		p.tsOffset += uint32(overlap) // the packet was delayed, and follows the empty frames that were sent meanwhile
	}
	s.loud = max(0, s.loud-loudFall)
	if !s.arriving.paused {
		s.hear(now, level, m.threshold(s))
		m.trackInterpreter(s)
	}
	s.active = !s.voice.IsZero() && now.Sub(s.voice) < m.opt.Hangover
	if !s.active && level >= skipLevel { // the speaker has muted
		p.end(m, now)
		m.rest = tail
		return
	}
	m.made = rotunda.Frame{Seq: f.Seq + p.seqOffset, Timestamp: f.Timestamp + p.tsOffset, Origin: rotunda.Micros(now), Level: level, Payload: f.Payload}
	if s.active && len(f.Payload) > 1 { // an empty packet lists no speaker, so that a gap after it does not look like a failure
		m.made.Sources.Add(s.ssrc)
		m.last, m.heard = s, now
	}
	if f.Seq > p.newestSeq {
		p.newestSeq, p.newestTS, p.arrived, p.toc = f.Seq, m.made.Timestamp, now, f.Payload[0]
		m.seq, p.sentTS = m.made.Seq, p.newestTS
	}
	i := p.count % primePackets
	p.sizes[i] = copy(p.recent[i][:], f.Payload)
	p.count++
	p.sent, p.listed = now, m.made.Sources.Len() > 0
	m.stats.Frames++
	m.stats.Passed++
	m.out.WriteFrame(&m.made)
}

// due returns when tick must be called next.
func (p *solo) due(m *Mixer) time.Time {
	next := p.sent.Add(m.opt.Refresh + refreshSlack)
	if p.listed {
		next = p.sent.Add(keepaliveAfter)
	}
	if over := p.arrived.Add(pauseMax); over.Before(next) {
		return over
	}
	return next
}

// tick emits an empty frame as a keepalive if the speaker has sent nothing for a while. It ends the solo if the speaker
// has sent nothing for pauseMax.
func (p *solo) tick(m *Mixer, now time.Time) {
	if m.release(now); m.enc == nil {
		m.work = nil
	}
	if now.Sub(p.arrived) >= pauseMax {
		p.speaker.active = false
		p.end(m, now)
		m.rest = tail // end restarts the refresh interval, so without these frames the standby would time out
		return
	}
	if now.Before(p.due(m)) {
		return
	}
	// Directly after speech, the next packet is probably just late, so the keepalive takes no time (rotunda.Frame.IsKeepalive).
	// In a pause, the empty frame makes players continue their comfort noise.
	if !p.listed {
		p.sentTS = p.newestTS + uint32(max(1, now.Sub(p.arrived)/rotunda.FrameDuration-2))*window // leave room for a packet in flight
	}
	p.seqOffset++
	p.firstSeq = p.newestSeq + 1
	m.seq++
	m.packet[0] = p.toc &^ 3 // one frame, of no bytes (RFC 6716 §3.1)
	m.made = rotunda.Frame{Seq: m.seq, Timestamp: p.sentTS, Origin: rotunda.Micros(now), Level: pcm.Silence, Payload: m.packet[:1]}
	p.sent, p.listed = now, false
	m.stats.Frames++
	m.out.WriteFrame(&m.made)
}

// SetOverloaded sets whether the node is overloaded. An overloaded mixer does not mix: it forwards only the loudest speaker.
func (m *Mixer) SetOverloaded(on bool) { m.overloaded = on }

// displacesSolo reports whether s is loud enough to replace the speaker who is forwarded during overload. For an
// interpreter, any speech is loud enough.
func (m *Mixer) displacesSolo(s *speaker, level uint8) bool {
	current := m.solo.speaker
	if current == nil || s.arriving.paused {
		return false
	}
	return s.interpreter && !current.interpreter && level <= m.threshold(s) || float64(pcm.Silence-min(level, pcm.Silence)) >= current.loud+louderBy
}

// forwardLoudest starts a solo of the loudest active speaker. It reports whether any speaker is active.
func (m *Mixer) forwardLoudest(now time.Time) bool {
	var loudest *speaker
	for _, s := range m.speakers {
		if s.active && m.mayForward(now, s) && (loudest == nil || s.loud > loudest.loud) {
			loudest = s
		}
	}
	if loudest == nil {
		return false
	}
	it, ok := loudest.jit.Take()
	if !ok {
		return true // wait for the speaker's next packet
	}
	m.forwardFrom(now, loudest, it)
	return true
}

// resumeMixing ends the solo and mixes its speaker with the others from now on. It primes the decoder, limiter and
// encoder with the last forwarded packets.
func (m *Mixer) resumeMixing(now time.Time) {
	p, s := &m.solo, m.solo.speaker
	p.end(m, now)
	s.gain, s.playing, s.n, s.primerN = 1, s.arriving, 0, 0
	m.stir, m.crowd, m.heard, m.rest = now, now, m.clock, tail
	if p.count == 0 || !m.decoder(s) || !m.ensureEncoder() {
		return
	}
	m.begin()
	m.enc.SetFast(m.fastLeft > 0)
	for i := max(0, p.count-primePackets); i < p.count; i++ {
		n, err := s.dec.Decode(p.recent[i%primePackets][:p.sizes[i%primePackets]], m.scratch[:])
		if err != nil || n != window || !sound(pcm.Power(m.scratch[:n])) {
			clear(m.scratch[:window])
		}
		m.limit.process(m.scratch[:window])
		if m.fastLeft == 0 || i == p.count-1 { // the fast mode needs only the audio just before
			_, _ = m.enc.Encode(m.scratch[:window], m.packet[:])
		}
	}
	s.used, m.encoded, p.independent = m.clock, m.clock, 1
}

// end ends the solo. The next mixed window follows the last forwarded packet, and is encoded without reference to
// earlier packets.
func (p *solo) end(m *Mixer, now time.Time) {
	phase := max(phaseMin, min(p.speaker.jit.Target()-10*time.Millisecond, phaseMax))
	past := max(0, now.Sub(p.arrived.Add(phase))/rotunda.FrameDuration)
	m.clock, m.ts, m.lag = p.arrived.Add(phase+past*rotunda.FrameDuration), p.newestTS+uint32(past)*window, 0
	m.sent = m.clock
	p.speaker = nil
	m.limit = newLimiter()
	if m.enc != nil {
		m.enc.Reset()
	}
}

// endFor ends the solo if s is its speaker. A few silent frames follow, so that the room's standby does not mistake the
// end of speech for a failure.
func (p *solo) endFor(m *Mixer, s *speaker) {
	if p.speaker == s {
		p.end(m, p.sent)
		m.rest = tail
	}
}

// levelOf returns the level of a frame in -dBov. If the sender does not report levels, it decodes one packet in
// measureEvery and returns the latest measurement.
func (m *Mixer) levelOf(s *speaker, f *rotunda.Frame) uint8 {
	if s.says = s.says || f.Level != rotunda.LevelUnknown; s.says {
		return f.Level
	}
	if info, _ := packet.Parse(f.Payload); info.Empty {
		return pcm.Silence
	}
	if m.Mixes() { // the mixer already measures every packet while it mixes
		return s.level
	}
	switch s.guess++; s.guess % measureEvery {
	case measureEvery - 1: // keep this packet, to prime the decoder before the next one is measured
		s.primerN = copy(s.primer[:], f.Payload)
	case 0:
		s.level = pcm.Level(m.decode(s, jitter.Item{Kind: jitter.Play, Payload: f.Payload, Ticks: window}))
	}
	return s.level
}
