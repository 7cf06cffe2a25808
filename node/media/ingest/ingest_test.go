package ingest

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/opus/packet"
)

const ms = time.Millisecond

var start = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// voice is a well-formed packet of 20 ms: SILK wideband, one frame.
var voice = []byte{9 << 3, 1, 2, 3}

func at(d time.Duration) time.Time { return start.Add(d) }

// output is a frame with the times at which it was spoken and at which it left the gate.
type output struct {
	rotunda.Frame
	spoken, left time.Duration
}

// number returns the index of the packet of talk that the frame came from.
func (o output) number() int { return int(o.Payload[1])<<8 | int(o.Payload[2]) }

// testGate drives a Gate and collects its results.
type testGate struct {
	*Gate
	now    time.Time
	frames []output
	drops  map[Drop]int
}

func open() *testGate {
	g := &testGate{drops: map[Drop]int{}}
	g.Gate = New(g, new(opus.Reframer))
	g.Open(at(-time.Second))
	return g
}

func (g *testGate) Frame(f *rotunda.Frame, spoken time.Time) {
	o := output{*f, spoken.Sub(start), g.now.Sub(start)}
	o.Payload = bytes.Clone(f.Payload)
	g.frames = append(g.frames, o)
}

func (g *testGate) Dropped(why Drop) { g.drops[why]++ }

func (g *testGate) runUntil(end time.Time) {
	for due := g.NextTimeout(); !due.IsZero() && due.Before(end); due = g.NextTimeout() {
		g.now = due
		g.Tick(due)
	}
}

// send pushes packets, and runs the gate's timer until none waits.
func (g *testGate) send(packets ...Packet) *testGate {
	for _, p := range packets {
		g.runUntil(p.Arrival)
		g.now = p.Arrival
		g.Push(p)
	}
	g.runUntil(g.now.Add(time.Minute))
	return g
}

// irregularity returns the first violation of the package's guarantees.
func (g *testGate) irregularity() error {
	frames := slices.SortedFunc(slices.Values(g.frames), func(a, b output) int { return int(a.Seq) - int(b.Seq) })
	for i, f := range frames {
		if info, err := packet.Parse(f.Payload); err != nil || info.Ticks() != frame || len(f.Payload) > rotunda.PayloadMax || f.Seq == 0 {
			return fmt.Errorf("frame %d has %d ticks in %d bytes: %v", f.Seq, info.Ticks(), len(f.Payload), err)
		}
		if i == 0 {
			continue
		}
		before := frames[i-1]
		if step := int(int32(f.Timestamp - before.Timestamp)); f.Seq == before.Seq || step%frame != 0 || step < int(f.Seq-before.Seq)*frame {
			return fmt.Errorf("frame %d follows frame %d after %d ticks", f.Seq, before.Seq, step)
		}
	}
	return nil
}

// talk returns the numbered packets of a perfect sender, after habit has changed each. The counters wrap early on.
func talk(n int, habit func(i int, p *Packet)) []Packet {
	packets := make([]Packet, n)
	for i := range packets {
		packets[i] = Packet{
			Sequence: uint16(65500 + i), Timestamp: uint32((i - 70) * frame), HasLevel: true, Level: 25,
			Payload: []byte{9 << 3, byte(i >> 8), byte(i)}, Arrival: at(time.Duration(i) * 20 * ms),
		}
		habit(i, &packets[i])
	}
	return packets
}

// after applies a change to the packets from the third second on.
func after(change func(p *Packet)) func(int, *Packet) {
	return func(i int, p *Packet) {
		if i >= 100 {
			change(p)
		}
	}
}

// stall holds the packets from the third second on for d, and then delivers one every spacing.
func stall(d, spacing time.Duration) func(int, *Packet) {
	return func(i int, p *Packet) {
		if free := at(2*time.Second + d + time.Duration(i-100)*spacing); i >= 100 && p.Arrival.Before(free) {
			p.Arrival = free
		}
	}
}

