// Package sink processes the packets that a listener receives. It counts received, lost and late packets, writes an Ogg
// Opus file or raw PCM, and draws a level meter.
//
// A listener may change nodes. The packets of all its sessions form one stream: no packet counts twice, and audio lost
// during a switchover counts as missing. A Sink is not safe for concurrent use.
package sink

import (
	"context"
	"errors"
	"io"
	"time"

	"rotunda"
	"rotunda/client/rtc"
	"rotunda/control/room"
	"rotunda/node/audio/opus"
	framing "rotunda/node/audio/opus/packet"
	"rotunda/node/audio/pcm"
)

// Options configure the outputs of a Sink.
type Options struct {
	File      string    // Ogg Opus file to write; "-": Stdout; empty: none
	PCM       int       // sample rate in Hz of the raw PCM to write to Stdout; 0: none
	Overrun   func()    // called when PCM starts to be dropped because Stdout is BacklogMax behind; may be nil
	Stdout    io.Writer // needed for "-" and PCM
	Overwrite bool      // allow overwriting a non-empty File
	Meter     io.Writer // terminal for the level, loss, latency and speakers; nil: none
}

// Sink consumes a listener's packets. Create it with New, and close it after use.
type Sink struct {
	first   time.Time // arrival time of the first packet
	splicer *splicer
	order   sequencer
	tally   tally
	decoder *opus.Decoder
	file    *recording    // nil: none
	meter   *meter        // nil: none
	player  *player       // nil: no PCM
	output  *output       // receives the player's frames
	rate    int           // of the PCM, in Hz
	rewound uint32        // length in RTP ticks of the audio that Rewind wrote at the start of the file
	shift   uint32        // offset from stream timestamps to file timestamps
	end     int64         // stream timestamp of the end of the last packet in the file
	dropped time.Duration // audio that could not be decoded, or that followed a write error
	begun   bool          // a live packet has been written to the file
	err     error         // first error from writing the file
	samples [opus.SamplesMax]float32

	level   uint8 // audio level of the newest packet, in -dBov
	age     time.Duration
	sources rotunda.Sources
}

// New returns a Sink and opens its file. It returns ErrExists if the file must not be overwritten. If o.PCM is set,
// the caller must call Drain.
func New(o Options) (*Sink, error) {
	e := &Sink{rate: o.PCM, level: pcm.Silence, splicer: newSplicer()}
	if o.Meter != nil {
		e.meter = &meter{to: o.Meter}
	}
	var err error
	if e.decoder, err = opus.NewDecoder(); err != nil {
		return nil, err
	}
	if o.File != "" {
		if e.file, err = newRecording(o); err != nil {
			return nil, err
		}
	}
	if o.PCM != 0 {
		e.output = newOutput(o.Overrun)
		if e.player, err = newPlayer(o.PCM, e.output.add); err != nil {
			return nil, errors.Join(err, e.Close())
		}
		go e.output.run(o.Stdout)
	}
	return e, nil
}

// Advance writes the PCM that is due before now. Call it regularly, so that the output continues without packets.
func (e *Sink) Advance(now time.Time) {
	if e.player != nil {
		e.player.advance(now)
	}
}

// Drain waits until the remaining PCM has been written, or until shortly after ctx ends. It returns the first write
// error. The sink accepts no packets afterwards.
func (e *Sink) Drain(ctx context.Context) error {
	if e.player == nil {
		return nil
	}
	e.player.flush()
	return e.output.drain(ctx)
}

// SenderClock maps RTP timestamps to the sender's clock, as sender reports do (RFC 3550 §6.4.1): the audio captured at
// time at has the given timestamp. ok is false before the first report.
type SenderClock interface {
	SenderClock(track int) (at time.Time, timestamp uint32, ok bool)
}

// ageOf returns the age of a packet's audio on arrival.
func ageOf(r rtc.Received, sender SenderClock) (age time.Duration, ok bool) {
	at, timestamp, ok := sender.SenderClock(r.Track)
	return r.Arrival.Sub(at.Add(rotunda.DurationOf(int32(r.Timestamp - timestamp)))), ok
}

// AddSession registers the first session, or one that will replace the current session.
func (e *Sink) AddSession(sender SenderClock) *Session {
	s := e.splicer.addSession()
	s.sender = sender
	return s
}

// SetPlanned says whether the current session will continue until the next one has taken over, as in a drain.
func (e *Sink) SetPlanned(planned bool) { e.splicer.switchover.Planned = planned }

