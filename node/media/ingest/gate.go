package ingest

import (
	"time"

	"rotunda"
	"rotunda/node/audio/opus/packet"
)

const (
	// LiveMax is the longest delay with which the audio of a stall is still played live. Older audio is only recorded.
	LiveMax = 2 * time.Second
	// catchUpMax limits the time that listeners wait for an uplink to catch up. After that they hear it with its delay.
	catchUpMax = time.Second
	// dropoutMax is the largest step in sequence numbers that counts as loss (RFC 3550 §A.1).
	dropoutMax = 3000
	// quietLevel is the level, in -dBov, from which a frame belongs to a pause.
	quietLevel = 60
	// A refused packet adds refusalWeight to a score, and an accepted one subtracts 1, so the score grows if over a fifth are refused.
	refusalWeight = 4
	// A stream is unusable if the score reaches unusableMax, or reaches unusableMin after it has been positive for unusableAfter.
	unusableMin, unusableMax, unusableAfter = 25 * refusalWeight, 500 * refusalWeight, 5 * time.Second
)

// A Sink receives the results of a Gate. Its methods must not call the Gate.
type Sink interface {
	// Frame receives a frame, which is valid during the call. The sink sets f.Origin from the time at which the frame was spoken.
	Frame(f *rotunda.Frame, spoken time.Time)
	// Dropped reports a dropped packet.
	Dropped(Drop)
}

// A Reframer converts a stream of Opus packets to frames of 20 ms. opus.Reframer implements and describes it.
type Reframer interface {
	Reframe(position int64, payload []byte, out func(position int64, payload []byte, level uint8)) error
	Encodes() bool
	Reset()
}

// Gate converts the packets of one microphone session to frames. Create it with New. It allocates nothing for on-time packets of 20 ms.
type Gate struct {
	out      Sink
	shut     Drop      // why nothing passes; None when open
	opened   time.Time // when the gate was last opened
	zero     time.Time // arrival of the first packet
	started  bool
	encodes  bool // the reframer is re-encoding the stream
	ssrc     uint32
	newest   uint16 // the highest sequence number
	seen     uint64 // bit i is set if newest-i has arrived
	timeline timeline

	base      uint32        // timestamp of position 0
	seq       rotunda.Seq   // of the newest frame
	end       int64         // position after the newest frame
	lost      int64         // ticks of audio lost since the newest frame
	paced     time.Duration // the pacer's next send time
	catchesUp time.Duration // until then, frames later than LiveMax are marked as too late to play
	frame     rotunda.Frame // the current frame, kept here to avoid an allocation

	onset   *onset // nil without KeepOnsets
	backlog backlog
	due     time.Time
	holes   []hole // recent sequence gaps, oldest first

	refused  int       // see refusalWeight
	failing  time.Time // when refused was last zero
	unusable Drop

	reframer Reframer
}

// New returns a gate that is shut with NotGranted.
func New(out Sink, r Reframer) *Gate { return &Gate{out: out, reframer: r, shut: NotGranted} }

// Open accepts audio that is spoken at or after now. The time while the gate was shut leaves a gap in the timestamps, but not in the sequence numbers.
func (g *Gate) Open(now time.Time) {
	if g.shut == None {
		return
	}
	if g.onset != nil {
		g.expireOnset(now)
		g.onset.keeping = true
	}
	g.shut, g.opened = None, now
}

// Shut drops all audio until the next Open. The reason is Muted or NotGranted.
func (g *Gate) Shut(reason Drop) {
	if reason != Muted && reason != NotGranted {
		panic("ingest: shut for " + string(reason))
	}
	wasOpen := g.shut == None
	if g.shut, g.holes, g.lost, g.encodes = reason, nil, 0, false; wasOpen {
		g.DiscardOnset()
	}
	g.reframer.Reset()
}

// IsOpen reports whether packets pass.
func (g *Gate) IsOpen() bool { return g.shut == None }

// Unusable returns the reason of the latest refusal if the gate keeps refusing packets, and otherwise None. The session should then end.
func (g *Gate) Unusable() Drop { return g.unusable }

// NextTimeout returns when Tick must be called, or the zero time if no packet waits. It can change with each Push.
func (g *Gate) NextTimeout() time.Time {
	if o := g.onset; o != nil && !o.due.IsZero() && (g.due.IsZero() || o.due.Before(g.due)) {
		return o.due
	}
	return g.due
}

// Push adds a packet that arrived at p.Arrival.
func (g *Gate) Push(p Packet) {
	if g.onset == nil || !g.keep(p) {
		g.push(p)
	}
}

func (g *Gate) push(p Packet) {
	if len(g.backlog.packets) == 0 && g.process(p.Arrival, &p).IsZero() {
		return
	}
	if !g.backlog.push(p) {
		g.refuse(p.Arrival, Rate)
	}
	g.drain(p.Arrival)
}

// Tick processes the waiting packets that are due.
func (g *Gate) Tick(now time.Time) {
	if o := g.onset; o != nil && !o.due.IsZero() && !now.Before(o.due) {
		g.release(now)
	}
	g.drain(now)
}

func (g *Gate) drain(now time.Time) {
	for ; len(g.backlog.packets) > 0; g.backlog.pop() {
		if g.due = g.process(now, &g.backlog.packets[0]); !g.due.IsZero() {
			return
		}
	}
}

