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

// thorough selects the long form of the tests that have one.
var thorough = os.Getenv("ROTUNDA_THOROUGH") != ""

// The tests spend part of their time waiting for audio and timers. Running more of them at once makes the suite slower,
// because live audio costs CPU time for as long as a test lasts.
var atOnce = flag.Int("at-once", min(8, 3*runtime.NumCPU()/2), "number of tests that run in parallel")

// TestMain runs the page tests in one child process, and then each system test in its own. Anything that a child leaves
// running is terminated with it.
func TestMain(m *testing.M) {
	flag.Parse()
	if os.Getenv(childEnv) != "" || flag.Lookup("test.list").Value.String() != "" {
		for _, name := range []string{"ROTUNDA_PICTURES", "ROTUNDA_THOROUGH"} { // nodes would reject them as unknown settings
			_ = os.Unsetenv(name)
		}
		defer closeShared()
		m.Run()
		return
	}
	if err := runAll(); err != nil {
		fmt.Println("FAIL:", err)
		os.Exit(1)
	}
	fmt.Println("PASS")
}

func isPageTest(name string) bool { return strings.HasPrefix(name, "TestPage") }

// runAll runs the tests that -run selects.
func runAll() error {
	top, subtests, _ := strings.Cut(flag.Lookup("test.run").Value.String(), "/")
	list, err := exec.Command(os.Args[0], "-test.list", cmp.Or(top, ".")).Output()
	if err != nil {
		return fmt.Errorf("list the tests: %w", err)
	}
	var pages, systems []string
	for name := range strings.FieldsSeq(string(list)) {
		if isPageTest(name) {
			pages = append(pages, name)
		} else {
			systems = append(systems, name)
		}
	}
	if len(pages)+len(systems) == 0 {
		return errors.New("no test matches -run")
	}
	slices.Sort(systems) // the order of the files would run all tests with browsers together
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
	return errors.Join(failures...)
}

// runChild runs tests in a child process and prints its output. subtests is the pattern that selects their subtests.
func runChild(ctx context.Context, title string, tests []string, subtests string) error {
	run := fmt.Sprintf("-test.run=^(%s)$/%s", strings.Join(tests, "|"), subtests)
	child := exec.CommandContext(ctx, "../apart", slices.Concat(os.Args, []string{strings.TrimSuffix(run, "/"), fmt.Sprint("-test.parallel=", *atOnce)})...)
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