func TestHabitsLeaveNoTrace(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for name, habit := range map[string]func(int, *Packet){
		"perfect":       func(int, *Packet) {},
		"wobble":        func(_ int, p *Packet) { p.Timestamp += uint32(random.IntN(600)) },
		"step back":     after(func(p *Packet) { p.Timestamp -= 24000 }),
		"jump":          after(func(p *Packet) { p.Timestamp += 48000 * 60 }),
		"constant":      func(_ int, p *Packet) { p.Timestamp = 7 },
		"sequence step": after(func(p *Packet) { p.Sequence += 1000 }),
		"sequence jump": after(func(p *Packet) { p.Sequence += 20000 }),
		"restart":       after(func(p *Packet) { p.SSRC, p.Sequence, p.Timestamp = 1, p.Sequence-10, p.Timestamp+1e9 }),
		"bursts":        func(i int, p *Packet) { p.Arrival = at(time.Duration(i+9) / 10 * 200 * ms) },
		"stall":         stall(4*time.Second, 0),
		"longest stall": stall(LateMax, 0),
		"slow recovery": stall(3*time.Second, 16*ms),
	} {
		g := open().send(talk(1000, habit)...)
		if len(g.frames) != 1000 {
			t.Errorf("%s: %d of 1000 frames passed; drops: %v", name, len(g.frames), g.drops)
		}
		for i, f := range g.frames {
			if f.Seq != rotunda.Seq(i+1) || f.Timestamp != g.frames[0].Timestamp+uint32(i*frame) || (f.spoken-time.Duration(i)*20*ms).Abs() > 8*ms {
				t.Errorf("%s: frame %d has number %d and timestamp %d, and was spoken at %v", name, i, f.Seq, f.Timestamp-g.frames[0].Timestamp, f.spoken)
				break
			}
		}
	}
}

func TestPausesKeepTheirLength(t *testing.T) {
	for _, pause := range []time.Duration{400 * ms, 3 * time.Second, 13 * time.Hour, 365 * 24 * time.Hour} {
		for _, ticks := range []uint32{uint32(rotunda.TicksIn(pause)), 0} { // with DTX, and with timestamps that stand still
			g := open().send(talk(200, after(func(p *Packet) { p.Arrival, p.Timestamp = p.Arrival.Add(pause), p.Timestamp+ticks }))...)
			before, f := g.frames[99], g.frames[100]
			if f.Seq != 101 || f.spoken != 2*time.Second+pause || f.Timestamp-before.Timestamp != uint32(rotunda.TicksIn(pause)+frame) || f.left-f.spoken > probeMin {
				t.Errorf("after %v and %d ticks: got %+v after %+v", pause, ticks, f, before)
			}
		}
	}
}

func TestDriftIsRemovedInPauses(t *testing.T) {
	for _, ppm := range []time.Duration{-2000, 2000} {
		g := open().send(talk(30000, func(i int, p *Packet) {
			if p.Arrival = at(time.Duration(i) * 20 * (ms + ppm)); i%200 >= 190 {
				p.Level = 70
			}
		})...)
		speech := 0
		for i, f := range g.frames[1:] {
			if f.Level == 25 {
				speech++
			}
			stamped := rotunda.DurationOf(f.Timestamp - g.frames[0].Timestamp)
			if (f.spoken-f.left).Abs() > ms || (stamped-f.left).Abs() > 140*ms || f.Level == 25 && f.Timestamp != g.frames[i].Timestamp+frame {
				t.Fatalf("%d ppm: a frame that arrived at %v was spoken at %v, and has the timestamp %v", ppm, f.left, f.spoken, stamped)
			}
		}
		if speech != 30000*19/20-1 {
			t.Errorf("%d ppm: only %d frames of speech passed", ppm, speech)
		}
	}
}

func TestBurstIsPacedAndMarked(t *testing.T) {
	g := open().send(talk(700, stall(10*time.Second, 0))...)
	for i, f := range g.frames {
		if want := i >= 100 && i < 500; f.TooLate != want {
			t.Fatalf("frame %d: TooLate = %t, want %t", i, !want, want)
		}
		if i >= 60 && f.left == g.frames[i-60].left {
			t.Fatalf("60 frames left at %v", f.left)
		}
	}
	if f := g.frames[630]; f.left != f.spoken {
		t.Errorf("a frame spoken at %v left at %v, want the burst to be over", f.spoken, f.left)
	}
}

