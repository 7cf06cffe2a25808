package media

import (
	"bytes"
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/node/media/ingest"
	"rotunda/node/media/rtp"
	"rotunda/node/media/srtp"
)

const (
	// missedAfter is when a silent speaker's session ends. It is shorter than a listener's, because the room waits to know.
	missedAfter = 10 * time.Second
	// earlyMax is how many packets are kept until the handshake ends.
	earlyMax = 8
	// toldEvery is how often a speaker gets a report about their packets. The reports between only show that the node lives.
	toldEvery = 250 * time.Millisecond
	// jitterWeight is the inverse weight of the newest packet in the mean jitter (RFC 3550 §6.4.1).
	jitterWeight = 16
	// blocksMax is the number of redundant blocks that are read from a packet. Browsers send one.
	blocksMax = 8
	// lostMax is where the count of lost packets in a report saturates (RFC 3550 §A.3).
	lostMax = 1<<23 - 1
	// retiredMax is how often a session may change its SSRC.
	retiredMax = 1024
	// resumeAfter is how long the current SSRC must have been silent before an earlier one is accepted again.
	resumeAfter = 200 * time.Millisecond
)

// microphone is the part of a session that receives a speaker's audio. Session.mu guards it. The fields that every packet
// needs come first, so that they share cache lines.
type microphone struct {
	types payloadTypes
	keyed bool        // the handshake is done, and audio is valid
	poor  atomic.Bool // the latest result of quality; read without Session.mu
	ssrc  uint32      // of the stream, after its first packet

	transit        uint32 // of the newest packet, in ticks from an arbitrary start
	jitter         uint32 // ticks, times jitterWeight
	first, newest  uint64 // indices (package srtp)
	received       uint64
	expectedBefore uint64    // packets of earlier SSRCs
	arrived        time.Time // of the newest packet

	audio   srtp.Stream
	quality ingest.Quality
	repair  ingest.Repairer

	timer   *time.Timer          // calls repair.Tick; nil until a packet is lost
	retired map[uint32]srtp.Sent // the replay windows of earlier SSRCs
	early   [][]byte             // packets that arrived before the keys: the client finishes the handshake a moment sooner

	forwarder      Forwarder // nil if the sink forwards everything
	told           time.Time // when the last receiver report was sent
	expectedThen   uint64    // at that time
	receivedThen   uint64
	report         uint32 // middle of the NTP time in the speaker's last sender report; 0: none arrived
	reportReceived time.Time
}

// A Forwarder is a sink that may discard a speaker's audio.
type Forwarder interface {
	// Forwards reports whether audio passes now. It must not block.
	Forwards() bool
}

// Publish answers the offer of a client that sends exactly one track of audio. sink receives each packet once, including
// recovered ones (see ingest.Repairer), one at a time. It must not block. A packet without a payload stands for one that is unusable.
// sink may be called before Publish returns and is not called after Done.
//
// ctx bounds the negotiation, not the session. An error wraps ErrOffer if the offer is at fault; after ErrBusy or ErrClosed no
// other offer would help.
func (s *Server) Publish(_ context.Context, offer string, sink ingest.PacketWriter) (*Session, string, error) {
	m := new(microphone)
	m.repair.Out = sink
	m.forwarder, _ = sink.(Forwarder)
	return s.open(s.publishers, offer, m, s.admitReserved)
}

// PublishOptional is like Publish, for a session that may never be needed. It leaves half of the places for speakers free.
func (s *Server) PublishOptional(ctx context.Context, offer string, sink ingest.PacketWriter) (*Session, string, error) {
	s.mu.RLock()
	taken := s.speakers
	s.mu.RUnlock()
	if taken >= int(s.speakersMax.Load())/2 {
		return nil, "", ErrBusy
	}
	return s.Publish(ctx, offer, sink)
}

// PoorUplink reports whether the session sends audio over a poor connection; see ingest.Quality.
func (n *Session) PoorUplink() bool { return n.mic != nil && n.mic.poor.Load() }

// spoken handles an RTP packet from a session's client. It decrypts b in place.
func (n *Session) spoken(now time.Time, b []byte) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch m := n.mic; {
	case n.over:
	case m.keyed:
		n.hear(now, b)
	case len(m.early) < earlyMax:
		m.early = append(m.early, bytes.Clone(b))
	}
}

