package sim

import (
	"fmt"
	"strings"
	"time"

	"rotunda/sim/chart"
)

// Files are the pictures of a report and the page that shows them, by name, as they stand in docs/.
func (r *Report) Files() map[string]string {
	return map[string]string{
		"scale.md":                 r.page(),
		"images/scale-age.svg":     r.agePicture(),
		"images/scale-regions.svg": r.placesPicture(),
		"images/scale-copies.svg":  r.copiesPicture(),
		"images/scale-fanout.svg":  r.fanOutPicture(),
		"images/scale-lost.svg":    r.lostPicture(),
	}
}

func (r *Report) size() string {
	return fmt.Sprintf("%s listeners, %s nodes, %d regions", thousands(r.Listeners), thousands(r.Nodes), r.Regions)
}

func (r *Report) agePicture() string {
	f := chart.Frame{
		Title: "How old a frame is when it reaches a listener's node", Note: r.size() + "; home in " + r.Places[0].Region,
		X: "milliseconds since home sent it", Y: "share of listeners' frames", XMax: 150, YMax: 1, Percent: true,
	}
	return chart.Lines(f, []chart.Series{{Name: "one-way distance from home", Points: r.distanceCurve}, {Name: "age of the first copy", Points: r.ageCurve}}, nil)
}

func (r *Report) placesPicture() string {
	f := chart.Frame{
		Title: "Frame age by region and distance from the home", Note: fmt.Sprintf("99 %% of frames arrive at most %.0f ms later than on the direct path", r.Excess.P99),
		X: "milliseconds", XMax: 150,
	}
	rows := make([]chart.Row, len(r.Places))
	for i, p := range r.Places {
		rows[i] = chart.Row{Name: p.Region, At: p.Distance, Low: p.P50, High: p.P99}
	}
	return chart.Ranges(f, "one-way distance", "frame age, p50 to p99", rows)
}

func (r *Report) copiesPicture() string {
	names := make([]string, len(Continents))
	for i, c := range Continents {
		names[i] = string(c)
	}
	return chart.Matrix(chart.Frame{
		Title: "Copies of each frame sent between continents", Note: "Rows send to columns, for any number of listeners; copies within a continent are excluded",
	}, names, r.between)
}

func (r *Report) fanOutPicture() string {
	steps := []int{0, 1, 2, 4, 8, 16, 32, 64}
	bars := make([]chart.Bar, len(steps))
	for i, s := range steps {
		bars[i].Name = fmt.Sprint(s)
		if i > 0 && s-steps[i-1] > 1 {
			bars[i].Name = fmt.Sprintf("%d–%d", steps[i-1]+1, s)
		}
	}
	most := 0.0
	for _, n := range r.FanOut {
		for i, s := range steps {
			if n <= s || i == len(steps)-1 {
				bars[i].Value++
				most = max(most, bars[i].Value)
				break
			}
		}
	}
	return chart.Bars(chart.Frame{
		Title: "How many copies a node sends to other nodes", Note: fmt.Sprintf("All streams of the room, per 20 ms; the maximum is %d", r.FanOutMax),
		X: "copies", Y: "nodes", YMax: most * 1.05,
	}, bars)
}

func (r *Report) lostPicture() string {
	return chart.Lines(chart.Frame{
		Title: fmt.Sprintf("Region failure: time until audio resumes for %s listeners", thousands(r.Lost.Listeners)),
		Note:  fmt.Sprintf("%s and its %d nodes fail at once; elsewhere %d of %s frames are missing", r.Lost.Region, r.Lost.Nodes, r.Lost.Missing, thousands(r.Lost.Expected)),
		X:     "milliseconds since the region failed", Y: "share of its listeners", XMax: 2500, YMax: 1, Percent: true,
	}, []chart.Series{{Name: "audio resumed at another node", Points: r.gapCurve}}, nil)
}

