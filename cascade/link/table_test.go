//go:build !race

package link_test

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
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

// sweepTable returns the worst of the runs for each number of streams. results is indexed by seed.
func sweepTable(results []result) string {
	worst := map[int]map[float64]float64{}
	for seed, r := range results {
		c := sweepTrial(uint64(seed))
		if worst[c.streams] == nil {
			worst[c.streams] = map[float64]float64{}
		}
		worst[c.streams][c.share] = max(worst[c.streams][c.share], r.missing)
	}
	text := "| Streams | Missing at 5 % loss, worst run | Missing at 10 % loss, worst run |\n|---|---|---|\n"
	for _, streams := range slices.Sorted(maps.Keys(worst)) {
		text += fmt.Sprintf("| %d | %.2f %% | %.2f %% |\n", streams, 100*worst[streams][.05], 100*worst[streams][.1])
	}
	return text
}

// TestLossTable measures docs/internals/loss.md: see `make loss`. Each subtest writes one table.
func TestLossTable(t *testing.T) {
	if *tableTo == "" {
		t.Skip("without -loss.table")
	}
	t.Run("sweep", func(t *testing.T) {
		writeTable(t, "sweep", sweepTable(runAll(t, sweepSeeds, func(t *testing.T, i int) result { return checkRandomLoss(t, uint64(i)) })))
	})
	t.Run("busy", func(t *testing.T) {
		all := scenarios(1, time.Minute)
		writeTable(t, "busy", busyTable(t, all, runAll(t, len(all), func(t *testing.T, i int) result { return all[i].check(t) })))
	})
	t.Run("quiet", func(t *testing.T) {
		all := rows(*tableFrames)
		writeTable(t, "quiet", quietTable(t, all, runAll(t, len(all), func(t *testing.T, i int) result {
			if all[i].paths == 2 {
				return all[i].both(t)
			}
			return all[i].run(t)
		})))
	})
}

// runAll runs n trials in parallel.
func runAll(t *testing.T, n int, run func(t *testing.T, i int) result) []result {
	results := make([]result, n)
	t.Run("trials", func(t *testing.T) {
		for i := range results {
			t.Run(fmt.Sprint(i), func(t *testing.T) {
				t.Parallel()
				results[i] = run(t, i)
			})
		}
	})
	return results
}

func writeTable(t *testing.T, name, table string) {
	doc, err := os.ReadFile(*tableTo)
	if err != nil {
		t.Fatal(err)
	}
	begin, end := "<!-- "+name+": begin -->\n", "<!-- "+name+": end -->"
	head, rest, ok := strings.Cut(string(doc), begin)
	_, tail, ok2 := strings.Cut(rest, end)
	if !ok || !ok2 {
		t.Fatalf("%s has no place for the table %q", *tableTo, name)
	}
	if err := os.WriteFile(*tableTo, []byte(head+begin+table+end+tail), 0o644); err != nil {
		t.Fatal(err)
	}
}