// audible gives the microphone its keys and reads the early packets. The caller holds n.mu.
func (n *Session) audible(audio *srtp.Stream) {
	early := n.mic.early
	n.mic.audio, n.mic.keyed, n.mic.early = *audio, true, nil
	for _, b := range early {
		n.hear(time.Now(), b)
	}
}

// hear gives an RTP packet to the sink. The caller holds n.mu.
func (n *Session) hear(now time.Time, b []byte) {
	m := n.mic
	defer n.closeOnPanic()
	packet, ok := rtp.Parse(b)
	red := m.types.red != 0 && packet.PayloadType == m.types.red
	if !ok {
		n.server.metrics.IngestDropped.With(string(ingest.Malformed)).Inc()
		return
	}
	if packet.PayloadType != m.types.opus && !red || len(b) > datagramMax {
		if m.received == 0 || packet.SSRC == m.ssrc && len(b) > datagramMax {
			m.repair.Out.WritePacket(ingest.Packet{Arrival: now}) // the sink ends a session that sends little else
		} else {
			n.server.metrics.IngestDropped.With(string(ingest.Malformed)).Inc()
		}
		return
	}
	var payload []byte
	var index uint64
	if m.received == 0 || packet.SSRC == m.ssrc {
		payload, index, ok = m.audio.RTP(b, packet.Len)
	} else {
		payload, index, ok = m.switchSource(now, packet.SSRC, b, packet.Len)
	}
	if !ok || !n.markHeard(now) {
		return
	}
	m.ssrc, m.arrived = packet.SSRC, now
	m.count(time.Duration(n.server.clock.nanos(now)), index, packet.Timestamp)
	var blocks [blocksMax]rtp.Block
	var earlier []rtp.Block
	if payload, ok = packet.Unpadded(payload); ok && red {
		earlier, payload, ok = rtp.ParseRedundant(blocks[:], m.types.opus, payload)
	}
	if !ok {
		n.server.metrics.IngestDropped.With(string(ingest.Malformed)).Inc()
		return
	}
	p := ingest.Packet{SSRC: packet.SSRC, Sequence: packet.Sequence, Timestamp: packet.Timestamp, Payload: payload, Arrival: now}
	if m.types.level != 0 {
		level, ok := packet.Level(m.types.level)
		p.HasLevel, p.Voice, p.Level = ok, level&0x80 != 0, level&0x7f
	}
	missed := m.repair.Missed()
	m.repair.Push(p, earlier)
	if gap := m.repair.Missed() - missed; gap > 0 {
		n.server.metrics.IngestMissed.Add(float64(gap))
	}
	n.tickRepair(now)
	jitter := rotunda.DurationOf(m.jitter / jitterWeight)
	if poor := m.quality.Update(now, m.expectedBefore+m.newest-m.first+1, m.repair.Missed(), jitter); poor != m.poor.Load() {
		m.poor.Store(poor)
	}
}

// switchSource decrypts a packet with another SSRC, as an encoder sends after a restart. If the packet is authentic, its stream
// replaces the current one.
func (m *microphone) switchSource(now time.Time, ssrc uint32, b []byte, head int) (payload []byte, index uint64, ok bool) {
	window, known := m.retired[ssrc]
	if known && now.Sub(m.arrived) < resumeAfter {
		return nil, 0, false
	}
	current := m.audio.Swap(window)
	if payload, index, ok = m.audio.RTP(b, head); !ok || !known && len(m.retired) == retiredMax {
		if m.audio.Swap(current); ok {
			m.repair.Out.WritePacket(ingest.Packet{Arrival: now})
		}
		return nil, 0, false
	}
	if m.retired == nil {
		m.retired = map[uint32]srtp.Sent{}
	}
	delete(m.retired, ssrc)
	m.retired[m.ssrc] = current
	m.expectedBefore += m.newest - m.first + 1
	m.received, m.receivedThen, m.expectedThen = 0, 0, 0
	return payload, index, true
}

