package mix

import (
	"time"

	"rotunda"
	"rotunda/node/audio/jitter"
	"rotunda/node/audio/opus/packet"
	"rotunda/node/audio/pcm"
	"rotunda/node/media/ingest"
)

const (
	// runUp is how many packets that were passed on are decoded, unheard, before their speaker is mixed: it leaves decoder, limiter and
	// encoder where they would be had they been at work.
	runUp = 3
	// soloAfter is for how long somebody must have been heard alone before their packets are passed on in the middle of a talk.
	soloAfter = time.Second
	// pauseLevel is the level, in -dBov, from which a packet may be the first to be passed on in the middle of a talk: between two words nobody
	// hears the step.
	pauseLevel = 50
	// weightOf is the share of the newest packet in the running mean of their sizes: one of 16.
	weightOf = 1. / 16
	// passedMost is the mean rate, in bit/s, up to which packets are passed on: music in stereo at 128 kbit/s, and what OBS sends by itself.
	// Listeners on weak networks are not to pay for more.
	passedMost = 200_000
	// pauseMax is how long a pause goes on without a packet of the speaker's. Opus' DTX sends one every 400 ms; who sends none has muted.
	pauseMax = time.Second
	// startle is the level, in -dBov, up to which the first packet after one without sound counts as a voice by itself.
	startle = 40
	// missedAfter is how long after a voice's last packet a sign of the room's life is due, where no other comes. The room's standby takes over
	// after 240 ms. In a pause it is due after Refresh and slack, since DTX sends a packet every 400 ms.
	missedAfter, slack = 160 * time.Millisecond, 60 * time.Millisecond
	// phaseMost is how much later the first window of a mix begins, at most, than the speaker's packet came that it follows: by then most of
	// the next ones are there in time. What the jitter buffer wants beyond that it gets by stretching.
	phaseMost = 30 * time.Millisecond
	phaseMin  = 4 * time.Millisecond
	// measuredOne is one packet of how many that are decoded of who does not say how loud they are, to find out.
	measuredOne = 5
)

// solo is the speaker who is heard alone, and whose packets are the program as they came, the moment they come. What is passed on sounds like
// what would be mixed, but for what decoding and encoding take away: who is not active is not in the mix either, and one voice leaves it at unity
// gain. A packet that is lost, late or overtaken is so for players too, who mend that as they do on a direct line.
//
// It begins where a voice begins or pauses, so that the step in time is not heard (the mix is later by its jitter buffer and codecs); after a
// while also in the middle of music in stereo. It ends when somebody else is heard, which covers the step back, when the speaker mutes, and with
// a packet that is not plain: of another length, or too large.
//
// A pause is passed on like the voice, so that the room behind the speaker does not vanish between two sentences.
type solo struct {
	who *speaker // nil: nobody, the program is mixed

	seq   rotunda.Seq // what the program adds to the speaker's numbers
	ts    uint32      // and to their timestamps
	from  rotunda.Seq // the first number that is not too late
	top   rotunda.Seq // the newest number
	stamp uint32      // its timestamp, in the program
	came  time.Time   // when it came
	sent  time.Time   // when the program's last frame was made
	named bool        // it named the speaker
	zero  time.Time   // when the program was at timestamp 0: voices begin in its time, however often somebody joined or left
	toc   byte        // the first byte of the packet that came last: mode, bandwidth and length

	sizes [runUp]int
	count int                             // of all that was passed on
	after int                             // packets of the mix still to be made independent
	past  [runUp][rotunda.PayloadMax]byte // what was passed on last, as a ring
}

// plainness is what is known of a speaker's packets, as they come or as they are played.
type plainness struct {
	weight  float64 // mean size, in bytes
	level   uint8   // of the last packet
	pauses  bool    // the last packet was one without sound, or the first after it
	stirred bool    // it was the latter
}

// see updates the statistics with a packet, and reports whether the packet can be forwarded without re-encoding.
func (p *plainness) see(payload []byte, level uint8) bool {
	info, err := packet.Parse(payload)
	// The packets that Opus' DTX sends in a pause, one by one, are not to be taken for a voice.
	p.stirred = !info.Empty && p.pauses && !p.stirred && level > startle
	p.pauses = info.Empty || p.stirred
	p.level = level
	p.weight += (float64(len(payload)) - p.weight) * weightOf
	const perSecond = rotunda.ClockRate / window
	return err == nil && info.Ticks() == window && p.weight <= passedMost/8/perSecond
}

// opens reports whether a speaker's voice may be the program from this packet on, which has just come while nobody is heard.
func (m *Mixer) opens(s *speaker, level uint8) bool {
	for _, o := range m.speakers {
		if o.active {
			return false
		}
	}
	return !s.comes.pauses && (level <= m.opt.Threshold || s == m.last && level < skipLevel)
}

