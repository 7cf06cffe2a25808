package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"rotunda"
	"rotunda/cascade/wire"
	"rotunda/node/rooms/trace"
)

// Trace draws one room: who speaks where, and how each voice and the program reach each node.
func Trace(r trace.Room, width int) []string {
	title := ""
	if r.Title != "" {
		title = fmt.Sprintf("  %q", Printable(r.Title))
	}
	lines := []string{
		fmt.Sprintf("room %s%s  %s", r.Room, title, r.State),
		fmt.Sprintf("home %s, standby %s, epoch %d, at %s", orNone(r.Home), orNone(r.Standby), r.Epoch, clock(r.At)),
	}
	if !r.Complete {
		lines = append(lines, "warning: some nodes did not respond, so the trace may be incomplete")
	}
	lines = slices.Concat(lines, traceProblems(r), linkProblems(r))
	lines = append(append(lines, ""), stage(r, width)...)
	if len(r.Nodes) > 0 {
		lines = append(append(lines, ""), places(r, width)...)
	}
	if h := hops(r, width); len(h) > 1 {
		lines = append(append(lines, ""), h...)
	}
	if width > 0 {
		for i, l := range lines {
			lines[i] = Cut(l, width)
		}
	}
	return lines
}

// linkProblems names the impaired links that the room's audio crosses.
func linkProblems(r trace.Room) (lines []string) {
	type link struct{ from, to rotunda.NodeID }
	problems, dropped := map[link]string{}, map[link]bool{}
	for _, p := range r.Nodes {
		for _, s := range p.Streams {
			silenced := !slices.ContainsFunc(s.Ways, func(w trace.Way) bool { return !w.Shed })
			for _, w := range s.Ways {
				l := link{w.Path[0], p.Node}
				if i := slices.IndexFunc(wire.Conditions, func(c wire.Condition) bool { return c.String() == w.Link }); i >= 0 {
					problems[l], dropped[l] = wire.Conditions[i].Describe(), dropped[l] || silenced
				}
			}
		}
	}
	for l, problem := range problems {
		if dropped[l] && problem == wire.Dropping.Describe() {
			problem += ", including this one"
		}
		lines = append(lines, fmt.Sprintf("warning: the link from %s to %s %s", l.from, l.to, problem))
	}
	slices.Sort(lines)
	return lines
}

func stage(r trace.Room, width int) []string {
	if len(r.Stage) == 0 {
		return []string{"No one is on stage."}
	}
	columns := []column{{name: "ON STAGE", grow: true}, {name: "ROLE"}, {name: "MICROPHONE"}, {name: "NODE"}, {name: "AGE AT HOME", right: true}, {name: "LOST", right: true}}
	var rows [][]string
	for _, v := range r.Stage {
		mic := "none"
		switch {
		case v.Live && v.Muted:
			mic = "muted"
		case v.Live:
			mic = "unmuted"
		}
		age, lost := none, none
		if s, ok := r.Voices(v.User)[r.Home]; ok && v.Live {
			age, lost = "local", none
			if len(s.Ways) > 0 {
				age, lost = millis(s.Age), percent(s.Lost())
			}
		}
		role := string(v.Role)
		if v.Language != "" {
			role = "interpreter (" + v.Language + ")"
		}
		rows = append(rows, []string{cmp.Or(v.Name, string(v.User)), role, mic, orNone(v.Node), age, lost})
	}
	return table(width, columns, rows)
}

// places shows the program at each node. The delay from mouth to ear there is the age of the oldest open voice at home, the
// age of the program and half the listeners' round trip. The mixer and the listener's buffer add theirs.
func places(r trace.Room, width int) []string {
	columns := []column{{name: "NODE"}, {name: "LISTENERS", right: true}, {name: "AGE", right: true}, {name: "MAX AGE", right: true}, {name: "LOST", right: true},
		{name: "LAST MILE", right: true}, {name: "CLIENT LOSS", right: true}, {name: "TOTAL", right: true}, {name: "PATHS"}}
	voice := 0.0
	for _, v := range r.Stage {
		if v.Live && !v.Muted {
			voice = max(voice, r.Voices(v.User)[r.Home].Age)
		}
	}
	var rows [][]string
	for _, p := range r.Nodes {
		row := []string{string(p.Node), count(p.Listeners), none, none, none, none, none, none, none}
		if s, ok := r.Program(p); ok {
			row[2], row[8] = "local", "mixed locally"
			if len(s.Ways) > 0 {
				row[2], row[3], row[4], row[8] = millis(s.Age), millis(s.Oldest), percent(s.Lost()), ways(p.Node, s)
			}
			row[7] = millis(voice + s.Age + p.RTT/2)
		}
		if p.Silent > 0 { // the figures above date from before the silence
			row[2], row[3], row[4], row[7] = none, none, percent(1), none
		}
		if p.RTT > 0 {
			row[5] = millis(p.RTT / 2)
			row[6] = percent(p.Lost)
		}
		rows = append(rows, row)
	}
	return table(width, columns, rows)
}

// ways lists the nodes by which a stream arrives, the better way first.
func ways(to rotunda.NodeID, s trace.Stream) string {
	var all []string
	for _, w := range s.Ways {
		var path []string
		for _, n := range slices.Backward(w.Path) {
			path = append(path, string(n))
		}
		all = append(all, strings.Join(append(path, string(to)), " > "))
	}
	return strings.Join(all, ", ")
}

// hops shows each link that a stream of the room crosses, with its delay and loss.
func hops(r trace.Room, width int) []string {
	columns := []column{{name: "STREAM", grow: true}, {name: "FROM"}, {name: "TO"}, {name: "RTT", right: true}, {name: "AGE", right: true}, {name: "ADDED", right: true},
		{name: "LOST", right: true}, {name: "FIRST", right: true}}
	at := map[rotunda.NodeID]trace.Part{}
	for _, p := range r.Nodes {
		at[p.Node] = p
	}
	var rows [][]string
	for _, p := range r.Nodes {
		for _, s := range p.Streams {
			for _, w := range s.Ways {
				row := []string{name(r, s), string(w.Path[0]), string(p.Node), none, none, none, none, none}
				if w.RTT > 0 {
					row[3] = millis(w.RTT)
				}
				if w.Frames > 0 {
					row[6], row[7] = percent(w.Lost), fmt.Sprintf("%.0f %%", 100*w.First)
				}
				if w.First > .5 { // age is that of the first copy
					row[4] = millis(s.Age)
					if before, ok := ageAt(at[w.Path[0]], s); ok {
						row[5] = millis(s.Age - before)
					}
				}
				rows = append(rows, row)
			}
		}
	}
	slices.SortStableFunc(rows, func(a, b []string) int {
		return cmp.Or(cmp.Compare(a[0], b[0]), cmp.Compare(a[1], b[1]), cmp.Compare(a[2], b[2]))
	})
	return table(width, columns, rows)
}

// ageAt returns the age of a stream's frames at another node.
func ageAt(p trace.Part, s trace.Stream) (age float64, ok bool) {
	for _, x := range p.Streams {
		if x.Track == s.Track && x.Epoch == s.Epoch && x.Origin == s.Origin {
			return x.Age, true
		}
	}
	return 0, false
}

// name names a microphone after its speaker.
func name(r trace.Room, s trace.Stream) string {
	user, is := s.Track.Speaker()
	if !is {
		return fmt.Sprintf("%s/%d", s.Track, s.Epoch)
	}
	for _, v := range r.Stage {
		if v.User == user && v.Name != "" {
			return v.Name
		}
	}
	return string(user)
}
