// Command figures benchmarks the built binary over HTTPS on loopback. It prints each result with its goal, and writes those that
// operators need into docs/internals/performance.md and docs/operate/large-event.md.
//
// Without arguments it runs the groups in manualGroups. Arguments name the groups to run instead, which may be from extraGroups.
// A busy machine makes the results worse, but nothing fails.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"
)

// figure is one line of the table.
type figure struct {
	name, value, target string
	how                 string
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "figures:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	root, err := filepath.Abs("..")
	if err != nil {
		return err
	}
	var all []figure
	var failed error
	named := os.Args[1:]
	if slices.Equal(named, []string{pollArgument}) {
		return printPoll(ctx, root)
	}
	dir, err := os.MkdirTemp("", "figures")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := trustNewCertificate(dir); err != nil {
		return err
	}
	groups, err := selectGroups(named)
	if err != nil {
		return err
	}
	for _, group := range groups {
		figures, err := group.measure(ctx, root)
		if err != nil { // the other groups' results took too long to discard
			if failed = errors.Join(failed, fmt.Errorf("%s: %w", group.name, err)); ctx.Err() != nil {
				break
			}
		}
		for _, f := range figures {
			fmt.Printf("%s: %s (goal: %s)\n    %s\n", f.name, f.value, f.target, f.how)
		}
		all = append(all, figures...)
	}
	return errors.Join(failed, publish(filepath.Join(root, "docs", "internals", "performance.md"), all),
		publish(filepath.Join(root, "docs", "operate", "large-event.md"), all))
}

// group is a set of measurements that share a setup.
type group struct {
	name    string
	measure func(ctx context.Context, root string) ([]figure, error)
}

var manualGroups = []group{
	{"idle", idle}, {"nearby", inMesh(nearby)}, {"enforcement", inMesh(enforcement)}, {"crowded", crowded}, {"conversations", conversations},
	{"small", smallRooms}, {"capacity", capacity}, {"arrivals", arrivals}, {"bandwidth", bandwidth}, {"faraway", faraway}, {"hands", hands}, {"page", page},
	{"core", coreNode},
}

var extraGroups = []group{
	{"edges", inMesh(atEdges, "--regions", "eu-west", "--edges", "eu-west,us-east,ap-south")}, {"large", largeRooms}, {"votes", votes},
	{"plain-hands", plainHands}, {"finish", roomEnd}, {"reactions", reactions}, {"benchmarks", benchmarks}, {"soak", soak},
	{"baseline", againstBaseline},
}

func selectGroups(names []string) (selected []group, err error) {
	if len(names) == 0 {
		return manualGroups, nil
	}
	all := slices.Concat(manualGroups, extraGroups)
	for _, name := range names {
		i := slices.IndexFunc(all, func(g group) bool { return g.name == name })
		if i < 0 {
			return nil, fmt.Errorf("unknown group %q; see tools/figures/main.go", name)
		}
		selected = append(selected, all[i])
	}
	return selected, nil
}

// number is what an environment variable says, or otherwise.
func number(name string, otherwise int) (int, error) {
	s := os.Getenv(name)
	if s == "" {
		return otherwise, nil
	}
	n, err := strconv.Atoi(s)
	if err != nil || n <= 0 {
		return 0, fmt.Errorf("%s=%s: want a number above 0", name, s)
	}
	return n, nil
}

// processor is the name of this machine's processor, where the system says.
func processor() string {
	b, err := os.ReadFile("/proc/cpuinfo")
	if err != nil {
		return runtime.GOARCH
	}
	for line := range strings.Lines(string(b)) {
		if name, value, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(name) == "model name" {
			return strings.TrimSpace(value)
		}
	}
	return runtime.GOARCH
}

// percentile of a list of durations, in milliseconds.
func percentile(list []time.Duration, p float64) float64 {
	if len(list) == 0 {
		return 0
	}
	slices.Sort(list)
	return float64(list[min(len(list)-1, int(p*float64(len(list))))].Microseconds()) / 1e3
}