// mayBegin reports whether the packet of a speaker whose turn has come in the mix may be passed on, and those after it.
func (m *Mixer) mayBegin(s *speaker, it jitter.Item) bool {
	for _, o := range m.speakers {
		if o != s && (o.active || m.behind(o)) {
			return false
		}
	}
	if !s.active { // in the middle of a talk the others are few
		return it.Level <= m.opt.Threshold || s == m.last && it.Level < skipLevel
	}
	return (it.Level >= pauseLevel || stereo(it.Payload)) && (m.crowd.IsZero() || m.clock.Sub(m.crowd) >= soloAfter)
}

// stereo reports whether a packet is for both ears (RFC 6716 §3.1).
func stereo(packet []byte) bool { return len(packet) > 0 && packet[0]&4 != 0 }

// take has the program go on with a speaker's own packets, from the item on whose turn it is, if that may be. What waits behind it goes at once.
func (m *Mixer) take(now time.Time, s *speaker, it jitter.Item) bool {
	if it.Kind != jitter.Play || !s.plain.see(it.Payload, it.Level) || !m.mayBegin(s, it) {
		return false
	}
	m.passFrom(now, s, it)
	return true
}

// passFrom begins a solo with an item that was kept for this window, and with all that waits behind it.
func (m *Mixer) passFrom(now time.Time, s *speaker, it jitter.Item) {
	s.n = 0
	m.ts -= window // the item is this window's
	m.solo.begin(m, m.clock, s, it.Seq, it.Stamp)
	for ok := true; ok && m.solo.who == s; it, ok = s.jit.Take() {
		f := rotunda.Frame{Seq: it.Seq, Timestamp: it.Stamp, Level: it.Level, Payload: it.Payload}
		m.send(now, s, &f, it.Level)
	}
}

// begin has the speaker's packets be the program, from that one on.
func (p *solo) begin(m *Mixer, now time.Time, s *speaker, seq rotunda.Seq, stamp uint32) {
	next := uint32(0)
	if m.clock.IsZero() {
		m.clock, p.zero = now, now
	} else {
		if p.zero.IsZero() {
			p.zero = m.clock.Add(-time.Duration(m.ts) * time.Second / rotunda.ClockRate)
		}
		due := uint32(now.Sub(p.zero) / time.Microsecond * rotunda.ClockRate / 1e6)
		next = m.ts + uint32(max(window, int32(due-m.ts)))
	}
	p.who, p.count = s, 0
	p.seq, p.ts, p.from, p.top = m.seq+1-seq, next-stamp, seq, seq-1
	p.came, p.sent, p.stamp = now, now, next-window
	m.limit = newLimiter()
}

// pass makes a packet of the soloist's that has just come the program's next frame.
func (m *Mixer) pass(now time.Time, s *speaker, f *rotunda.Frame, level uint8) {
	p := &m.solo
	if !s.jit.Passed(now, f, s.comes.pauses || level >= pauseLevel) { // the sender counts anew
		p.end(m, now)
		p.begin(m, now, s, f.Seq, f.Timestamp)
	}
	m.send(now, s, f, level)
}

func (m *Mixer) send(now time.Time, s *speaker, f *rotunda.Frame, level uint8) {
	p := &m.solo
	if f.Seq < p.from {
		return
	}
	s.loud = max(0, s.loud-loudFall)
	if !s.comes.pauses {
		s.hear(now, level, m.opt.Threshold)
	}
	s.active = !s.voice.IsZero() && now.Sub(s.voice) < m.opt.Hangover
	if !s.active && level >= skipLevel { // muted
		p.end(m, now)
		m.rest = tail
		return
	}
	m.made = rotunda.Frame{Seq: f.Seq + p.seq, Timestamp: f.Timestamp + p.ts, Origin: rotunda.Micros(now), Level: level, Payload: f.Payload}
	if s.active && len(f.Payload) > 1 { // nobody is heard in the others, and a gap may follow
		m.made.Sources.Add(s.ssrc)
		m.last, m.heard = s, now
	}
	if f.Seq > p.top {
		p.top, p.stamp, p.came, p.toc = f.Seq, m.made.Timestamp, now, f.Payload[0]
		m.seq = m.made.Seq
	}
	i := p.count % runUp
	p.sizes[i] = copy(p.past[i][:], f.Payload)
	p.count++
	p.sent, p.named = now, m.made.Sources.Len() > 0
	m.stats.Frames++
	m.stats.Passed++
	m.out(&m.made)
}

// due is when look is to be called.
func (p *solo) due(m *Mixer) time.Time {
	next := p.sent.Add(m.opt.Refresh + slack)
	if p.named {
		next = p.sent.Add(missedAfter)
	}
	if over := p.came.Add(pauseMax); over.Before(next) {
		return over
	}
	return next
}

