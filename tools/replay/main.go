// Replay runs tests so that they repeat exactly. It builds them with an edited copy of Go's runtime, in which a number, the
// schedule, decides the order of goroutines and every random value. Each test runs in its own process.
//
// Usage, from the repository's root:
//
//	replay [flags] PACKAGE...
//
// `make replay` and `make sweep` call it. See docs/internals/stories.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// options are the command's flags.
type options struct {
	run, skip      string
	schedule, seed string
	same, rounds   int
	sweep, timeout time.Duration
	parallel       int
	verbose        bool
	logs           string
}

func main() {
	var o options
	flag.StringVar(&o.run, "run", "", "run only the tests that match this `pattern`")
	flag.StringVar(&o.skip, "skip", "", "leave out the tests that match this `pattern`")
	flag.StringVar(&o.schedule, "schedule", "", "the schedule, a `number`; a sweep starts here (default 1, or a new one in a sweep)")
	flag.StringVar(&o.seed, "seed", "", "the `number` for ROTUNDA_SEED; a sweep uses the schedule by default")
	flag.IntVar(&o.same, "same", 1, "run each test this many times, and fail unless all runs switch goroutines in the same way")
	flag.IntVar(&o.rounds, "rounds", 0, "sweep through this many seeds and schedules")
	flag.DurationVar(&o.sweep, "for", 0, "sweep through new seeds and schedules for this `duration`, such as 30s or 10m (SWEEPTIME)")
	flag.DurationVar(&o.timeout, "timeout", 20*time.Minute, "end a test that takes longer than this")
	flag.IntVar(&o.parallel, "p", runtime.NumCPU(), "the number of tests that run at once")
	flag.BoolVar(&o.verbose, "v", false, "print the output of tests that pass")
	flag.StringVar(&o.logs, "logs", "artefacts/replay", "the `directory` for the output of a sweep's failures")
	flag.Parse()
	flag.Visit(func(f *flag.Flag) {
		if (f.Name == "rounds" || f.Name == "for") && !o.sweeping() {
			fmt.Fprintf(os.Stderr, "replay: a sweep needs a positive length, but -%s is %s\n", f.Name, f.Value)
			os.Exit(2)
		}
	})
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, o, flag.Args())
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "replay:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options, packages []string) error {
	if o.schedule == "" {
		o.schedule = "1"
		if o.sweeping() {
			o.schedule = fmt.Sprint(rand.Uint32())
		}
	}
	for name, value := range map[string]string{"schedule": o.schedule, "seed": o.seed} {
		if !regexp.MustCompile(`^\d{0,18}$`).MatchString(value) {
			return fmt.Errorf("the %s %q must be a non-negative integer", name, value)
		}
	}
	if len(packages) == 0 || o.parallel < 1 || o.same < 1 {
		return errors.New("name at least one package, and use positive values for -p and -same")
	}
	dir, err := os.MkdirTemp("", "replay")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	tests, err := build(ctx, dir, o, packages)
	if err != nil {
		return err
	}
	return runAll(ctx, o, tests)
}

func (o options) sweeping() bool { return o.rounds > 0 || o.sweep > 0 }

// test is a test function in a binary.
type test struct{ name, binary, dir string }

// build compiles the packages' tests into dir, and returns those that the options select.
func build(ctx context.Context, dir string, o options, packages []string) ([]test, error) {
	toolchain, err := output(exec.CommandContext(ctx, "go", "env", "GOROOT", "GOVERSION"))
	if err != nil {
		return nil, err
	}
	overlay, err := writeOverlay(dir, toolchain[0], toolchain[1])
	if err != nil {
		return nil, err
	}
	dirs, err := output(exec.CommandContext(ctx, "go", append([]string{"list", "-f", "{{if or .TestGoFiles .XTestGoFiles}}{{.Dir}}{{end}}"}, packages...)...))
	if err != nil {
		return nil, err
	}
	skip, err := regexp.Compile(o.skip)
	if err != nil {
		return nil, err
	}
	fmt.Println("Building the tests for exact replay. Without a build cache, this takes a few minutes.")
	compile := []string{"test", "-c", "-vet=off", "-tags=replay", "-ldflags=-w", "-overlay", overlay, "-o", dir + "/"}
	if _, err := output(exec.CommandContext(ctx, "go", append(compile, packages...)...)); err != nil {
		return nil, err
	}
	var tests []test
	for _, d := range dirs {
		binary := filepath.Join(dir, path.Base(d)+".test")
		list := exec.CommandContext(ctx, binary, "-test.list", "^Test")
		list.Dir, list.Env = d, append(os.Environ(), "GOMAXPROCS=1")
		names, err := output(list)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			selected, err := regexp.MatchString(o.run, name)
			if err != nil {
				return nil, err
			}
			if selected && (o.skip == "" || !skip.MatchString(name)) {
				tests = append(tests, test{name, binary, d})
			}
		}
	}
	if len(tests) == 0 {
		return nil, fmt.Errorf("no test function matches %q; check its spelling, and leave out any subtest", o.run)
	}
	return tests, nil
}

// output runs a command and returns the non-empty lines that it prints.
func output(cmd *exec.Cmd) ([]string, error) {
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", cmd.Args[0], cmd.Args[1], err)
	}
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' }), nil
}
