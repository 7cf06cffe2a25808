package cascade_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/cascade/plan"
	"rotunda/internal/seed"
)

// fault breaks something of the ways from us-1 to eu.
type fault struct {
	name  string
	apply func(w *world, eu []rotunda.NodeID) // eu in the order in which they are chosen
}

var faults = []fault{
	{"first dead", func(w *world, eu []rotunda.NodeID) { w.crash(eu[0]) }},
	{"second dead", func(w *world, eu []rotunda.NodeID) { w.crash(eu[1]) }},
	{"first not heard by the leaf", func(w *world, eu []rotunda.NodeID) { w.cutOff(eu[0], eu[2]) }},
	{"leaf not heard by the first", func(w *world, eu []rotunda.NodeID) { w.cutOff(eu[2], eu[0]) }},
	{"origin not heard by the first", func(w *world, eu []rotunda.NodeID) { w.cutOff("us-1", eu[0]) }},
	{"first not heard by the origin", func(w *world, eu []rotunda.NodeID) { w.cutOff(eu[0], "us-1") }},
}

// tried reports whether a fault is tested in the given world. ROTUNDA_THOROUGH tests all combinations. Otherwise a crash, a cut near
// the leaf and a cut near the origin are each tested in one world.
func tried(world, fault int) bool {
	return os.Getenv("ROTUNDA_THOROUGH") != "" || fault%2 == 0 && world == fault/2%2
}

// chosen lists the nodes of a region in the order of their ranks.
func (w *world) chosen(region rotunda.Region) []rotunda.NodeID {
	var out []rotunda.NodeID
	for {
		n := plan.Relay(plan.Request{Members: w.nodes["us-1"].Members(), Room: program.Room, Origin: "us-1", Avoid: func(n rotunda.NodeID) bool {
			for _, o := range out {
				if o == n {
					return true
				}
			}
			return false
		}}, region)
		if n == "" {
			return out
		}
		out = append(out, n)
	}
}

// survive has three nodes of eu listen to us-1 while something breaks, at an instant of the seed's, and returns how many
// frames those lack that are still there, and the longest pause between two frames at any of them.
func survive(t *testing.T, seed uint64, f fault, far time.Duration, regions map[rotunda.Region]int, options ...cascade.Option) (lost int, pause time.Duration) {
	w := newWorld(t, seed)
	w.far = far
	w.add("us", 1+regions["us"])
	w.add("eu", 3)
	w.add("ap", regions["ap"])
	defer w.close()
	w.settle(10 * time.Second)
	eu := w.chosen("eu")
	t.Log("ranks", eu, w.chosen("us"))
	sp := w.speak("us-1", program)
	ears := map[rotunda.NodeID]*heard{}
	for _, id := range eu {
		ears[id] = w.listen(id, program, "us-1", options...)
	}
	time.Sleep(2*time.Second + time.Duration(seed*7919%20_000)*time.Microsecond)
	from := rotunda.Seq(sp.seq.Load()) // what is under way counts
	for _, h := range ears {
		h.reset()
	}
	f.apply(w, eu)
	time.Sleep(1500 * time.Millisecond)
	to := rotunda.Seq(sp.end())
	time.Sleep(500 * time.Millisecond)
	for id, h := range ears {
		if w.dead[w.nodes[id].ip] {
			continue
		}
		got := h.now()
		pause = max(pause, got.longest)
		for seq := from; seq < to; seq++ {
			if got.count[seq] == 0 {
				lost++
				t.Logf("%s lacks %d, broken after %d", id, seq, from)
			}
			if got.count[seq] > 1 {
				t.Errorf("%s took frame %d %d times", id, seq, got.count[seq])
			}
		}
	}
	return lost, pause
}