// look says that the room is still there, where the soloist has sent nothing for a while, and ends the solo of who has muted.
func (p *solo) look(m *Mixer, now time.Time) {
	if m.release(now); m.enc == nil {
		m.work = nil
	}
	if now.Sub(p.came) >= pauseMax {
		p.who.active = false
		p.end(m, now)
		return
	}
	if now.Before(p.due(m)) {
		return
	}
	// A packet without sound stands in the place of the next one: players go on with the noise that they heard last.
	windows := uint32(1)
	if !p.named {
		windows = max(1, uint32(now.Sub(p.came)/rotunda.FrameDuration)-2) // the speaker's next one may be on its way
	}
	p.seq++
	p.from = p.top + 1
	m.seq++
	m.packet[0] = p.toc &^ 3 // one frame, of no bytes (RFC 6716 §3.1)
	m.made = rotunda.Frame{Seq: m.seq, Timestamp: p.stamp + windows*window, Origin: rotunda.Micros(now), Level: pcm.Silence, Payload: m.packet[:1]}
	p.sent, p.named = now, false
	m.stats.Frames++
	m.out(&m.made)
}

// Spare says whether the node is short of time. Then of several voices the loudest alone is passed on, and nothing is mixed.
func (m *Mixer) Spare(on bool) { m.spare = on }

// outshouts reports whether a voice takes the place of the one that is heard alone for want of time.
func (m *Mixer) outshouts(s *speaker, level uint8) bool {
	who := m.solo.who
	return who != nil && !s.comes.pauses && float64(pcm.Silence-min(level, pcm.Silence)) >= who.loud+louderBy
}

// loudest has the loudest of those who are heard be heard alone, and reports whether anybody is.
func (m *Mixer) loudest(now time.Time) bool {
	var who *speaker
	for _, s := range m.speakers {
		if s.active && (who == nil || s.loud > who.loud) {
			who = s
		}
	}
	if who == nil {
		return false
	}
	it, ok := who.jit.Take()
	if !ok {
		return true // the next one comes soon
	}
	for _, s := range m.speakers {
		s.active = s == who
	}
	m.passFrom(now, who, it)
	return true
}

// mingle has the soloist mixed with the others from now on: decoder, limiter and encoder hear again what was passed on last.
func (m *Mixer) mingle(now time.Time) {
	p, s := &m.solo, m.solo.who
	p.end(m, now)
	s.gain, s.plain, s.n, s.primerN = 1, s.comes, 0, 0
	m.stir, m.crowd, m.heard, m.rest = now, now, m.clock, tail
	if p.count == 0 || !m.decoder(s) || !m.ensureEncoder() {
		return
	}
	m.begin()
	for i := max(0, p.count-runUp); i < p.count; i++ {
		n, err := s.dec.Decode(p.past[i%runUp][:p.sizes[i%runUp]], m.scratch[:])
		if err != nil || n != window || !sound(pcm.Power(m.scratch[:n])) {
			clear(m.scratch[:window])
		}
		m.limit.process(m.scratch[:window])
		_, _ = m.enc.Encode(m.scratch[:window], m.packet[:])
	}
	s.used, m.encoded, p.after = m.clock, m.clock, 1
}

// end ends a solo: the next window follows what was passed on last, and stands on its own.
func (p *solo) end(m *Mixer, now time.Time) {
	phase := max(phaseMin, min(p.who.jit.Target()-10*time.Millisecond, phaseMost))
	past := max(0, now.Sub(p.came.Add(phase))/rotunda.FrameDuration)
	m.clock, m.ts, m.lag = p.came.Add(phase+past*rotunda.FrameDuration), p.stamp+uint32(past)*window, 0
	m.sent = m.clock
	p.who = nil
	m.limit = newLimiter()
	if m.enc != nil {
		m.enc.Reset()
	}
}

// endOf ends the solo of one speaker, if it is theirs. The tail says that their voice is over, before the room's standby takes over.
func (p *solo) endOf(m *Mixer, s *speaker) {
	if p.who == s {
		p.end(m, p.came)
		m.rest = tail
	}
}

// levelOf is how loud a frame is. Where the sender does not say, one packet of some is decoded to find out.
func (m *Mixer) levelOf(s *speaker, f *rotunda.Frame) uint8 {
	if s.says = s.says || f.Level != ingest.LevelUnknown; s.says {
		return f.Level
	}
	if info, _ := packet.Parse(f.Payload); info.Empty {
		return pcm.Silence
	}
	if m.Mixes() { // all are measured there
		return s.level
	}
	switch s.guess++; s.guess % measuredOne {
	case measuredOne - 1: // the decoder needs one to lean on
		s.primerN = copy(s.primer[:], f.Payload)
	case 0:
		s.level = pcm.Level(m.decode(s, jitter.Item{Kind: jitter.Play, Payload: f.Payload, Ticks: window}))
	}
	return s.level
}