func TestReorderedPacketsFillTheirHoles(t *testing.T) {
	p := talk(6, func(int, *Packet) {})
	order := []Packet{p[1], p[0], p[5], p[3], p[2], p[3], p[5]}
	for i := 2; i < len(order); i++ {
		order[i].Arrival = p[5].Arrival
	}
	g := open().send(order...)
	if len(g.frames) != 4 || g.drops[Duplicate] != 2 || g.drops[Late] != 1 {
		t.Errorf("got %d frames and the drops %v", len(g.frames), g.drops)
	}
	for _, f := range g.frames {
		if n := f.number(); f.Seq != rotunda.Seq(n) || f.Timestamp != p[n].Timestamp || !at(f.spoken).Equal(p[n].Arrival) {
			t.Errorf("packet %d became %+v", n, f)
		}
	}
}

func TestMutedAudioNeverPasses(t *testing.T) {
	for name, habit := range map[string]func(int, *Packet){"punctual": func(int, *Packet) {}, "stall": stall(3*time.Second, 0), "slow": stall(3*time.Second, 17*ms)} {
		packets, g := talk(400, habit), open()
		unmute := slices.IndexFunc(packets, func(p Packet) bool { return !p.Arrival.Before(at(4 * time.Second)) })
		g.Shut(NotGranted)
		g.send(packets[:10]...).Open(at(200 * ms))
		g.send(packets[10:100]...).Shut(Muted)
		g.send(packets[100:unmute]...).Open(at(4 * time.Second))
		g.send(packets[unmute:]...)
		if f := g.frames[90]; len(g.frames) != 290 || f.number() != 200 || f.Seq != 91 || f.Timestamp != packets[200].Timestamp || g.drops[NotGranted] != 10 {
			t.Errorf("%s: got %d frames and the drops %v; the first after the mute is %+v", name, len(g.frames), g.drops, f)
		}
	}
}

func TestWhatIsAccepted(t *testing.T) {
	for _, c := range []struct {
		payload []byte
		frames  int // from eight packets
		drop    Drop
	}{
		{[]byte{28 << 3, 1, 2}, 1, None}, {[]byte{8 << 3, 1, 2}, 4, None}, {voice, 8, None}, {[]byte{9 << 3}, 8, None},
		{[]byte{8<<3 | 3, 3, 1, 2, 3}, 12, None}, {[]byte{10 << 3, 1, 2}, 16, None}, {[]byte{9<<3 | 3, 4, 1, 2, 3, 4}, 32, None},
		{[]byte{11<<3 | 1, 1, 2}, 48, None}, {append([]byte{31 << 3}, make([]byte, packet.FrameBytesMax)...), 8, None},
		{nil, 0, Size}, {[]byte{9<<3 | 3, 0}, 0, Malformed}, {[]byte{9<<3 | 2, 200, 1}, 0, Malformed},
	} {
		g := open().send(talk(8, func(i int, p *Packet) {
			p.Payload, p.Timestamp, p.Arrival = c.payload, uint32(i*ticksOf(c.payload)), at(rotunda.DurationOf(i*ticksOf(c.payload)))
		})...)
		if err := g.irregularity(); err != nil || len(g.frames) != c.frames || c.drop != None && g.drops[c.drop] != 8 {
			t.Errorf("%.8x: got %d frames, the drops %v and %v, want %d frames and %q", c.payload, len(g.frames), g.drops, err, c.frames, c.drop)
		}
	}
}

func TestLevel(t *testing.T) {
	silence := []byte{0xf8, 0xff, 0xfe}
	g := open().send(Packet{Payload: silence, Level: 0x80 | 42, HasLevel: true, Arrival: start}, Packet{Sequence: 1, Payload: silence, Arrival: start})
	if reported, measured := g.frames[0].Level, g.frames[1].Level; reported != 42 || measured != 127 {
		t.Errorf("got the levels %d and %d, want 42 and 127", reported, measured)
	}
}

