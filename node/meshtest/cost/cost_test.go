//go:build cost

package cost

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math"
	"os"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"text/tabwriter"
	"time"

	"rotunda/node/meshtest"
)

var (
	only       = flag.String("only", "", "measure only the rows that match this regular expression")
	dimensions = flag.String("dimensions", "rooms,ended,series,bans,reports,hands,feeds,minutes,lines,limits", "the amounts to measure; + combines dimensions")
	cold       = flag.Bool("cold", true, "also measure each script that only reads directly after a restart")
	runs       = flag.Int("runs", 3, "the number of measured runs of each script in each round")
)

// The goals.
const (
	growthMax   = 2                    // with ten times the data, unless the response grows as much
	publicMax   = 5 * time.Millisecond // for a request with no token or a guest's
	personalMax = 2                    // for an event in feeds with personal views, relative to plain ones
)

// rounds is how often the scripts are measured with warm caches. A burst of the node's background work or of other programs spoils the
// consecutive runs of one round, but rarely those of two.
const rounds = 2

// noiseMax is the factor by which a busy machine can distort the fastest of several runs.
const noiseMax = 2

// amounts has the amount of data in each dimension. newWorld shows what they count.
type amounts map[string]int

var (
	usual = amounts{"rooms": 200, "series": 10, "bans": 100, "reports": 100, "hands": 50, "feeds": 100, "minutes": 3, "lines": 180}
	// limits is just below the stated limits, so that the scripts can still add to the data. The other dimensions have ten times the usual amount.
	limits = amounts{"rooms": 2000, "series": 900, "bans": 4900, "reports": 4800, "hands": 4900, "feeds": 1000, "minutes": 30, "lines": 1800}
)

// coldPrefix starts the name of a sample that was taken directly after a restart.
const coldPrefix = "cold "

// baseOf returns the name of the sample that has a tenth of the data, or "" if there is none. The usual amounts fill the directory with
// ended rooms, so that dimension has a base of its own.
func baseOf(name string) string {
	dimension := strings.TrimPrefix(name, coldPrefix)
	switch dimension {
	case "usual", "young", "limits":
		return ""
	case "ended":
		return strings.TrimSuffix(name, dimension) + "young"
	}
	return strings.TrimSuffix(name, dimension) + "usual"
}

func amountsOf(t *testing.T, name string) amounts {
	a := maps.Clone(usual)
	switch name {
	case "limits":
		return limits
	case "young":
		a["ended"] = 45
		return a
	case "ended":
		a["ended"] = 450
		return a
	}
	for dimension := range strings.SplitSeq(name, "+") {
		if a[dimension] *= 10; a[dimension] == 0 && name != "usual" {
			t.Fatalf("unknown dimension %q", dimension)
		}
	}
	return a
}

func TestMain(m *testing.M) {
	runtime.GOMAXPROCS(1) // idle threads would add CPU time
	meshtest.Main(m)
}

// row holds the samples of one script, by the name of the amounts.
type row struct {
	script
	samples map[string]sample
}

// growth returns by what factor a sample costs more than its base, and by what factor it may.
func (r row) growth(name string) (ratio, allowed float64) {
	s, base := r.samples[name], r.samples[baseOf(name)]
	if base.cost == 0 {
		return 0, growthMax
	}
	ratio = s.cost / base.cost
	allowed = max(growthMax, float64(s.bytes)/float64(max(1, base.bytes)))
	combined, isCold := strings.CutPrefix(name, coldPrefix)
	if isCold { // the time of a single run is noisy, so the allocations must confirm it
		ratio = min(ratio, float64(s.allocations)/float64(base.allocations))
	}
	for dimension := range strings.SplitSeq(combined, "+") {
		if slices.Contains(r.linear, dimension) || isCold && slices.Contains(r.linear, coldPrefix+dimension) {
			allowed = max(allowed, 10*growthMax)
			if r.etcd { // in real time, rooms leave the caches while the larger amount is being prepared
				allowed = math.Inf(1)
			}
		}
	}
	return ratio, allowed
}

// checkGrowth returns an error if a sample costs more than it may. The allocations must confirm an excess that noise could explain.
func (r row) checkGrowth(name string) error {
	ratio, allowed := r.growth(name)
	allocated := float64(r.samples[name].allocations) / float64(r.samples[baseOf(name)].allocations)
	if ratio <= allowed || ratio <= allowed*noiseMax && allocated <= allowed {
		return nil
	}
	return fmt.Errorf("%s grows with %s: %.1f times the cost and %.1f times the allocations; the limit is %.1f", r.name, name, ratio, allocated, allowed)
}

// steepest returns the name of the cold or the warm sample whose cost has grown most.
func (r row) steepest(isCold bool) (steepest string, ratio float64) {
	for name := range r.samples {
		grown, _ := r.growth(name)
		if strings.HasPrefix(name, coldPrefix) == isCold && grown > ratio {
			steepest, ratio = name, grown
		}
	}
	return steepest, ratio
}

