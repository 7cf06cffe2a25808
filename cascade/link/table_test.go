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

// fewFrames is how many frames say what a link misses that sends nothing again, and are on lines without a goal.
const fewFrames = 20_000

// goal is what a number of lines have to reach together.
type goal struct {
	paths int // that lose as much each
	share float64
}

// row is one line of the table. Bursts of 20 ms are there for honesty, and are in no goal.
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
	return append(all, row{trial{share: .05, burst: 20 * time.Millisecond, rtt: 80 * time.Millisecond, streams: 1, frames: fewFrames, seed: 1}, goal{}})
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

// measure runs the line, and writes it.
func (c row) measure(t *testing.T) (r result, line string) {
	plain := c.trial
	plain.plain, plain.frames = true, max(fewFrames, 1000*c.streams)
	before := plain.run(t)
	kind, run := "independent", c.run
	if c.burst > 0 {
		kind = fmt.Sprintf("in bursts of %v", c.burst)
	}
	if c.paths == 2 {
		kind, run = kind+", two paths", c.both
	}
	r = run(t)
	octets := float64(r.bytes) / float64(before.bytes) * float64(plain.sent()) / float64(c.sent())
	return r, fmt.Sprintf("| %g %% %s | %v | %d | %d | %.2f %% | %.4f %% | %d | %d ms | %d ms | %.2f | %.2f |\n", c.trial.share*100, kind, c.rtt, c.streams, c.frames,
		before.missing*100, r.missing*100, r.run, r.p99.Milliseconds(), r.max.Milliseconds(), r.repeated, octets)
}

// together says of each goal whether its lines reach it, and writes that as a table.
func together(t *testing.T, all []row, results []result) string {
	text := "| loss | frames | missing | goal | longest run | added delay, p99 of the worst scenario |\n|---|---|---|---|---|---|\n"
	for _, paths := range []int{1, 2} {
		for _, share := range []float64{.05, .1} {
			g, frames, missing, sum := goal{paths, share}, 0, 0., result{}
			for i, c := range all {
				if r := results[i]; c.goal == g {
					frames, missing = frames+c.frames, missing+r.missing*float64(c.frames)
					sum.run, sum.p99 = max(sum.run, r.run), max(sum.p99, r.p99)
				}
			}
			missing /= float64(frames)
			most, _ := g.most()
			if missing > most || sum.p99 > lateGoal || paths == 2 && sum.run > 2 {
				t.Errorf("%v: missing %.4f %%, run %d, p99 %v late", g, missing*100, sum.run, sum.p99)
			}
			kind := "one path"
			if paths == 2 {
				kind = "each of two paths"
			}
			text += fmt.Sprintf("| %g %% on %s | %d | %.4f %% | %g %% | %d | %d ms |\n", share*100, kind, frames, missing*100, most*100, sum.run, sum.p99.Milliseconds())
		}
	}
	return text + "\n"
}

// sent is how many frames are sent: those that count, and those before.
func (c trial) sent() int { return c.frames + c.streams*c.before() }

// TestLossTable measures docs/internals/loss.md: see `make loss`.
func TestLossTable(t *testing.T) {
	if *tableTo == "" {
		t.Skip("without -loss.table")
	}
	all := rows(*tableFrames)
	lines, results := make([]string, len(all)), make([]result, len(all))
	t.Run("lines", func(t *testing.T) {
		for i, c := range all {
			t.Run(fmt.Sprintf("%d", i), func(t *testing.T) {
				t.Parallel()
				results[i], lines[i] = c.measure(t)
			})
		}
	})
	doc, err := os.ReadFile(*tableTo)
	if err != nil {
		t.Fatal(err)
	}
	const begin, end = "<!-- table: begin -->\n", "<!-- table: end -->"
	head, rest, ok := strings.Cut(string(doc), begin)
	_, tail, ok2 := strings.Cut(rest, end)
	if !ok || !ok2 {
		t.Fatalf("%s has no place for the table", *tableTo)
	}
	const titles = "| loss | round trip | streams | frames | unrepaired | missing | longest run | added delay, p99 | added delay, max | copies per frame | traffic ratio |\n|---|---|---|---|---|---|---|---|---|---|---|\n"
	if err := os.WriteFile(*tableTo, []byte(head+begin+together(t, all, results)+titles+strings.Join(lines, "")+end+tail), 0o644); err != nil {
		t.Fatal(err)
	}
}
