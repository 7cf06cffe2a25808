package meshtest

import (
	"cmp"
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/client/rtc"
	"rotunda/internal/network/memnet"
	"rotunda/internal/wait"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

// PacketLengths lists the packet lengths that libopus produces.
var PacketLengths = []time.Duration{
	2500 * time.Microsecond, 5 * time.Millisecond, 10 * time.Millisecond, 20 * time.Millisecond, 40 * time.Millisecond,
	60 * time.Millisecond, 80 * time.Millisecond, 100 * time.Millisecond, 120 * time.Millisecond,
}

// dtxInterval is how often a sender with DTX sends a packet in a pause.
const dtxInterval = 400 * time.Millisecond

// stallMax is the longest stall of RandomHabits. A node ends a session after 10 s without packets.
const stallMax = 9500 * time.Millisecond

// Habits describes how a speaker differs from a perfect one, which is the zero value. No habit loses audio.
type Habits struct {
	Seed     uint64
	Packet   time.Duration // one of PacketLengths; 0: 20 ms
	Wobble   bool          // timestamps step by 11 ticks less to 14 more than a packet, as when ffmpeg reads an MKV file
	Drift    float64       // how much faster the sender's clock runs; 0.001 is 1,000 ppm
	Burst    time.Duration // packets are held and sent together at this interval
	DTX      bool          // most packets of a pause are not sent
	NoLevels bool          // packets lack the audio level of RFC 6464

	// The remaining habits take effect once, at the position At of the voice.
	At           time.Duration
	Wrap         bool          // sequence numbers and timestamps wrap around
	Jump         time.Duration // is added to all later timestamps
	Stray        time.Duration // is added to one timestamp
	SequenceJump uint16        // is added to all later sequence numbers
	NewSSRC      bool          // the stream continues with a new SSRC, sequence number and timestamp
	Stall        time.Duration // the uplink delays all packets for this long
}

// RandomHabits combines lasting habits with one event, which happens in the speech of the first Phrase.
func RandomHabits(r *rand.Rand) Habits {
	h := Habits{
		Seed: r.Uint64(), Packet: pick(r, PacketLengths), Wobble: r.IntN(2) == 0, Drift: pick(r, []float64{0, 0.0005, -0.0005}),
		Burst: pick(r, []time.Duration{0, 0, 200 * time.Millisecond}), DTX: r.IntN(2) == 0, NoLevels: r.IntN(2) == 0,
		At: between(r, time.Second, 2*time.Second).Truncate(rotunda.FrameDuration), Wrap: r.IntN(2) == 0,
	}
	offset := pick(r, []time.Duration{-time.Hour, -500 * time.Millisecond, 500 * time.Millisecond, time.Hour})
	switch r.IntN(5) {
	case 0:
		h.Jump = offset
	case 1:
		h.Stray = offset
	case 2:
		h.SequenceJump = pick(r, []uint16{10, 1000, 20000})
	case 3:
		h.NewSSRC = true
	case 4:
		h.Stall = between(r, 500*time.Millisecond, stallMax).Truncate(time.Millisecond)
	}
	return h
}

// Speaker sends a Voice through a WHIP session.
type Speaker struct {
	habits Habits
	uplink *memnet.Link
	began  time.Time     // when position 0 is spoken
	from   time.Duration // the first position that is sent; a multiple of the packet length
	voice  atomic.Int32
	muted  atomic.Bool
}

// Say opens u's microphone, waits until it is unmuted, and starts to send the given length of a voice. The test fails if the
// session ends before that has been sent.
func (u *User) Say(id rotunda.RoomID, v Voice, length time.Duration, h Habits) *Speaker {
	m := u.mesh
	m.t.Helper()
	publisher := u.OpenMicrophone(id)
	u.AwaitSpeaker(id, u)
	s := u.newSpeaker(v, h)
	m.background(func(ctx context.Context) {
		if err := s.send(ctx, publisher, length); err != nil {
			m.t.Errorf("%s stopped speaking after %v: %v", u.name, time.Since(s.began), err)
		}
	})
	return s
}

// HoldMicrophone connects u's microphone in advance, as the web client does.
func (u *User) HoldMicrophone(id rotunda.RoomID) (*rtc.Publisher, error) {
	t, cfg := u.mesh.t, u.session(id, "/whip")
	cfg.URL += "&hold&muted&gated"
	publisher, err := rtc.DialPublisher(t.Context(), cfg)
	if err == nil {
		t.Cleanup(func() { _ = publisher.Close(context.WithoutCancel(t.Context())) }) // fails if the node has ended the session
	}
	return publisher, err
}

// SayOn sends a voice on a session for as long as that lasts, up to VoiceLength.
func (u *User) SayOn(publisher *rtc.Publisher, v Voice) *Speaker {
	s := u.newSpeaker(v, Habits{})
	u.mesh.background(func(ctx context.Context) { _ = s.send(ctx, publisher, VoiceLength) })
	return s
}

// SetMuted replaces the voice with digital silence from the next packet on, or stops that. It returns that packet's position.
func (s *Speaker) SetMuted(muted bool) time.Duration {
	s.muted.Store(muted)
	return time.Since(s.began).Truncate(s.habits.Packet)
}

func (u *User) newSpeaker(v Voice, h Habits) *Speaker {
	h.Packet = cmp.Or(h.Packet, rotunda.FrameDuration)
	s := &Speaker{habits: h, uplink: u.Uplink(), began: time.Now()}
	s.SetVoice(v)
	return s
}

// SetVoice changes the voice from the next packet on.
func (s *Speaker) SetVoice(v Voice) { s.voice.Store(int32(v)) }

// Time returns when a position of the voice is spoken.
func (s *Speaker) Time(at time.Duration) time.Time {
	return s.began.Add(time.Duration(float64(at) / (1 + s.habits.Drift)))
}

// send sends each packet when its audio has been captured, until length is reached or ctx or the session ends.
func (s *Speaker) send(ctx context.Context, publisher *rtc.Publisher, length time.Duration) error {
	h, numbers := s.habits, newNumbering(s.habits)
	for at := s.from; at < length; at += h.Packet {
		due := at + h.Packet
		if h.Burst > 0 {
			due = (due + h.Burst - 1).Truncate(h.Burst)
		}
		if !wait.Sleep(ctx, time.Until(s.Time(due))) {
			return nil
		}
		v, event := Voice(s.voice.Load()), at-s.from == h.At.Truncate(h.Packet)
		if event {
			s.uplink.Stall(h.Stall)
		}
		silent := v.silent(at, h.Packet)
		omitted := h.DTX && silent && at%dtxInterval >= h.Packet
		p := numbers.advance(event, omitted)
		if omitted {
			continue
		}
		packets, err := v.packets(h.Packet)
		if err != nil {
			return err
		}
		p.Payload, p.Level, p.Voice, p.NoLevel = packets[at%VoiceLength/h.Packet], symbolLevel, !silent, h.NoLevels
		if silent {
			p.Level = pcm.Silence
		}
		if s.muted.Load() {
			p.Payload, p.Level, p.Voice = opus.Silence(), pcm.Silence, false
		}
		if err := publisher.WritePacket(p); err != nil && ctx.Err() == nil {
			return err
		}
	}
	return nil
}

// numbering produces the RTP headers of a speaker.
type numbering struct {
	Habits
	random *rand.Rand
	next   rtc.Packet
	wobble int // ticks by which the last timestamp was off
}

func newNumbering(h Habits) *numbering {
	n := &numbering{Habits: h, random: rand.New(rand.NewPCG(h.Seed, 0))}
	n.restart(0)
	if h.Wrap {
		n.next.Sequence, n.next.Timestamp = -uint16(h.At/h.Packet), -uint32(rotunda.TicksIn(h.At))
	}
	return n
}

func (n *numbering) restart(ssrc uint32) {
	n.next = rtc.Packet{SSRC: ssrc, Sequence: uint16(n.random.IntN(1 << 15)), Timestamp: n.random.Uint32(), Marker: true}
}

// advance returns the next header. event is true at Habits.At. An omitted packet uses no sequence number.
func (n *numbering) advance(event, omitted bool) rtc.Packet {
	var stray int64
	if event {
		if n.NewSSRC {
			n.restart(n.random.Uint32() | 1)
		}
		n.next.Sequence += n.SequenceJump
		n.next.Timestamp += uint32(rotunda.TicksIn(n.Jump))
		stray = rotunda.TicksIn(n.Stray)
	}
	if n.Wobble { // rounding to milliseconds is never off by more than 24 ticks
		n.wobble = max(-24, min(24, n.wobble+pick(n.random, []int{-11, -11, -5, -1, 0, 1, 13, 14})))
	}
	p := n.next
	p.Timestamp += uint32(stray) + uint32(n.wobble)
	n.next.Timestamp += uint32(rotunda.TicksIn(n.Packet))
	if n.next.Marker = omitted; !omitted {
		n.next.Sequence++
	}
	return p
}

func pick[T any](r *rand.Rand, from []T) T { return from[r.IntN(len(from))] }

func between(r *rand.Rand, least, most time.Duration) time.Duration {
	return least + time.Duration(r.Int64N(int64(most-least)))
}