// excess returns the largest ratio of a result to its goal. A row misses a goal if that is above 1.
func (r row) excess(unit time.Duration) float64 {
	worst := 0.0
	for name, s := range r.samples {
		ratio, allowed := r.growth(name)
		worst = max(worst, ratio/allowed)
		if r.public() && !strings.HasPrefix(name, coldPrefix) {
			worst = max(worst, s.cost*float64(unit)/float64(publicMax))
		}
	}
	return worst
}

// TestCost prints the cost of every operation, the worst first. It fails if a script does, or if a cost grows more than it may. It only
// marks the rows that exceed publicMax, because that depends on the machine.
func TestCost(t *testing.T) {
	rows, selected := map[string]row{}, regexp.MustCompile(*only)
	var scripts []script
	measure := func(w *world, name string) {
		isCold := strings.HasPrefix(name, coldPrefix)
		take := w.measure
		if isCold {
			take = w.measureCold
		}
		defer debug.SetGCPercent(debug.SetGCPercent(-1)) // see collectGarbage
		for _, s := range scripts {
			if len(s.steps) == 0 || s.etcd != w.realTime || isCold && (s.warmOnly || s.writes() > 0) {
				continue
			}
			result, err := take(s)
			if err != nil {
				t.Errorf("%s, with the amounts %s: %v; see testdata/requests.txt", s.name, name, err)
				continue
			}
			if rows[s.name].samples == nil {
				rows[s.name] = row{s, map[string]sample{}}
			}
			if earlier, ok := rows[s.name].samples[name]; ok {
				result = result.least(earlier)
			}
			rows[s.name].samples[name] = result
		}
	}
	names := append([]string{"usual"}, strings.FieldsFunc(*dimensions, func(r rune) bool { return r == ',' })...)
	if slices.Contains(names, "ended") {
		names = append(names, "young")
	}
	for _, name := range names {
		began, a := time.Now(), amountsOf(t, name)
		synctest.Test(t, func(inBubble *testing.T) {
			w := newWorld(inBubble, a)
			scripts = slices.DeleteFunc(loadScripts(t, w.node.Parts().API.Operations()), func(s script) bool { return !selected.MatchString(s.name) })
			for range rounds {
				measure(w, name)
			}
			if *cold && name != "feeds" && name != "limits" {
				measure(w, coldPrefix+name)
			}
		})
		if (name == "usual" || strings.Contains(name, "rooms")) && slices.ContainsFunc(scripts, func(s script) bool { return s.etcd }) {
			t.Run(name+" with etcd", func(t *testing.T) {
				w := newEtcdWorld(t, a["rooms"])
				for range rounds {
					measure(w, name)
				}
			})
		}
		fmt.Printf("measured %s in %.0f s\n", name, time.Since(began).Seconds())
	}
	if len(rows) > 0 {
		report(rows, median(references))
	}
	for _, s := range scripts {
		for name := range rows[s.name].samples {
			err := rows[s.name].checkGrowth(name)
			if err != nil {
				t.Error(err)
			}
		}
		if s.unmeasured != "" {
			fmt.Printf("Not measured: %s, because %s\n", s.name, s.unmeasured)
		}
	}
}

func report(rows map[string]row, unit time.Duration) {
	ms := func(cost float64) string { return fmt.Sprintf("%.2f", cost*unit.Seconds()*1000) }
	out, missed := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0), 0
	fmt.Fprintln(out, "\tOPERATION\tUSUAL ms\tBYTES\tWORST × 10\tms\tBYTES\tGROWTH\tAT LIMITS ms\tBYTES\tCOLD ms\tWORST × 10\tms\tGROWTH")
	for _, r := range slices.SortedFunc(maps.Values(rows), func(a, b row) int { return cmp.Compare(b.excess(unit), a.excess(unit)) }) {
		mark, name := "", r.name
		if r.excess(unit) > 1 {
			mark, missed = "!", missed+1
		}
		if r.refused() {
			name += " [refused]"
		}
		dimension, ratio := r.steepest(false)
		grown, full := r.samples[dimension], r.samples["limits"]
		fmt.Fprintf(out, "%s\t%s\t%s\t%d\t%s\t%s\t%d\t%.1f\t%s\t%d", mark, name, ms(r.samples["usual"].cost), r.samples["usual"].bytes,
			cmp.Or(dimension, "none"), ms(grown.cost), grown.bytes, ratio, ms(full.cost), full.bytes)
		dimension, ratio = r.steepest(true)
		fmt.Fprintf(out, "\t%s\t%s\t%s\t%.1f\n",
			ms(r.samples[coldPrefix+"usual"].cost), cmp.Or(strings.TrimPrefix(dimension, coldPrefix), "none"), ms(r.samples[dimension].cost), ratio)
	}
	_ = out.Flush()
	fmt.Printf("%d of %d rows miss a goal (!). The reference work took %v.\n", missed, len(rows), unit)
	for name, personal := range rows["PATCH ~ (personal feeds)"].samples {
		if plain, ok := rows["PATCH ~ (plain feeds)"].samples[name]; ok && strings.Contains(name, "feeds") {
			fmt.Printf("One event for %d personal feeds takes %s ms, %.1f times as long as for plain ones (goal: %d).\n",
				10*usual["feeds"], ms(personal.cost), personal.cost/plain.cost, personalMax)
		}
	}
}
