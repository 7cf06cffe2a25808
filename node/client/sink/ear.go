// Package sink takes the packets that a listener receives: it counts what came, was lost or late, writes an Ogg Opus file, and draws
// a meter.
//
// A listener may change nodes. The packets of all their sessions are one stream here: nothing counts twice, and what could not be
// heard during a change counts as missing. An Ear belongs to one goroutine.
package sink

import (
	"errors"
	"io"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/audio/opus"
	framing "rotunda/node/audio/opus/packet"
	"rotunda/node/audio/pcm"
	"rotunda/node/client/rtc"
)

// Options say where the sound goes.
type Options struct {
	File      string    // Ogg Opus file to write; "-": Stdout; empty: none
	Stdout    io.Writer // needed for "-"
	Overwrite bool      // File may be one that has something in it
	Meter     io.Writer // terminal that shows level, loss, latency and who speaks; nil: none
}

// Ear takes a listener's packets. Make it with New, and close it.
type Ear struct {
	first   time.Time // when the first packet came
	turn    *turn
	order   sequencer
	tally   tally
	decoder *opus.Decoder
	file    *recording // nil: none
	meter   *meter     // nil: none
	rewound uint32     // ticks at the start of the file that others heard before
	shift   uint32     // from the packets' times to the file's
	begun   bool       // the file has a packet of this listener
	err     error      // the first from writing the file
	samples [opus.SamplesMax]float32

	level   uint8 // of the newest packet, in -dBov
	age     time.Duration
	sources rotunda.Sources
}

// New returns an ear and opens its file. The error for a file that must not be overwritten is ErrExists.
func New(o Options) (*Ear, error) {
	e := &Ear{level: pcm.Silence, turn: newTurn()}
	if o.Meter != nil {
		e.meter = &meter{to: o.Meter}
	}
	var err error
	if e.decoder, err = opus.NewDecoder(); err != nil {
		return nil, err
	}
	if o.File != "" {
		e.file, err = newRecording(o)
	}
	return e, err
}

// SenderClock ties RTP timestamps to the sender's clock, as sender reports do (RFC 3550 §6.4.1): the sound of the instant at has that
// timestamp. ok is false before the first report.
type SenderClock interface {
	SenderClock(track int) (at time.Time, timestamp uint32, ok bool)
}

// ageOf returns how old a packet's sound was when it came.
func ageOf(r rtc.Received, sender SenderClock) (age time.Duration, ok bool) {
	at, timestamp, ok := sender.SenderClock(r.Track)
	return r.Arrival.Sub(at.Add(ticksToDuration(int64(int32(r.Timestamp - timestamp))))), ok
}

// Follow begins a session: the first one, or one that is to take the present one's place.
func (e *Ear) Follow(sender SenderClock) *Session {
	s := e.turn.follow()
	s.sender = sender
	return s
}

// Take takes a session's packet and keeps its payload. It reports whether one session has just taken the other's place; the old one can
// end then.
func (e *Ear) Take(s *Session, r rtc.Received) (joined bool) {
	if e.first.IsZero() {
		e.first = r.Arrival
	}
	taken := false
	joined = e.turn.take(s, r, e.level < quietLevel, func(p packet) {
		p.late = e.tally.arrived(r.Arrival, p.at, p.duration)
		taken = e.order.push(p, e.play) || taken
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
	return ticksToDuration(int64(in.Ticks()))
}

// Heard returns when the newest packet came, or since if that is later.
func (e *Ear) Heard(since time.Time) time.Time {
	if e.turn.heard.Before(since) {
		return since
	}
	return e.turn.heard
}

// play takes the packets in their order.
func (e *Ear) play(p packet) {
	p.level = pcm.Silence
	if n, err := e.decoder.Decode(p.payload, e.samples[:]); err == nil {
		p.level, p.duration = pcm.Level(e.samples[:n]), ticksToDuration(int64(n))
	}
	e.level = p.level
	e.tally.played(p)
	if e.file != nil && e.err == nil {
		if !e.begun { // the file may begin with what others heard
			e.begun, e.shift = true, e.rewound-uint32(p.at)
		}
		e.err = e.file.write(uint32(p.at)+e.shift, p.payload)
	}
}

// Rewind writes a packet that others heard earlier. Call it before the first Take.
func (e *Ear) Rewind(p opus.FilePacket) error {
	if err := e.file.write(e.rewound, p.Payload); err != nil {
		return err
	}
	e.rewound += uint32(p.Ticks)
	return nil
}

// Show draws the meter. v says who the speakers are.
func (e *Ear) Show(v room.View) { e.meter.show(e, v) }

// Clear removes the meter from the terminal.
func (e *Ear) Clear() { e.meter.clear() }

// Finish plays the packets that still wait and sums up. asked is when the listener asked for the first session.
func (e *Ear) Finish(asked time.Time) Summary {
	e.order.flush(e.play)
	return e.tally.summary(e.first.Sub(asked))
}

// Close ends the file. Its error includes the first one from writing.
func (e *Ear) Close() error {
	if e.file == nil {
		return nil
	}
	return errors.Join(e.err, e.file.close())
}
