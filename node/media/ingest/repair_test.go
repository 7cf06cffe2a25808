package ingest

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"rotunda"
	"rotunda/node/media/rtp"
)

// numbered returns packet i of a stream whose sequence numbers wrap soon after it starts.
func numbered(i int, arrival time.Duration) Packet {
	return Packet{
		Sequence: uint16(65500 + i), Timestamp: uint32(i) * rotunda.FrameTicks, Level: 40, HasLevel: true, Arrival: at(arrival),
		Payload: binary.BigEndian.AppendUint32([]byte{9 << 3}, uint32(i)),
	}
}

func numberOf(payload []byte) int { return int(binary.BigEndian.Uint32(payload[1:])) }

// previous returns the redundant block that a browser adds to packet i.
func previous(i int) []rtp.Block {
	return []rtp.Block{{Age: rotunda.FrameTicks, Payload: numbered(i-1, 0).Payload}}
}

// uplink simulates a speaker's connection in steps of one millisecond.
type uplink struct {
	red, resends bool
	rtt          time.Duration
	drops        func(now time.Duration) bool
}

type uplinkResult struct {
	lost, reordered, requests int
	heldMax                   time.Duration // of packets that were not recovered
}

func (u uplink) run(t *testing.T, packets int) (res uplinkResult) {
	got, newest := map[int]bool{}, -1
	r := Repairer{Out: PacketWriterFunc(func(p Packet) {
		i := numberOf(p.Payload)
		if want := numbered(i, 0); got[i] || p.Sequence != want.Sequence || p.Timestamp != want.Timestamp {
			t.Fatalf("packet %d: got %+v, delivered before: %t", i, p, got[i])
		}
		if got[i] = true; i < newest {
			res.reordered++
		}
		newest = max(newest, i)
		if p.Repaired == "" {
			res.heldMax = max(res.heldMax, p.Arrival.Sub(at(time.Duration(i)*20*ms)))
		}
	})}

	sends := map[time.Duration][]int{}
	for now := time.Duration(0); now < time.Duration(packets+20)*20*ms; now += ms {
		if i := int(now / (20 * ms)); now%(20*ms) == 0 && i < packets {
			sends[now] = append(sends[now], i)
		}
		for _, i := range sends[now] {
			if u.drops(now) {
				continue
			}
			var earlier []rtp.Block
			if u.red && i > 0 {
				earlier = previous(i)
			}
			r.Push(numbered(i, now), earlier)
		}
		if due := r.NextTimeout(); due.IsZero() || due.After(at(now)) {
			continue
		}
		m, ok := r.Tick(at(now))
		for k := range 17 {
			if ok && (k == 0 || m.Also>>(k-1)&1 != 0) {
				if res.requests++; u.resends {
					sends[now+u.rtt] = append(sends[now+u.rtt], int(m.Sequence-65500)+k)
				}
			}
		}
	}
	if r.holds() || !r.NextTimeout().IsZero() {
		t.Error("packets are still pending after the stream has ended")
	}
	res.lost = packets - len(got)
	return res
}

func TestRepair(t *testing.T) {
	const packets = 5000
	random := func(share float64) func(time.Duration) bool {
		rng := rand.New(rand.NewPCG(1, 2))
		return func(time.Duration) bool { return rng.Float64() < share }
	}
	bursts := func(now time.Duration) bool { return (now+500*ms)%time.Second < 80*ms }
	for _, c := range []struct {
		name   string
		uplink uplink
		atMost uplinkResult
	}{
		{"clean", uplink{true, true, 30 * ms, random(0)}, uplinkResult{}},
		{"20 % loss", uplink{true, true, 30 * ms, random(.2)}, uplinkResult{lost: 10, reordered: 3, requests: 300, heldMax: HoldMax}},
		{"20 % loss, NACK only", uplink{false, true, 30 * ms, random(.2)}, uplinkResult{lost: 100, reordered: 3, requests: 1400, heldMax: HoldMax}},
		{"20 % loss, RED only", uplink{true, false, 0, random(.2)}, uplinkResult{lost: 230, requests: 230}},
		{"20 % loss, no repair", uplink{false, false, 0, random(.2)}, uplinkResult{lost: 1050, requests: 1050}},
		{"bursts of 80 ms", uplink{true, true, 30 * ms, bursts}, uplinkResult{reordered: 3, requests: 300, heldMax: 30 * ms}},
		{"a round trip too long to wait for", uplink{true, true, 200 * ms, bursts}, uplinkResult{reordered: 300, requests: 300}},
		{"congestion", uplink{false, true, 30 * ms, random(.6)}, uplinkResult{lost: 2500, reordered: 100, requests: 101 * requestsMax, heldMax: HoldMax}},
	} {
		got := c.uplink.run(t, packets)
		if got.lost > c.atMost.lost || got.reordered > c.atMost.reordered || got.requests > c.atMost.requests || got.heldMax > c.atMost.heldMax {
			t.Errorf("%s: got %+v, want at most %+v", c.name, got, c.atMost)
		}
	}
}