// Receive processes a session's packet and retains its payload. It reports whether a switchover to the new session has
// just completed; the caller can then close the old one.
func (e *Sink) Receive(s *Session, r rtc.Received) (joined bool) {
	if e.first.IsZero() {
		e.first = r.Arrival
	}
	taken := false
	joined = e.splicer.take(s, r, e.level < quietLevel, func(p packet) {
		p.late = e.tally.arrived(r.Arrival, p.at, p.duration)
		fresh := e.order.push(p, e.play)
		taken = taken || fresh
		if fresh && e.player != nil { // the player has its own jitter buffer, because the sequencer waits too long for live output
			p.level = e.level
			e.player.push(r.Arrival, p)
		}
	})
	if taken {
		e.sources = r.Sources
		if age, ok := ageOf(r, s.sender); ok {
			e.age = age
			e.tally.aged(age)
		}
	}
	if joined {
		e.tally.turn()
	}
	return joined
}

// durationOf returns how long a packet plays. In a large room several frames share a packet.
func durationOf(payload []byte) time.Duration {
	in, err := framing.Parse(payload)
	if err != nil {
		return rotunda.FrameDuration
	}
	return rotunda.DurationOf(in.Ticks())
}

// LastReceived returns the later of two times: the arrival of the newest packet, and the argument since.
func (e *Sink) LastReceived(since time.Time) time.Time {
	if e.splicer.lastArrival.Before(since) {
		return since
	}
	return e.splicer.lastArrival
}

// play decodes and records a packet. Packets arrive here in sequence order.
func (e *Sink) play(p packet) {
	p.level = pcm.Silence
	n, err := e.decoder.Decode(p.payload, e.samples[:])
	if err == nil {
		p.level, p.duration = pcm.Level(e.samples[:n]), rotunda.DurationOf(n)
	}
	e.level = p.level
	e.tally.played(p)
	if e.file != nil && e.err == nil {
		e.err = e.write(p)
	}
	if err != nil || e.err != nil {
		e.dropped += p.duration
	}
}

// write adds a live packet to the file. The first one follows the audio that Rewind wrote. If timestamps step back, the
// file continues at its end, because the sequence number shows that the audio is new.
func (e *Sink) write(p packet) error {
	ticks := rotunda.TicksIn(p.duration)
	if !e.begun {
		e.begun, e.shift = true, e.rewound-uint32(p.at)
	} else if overlap := e.end - p.at; overlap >= ticks/2 {
		e.shift += uint32(overlap)
	}
	e.end = p.at + ticks
	return e.file.write(uint32(p.at)+e.shift, p.payload)
}

// Dropped returns the value of Summary.Dropped. Call it after Finish and Drain.
func (e *Sink) Dropped() float64 {
	d := e.dropped
	if e.file != nil && e.file.ogg != nil {
		d += e.file.ogg.Dropped()
	}
	if e.player != nil {
		seconds := float64(e.output.unwritten.Load()) / float64(2*e.rate)
		d += e.player.unplayed + time.Duration(seconds*float64(time.Second))
	}
	return milliseconds(d)
}

// Rewind writes a packet from before the listener joined. Call it before the first Receive.
func (e *Sink) Rewind(p opus.FilePacket) error {
	if err := e.file.write(e.rewound, p.Payload); err != nil {
		return err
	}
	e.rewound += uint32(p.Ticks)
	return nil
}

// Show draws the meter, with the speakers' names from v.
func (e *Sink) Show(v room.View) { e.meter.show(e, v) }

// Clear removes the meter from the terminal.
func (e *Sink) Clear() { e.meter.clear() }

// Finish flushes the buffered packets and returns the summary. requested is when the first session was requested,
// and stopped is when listening ended. An outage that lasts until then counts as a gap.
func (e *Sink) Finish(requested, stopped time.Time) Summary {
	e.order.flush(e.play)
	if e.first.IsZero() {
		e.tally.gapMax = stopped.Sub(requested)
	}
	e.tally.stop(stopped)
	s := e.tally.summary(e.first.Sub(requested))
	s.Seconds = stopped.Sub(requested).Round(time.Millisecond).Seconds()
	return s
}

// Empty reports whether the sink has received no audio, neither live nor through Rewind. Call it after Finish. A single
// packet that is followed by an outage does not count, because a node sends its last packet to every new session.
func (e *Sink) Empty() bool {
	return e.rewound == 0 && (e.tally.received == 0 || e.tally.received == 1 && e.tally.gapMax >= outageMin)
}

// Close closes the file. Its error includes the first write error.
func (e *Sink) Close() error {
	if e.file == nil {
		return nil
	}
	return errors.Join(e.err, e.file.close())
}
