package bench

import (
	"encoding/binary"
	"hash/maphash"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/opus/packet"
	"rotunda/node/audio/pcm"
)

// SpeechPacket is an Opus packet with its audio level in -dBov (RFC 6464).
type SpeechPacket struct {
	Packet []byte
	Level  uint8
}

// speechFrames is the number of packets that Speech returns. They last twelve seconds. The fanout type matches
// packets by payload and keeps only the last 128, so it does not mistake a looped packet for its earlier copy.
const speechFrames = 600

// Speech returns synthetic speech with pauses. It is encoded in advance, so that speakers cost the load generator
// almost nothing.
func Speech(seed uint64) (all []SpeechPacket, err error) {
	enc, err := opus.NewEncoder(opus.EncoderConfig{})
	if err != nil {
		return nil, err
	}
	samples := pcm.Speech(seed, speechFrames*rotunda.FrameTicks)
	for ; len(samples) >= rotunda.FrameTicks; samples = samples[rotunda.FrameTicks:] {
		packet := make([]byte, rotunda.PayloadMax)
		n, err := enc.Encode(samples[:rotunda.FrameTicks], packet)
		if err != nil {
			return nil, err
		}
		all = append(all, SpeechPacket{packet[:n], pcm.Level(samples[:rotunda.FrameTicks])})
	}
	return all, nil
}

// phases is the number of send times within one frame interval. Speakers are spread over them, because real speakers
// are not synchronized.
const phases = 20

// silentLevel is the level, in -dBov, from which a packet's voice activity flag is cleared.
const silentLevel = 60

// talk sends the audio of all speakers in a run, from one goroutine.
type talk struct {
	perRoom     int // speakers in a room
	rooms       int
	voice       []SpeechPacket
	seed        maphash.Seed
	indexByHash map[uint64]int // index in voice, by payload hash; -1: ambiguous
	sent        atomic.Int64   // packets sent by all speakers

	mu       sync.Mutex // guards the fields below
	speakers [phases][]*speaker
	byMember []atomic.Pointer[speaker] // indexed by crowd member; each is set once
}

// speaker is the state of one sender. Except for sentAt, it belongs to the sending goroutine.
type speaker struct {
	*listener
	level     uint8 // ID of the audio level header extension; 0: none
	sequence  uint16
	timestamp uint32
	next      int            // index in voice
	sentAt    []atomic.Int64 // when each packet of voice was last sent, on the crowd's clock
}

func newTalk(cfg Config) *talk {
	t := &talk{
		perRoom: cfg.Speakers, rooms: cfg.Rooms, voice: cfg.Voice, seed: maphash.MakeSeed(), indexByHash: map[uint64]int{}, byMember: make([]atomic.Pointer[speaker], cfg.speakers()),
	}
	for i := range t.voice {
		var frames [][]byte
		for n := range packet.MergeMax { // an overloaded node merges frames into one packet
			frames = append(frames, t.voice[(i+n)%len(t.voice)].Packet)
			if merged, ok := packet.Merge(nil, frames); ok {
				t.indexPayload(merged, i)
			}
		}
	}
	return t
}

// indexPayload records that a payload begins with frame i of the voice.
func (t *talk) indexPayload(payload []byte, i int) {
	hash := maphash.Bytes(t.seed, payload)
	if _, ok := t.indexByHash[hash]; ok {
		i = -1
	}
	t.indexByHash[hash] = i
}

// packetsSent returns how many packets all speakers have sent.
func (r *rooms) packetsSent() int64 {
	if r == nil {
		return 0
	}
	return r.sent.Load()
}

// start makes member i of the crowd send audio.
func (t *talk) start(i int, l *listener) {
	s := &speaker{listener: l, level: l.session.remote.level, next: i * 37 % len(t.voice), sentAt: make([]atomic.Int64, len(t.voice))}
	t.byMember[i].Store(s)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.speakers[i%phases] = append(t.speakers[i%phases], s)
}

// run sends the speakers' packets until stop is closed.
func (t *talk) run(c *crowd, stop, done chan struct{}) {
	defer close(done)
	plain, cipher := make([]byte, 0, datagramMax), make([]byte, 0, datagramMax)
	began := time.Now()
	for tick := 0; ; tick++ {
		if wait := time.Until(began.Add(time.Duration(tick) * rotunda.FrameDuration / phases)); wait > 0 {
			time.Sleep(wait)
		}
		select {
		case <-stop:
			return
		default:
		}
		t.mu.Lock()
		now := t.speakers[tick%phases]
		t.mu.Unlock()
		for _, s := range now {
			plain = s.packet(plain[:0], t.voice[s.next])
			s.sentAt[s.next].Store(int64(c.now()))
			b, err := s.keys.Load().out.EncryptRTP(cipher[:0], plain, nil)
			if err == nil {
				err = c.sockets.write(s.fd, b)
			}
			if err == nil {
				t.sent.Add(1)
			}
			s.sequence++
			s.timestamp += rotunda.FrameTicks
			s.next = (s.next + 1) % len(t.voice)
		}
	}
}

// packet appends the speaker's next RTP packet.
func (s *speaker) packet(b []byte, p SpeechPacket) []byte {
	first := byte(0x80)
	if s.level != 0 {
		first |= 0x10 // an extension follows
	}
	b = append(b, first, payloadType)
	b = binary.BigEndian.AppendUint16(b, s.sequence)
	b = binary.BigEndian.AppendUint32(b, s.timestamp)
	b = binary.BigEndian.AppendUint32(b, s.session.ssrc)
	if s.level != 0 { // RFC 8285 §4.2, RFC 6464 §3
		level := p.Level
		if level < silentLevel {
			level |= 0x80
		}
		b = append(b, 0xbe, 0xde, 0, 1, s.level<<4, level, 0, 0)
	}
	return append(b, p.Packet...)
}

// forwarded reports whether a payload consists of a speaker's frames without re-encoding.
func (t *talk) forwarded(payload []byte) bool {
	_, ok := t.indexByHash[maphash.Bytes(t.seed, payload)]
	return ok
}

// delay returns how long ago a speaker in the same room sent the first frame of the payload that member i just
// received. ok is false if the payload was re-encoded or is ambiguous.
func (t *talk) delay(i int, payload []byte, now time.Duration) (d time.Duration, ok bool) {
	place, ok := t.indexByHash[maphash.Bytes(t.seed, payload)]
	if !ok || place < 0 {
		return 0, false
	}
	for n := range t.perRoom {
		s := t.byMember[i%t.rooms+n*t.rooms].Load()
		if s == nil {
			continue
		}
		if was := now - time.Duration(s.sentAt[place].Load()); d == 0 || was < d {
			d = was
		}
	}
	return d, d > 0 && d < delayMax
}

// delayMax is longer than any packet's transit time, and shorter than the period at which a speaker's audio repeats.
const delayMax = 5 * time.Second