// At 3 % loss, RED leaves a packet missing about every 20 s. Holding its successors would interrupt the listeners for longer.
func TestIsolatedLossIsNotAwaited(t *testing.T) {
	const rtt = 80 * ms
	for _, c := range []struct {
		name        string
		red         bool
		every, lost time.Duration
		want        uplinkResult
	}{
		{"isolated", true, 20 * time.Second, 40 * ms, uplinkResult{reordered: 5, requests: 5}},
		{"recurring", true, 4 * time.Second, 40 * ms, uplinkResult{reordered: 1, requests: 25, heldMax: rtt}},
		{"two packets", true, 20 * time.Second, 60 * ms, uplinkResult{reordered: 2, requests: 10, heldMax: rtt}},
		{"without RED", false, 20 * time.Second, 20 * ms, uplinkResult{reordered: 1, requests: 5, heldMax: rtt}},
	} {
		u := uplink{c.red, true, rtt, func(now time.Duration) bool { return (now+c.every/2)%c.every < c.lost }}
		if got := u.run(t, 5000); got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}

func TestRedundantBlocks(t *testing.T) {
	var got []Packet
	r := Repairer{Out: PacketWriterFunc(func(p Packet) { got = append(got, p) })}
	r.Push(numbered(1, 0), previous(1))
	silent := numbered(3, 40*ms)
	silent.Level = 127
	r.Push(silent, previous(3))
	if len(got) != 3 || got[1].Repaired != ByRedundancy || got[1].Level != 40 || !got[1].HasLevel {
		t.Fatalf("got %+v, want packets 1 to 3, and packet 2 with the level of its louder neighbour", got)
	}
	r.Push(numbered(5, 80*ms), []rtp.Block{{Age: 2 * rotunda.FrameTicks, Payload: numbered(3, 0).Payload}})
	if len(got) != 4 {
		t.Errorf("got %+v after a block that repeats packet 3, want only packet 5", got[3:])
	}
}

// Neither redundant blocks, retransmissions nor held packets carry audio from before an unmute through the gate.
func TestRepairRespectsMute(t *testing.T) {
	g := open()
	var passed []int
	r := Repairer{responds: true, Out: PacketWriterFunc(g.Push)}
	r.Push(numbered(0, 0), nil)
	g.Shut(Muted)
	r.Push(numbered(2, 40*ms), nil) // held, because packet 1 is missing
	g.Open(at(70 * ms))
	r.Push(numbered(1, 75*ms), nil)
	r.Push(numbered(4, 80*ms), previous(4))
	g.Shut(Muted)
	r.responds = false
	r.Push(numbered(6, 120*ms), nil)
	g.Open(at(125 * ms))
	r.Push(numbered(5, 130*ms), nil)
	r.Push(numbered(8, 160*ms), nil)
	r.Push(numbered(7, 170*ms), nil)
	r.Push(numbered(10, 200*ms), previous(10))
	for _, f := range g.frames {
		passed = append(passed, numberOf(f.Payload))
	}
	if want := []int{0, 4, 8, 9, 10}; !slices.Equal(passed, want) {
		t.Errorf("passed %v, want %v", passed, want)
	}
}

func TestRecoveredPacketsAreRateLimited(t *testing.T) {
	g := open()
	r := Repairer{Out: PacketWriterFunc(g.Push)}
	for i := range 500 { // 50 packets a second, each with two new frames
		r.Push(numbered(2*i+1, time.Duration(i)*20*ms), previous(2*i+1))
	}
	if passed := len(g.frames); passed < 500 || passed > 760 {
		t.Errorf("%d frames passed in 10 s, want real time and a lead of at most 5 s", passed)
	}
}

// In any order of arrival, each packet is delivered exactly once.
func TestRepairerDeliversOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		pushed, got := map[int]bool{}, map[int]bool{}
		r := Repairer{responds: rapid.Bool().Draw(t, "responds"), Out: PacketWriterFunc(func(p Packet) {
			i := numberOf(p.Payload)
			if got[i] || p.Sequence != numbered(i, 0).Sequence {
				t.Fatalf("packet %d is repeated or has sequence number %d", i, p.Sequence)
			}
			got[i] = true
		})}

		newest, now := 0, time.Duration(0)
		for range rapid.IntRange(1, 200).Draw(t, "steps") {
			i := max(1, newest+rapid.OneOf(rapid.IntRange(-3, 4), rapid.IntRange(-63, 70)).Draw(t, "step"))
			newest, now, pushed[i] = max(newest, i), now+time.Duration(rapid.IntRange(0, 40).Draw(t, "ms"))*ms, true
			r.Push(numbered(i, now), previous(i)[:rapid.IntRange(0, 1).Draw(t, "blocks")])
			r.Tick(at(now))
		}
		r.Tick(at(now + HoldMax))
		for i := range pushed {
			if !got[i] {
				t.Fatalf("packet %d was not delivered", i)
			}
		}
	})
}

func TestQuality(t *testing.T) {
	var q Quality
	var now time.Duration
	var expected, missed uint64
	for _, c := range []struct {
		name    string
		seconds int
		missed  uint64 // of 50 packets a second
		jitter  time.Duration
		want    bool
	}{
		{"clean", 11, 0, 0, false},
		{"one outage", 1, 40, 0, false},
		{"clean again", 5, 0, 0, false},
		{"light loss", 30, 2, 0, false},
		{"10 % loss", 4, 5, 0, true},
		{"a short improvement", 8, 0, 0, true},
		{"light loss after heavy loss", 30, 2, 0, true},
		{"recovery", 2, 0, 0, false},
		{"jitter", 4, 0, 80 * ms, true},
		{"recovery from jitter", 10, 0, 0, false},
	} {
		var got bool
		for range c.seconds {
			now, expected, missed = now+time.Second, expected+50, missed+c.missed
			got = q.Update(at(now), expected, missed, c.jitter)
		}
		if got != c.want {
			t.Errorf("%s: poor = %t, want %t", c.name, got, c.want)
		}
	}
}

// A packet that is exactly half of the sequence space away is neither ahead nor behind.
func TestRepairerPassesOnDistantPackets(t *testing.T) {
	delivered := 0
	r := Repairer{Out: PacketWriterFunc(func(Packet) { delivered++ })}
	r.Push(numbered(0, 0), nil)
	r.Push(numbered(1<<15, 20*ms), nil)
	if delivered != 2 {
		t.Errorf("delivered %d packets, want 2", delivered)
	}
}