// page is docs/internals/scale.md.
func (r *Report) page() string {
	var b strings.Builder
	p := func(format string, a ...any) { fmt.Fprintf(&b, format+"\n", a...) }
	p("# Scale")
	p("")
	p("The largest mesh that the real code has run has **%d nodes**. Every section after the first is a model. "+
		"`make scale` generates this page; do not edit it.", measuredNodes)
	p("For measurements on real hardware, see [Performance](performance.md).")
	p("")
	measuredPage(p)
	membershipPage(p)
	p("")
	p("## One simulated room")
	p("")
	p("The simulator (package `sim`) runs the production planner, routing tables and rooms in virtual time, with models of the network, gossip and clients.")
	p("It has no links, floods or probes. This run covers %s, and is deterministic with seed %d.", r.size(), r.Seed)
	p("")
	p("| metric | result |")
	p("|---|---|")
	for _, g := range r.Goals() {
		p("| %s | **%s** |", g.Name, g.Value)
	}
	r.pageAge(p)
	r.pageCopies(p)
	r.pageLost(p)
	r.Control.page(p)
	arrivalsPage(r.Arrivals, p)
	p("")
	p("## Assumptions")
	p("")
	p("- One-way delays are half of Azure's measured round-trip times between these regions (95th percentile of a month; source in `sim/regions.go`).")
	p("  The delay is %.1f ms between nodes of one region. Paths lose no packets, and their mean queueing delay is at most 2 ms. Packet loss is covered", ms(withinRegion))
	p("  by tests that use the real transport.")
	p("- A node takes %d µs to send the first copy of a received frame, and %d µs for each further copy.", hopCost.Microseconds(), copyCost.Microseconds())
	p("- Listeners are spread evenly over the nodes. The host and the home are in %s, and three more speakers are in Europe, Asia", r.Places[0].Region)
	p("  and South America. All nodes know each other before the room begins.")
	p("- Frame age is measured from the mixer to the listener's node. It excludes the speaker's path to the home, the mixer's buffer, and the listener's")
	p("  last mile and jitter buffer.")
	p("- Clients detect a region failure after %d ms of silence. They query the %d nodes that they know in other regions, connect to the first that", clientSilence.Milliseconds(), edgesElsewhere)
	p("  answers within %d ms, and need %.1f round trips to get the first packet. Each of a node's two cores admits %d clients per second. This is the recommended",
		clientAsk.Milliseconds(), joinTrips, time.Second/joinEach/2)
	p("  client behavior. A browser that waits for ICE to detect the failure takes several seconds longer.")
	return b.String()
}

func (r *Report) pageAge(p func(string, ...any)) {
	p("")
	p("## Frame age")
	p("")
	p("![Frame age](images/scale-age.svg)")
	p("")
	p("| milliseconds | p50 | p99 | max |")
	p("|---|---|---|---|")
	for _, x := range []struct {
		name string
		q    Quantiles
	}{{"one-way distance from home", r.Distance}, {"age of a frame at the listener's node", r.Age}, {"age above distance", r.Excess}} {
		p("| %s | %.0f | %.0f | %.0f |", x.name, x.q.P50, x.q.P99, x.q.Max)
	}
	p("")
	p("![Age by region](images/scale-regions.svg)")
}

func (r *Report) pageCopies(p func(string, ...any)) {
	p("")
	p("## Copies")
	p("")
	p("![Copies between continents](images/scale-copies.svg)")
	p("")
	p("One region sends another region at most **%s** of each frame, regardless of the number of listeners, because the primary and backup paths into", copies(r.PairMax))
	p("a region come from different regions. A node that subscribes to the program receives %.2f copies of each frame on average, one on each path, and uses the", r.Copies)
	p("copy that arrives first.")
	p("")
	p("| continents | copies from first to second | copies from second to first |")
	p("|---|---|---|")
	for i, a := range Continents {
		for _, c := range Continents[i+1:] {
			if x, ok := r.Oceans[string(a)+" – "+string(c)]; ok {
				p("| %s – %s | %.1f | %.1f |", a, c, x[0], x[1])
			}
		}
	}
	p("")
	p("![Fan-out](images/scale-fanout.svg)")
	p("")
	p("| hops taken by the first copy | nodes |")
	p("|---|---|")
	for hops, n := range r.Hops {
		if n > 0 {
			p("| %d | %s |", hops, thousands(n))
		}
	}
}

func copies(n float64) string {
	if n < 1.05 {
		return "one copy"
	}
	return fmt.Sprintf("%.1f copies", n)
}

func (r *Report) pageLost(p func(string, ...any)) {
	l := r.Lost
	p("")
	p("## Region failure")
	p("")
	p("%s sends the most copies to other regions, apart from the regions of the home and the speakers. The simulation stops all of its %d nodes at once.", l.Region, l.Nodes)
	p("")
	p("![Recovery of the listeners in the failed region](images/scale-lost.svg)")
	p("")
	p("| | |")
	p("|---|---|")
	p("| frames missing or late at the %s other nodes | %d and %d of %s |", thousands(l.Others), l.Missing, l.Late, thousands(l.Expected))
	p("| longest gap between two frames at those nodes | %.0f ms |", l.SilenceMax)
	p("| listeners in the failed region | %s |", thousands(l.Listeners))
	p("| audio gap for those listeners: p50, p95, p99, max | %.0f, %.0f, %.0f and %.0f ms |", l.Gap.P50, l.GapP95, l.Gap.P99, l.Gap.Max)
	p("| nodes that they reconnect to; most reconnections at one node | %d; %d |", l.NodesJoined, l.JoinsMax)
}

// thousands writes a number with commas.
func thousands(n int) string {
	s := fmt.Sprint(n)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}
