package e2e

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda/internal/timing"
)

// childEnv is the environment variable that marks a process that runs in its own network namespace.
const childEnv = "E2E_INSIDE"

// Thorough selects the long form of the tests that have one.
var Thorough = os.Getenv("ROTUNDA_THOROUGH") != ""

var atOnce = flag.Int("at-once", 0, "number of tests that run in parallel; by default, the suite's choice")

// A Suite is the tests of one package.
type Suite struct {
	// PerCore is the number of tests that run in parallel on each core. Tests spend part of their time waiting, but too many
	// at once slow a suite down, because live audio costs CPU time for as long as a test lasts.
	PerCore float64

	// Long lists the tests that run only with ROTUNDA_THOROUGH, or if -run selects them.
	Long []string

	// Alone lists the tests that need all cores. They run last, one at a time.
	Alone []string
}

// Main runs the suite, and is called by TestMain. The tests that share nodes run in one child process, and each other test in
// its own. Anything that a child leaves running is terminated with it.
func (s Suite) Main(m *testing.M) {
	flag.Parse()
	if os.Getenv(childEnv) != "" || flag.Lookup("test.list").Value.String() != "" {
		for _, entry := range os.Environ() {
			if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "ROTUNDA_") {
				_ = os.Unsetenv(name) // nodes would reject the suite's variables as unknown settings
			}
		}
		m.Run()
		return
	}
	*atOnce = cmp.Or(*atOnce, min(8, int(s.PerCore*float64(runtime.NumCPU()))))
	if err := s.runAll(); err != nil {
		fmt.Println("FAIL:", err)
		os.Exit(1)
	}
	fmt.Println("PASS")
}

// IsPageTest reports whether a test shares its nodes and browsers with other tests.
func IsPageTest(name string) bool { return strings.HasPrefix(name, "TestPage") }

// runAll runs the tests that -run selects.
func (s Suite) runAll() error {
	top, subtests, _ := strings.Cut(flag.Lookup("test.run").Value.String(), "/")
	list, err := exec.Command(os.Args[0], "-test.list", cmp.Or(top, ".")).Output()
	if err != nil {
		return fmt.Errorf("list the tests: %w", err)
	}
	var pages, systems, alone []string
	for name := range strings.FieldsSeq(string(list)) {
		switch {
		case top == "" && !Thorough && slices.Contains(s.Long, name):
		case slices.Contains(s.Alone, name):
			alone = append(alone, name)
		case IsPageTest(name):
			pages = append(pages, name)
		default:
			systems = append(systems, name)
		}
	}
	if len(pages)+len(systems)+len(alone) == 0 {
		return errors.New("no test matches -run")
	}
	slices.Sort(systems) // the order of the files would run similar tests together
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var mu sync.Mutex // guards failures
	var failures []error
	if len(pages) > 0 {
		failures = append(failures, runChild(ctx, "The page tests", pages, subtests))
	}
	var running errgroup.Group
	running.SetLimit(*atOnce)
	for _, name := range systems {
		running.Go(func() error {
			err := runChild(ctx, name, []string{name}, subtests)
			mu.Lock()
			defer mu.Unlock()
			failures = append(failures, err)
			return nil
		})
	}
	_ = running.Wait() // the errors are in failures
	for _, name := range alone {
		failures = append(failures, runChild(ctx, name, []string{name}, subtests))
	}
	return errors.Join(failures...)
}

// runChild runs tests in a child process and prints its output. subtests is the pattern that selects their subtests.
func runChild(ctx context.Context, title string, tests []string, subtests string) error {
	run := fmt.Sprintf("-test.run=^(%s)$/%s", strings.Join(tests, "|"), subtests)
	child := exec.CommandContext(ctx, "../../apart", slices.Concat(os.Args, []string{strings.TrimSuffix(run, "/"), fmt.Sprint("-test.parallel=", *atOnce)})...)
	ownShare(child)
	child.Env = append(os.Environ(), childEnv+"=1")
	if !timing.Enforced() {
		child.Env = append(child.Env, "GOMAXPROCS=1") // a single-threaded node spends less CPU time waking threads
	}
	began := time.Now()
	output, err := child.CombinedOutput()
	if used := child.ProcessState; used != nil {
		output = bytes.TrimSuffix(output, []byte("PASS\n")) // the parent prints PASS
		fmt.Printf("%s%s took %.0f s, and %.0f s of CPU time\n", output, title, time.Since(began).Seconds(), (used.UserTime() + used.SystemTime()).Seconds())
	}
	if err != nil {
		return fmt.Errorf("%s: %w", title, err)
	}
	return nil
}

// ownShare gives a command its own share of the CPU: Linux divides it equally among sessions, however many threads they
// have. A node that had to compete with each thread of the browsers would count as overloaded, and would mix fewer speakers.
func ownShare(c *exec.Cmd) { c.SysProcAttr = &syscall.SysProcAttr{Setsid: true} }
