package nearest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// vectors are the test cases shared with the TypeScript implementation. Times are in milliseconds.
type vectors struct {
	Search []struct {
		Name  string
		Nodes []scripted // the current node first
		Hint  struct {
			Region string
			RTT    int
		}
		Margin int
		Want   outcome
		Probes string // the expected probes in start order, each as base×requests
	}
	Policy []struct {
		Name  string
		Steps []struct {
			At, RTT, Due, Margin int
			Do                   string
			Avoids               bool
		}
	}
}

// scripted is a fake node. Times holds its response times; the last one repeats. A negative time means no response.
type scripted struct {
	Node
	Times []int
}

type outcome struct {
	Node         string
	RTT          int
	Move, Unsure bool
}

func ms(n int) time.Duration { return time.Duration(n) * time.Millisecond }

func readVectors(t *testing.T) (v vectors) {
	t.Helper()
	data, err := os.ReadFile("testdata/vectors.json")
	if err == nil {
		err = json.Unmarshal(data, &v)
	}
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// run runs a search in virtual time and returns it with the probes that it started.
func run(nodes []scripted, hint Hint) (s *Search, started []Probe) {
	var listed []Node
	scripts := map[string][]int{}
	for _, n := range nodes {
		listed, scripts[n.Base] = append(listed, n.Node), n.Times
	}
	type running struct {
		Probe
		times []time.Duration
		ends  time.Duration
	}
	var all []running
	var now time.Duration
	for s = NewSearch(listed[0], listed, hint); ; {
		for _, p := range s.Next() {
			r := running{Probe: p, ends: now}
			for range p.Requests {
				script := scripts[p.Base]
				if scripts[p.Base] = script[min(1, len(script)-1):]; script[0] < 0 || ms(script[0]) > Timeout {
					r.ends += Timeout
					break
				}
				r.times, r.ends = append(r.times, ms(script[0])), r.ends+ms(script[0])
			}
			all, started = append(all, r), append(started, p)
		}
		if len(all) == 0 {
			return s, started
		}
		slices.SortStableFunc(all, func(a, b running) int { return cmp.Compare(a.ends, b.ends) })
		s.Observe(all[0].Probe, all[0].times)
		now, all = all[0].ends, all[1:]
	}
}

func TestSearchVectors(t *testing.T) {
	for _, v := range readVectors(t).Search {
		s, started := run(v.Nodes, Hint{v.Hint.Region, ms(v.Hint.RTT)})
		r := s.Result(ms(v.Margin))
		if got := (outcome{r.Node.Base, int(r.RTT.Milliseconds()), r.Move, r.Unsure}); got != v.Want {
			t.Errorf("%s: Result = %+v, want %+v", v.Name, got, v.Want)
		}
		var probes []string
		for _, p := range started {
			probes = append(probes, fmt.Sprintf("%s×%d", p.Base, p.Requests))
		}
		if got := strings.Join(probes, " "); got != v.Probes {
			t.Errorf("%s: probes = %q, want %q", v.Name, got, v.Probes)
		}
	}
}

func TestPolicyVectors(t *testing.T) {
	start := time.Unix(1e9, 0)
	for _, v := range readVectors(t).Policy {
		var p Policy
		for _, step := range v.Steps {
			now := start.Add(ms(step.At))
			switch step.Do {
			case "measured":
				p.Measured(now, ms(step.RTT))
			case "network":
				p.NetworkChanged(now)
			case "avoid":
				p.Avoid(now, "a")
			default:
				p.Searched(now, Result{RTT: ms(step.RTT), Move: step.Do == "moved", Unsure: step.Do == "unsure"})
			}
			due, margin, avoids := p.Due().Sub(start), p.Margin(now), !p.Allows(now, "a")
			if due != ms(step.Due) || margin != ms(step.Margin) || avoids != step.Avoids {
				t.Errorf("%s: due at %v, margin %v, avoids %v after %+v", v.Name, due, margin, avoids, step)
			}
		}
	}
}

// For any response times, a search stays within its request budget and moves only to a node that responded faster.
func TestSearchIsBounded(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		nodes := make([]scripted, rapid.IntRange(1, 80).Draw(t, "nodes"))
		for i := range nodes {
			name := fmt.Sprint("n", i)
			nodes[i] = scripted{
				Node{Base: name, Region: name, Position: rapid.SliceOfN(rapid.IntRange(-300, 300), 0, 3).Draw(t, "position")},
				rapid.SliceOfN(rapid.IntRange(-1, 3500), 1, 8).Draw(t, "times"),
			}
		}
		s, started := run(nodes, Hint{fmt.Sprint("n", rapid.IntRange(0, 99).Draw(t, "hint")), ms(rapid.IntRange(0, 20).Draw(t, "rtt"))})
		requests := 0
		for _, p := range started {
			requests += p.Requests
		}
		if requests > RequestsMax {
			t.Errorf("the search sent %d requests, more than its budget", requests)
		}
		if len(s.steps) > 0 && !s.all[0].failed {
			t.Errorf("the search is stuck with %d steps left", len(s.steps))
		}
		if r := s.Result(marginMin); r.Move && r.RTT+marginMin > s.all[0].times[0] {
			t.Errorf("moves to %+v from %v", r, s.all[0].times)
		}
	})
}

// If the other node always seems 30 ms faster, a client moves only twice, however often it searches.
func TestNoFlapping(t *testing.T) {
	var p Policy
	moves := 0
	for now := time.Unix(1e9, 0); now.Before(time.Unix(1e9, 0).Add(period)); now = now.Add(gapMin) {
		s, _ := run([]scripted{{Node{Base: "here"}, []int{60}}, {Node{Base: "there"}, []int{30}}}, Hint{})
		r := s.Result(p.Margin(now))
		if p.Searched(now, r); r.Move {
			moves++
		}
	}
	if moves != 2 {
		t.Errorf("%d moves, want 2", moves)
	}
}
