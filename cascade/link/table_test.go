package link_test

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

var (
	tableTo     = flag.String("loss.table", "", "file in which to replace the table of losses")
	tableFrames = flag.Int("loss.frames", 1_000_000, "frames by which each goal of the table of losses is measured, all its lines together")
)

// fewFrames is the number of frames in a scenario without a goal.
const fewFrames = 20_000

// goal is what a number of lines have to reach together.
type goal struct {
	paths int // that lose as much each
	share float64
}

// row is one scenario of a quiet link.
type row struct {
	trial
	goal
}

// rows are the lines of the table; those of a goal have so many frames together.
func rows(frames int) (all []row) {
	lines := map[goal]int{}
	for _, paths := range []int{1, 2} {
		for _, burst := range []time.Duration{0, 10 * time.Millisecond} {
			for _, share := range []float64{.01, .05, .1} {
				for _, rtt := range []time.Duration{20 * time.Millisecond, 80 * time.Millisecond, 200 * time.Millisecond} {
					for _, streams := range []int{1, 10, 40} {
						if g := (goal{paths, share}); paths == 1 || share > .01 && rtt > 80*time.Millisecond && streams == 40 {
							lines[g]++
							all = append(all, row{trial{share: share, burst: burst, rtt: rtt, streams: streams, seed: 1}, g})
						}
					}
				}
			}
		}
	}
	for i, c := range all {
		all[i].frames = max(fewFrames, 1000*c.streams)
		if _, ok := c.most(); ok {
			all[i].frames = max(frames/lines[c.goal]/c.streams+1, 1000) * c.streams
		}
	}
	return all
}

// most is how much may be missing; ok is false where nothing says so.
func (g goal) most() (most float64, ok bool) {
	goals := goals
	if g.paths == 2 {
		goals = goalsOfTwo
	}
	most, ok = goals[g.share]
	return most, ok && g.paths > 0
}

// quietTable checks the goals of quiet links, and returns their table.
func quietTable(t *testing.T, all []row, results []result) string {
	text := "| Packet loss | Missing | Longest run | Added delay, p99 of the worst scenario | Copies per frame |\n|---|---|---|---|---|\n"
	for _, g := range []goal{{1, .01}, {1, .05}, {1, .1}, {2, .05}, {2, .1}} {
		var frames, missing, copies float64
		var worst result
		for i, c := range all {
			if r, n := results[i], float64(c.frames); c.goal == g {
				frames, missing, copies = frames+n, missing+r.missing*n, copies+r.repeated*n
				worst.run, worst.p99 = max(worst.run, r.run), max(worst.p99, r.p99)
			}
		}
		missing /= frames
		if most, ok := g.most(); ok && missing > most || worst.p99 > lateGoal || g.paths == 2 && worst.run > 2 {
			t.Errorf("%v: missing %.4f %%, run %d, p99 %v late", g, missing*100, worst.run, worst.p99)
		}
		kind := []string{1: "one path", 2: "each of two paths"}[g.paths]
		text += fmt.Sprintf("| %g %% on %s | %.3f %% | %d | %d ms | %.1f |\n", g.share*100, kind, missing*100, worst.run, worst.p99.Milliseconds(), copies/frames)
	}
	return text
}

func busyTable(t *testing.T, all []scenario, results []result) string {
	text := "| Streams | Scenario | Missing | Added delay, p99 | Traffic | Connections |\n|---|---|---|---|---|---|\n"
	for i, r := range results {
		text += fmt.Sprintf("| %d | %s | %.3f %% | %d ms | %.1f Mbit/s | %d |\n",
			all[i].streams, all[i].name, r.missing*100, r.p99.Milliseconds(), r.traffic*8/1e6, r.lanes)
	}
	if ratio := results[1].traffic / results[0].traffic; ratio > trafficGoal {
		t.Errorf("%.2f times the traffic at 1 %% loss, want at most %g", ratio, trafficGoal)
	}
	return text
}

// TestLossTable measures docs/internals/loss.md: see `make loss`.
func TestLossTable(t *testing.T) {
	if *tableTo == "" {
		t.Skip("without -loss.table")
	}
	quiet, busy := rows(*tableFrames), scenarios(1, time.Minute)
	results := make([]result, len(busy)+len(quiet))
	t.Run("scenarios", func(t *testing.T) {
		for i := range results {
			t.Run(fmt.Sprint(i), func(t *testing.T) {
				t.Parallel()
				switch k := i - len(busy); {
				case k < 0:
					results[i] = busy[i].check(t)
				case quiet[k].paths == 2:
					results[i] = quiet[k].both(t)
				default:
					results[i] = quiet[k].run(t)
				}
			})
		}
	})
	b, err := os.ReadFile(*tableTo)
	if err != nil {
		t.Fatal(err)
	}
	doc := string(b)
	for name, table := range map[string]string{"busy": busyTable(t, busy, results[:len(busy)]), "quiet": quietTable(t, quiet, results[len(busy):])} {
		begin, end := "<!-- "+name+": begin -->\n", "<!-- "+name+": end -->"
		head, rest, ok := strings.Cut(doc, begin)
		_, tail, ok2 := strings.Cut(rest, end)
		if !ok || !ok2 {
			t.Fatalf("%s has no place for the table %q", *tableTo, name)
		}
		doc = head + begin + table + end + tail
	}
	if err := os.WriteFile(*tableTo, []byte(doc), 0o644); err != nil {
		t.Fatal(err)
	}
}