func TestFloodIsBounded(t *testing.T) {
	for _, level := range []uint8{25, 127} {
		g := open().send(talk(20000, func(i int, p *Packet) { p.Level, p.Arrival = level, at(time.Duration(i)*ms) })...)
		if n := len(g.frames); n < 1000 || n > 1270 || g.Unusable() != Rate {
			t.Errorf("level %d: %d frames passed in 20 s, and Unusable = %q; want at most 5 s more than real time, and %q", level, n, g.Unusable(), Rate)
		}
	}
	if g := open().send(talk(1000, func(i int, p *Packet) { p.Payload = p.Payload[:min(i%10, 3)] })...); g.Unusable() != None {
		t.Error("a stream of which nine tenths pass is unusable")
	}
	if g := open().send(talk(1200, func(i int, p *Packet) { p.Arrival = start })...); g.Unusable() != Rate {
		t.Error("a file that is sent all at once is not reported")
	}
}

func TestAnyInputBecomesRegular(t *testing.T) {
	payloads := [][]byte{voice, voice, voice, {9 << 3}, {9<<3 | 3, 3}, {30 << 3}}
	rapid.Check(t, func(t *rapid.T) {
		g, p := open(), Packet{Payload: voice, HasLevel: true, Arrival: start}
		for range rapid.IntRange(1, 200).Draw(t, "packets") {
			step := 1
			switch rapid.IntRange(0, 15).Draw(t, "event") {
			case 0, 1, 2:
				step = rapid.IntRange(-70, 70).Draw(t, "step")
			case 3:
				p.Timestamp += uint32(rapid.Int32().Draw(t, "jump"))
			case 4:
				p.SSRC++
			case 5:
				g.Shut(Muted)
				g.Open(p.Arrival)
			case 6:
				p.Payload = rapid.SampledFrom(payloads).Draw(t, "payload")
			case 7:
				p.Level = 100 - p.Level
			}
			p.Sequence, p.Timestamp = p.Sequence+uint16(step), p.Timestamp+uint32(step*ticksOf(p.Payload))
			p.Arrival = p.Arrival.Add(time.Duration(rapid.IntRange(0, 600).Draw(t, "wait")) * ms)
			g.runUntil(p.Arrival)
			g.Push(p)
		}
		if err := g.irregularity(); err != nil {
			t.Fatal(err)
		}
	})
}

func TestDropsAreLabels(t *testing.T) {
	for _, d := range Drops {
		if d == None || strings.ToLower(string(d)) != string(d) {
			t.Errorf("%q is no label", d)
		}
	}
}

// counter is a Sink that counts frames.
type counter int

func (c *counter) Frame(*rotunda.Frame, time.Time) { *c++ }
func (c *counter) Dropped(Drop)                    {}

// steady returns a function that pushes the next packet of a perfect sender.
func steady(out Sink) func() {
	g, p := New(out, new(opus.Reframer)), Packet{Payload: voice, HasLevel: true, Arrival: start}
	g.Open(start)
	return func() {
		p.Sequence, p.Timestamp, p.Arrival = p.Sequence+1, p.Timestamp+frame, p.Arrival.Add(20*ms)
		g.Push(p)
	}
}

func TestPacketAllocatesNothing(t *testing.T) {
	var frames counter
	if n := testing.AllocsPerRun(1000, steady(&frames)); n != 0 || frames != 1001 {
		t.Errorf("%v allocations a packet, and %d frames", n, frames)
	}
}

func FuzzPacket(f *testing.F) {
	f.Add(uint64(1), voice)
	f.Add(uint64(2), []byte{9<<3 | 3, 0xc3, 1, 2})
	f.Fuzz(func(t *testing.T, seed uint64, payload []byte) {
		r := rand.New(rand.NewPCG(seed, 0))
		g := open().send(talk(8, func(_ int, p *Packet) {
			p.Sequence, p.Timestamp, p.Payload, p.HasLevel = uint16(r.IntN(12)), r.Uint32()>>r.IntN(32), payload, seed%2 == 0
		})...)
		if err := g.irregularity(); err != nil {
			t.Error(err)
		}
	})
}

func BenchmarkPacket(b *testing.B) {
	push := steady(new(counter))
	b.ReportAllocs()
	for b.Loop() {
		push()
	}
}
