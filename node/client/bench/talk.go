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

// Said is a packet of speech, and its level as a sender measures it (RFC 6464), -dBov.
type Said struct {
	Packet []byte
	Level  uint8
}

// speechFrames is how long Speech talks before it begins again, in packets: twelve seconds, longer than this package remembers a sound.
const speechFrames = 600

// Speech is somebody who talks, with pauses, encoded beforehand: speakers are to cost the load next to nothing.
func Speech(seed uint64) (all []Said, err error) {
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
		all = append(all, Said{packet[:n], pcm.Level(samples[:rotunda.FrameTicks])})
	}
	return all, nil
}

// moments is at how many moments of a frame speakers send: people do not begin at the same time.
const moments = 20

// silentLevel is the level, in -dBov, from which a sender says that a packet is no voice.
const silentLevel = 60

// talk is everybody who speaks in the rooms of a load. One goroutine sends for all of them.
type talk struct {
	each  int // speakers in a room
	rooms int
	voice []Said
	seed  maphash.Seed
	place map[uint64]int // in voice, by a packet's hash; -1: several are alike
	sent  atomic.Int64   // packets

	mu       sync.Mutex // guards what follows
	speakers [moments][]*speaker
	by       []atomic.Pointer[speaker] // number in the crowd; set once
}

// speaker is one of them. It belongs to the goroutine that sends, but for when.
type speaker struct {
	*listener
	level     uint8 // id of the header extension; 0: none
	sequence  uint16
	timestamp uint32
	next      int            // in voice
	when      []atomic.Int64 // each packet of voice was sent last, since the crowd's base
}

func newTalk(cfg Config) *talk {
	t := &talk{
		each: cfg.Speakers, rooms: cfg.Rooms, voice: cfg.Voice, seed: maphash.MakeSeed(), place: map[uint64]int{}, by: make([]atomic.Pointer[speaker], cfg.speakers()),
	}
	for i := range t.voice {
		var frames [][]byte
		for n := range packet.MergeMax { // a node that is short of time puts several frames into a packet
			frames = append(frames, t.voice[(i+n)%len(t.voice)].Packet)
			if merged, ok := packet.Merge(nil, frames); ok {
				t.note(merged, i)
			}
		}
	}
	return t
}

// note records that a payload begins with frame i of the voice.
func (t *talk) note(payload []byte, i int) {
	hash := maphash.Bytes(t.seed, payload)
	if _, ok := t.place[hash]; ok {
		i = -1
	}
	t.place[hash] = i
}

// said returns how many packets all speakers have sent.
func (r *rooms) said() int64 {
	if r == nil {
		return 0
	}
	return r.sent.Load()
}

// start has a member of the crowd talk.
func (t *talk) start(i int, l *listener) {
	s := &speaker{listener: l, level: l.session.remote.level, next: i * 37 % len(t.voice), when: make([]atomic.Int64, len(t.voice))}
	t.by[i].Store(s)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.speakers[i%moments] = append(t.speakers[i%moments], s)
}

// run sends until stop is closed.
func (t *talk) run(c *crowd, stop, done chan struct{}) {
	defer close(done)
	plain, cipher := make([]byte, 0, datagramMax), make([]byte, 0, datagramMax)
	began := time.Now()
	for turn := 0; ; turn++ {
		if wait := time.Until(began.Add(time.Duration(turn) * rotunda.FrameDuration / moments)); wait > 0 {
			time.Sleep(wait)
		}
		select {
		case <-stop:
			return
		default:
		}
		t.mu.Lock()
		now := t.speakers[turn%moments]
		t.mu.Unlock()
		for _, s := range now {
			plain = s.packet(plain[:0], t.voice[s.next])
			s.when[s.next].Store(int64(c.now()))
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
func (s *speaker) packet(b []byte, said Said) []byte {
	first := byte(0x80)
	if s.level != 0 {
		first |= 0x10 // an extension follows
	}
	b = append(b, first, payloadType)
	b = binary.BigEndian.AppendUint16(b, s.sequence)
	b = binary.BigEndian.AppendUint32(b, s.timestamp)
	b = binary.BigEndian.AppendUint32(b, s.session.ssrc)
	if s.level != 0 { // RFC 8285 §4.2, RFC 6464 §3
		level := said.Level
		if level < silentLevel {
			level |= 0x80
		}
		b = append(b, 0xbe, 0xde, 0, 1, s.level<<4, level, 0, 0)
	}
	return append(b, said.Packet...)
}

// own reports whether a payload holds a speaker's frames as they were sent.
func (t *talk) own(payload []byte) bool {
	_, ok := t.place[maphash.Bytes(t.seed, payload)]
	return ok
}

// delay returns how long ago a speaker of the same room sent the first frame of the payload that member i has just received. ok is false if the
// frames are no speaker's own, or are like others.
func (t *talk) delay(i int, payload []byte, now time.Duration) (d time.Duration, ok bool) {
	place, ok := t.place[maphash.Bytes(t.seed, payload)]
	if !ok || place < 0 {
		return 0, false
	}
	for n := range t.each {
		s := t.by[i%t.rooms+n*t.rooms].Load()
		if s == nil {
			continue
		}
		if was := now - time.Duration(s.when[place].Load()); d == 0 || was < d {
			d = was
		}
	}
	return d, d > 0 && d < delayMax
}

// delayMax is longer than any packet is on its way, and shorter than a speaker takes to say the same again.
const delayMax = 5 * time.Second
