package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
)

// wanted are the Go benchmarks whose figures belong in the table, by package and pattern, and the unit that counts.
var wanted = []struct {
	pkg, bench, unit, name, target, how string
}{
	{"./node/audio/mix", "BenchmarkRoom/talking=1$", "%core", "mixing: 1 talking of 10 on stage", "≤ 1 %", "CPU time to decode, mix and encode"},
	{"./node/audio/mix", "BenchmarkRoom/passed$", "%core", "mixing: 1 talking of 10 on stage, forwarded without re-encoding", "≤ 0.2 %", "CPU time; the sender reports audio levels (RFC 6464)"},
	{"./node/audio/mix", "BenchmarkRoom/silent$", "%core", "mixing: a silent room of 10", "–", "CPU time"},
	{"./cascade", "BenchmarkHop", "ns/op", "cascade: relaying one frame, excluding socket I/O", "–", "parse, look up, encode"},
	{"./cascade/link", "BenchmarkBurst", "ns/frame", "cascade: time per frame, in bursts of 20 frames", "≤ 5 µs", "wall-clock time for both ends of a QUIC link on loopback"},
	{"./cascade/link", "BenchmarkRepair", "ns/frame", "cascade: CPU per frame and hop at 10 % packet loss", "–",
		"both ends of a loopback link; 5,000 frames/s, with parity"},
	{"./cascade/link", "BenchmarkRepair", "x-bare", "cascade: CPU at 10 % packet loss, relative to bare quic-go", "–",
		"quic-go alone sends the same frames in the same number of datagrams, without repair"},
	{"./node/media", "BenchmarkFanOut/without-kernel$", "ns/op", "fan-out: one packet to one of 500 listeners, excluding the kernel", "–", "header, encryption and batching, with the keys not in the CPU cache"},
	{"./node/rooms/audience", `BenchmarkRoster/nodes=100/search=""/after=""$`, "ms/page", "roster of 100,000 people on 100 nodes: the first page",
		"≤ 200 ms", "total CPU time of all nodes"},
	{"./node/rooms/audience", `BenchmarkRoster/nodes=100/search="guest_99"/after=""$`, "ms/page", "roster of 100,000 people on 100 nodes: a search",
		"≤ 300 ms", "total CPU time of all nodes"},
	{"./control/eventlog/etcd", "BenchmarkAppendAlone", "ns/op", "log: one synced append on a single node", "–", "compare-and-set"},
	{"./control", "BenchmarkDo", "ns/op", "log: deciding and appending one command on a single node", "–", "with etcd"},
}

var measured = regexp.MustCompile(`^(Benchmark\S+?)(?:-\d+)?\s+\d+\s+(.*)$`)

// reactionsResult matches the log line of TestReactionsCostNoAudio.
var reactionsResult = regexp.MustCompile(`figure: (\d+ reactions in \S+) .*?; (\d+ of \d+) packets lost; at most ([0-9.]+) messages a second to a reader`)

// reactions runs the test that measures what reactions do to the sound beside them.
func reactions(ctx context.Context, root string) ([]figure, error) {
	c := exec.CommandContext(ctx, "go", "test", "-count=1", "-v", "-run", "^TestReactionsCostNoAudio$", "./node/meshtest/audio")
	c.Dir = root
	out, err := c.Output()
	all := reactionsResult.FindAllStringSubmatch(string(out), -1)
	if err != nil || len(all) == 0 {
		return nil, fmt.Errorf("TestReactionsCostNoAudio: %w\n%s", err, out)
	}
	f := all[len(all)-1]
	return []figure{{"reactions: audio packets lost", f[2], "0",
		fmt.Sprintf("%s in one room with three listeners, on three nodes in virtual time; each event feed receives %s messages/s", f[1], f[3])}}, nil
}

// benchmarks runs the Go benchmarks.
func benchmarks(ctx context.Context, root string) ([]figure, error) {
	var all []figure
	for _, w := range wanted {
		top, _, _ := strings.Cut(w.bench, "/")
		c := exec.CommandContext(ctx, "go", "test", "-run", "^$", "-bench", "^"+top+"$", "-count", "3", w.pkg)
		c.Dir = root
		out, err := c.Output()
		if err != nil {
			return nil, fmt.Errorf("%s: %w\n%s", w.pkg, err, out)
		}
		best, unit, ok := smallest(out, regexp.MustCompile(w.bench), w.unit)
		if !ok {
			return nil, fmt.Errorf("%s: no %s of %s in\n%s", w.pkg, w.unit, w.bench, out)
		}
		all = append(all, figure{w.name, fmt.Sprintf("%.3g %s", best, unit), w.target, w.how + "; best of three"})
	}
	return all, nil
}

// smallest finds the smallest value of a unit among the runs of a benchmark.
func smallest(out []byte, bench *regexp.Regexp, unit string) (best float64, shown string, ok bool) {
	lines := bufio.NewScanner(bytes.NewReader(out))
	for lines.Scan() {
		f := measured.FindStringSubmatch(lines.Text())
		if f == nil || !bench.MatchString(f[1]) {
			continue
		}
		fields := strings.Fields(f[2])
		for i := 0; i+1 < len(fields); i += 2 {
			var v float64
			if fields[i+1] != unit {
				continue
			}
			if _, err := fmt.Sscan(fields[i], &v); err == nil && (!ok || v < best) {
				best, ok = v, true
			}
		}
	}
	if strings.HasPrefix(unit, "ns/") {
		if best >= 1000 {
			return best / 1000, "µs", ok
		}
		return best, "ns", ok
	}
	return best, strings.NewReplacer("%core", "% of a core", "x-bare", "×").Replace(unit), ok
}