// closeOnPanic is deferred so that a packet that causes a panic ends only its own session.
func (n *Session) closeOnPanic() {
	if p := recover(); p != nil {
		n.server.logger.Error("panic while handling a speaker's packet", "session", n.id, "panic", fmt.Sprint(p))
		n.Close()
	}
}

// tickRepair requests the missing packets that are due, and schedules its next call. The caller holds n.mu.
func (n *Session) tickRepair(now time.Time) {
	m := n.mic
	// A reader that is behind has probably lost the packets itself, and retransmissions would put it further behind.
	m.repair.NoRequests = n.server.behind()
	if missing, ok := m.repair.Tick(now); ok {
		n.shard.order(order{kind: orderNACK, session: n, ssrc: m.ssrc, missing: missing})
	}
	switch due := m.repair.NextTimeout(); {
	case due.IsZero():
	case m.timer == nil:
		m.timer = time.AfterFunc(due.Sub(now), n.repairTimeout)
	default:
		m.timer.Reset(due.Sub(now))
	}
}

func (n *Session) repairTimeout() {
	n.mu.Lock()
	defer n.mu.Unlock()
	defer n.closeOnPanic()
	if !n.over {
		n.tickRepair(time.Now())
	}
}

// sendNACK asks a speaker to retransmit packets of the stream ssrc.
func (sh *shard) sendNACK(n *Session, ssrc uint32, missing rtp.Missing) {
	if to := n.to.Load(); to != nil && n.sender != nil && !n.ended.Load() {
		sh.put(to, n.sender.RTCP(sh.report[:0], rtp.AppendNACK(sh.plain[:0], n.tracks[0].ssrc, ssrc, missing)))
	}
}

// count counts a packet (RFC 3550 §A.3) and measures its jitter (§A.8).
func (m *microphone) count(arrival time.Duration, index uint64, timestamp uint32) {
	transit := uint32(rotunda.TicksIn(arrival)) - timestamp
	if m.received == 0 {
		m.first, m.newest, m.transit = index, index, transit
	}
	late := int32(transit - m.transit)
	m.transit = transit
	m.jitter += uint32(max(late, -late)) - (m.jitter+jitterWeight/2)/jitterWeight
	m.first, m.newest = min(m.first, index), max(m.newest, index)
	m.received++
}

// tell appends the report that is due: how the speaker's packets arrived since the last one, or only that the node lives.
// A report block confirms that audio has arrived since the last one (RFC 3550 §6.4) and that the node forwards it. The web client
// relies on that to show the speaker as live.
func (m *microphone) tell(dst []byte, now time.Time, ssrc uint32) []byte {
	if m.received == m.receivedThen || now.Sub(m.told) < toldEvery || m.forwarder != nil && !m.forwarder.Forwards() {
		return rtp.AppendKeepalive(dst, ssrc)
	}
	m.told = now
	expected := m.newest - m.first + 1
	r := rtp.Report{SSRC: m.ssrc, LostInAll: uint32(min(expected-m.received, lostMax)), HighestIndex: uint32(m.newest), Jitter: m.jitter / jitterWeight, LastReport: m.report}
	if came, due := m.received-m.receivedThen, expected-m.expectedThen; due > came {
		r.Lost = uint8(min(255, (due-came)*256/due))
	}
	if m.report != 0 {
		r.SinceReport = uint32(now.Sub(m.reportReceived).Seconds() * 65536)
	}
	m.expectedThen, m.receivedThen = expected, m.received
	return rtp.AppendReport(dst, ssrc, r)
}

// reported records the arrival of the speaker's sender report, from which they measure the round trip.
func (m *microphone) reported(now time.Time, p rtp.Packet) {
	if middle, ok := p.Sent(); ok {
		m.report, m.reportReceived = middle, now
	}
}

// WithBitrates returns a publisher's answer that asks for a bitrate for speech (RFC 7587 §6.1), and tells the web client its
// bitrate in music mode. A bitrate of 0 is left to the sender.
func WithBitrates(answer string, speech, music int) string {
	format := opusFormat
	if speech > 0 {
		format += ";maxaveragebitrate=" + strconv.Itoa(speech)
	}
	if music > 0 {
		format += ";x-music-bitrate=" + strconv.Itoa(music)
	}
	return strings.ReplaceAll(answer, opusFormat, format)
}
