package segment

import (
	"time"

	"rotunda"
	"rotunda/node/audio/mix"
)

const (
	// originSkewMax is how much earlier than a segment's first packet its other packets can be stamped, in
	// microseconds.
	originSkewMax = int64(2 * time.Second / time.Microsecond)
	// streamTimeout is the pause after which a speaker's stream is treated as a new one.
	streamTimeout = 10 * time.Second
	// mixTail is how long the mixer runs after the last packet.
	mixTail = 500 * time.Millisecond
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
	Packet
	label Label // set for an interpreter's packet
}

// player feeds recorded packets to a mixer in simulated time.
type player struct {
	mixer  *mix.Mixer
	err    error // the first error of the output
	now    time.Time
	latest time.Time             // time of the last packet
	newest map[Track]rotunda.Seq // highest sequence number of each track
	last   map[rotunda.SSRC]lastPacket

	finishing  bool      // all packets have been pushed
	mutes      []mute    // those still to come, in order of time
	encodeFrom time.Time // earlier frames are discarded, so they need not be encoded
}

type lastPacket struct {
	epoch       rotunda.Epoch
	at          time.Time
	interpreter bool

	seq            rotunda.Seq // as the mixer received it
	timestamp      uint32
	seqShift       rotunda.Seq // added to the numbers of the epoch's packets
	timestampShift uint32
}

// continueWith renumbers the packets of another epoch, so that the mixer takes them for the same stream and joins them without a gap.
func (l *lastPacket) continueWith(p *Packet) {
	frames := max(1, time.UnixMicro(p.Origin).Sub(l.at).Round(rotunda.FrameDuration)/rotunda.FrameDuration)
	l.seqShift, l.timestampShift = l.seq+1-p.Seq, l.timestamp+uint32(frames)*rotunda.FrameTicks-p.Timestamp
}

// newPlayer returns a player that calls out with each frame and the time at which it was mixed, until out returns an error.
func newPlayer(codecs mix.Codecs, out func(now time.Time, f *rotunda.Frame) error) *player {
	p := &player{newest: map[Track]rotunda.Seq{}, last: map[rotunda.SSRC]lastPacket{}}
	newEncoder := codecs.NewEncoder
	codecs.NewEncoder = func(channels, bitrate int) (mix.Encoder, error) {
		enc, err := newEncoder(channels, bitrate)
		return lateEncoder{enc, p}, err
	}
	var frame rotunda.Frame
	p.mixer = mix.New(mix.Options{}, codecs, rotunda.FrameWriterFunc(func(f *rotunda.Frame) {
		if keepalive := frame.Seq != 0 && f.IsKeepalive(frame.Timestamp); p.err == nil && (!keepalive || p.finishing) {
			if frame = *f; keepalive { // no late packet can follow, and decoders need a frame to play the end of the last one
				frame.Timestamp += rotunda.FrameTicks
			}
			frame.Sources = p.maskInterpreters(&f.Sources)
			p.err = out(p.now, &frame)
		}
	}))

	return p
}

// Interpreter is the placeholder SSRC for an interpreter in the sources of a channel's frames. The same user may be a floor
// speaker at another time, so the SSRC alone would not tell the roles apart.
const Interpreter rotunda.SSRC = 0

func (p *player) maskInterpreters(sources *rotunda.Sources) (masked rotunda.Sources) {
	for i := range sources.Len() {
		ssrc := sources.At(i)
		if p.last[ssrc].interpreter {
			ssrc = Interpreter
		}
		masked.Add(ssrc)
	}
	return masked
}

// push advances to the time of a packet and passes it to the mixer.
func (p *player) push(packet trackPacket) {
	v, interpreter := packet.Track, packet.label != ""
	if newest, ok := p.newest[v]; ok && packet.Seq <= newest {
		return
	}
	p.newest[v] = packet.Seq
	at := time.UnixMicro(packet.Origin)
	if p.now.IsZero() {
		p.now = at
	}
	p.applyMutes(at)
	p.advance(at)
	last, ok := p.last[v.SSRC]
	switch continues := ok && last.interpreter == interpreter && at.Sub(last.at) <= streamTimeout; {
	case continues && last.epoch == v.Epoch:
	case continues && (last.epoch == Backfill || v.Epoch == Backfill):
		last.continueWith(&packet.Packet)
	case interpreter:
		last = lastPacket{}
		p.mixer.AddInterpreter(v.SSRC)
	default:
		last = lastPacket{}
		p.mixer.Add(v.SSRC)
	}
	last.epoch, last.at, last.interpreter = v.Epoch, at, interpreter
	last.seq, last.timestamp = packet.Seq+last.seqShift, packet.Timestamp+last.timestampShift
	p.last[v.SSRC], p.latest = last, at
	p.mixer.Push(p.now, v.SSRC, &rotunda.Frame{Seq: last.seq, Timestamp: last.timestamp, Origin: packet.Origin, Level: packet.Level, Payload: packet.Payload})
}

// finish mixes the frames that follow the last packet, and returns the first error of the output.
func (p *player) finish() error {
	if p.finishing = true; !p.now.IsZero() {
		p.advance(p.now.Add(mixTail))
	}
	return p.err
}

// advance runs the mixer up to a time.
func (p *player) advance(at time.Time) {
	for next := p.mixer.Next(); !next.After(at) && p.err == nil; next = p.mixer.Next() {
		if next.After(p.now) {
			p.now = next
		}
		p.mixer.Tick(p.now)
	}
	if at.After(p.now) {
		p.now = at
	}
}
