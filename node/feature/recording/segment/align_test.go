package segment

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"rotunda"
)

// sender simulates a microphone session. Each packet's payload holds the time of its capture.
type sender struct {
	epoch       rotunda.Epoch
	from, until time.Duration
	ppm         float64 // by how much its clock is fast
	pauses      bool    // it is quiet for one second in four
	change      func(captured time.Duration, p *Packet) (keep bool)
}

var alignStart = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// sources returns the session's segments, with up to 60 ms of jitter.
func (s sender) sources() (all []Source) {
	var packets []Packet
	random := rand.New(rand.NewPCG(uint64(s.epoch), 1))
	for n := 0; ; n++ {
		captured := s.from + time.Duration(float64(n)*float64(rotunda.FrameDuration)/(1+s.ppm/1e6))
		if captured >= s.until {
			break
		}
		at := alignStart.Add(captured)
		p := Packet{
			Seq: rotunda.Seq(n + 1), Timestamp: uint32(n*rotunda.FrameTicks) - 48000, Origin: at.UnixMicro() + random.Int64N(60_000), Level: 20,
			Payload: binary.BigEndian.AppendUint64([]byte{0xf8}, uint64(TicksOf(at.UnixMicro()))),
		}
		if s.pauses && n%200 >= 150 {
			p.Level = 70
		}
		if p.Payload = append(p.Payload, p.Level); s.change == nil || s.change(captured, &p) {
			packets = append(packets, p)
		}
	}
	slices.SortStableFunc(packets, func(a, b Packet) int { return int(a.Origin - b.Origin) })
	for part := range slices.Chunk(packets, 3000) {
		all = append(all, Source{SSRC: 1, Epoch: s.epoch, Begun: part[0].Origin, Read: func() ([]Packet, error) { return part, nil }})
	}
	return all
}

func TestAlign(t *testing.T) {
	const second, minute = time.Second, time.Minute
	between := func(at, from, until time.Duration) bool { return at >= from && at < until }
	// afterMute drops a second of packets, and adds shift to the timestamps that follow.
	afterMute := func(shift int32) func(time.Duration, *Packet) bool {
		return func(at time.Duration, p *Packet) bool {
			if at >= 11*second {
				p.Seq, p.Timestamp = p.Seq-50, p.Timestamp+uint32(shift)
			}
			return !between(at, 10*second, 11*second)
		}
	}
	for name, c := range map[string]struct {
		senders   []sender
		deviation time.Duration // the largest allowed
		speech    int           // packets of speech in the result, at least
		splices   int           // gaps and overlaps within speech, at most
	}{
		"two sessions in one epoch": {[]sender{{until: 10 * second}, {from: 12 * second, until: 20 * second, change: func(_ time.Duration, p *Packet) bool {
			p.Timestamp += 1 << 30
			return true
		}}}, 10 * time.Millisecond, 900, 1},
		"similar timestamps in one epoch": {[]sender{{until: second}, {from: 12 * second, until: 20 * second, change: func(_ time.Duration, p *Packet) bool {
			p.Timestamp -= 3 * 48000
			return true
		}}}, 10 * time.Millisecond, 450, 1},
		"jitter":                    {[]sender{{until: 3 * minute}}, 10 * time.Millisecond, 9000, 0},
		"copies":                    {[]sender{{until: 2 * minute}, {until: 70 * second}}, 10 * time.Millisecond, 6000, 0},
		"fast clock":                {[]sender{{until: 20 * minute, ppm: 200, pauses: true}}, 10 * time.Millisecond, 45000, 0},
		"slow clock":                {[]sender{{until: 20 * minute, ppm: -200, pauses: true}}, 10 * time.Millisecond, 44990, 0},
		"fast clock without pauses": {[]sender{{until: 10 * minute, ppm: 200}}, 22 * time.Millisecond, 29999, 6},
		"slow clock without pauses": {[]sender{{until: 10 * minute, ppm: -200}}, 22 * time.Millisecond, 29994, 6},
		"overlapping sessions":      {[]sender{{epoch: 1, until: 11 * second}, {epoch: 2, from: 10*second + 7*time.Millisecond, until: 20 * second}}, 10 * time.Millisecond, 995, 2},
		"mute":                      {[]sender{{until: 20 * second, change: afterMute(0)}}, 10 * time.Millisecond, 950, 1},
		"timestamps stop in a mute": {[]sender{{until: 20 * second, change: afterMute(-48000)}}, 10 * time.Millisecond, 950, 1},
		"timestamps jump":           {[]sender{{until: 20 * second, change: afterMute(1 << 30)}}, 10 * time.Millisecond, 950, 1},
		"stalled uplink": {[]sender{{until: 20 * second, change: func(at time.Duration, p *Packet) bool {
			if between(at, 10*second, 11*second) {
				p.Origin = alignStart.Add(11500 * time.Millisecond).UnixMicro()
			}
			return !between(at, 11*second, 11500*time.Millisecond)
		}}}, 10 * time.Millisecond, 975, 1},
	} {
		t.Run(name, func(t *testing.T) {
			var sources []Source
			for _, s := range c.senders {
				sources = append(sources, s.sources()...)
			}
			var end, worst Ticks
			speech, splices, speaking := 0, 0, false
			_, err := Align(sources, func(p Placed) error {
				if p.At < end {
					t.Fatalf("a packet at %d overlaps the one that ends at %d", p.At, end)
				}
				deviation, loud := p.At-Ticks(binary.BigEndian.Uint64(p.Payload[1:])), p.Payload[9] < quietLevel
				if loud {
					worst, speech = max(worst, deviation, -deviation), speech+1
					if speaking && p.At != end {
						splices++
					}
				}
				end, speaking = p.Until, loud
				return nil
			})
			if err != nil || worst > ticks(c.deviation) || speech < c.speech || splices > c.splices {
				t.Errorf("got a deviation of %d ms, %d packets of speech, %d splices and the error %v; want %v, %d and %d", worst/48, speech, splices, err, c.deviation, c.speech, c.splices)
			}
		})
	}
}

// Memory is bounded because a segment is read only shortly before its packets are sent.
func TestAlignReadsLazily(t *testing.T) {
	sources, now := sender{until: 10 * time.Minute}.sources(), alignStart
	for i, s := range sources {
		sources[i].Read = func() ([]Packet, error) {
			if ahead := time.UnixMicro(s.Begun).Sub(now); ahead > 2*alignWindow {
				t.Errorf("segment %d is read %v ahead", i, ahead)
			}
			return s.Read()
		}
	}
	if _, err := Align(sources, func(p Placed) error { now = p.At.Time(); return nil }); err != nil {
		t.Fatal(err)
	}
}