// Two ways: whatever breaks on one of them, no frame is missing, and none comes later than the longer way is longer, and the
// frame it takes to tell.
func TestHitless(t *testing.T) {
	for world, c := range []struct {
		name    string
		regions map[rotunda.Region]int
		longer  time.Duration // the second way, one way
	}{
		{"two regions", map[rotunda.Region]int{"us": 2}, 3 * near},
		{"three regions", map[rotunda.Region]int{"ap": 1}, 3*near + far},
	} {
		for i, f := range faults {
			if !tried(world, i) {
				continue
			}
			t.Run(c.name+"/"+f.name, func(t *testing.T) {
				seed.Each(t, 1, 3, func(t *testing.T, seed uint64) {
					synctest.Test(t, func(t *testing.T) {
						lost, pause := survive(t, seed, f, far, c.regions, cascade.Hitless)
						t.Logf("seed %d: %d lost, pause %v", seed, lost, pause)
						if silence := pause - rotunda.FrameDuration; lost != 0 || silence > c.longer+rotunda.FrameDuration/2 {
							t.Errorf("seed %d: %d frames lost, silent for %v; want 0, at most %v", seed, lost, silence, c.longer+rotunda.FrameDuration/2)
						}
					})
				})
			})
		}
	}
}

// One way: it is replaced, and what was missed is sent once more. 80 ms until it is noticed, a frame, and a round trip for the
// subscription: the link to where the next way begins is there already. The limit is 150 ms if a relay dies, and 200 ms if it is cut
// off in one direction.
func TestOneWayIsReplaced(t *testing.T) {
	for world, far := range []time.Duration{5 * time.Millisecond, far} {
		for i, f := range faults {
			if !tried(world, i) {
				continue
			}
			t.Run(fmt.Sprint(2*far, "/", f.name), func(t *testing.T) {
				most := 150 * time.Millisecond
				if far > 5*time.Millisecond && !strings.HasSuffix(f.name, "dead") {
					most = 200 * time.Millisecond
				}
				seed.Each(t, 1, 3, func(t *testing.T, seed uint64) {
					synctest.Test(t, func(t *testing.T) {
						lost, pause := survive(t, seed, f, far, map[rotunda.Region]int{"us": 2})
						t.Logf("seed %d: %d lost, pause %v", seed, lost, pause)
						if f.name == "first dead" && pause < 60*time.Millisecond {
							t.Errorf("seed %d: %v without a frame though the only way broke: the test sees nothing", seed, pause)
						}
						if lost != 0 || pause > most {
							t.Errorf("seed %d: %d frames lost, %v without any; want 0, at most %v", seed, lost, pause, most)
						}
					})
				})
			})
		}
	}
}

// What two ways cost: the origin still sends one copy to each region and one to its own second, a leaf gets each frame twice
// and says so, and what is lost on the way to the region's first its second brings.
func TestPriceOfTwoWays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.add("us", 2)
		w.add("eu", 3)
		w.add("ap", 1)
		defer w.close()
		w.settle(10 * time.Second)
		sp := w.speak("us-1", program)
		for _, id := range w.order {
			w.listen(id, program, "us-1", cascade.Hitless)
		}
		time.Sleep(6 * time.Second) // planned once more meanwhile
		const copies, taken, repaired = `rotunda_cascade_copies_total`, `rotunda_cascade_taken_total`, `rotunda_cascade_repaired_total{how="second_path"}`
		eu := w.chosen("eu")
		relay, leaf := w.nodes[eu[0]], w.nodes[eu[2]]
		count := func() (sent, in, took, mended float64) {
			synctest.Wait()
			return w.nodes["us-1"].value(t, framesOut), leaf.value(t, copies), leaf.value(t, taken), relay.value(t, repaired)
		}
		sent, in, took, _ := count()
		first := sp.seq.Load()
		time.Sleep(6 * time.Second)
		frames := float64(sp.seq.Load() - first)
		sent2, in2, took2, mended := count()
		if n := (sent2 - sent) / frames; n < 2.97 || n > 3.03 {
			t.Errorf("us-1 sent %.2f copies of each frame, want 3: one to us-2, one to eu, one to ap", n)
		}
		if n := (in2 - in) / (took2 - took); n < 1.97 || n > 2.03 {
			t.Errorf("a leaf got %.2f copies of each frame, want 2", n)
		}
		w.lose(0.3)
		time.Sleep(8 * time.Second) // the links mend nearly all of it
		sp.end()
		time.Sleep(time.Second)
		_, _, took3, mended2 := count()
		share := (mended2 - mended) / (took3 - took2)
		t.Logf("at 30 %% loss between regions the second way brought %.1f %% of the frames", 100*share)
		if share <= 0 || share > 0.25 {
			t.Errorf("at 30 %% loss the second way brought %.3f of the frames, want some", share)
		}
	})
}