// process handles a packet. If the packet has to wait, process returns when to try again.
func (g *Gate) process(now time.Time, p *Packet) (retry time.Time) {
	info, err := packet.Parse(p.Payload)
	switch {
	case len(p.Payload) == 0:
		g.refuse(now, Size)
		return retry
	case err != nil:
		g.refuse(now, Malformed)
		return retry
	case !g.started:
		g.start(p, int64(info.Ticks()))
	}
	ahead := int(int16(p.Sequence - g.newest))
	if p.SSRC != g.ssrc || ahead > dropoutMax || ahead <= -misorderMax {
		ahead = 0 // the sender has restarted
	} else if ahead <= 0 {
		g.fillHole(p, info, -ahead)
		return retry
	}
	elapsed, arrival := now.Sub(g.zero), p.Arrival.Sub(g.zero)
	if g.paced = max(g.paced, elapsed); g.paced > elapsed+paceBurst {
		return g.zero.Add(g.paced - paceBurst + 5*paceFrame)
	}
	at := g.timeline.place(arrival, p.Timestamp, int64(info.Ticks()), ahead-1)
	step := at.late - max(0, g.timeline.late)
	if step >= stallMin && at.late <= LateMax {
		pause, retry := g.backlog.probe(now, at.late)
		if !retry.IsZero() {
			return retry
		}
		if pause > 0 {
			g.timeline.pause(pause)
			at.late -= pause
		}
	}
	if at.late > LiveMax && (g.timeline.late <= LiveMax || step >= catchUpMax) {
		g.catchesUp = arrival + catchUpMax
	}
	if ahead == 0 {
		g.seen, g.holes = 0, nil
	}
	g.ssrc, g.newest, g.seen = p.SSRC, p.Sequence, g.seen<<ahead|1
	if at.late < -leadMax {
		g.timeline.expected = at.expected
		g.refuse(now, Rate)
		return retry
	}
	g.timeline.advance(arrival, at)
	g.admit(p, info, at.position, max(0, ahead-1))
	return retry
}

func (g *Gate) start(p *Packet, ticks int64) {
	g.started, g.zero, g.ssrc, g.newest = true, p.Arrival, p.SSRC, p.Sequence-1
	g.timeline.start(p.Timestamp, ticks)
	g.base = p.Timestamp - uint32(g.timeline.shift)
}

// admit converts a packet to frames if the gate was open when it was spoken, and has stayed open. lost is the number of packets missing before p.
func (g *Gate) admit(p *Packet, info packet.Info, position int64, lost int) {
	spoken := g.zero.Add(g.timeline.spoken(position) + min(0, g.timeline.late))
	if o := g.onset; o != nil && o.whole && !o.keeping && p.Sequence == o.first {
		o.whole, g.opened = false, spoken
	}
	switch {
	case g.shut != None:
		g.out.Dropped(g.shut)
		return
	case spoken.Before(g.opened):
		g.out.Dropped(Muted)
		return
	case g.zero.Add(g.timeline.spoken(g.end)).Before(g.opened) || g.seq == 0: // the lost packets may belong to the muted period
		lost = 0
	}
	g.lost += int64(lost * info.Ticks())
	if lost > 0 {
		g.addHole(p, info, position, lost)
	}
	tooLate := g.timeline.late > LiveMax && p.Arrival.Sub(g.zero) < g.catchesUp
	if p.HasLevel && !g.encodes && !info.Stereo && info.Ticks() == frame && position%frame == 0 && len(p.Payload) <= rotunda.PayloadMax {
		g.emit(position, p.Payload, p.Level&0x7f, tooLate)
	} else if !g.reframe(*p, position, tooLate) {
		return
	}
	g.refused = max(0, g.refused-1)
}

// reframe emits the frames of a packet that cannot pass as it is, and reports whether that succeeded.
func (g *Gate) reframe(p Packet, position int64, tooLate bool) bool {
	own := p.HasLevel && ticksOf(p.Payload) == frame
	err := g.reframer.Reframe(position, p.Payload, func(position int64, payload []byte, level uint8) {
		if own && !g.reframer.Encodes() { // the sender's level describes the audio before its correction
			level = p.Level & 0x7f
		} else if level == rotunda.LevelUnknown {
			level--
		}
		g.emit(position, payload, level, tooLate)
	})
	if g.encodes = g.reframer.Encodes(); err != nil {
		g.refuse(p.Arrival, Codec)
	}
	return err == nil
}

// emit numbers the next frame and sends it to the sink.
func (g *Gate) emit(position int64, payload []byte, level uint8, tooLate bool) {
	missing := min(g.lost, position-g.end) / frame
	g.end, g.lost = position+frame, 0
	g.paced += max(paceFrame, time.Duration(len(payload))*paceByte)
	if !g.timeline.correct(level >= quietLevel && missing == 0) {
		return
	}
	g.seq += 1 + rotunda.Seq(missing)
	g.frame = rotunda.Frame{Seq: g.seq, Timestamp: g.base + uint32(position+g.timeline.shift), Level: level, TooLate: tooLate, Payload: payload}
	g.out.Frame(&g.frame, g.zero.Add(g.timeline.spoken(position)))
}

// refuse drops a packet that the mesh cannot carry.
func (g *Gate) refuse(now time.Time, why Drop) {
	if g.shut != None {
		g.out.Dropped(g.shut)
		return
	}
	if g.refused == 0 {
		g.failing = now
	}
	if g.refused += refusalWeight; g.refused >= unusableMax || g.refused >= unusableMin && now.Sub(g.failing) >= unusableAfter {
		g.unusable = why
	}
	g.out.Dropped(why)
}
