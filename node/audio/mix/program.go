package mix

import (
	"time"

	"rotunda"
	"rotunda/node/audio/pcm"
)

// encode encodes the current mix and emits it as a frame.
func (m *Mixer) encode(now time.Time, active bool) {
	m.limit.process(m.sum[:])
	n := copy(m.packet[:], stillness[:])
	if active || m.enc != nil {
		if !m.ensureEncoder() {
			return
		}
		m.enc.SetFast(m.fastLeft > 0)
		m.shortLeft, m.fastLeft = max(0, m.shortLeft-1), max(0, m.fastLeft-1)
		m.enc.Independent(m.solo.independent > 0)
		m.solo.independent = max(0, m.solo.independent-1)
		var err error
		if n, err = m.enc.Encode(m.sum[:], m.packet[:]); err != nil || n <= 0 {
			m.enc = nil // a new encoder starts in a known state
			m.stats.EncodeFailed++
			return
		}
	}
	m.stats.Frames++
	f := m.frame(now, m.packet[:n])
	f.Level = pcm.Level(m.sum[:])
	m.listSpeakers(&f.Sources)
	m.out.WriteFrame(f)
}

// emitSilence emits a silent frame when there is nothing to mix.
func (m *Mixer) emitSilence(now time.Time) {
	m.stats.Frames++
	f := m.frame(now, m.packet[:copy(m.packet[:], stillness[:])])
	f.Level = pcm.Silence
	m.out.WriteFrame(f)
}

// emitRefresh emits one frame per Options.Refresh while the room is silent, to show that the program is still running.
func (m *Mixer) emitRefresh(now time.Time) {
	if !m.sent.IsZero() && m.clock.Sub(m.sent) < m.opt.Refresh-early {
		return
	}
	m.limit.gain = 1 // reset the limiter, which is inaudible during silence
	n := copy(m.packet[:], stillness[:])
	if m.enc != nil {
		var err error
		if n, err = m.enc.Encode(m.sum[:], m.packet[:]); err != nil || n <= 0 {
			m.enc = nil
			n = copy(m.packet[:], stillness[:])
		}
	}
	m.stats.Refreshes++
	f := m.frame(now, m.packet[:n])
	f.Level = pcm.Silence
	m.out.WriteFrame(f)
}

func (m *Mixer) ensureEncoder() bool {
	if m.enc != nil {
		return true
	}
	enc, err := m.codecs.NewEncoder(m.opt)
	if err != nil {
		m.stats.EncodeFailed++
		return false
	}
	m.enc = enc
	return true
}

func (m *Mixer) frame(now time.Time, payload []byte) *rotunda.Frame {
	m.seq++
	m.sent = m.clock
	m.made = rotunda.Frame{Seq: m.seq, Timestamp: m.ts, Origin: rotunda.Micros(now), Payload: payload}
	return &m.made
}

// listSpeakers adds the active speakers to the list, loudest first. If two are equally loud, the lower SSRC comes
// first.
func (m *Mixer) listSpeakers(to *rotunda.Sources) {
	var order [SpeakersMax]*speaker
	n := 0
	for _, s := range m.speakers {
		if !s.active {
			continue
		}
		i := n
		for ; i > 0 && order[i-1].loud < s.loud; i-- {
			order[i] = order[i-1]
		}
		order[i] = s
		n++
	}
	for _, s := range order[:n] {
		to.Add(s.ssrc)
	}
}

// SetBitrates changes Options.Bitrate and Options.ForwardMax.
func (m *Mixer) SetBitrates(bitrate, forwardMax int) {
	before := m.opt
	m.opt.Bitrate, m.opt.ForwardMax = bitrate, forwardMax
	if m.opt = m.opt.filled(); m.opt.Bitrate != before.Bitrate {
		m.enc = nil // the next frame gets a new one
	}
	if m.opt.ForwardMax > before.ForwardMax {
		for _, s := range m.speakers {
			s.arriving.oversized, s.playing.oversized = 0, 0
		}
	}
}
