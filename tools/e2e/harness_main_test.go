package e2e

import (
	"bytes"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda/internal/timing"
)

// childEnv is the environment variable that marks the child process of a single test.
const childEnv = "E2E_INSIDE"

// thorough selects the long form of the tests that have one.
var thorough = os.Getenv("ROTUNDA_THOROUGH") != ""

var atOnce = flag.Int("at-once", min(6, runtime.NumCPU()+1), "maximum number of tests that run in parallel")

// measuring lists the tests that assert a time limit or zero packet loss. They run at a higher priority if the user is allowed to
// raise it.
var measuring = []string{
	"TestAudioMatchesDirectCall", "TestRollingUpgrade", "TestNetworkPartition", "TestAListenersNodeFallsSilent",
	"TestHTTPPlayerLatencyAfterPause", "TestTheLogsAuthorityIsReplaced", "TestHomeDies", "TestHostileMediaTraffic",
	"TestCatchUpAfterOutage", "TestNodesFail", "TestComfortNoiseInFirefox", "TestSpeechFromTheTerminal",
	"TestARoomIsKeptInItsRegions", "TestASpeakersNodeIsDrained", "TestRelayFailsOnSinglePath",
	"TestASpeakersPageFallsSilent", "TestKeysAreReplacedUnheard", "TestANodeIsDrained", "TestASpeakersPageIsDrained",
	"TestTheOnlyNodeRestarts", "TestJoinsWhileTheLogsLeaderHangs", "TestBadInput", "TestNewcomer",
	"TestAListenerMovesWithoutAGap", "TestTheTerminalMovesToTheNearestNode", "TestCascadeTrafficIsConstant",
	"TestEmbeddedPlayerFailover", "TestListenersLeaveIsolatedNode", "TestAnIsolatedHostMoves", "TestAutoscaledNodesJoinAndLeave",
	"TestChannelsSurviveTheHome",
}

// timed lists the other tests that report wall-clock bounds through package timing. `make test-timing` runs both lists.
var timed = []string{
	"TestASpeakersNodeDies", "TestInterop", "TestRecordedRoomsLoseTheirHome", "TestOnlyPort443",
	"TestExampleBotsSurviveTheirNode", "TestExampleBotsLeaveADrainingNode",
	"TestPlainHTTPSharesTheMediaPort", "TestTheOnlyDiskFillsUp", "TestRecordingSurvivesNodeLoss", "TestExampleBackends",
	"TestFollowersAreNotifiedWhileTheSenderDies",
}

const (
	// measuringMax is the maximum number of measuring tests that run in parallel.
	measuringMax = 2
	// minIdleCores is how many cores must be idle before another test starts. minIdleCoresHeavy applies to a second heavy test.
	minIdleCores, minIdleCoresHeavy = 0.5, 0.7
)

// heavy lists the tests that keep a core busy for a long time. They start before all other tests. The first one runs
// three browsers in real time, so no other heavy test runs in parallel with it.
var heavy = []string{
	"TestAudioMatchesDirectCall", "TestRecordAndReplay", "TestScheduledRoom", "TestEveryControlCanBePressed",
	"TestThePageOfAHost", "TestScreens", "TestOnePersonTwoDevices", "TestModes", "TestTheLobby", "TestPeopleSignIn",
	"TestAudienceComesBack", "TestResidencyInThePage", "TestModerationReasons", "TestHostModeration", "TestReactExample",
	"TestInterpretationInThePage",
}

// longRunning lists long tests that use little CPU. They start before the short tests, so that no core is idle at the end.
var longRunning = []string{
	"TestBansAndMutesPersist", "TestRestoreFromLastControlNode", "TestRecordingSurvivesNodeLoss", "TestExternalEtcd",
	"TestPageListensThroughTURN",
}

// TestMain runs each test in its own process and network namespace. Several run at once, because a test mostly waits for real-time
// events. Anything that a test leaves running is terminated with it.
func TestMain(m *testing.M) {
	flag.Parse()
	if timing.Enforced() { // the timed tests then need the same priority and limit on parallelism
		measuring = append(measuring, timed...)
	}
	if os.Getenv(childEnv) != "" || os.Getenv("ROTUNDA_URLS") != "" || flag.Lookup("test.list").Value.String() != "" {
		for _, name := range []string{"ROTUNDA_PICTURES", "ROTUNDA_THOROUGH"} { // nodes would reject them as unknown settings
			_ = os.Unsetenv(name)
		}
		os.Exit(m.Run())
	}
	if err := runAll(); err != nil {
		fmt.Println("FAIL:", err)
		os.Exit(1)
	}
	fmt.Println("PASS")
}

// runAll runs the selected tests. It starts the next one when the machine has capacity (see loadMonitor).
func runAll() error {
	top, subtests, _ := strings.Cut(flag.Lookup("test.run").Value.String(), "/")
	list, err := exec.Command(os.Args[0], "-test.list", cmp.Or(top, ".")).Output()
	if err != nil {
		return fmt.Errorf("list the tests: %w", err)
	}
	selected := strings.Fields(string(list))
	if len(selected) == 0 {
		return errors.New("no test matches -run")
	}
	var waiting, running, failed []string
	for _, name := range slices.Concat(heavy, measuring, longRunning, selected) {
		if slices.Contains(selected, name) && !slices.Contains(waiting, name) {
			waiting = append(waiting, name)
		}
	}
	var machine loadMonitor
	results, ticker := make(chan result), time.NewTicker(loadInterval)
	defer ticker.Stop()
	for len(waiting)+len(running) > 0 {
		if i := nextToStart(waiting, running, machine.idleCores()); i >= 0 {
			name := waiting[i]
			waiting, running = slices.Delete(waiting, i, i+1), append(running, name)
			machine.reset()
			go func() { results <- runOne(name, subtests) }()
		}
		select {
		case <-ticker.C:
			machine.sample()
		case r := <-results:
			running = slices.DeleteFunc(running, func(name string) bool { return name == r.name })
			if r.err != nil {
				failed = append(failed, r.name)
			}
			fmt.Printf("%s%s took %.0f s, and %.0f s of processor time\n", r.output, r.name, r.took.Seconds(), r.cpu.Seconds())
		}
	}
	if len(failed) > 0 {
		return fmt.Errorf("%d of %d tests: %s", len(failed), len(selected), strings.Join(failed, " "))
	}
	return nil
}

// nextToStart returns the index of the first waiting test that may start, given the running tests and the number of spare cores, or -1.
func nextToStart(waiting, running []string, spare float64) int {
	countRunning := func(kind []string) int {
		return len(slices.DeleteFunc(slices.Clone(running), func(name string) bool { return !slices.Contains(kind, name) }))
	}
	return slices.IndexFunc(waiting, func(name string) bool {
		switch {
		case len(running) == 0:
			return true
		case len(running) >= *atOnce, slices.Contains(measuring, name) && countRunning(measuring) >= measuringMax:
			return false
		case slices.Contains(heavy, name) && countRunning(heavy) > 0:
			return countRunning(heavy) == 1 && !slices.Contains(running, heavy[0]) && spare >= minIdleCoresHeavy
		}
		return spare >= minIdleCores
	})
}

// result is the outcome of one test.
type result struct {
	name      string
	output    []byte
	took, cpu time.Duration // wall-clock time; CPU time, including the test's child processes
	err       error
}

// runOne runs one test in a child process. subtests is the pattern that selects its subtests.
func runOne(name, subtests string) result {
	run := "^" + name + "$"
	if subtests != "" {
		run += "/" + subtests
	}
	args := []string{"../apart", os.Args[0]}
	switch {
	case !slices.Contains(measuring, name):
		// A single-threaded node spends less time waking threads. The measuring tests keep nodes with several shards.
		args = append([]string{"env", "GOMAXPROCS=1"}, args...)
	case os.Geteuid() == 0:
		args = append([]string{"nice", "-n", "-10"}, args...)
	}
	for _, arg := range os.Args[1:] {
		if !strings.HasPrefix(arg, "-test.run=") {
			args = append(args, arg)
		}
	}
	test := exec.Command(args[0], append(args[1:], "-test.run="+run)...)
	test.Env = append(os.Environ(), childEnv+"=1")
	began := time.Now()
	said, err := test.CombinedOutput()
	r := result{name: name, output: bytes.TrimSuffix(said, []byte("PASS\n")), took: time.Since(began), err: err} // the parent prints PASS
	if used := test.ProcessState; used != nil {
		r.cpu = used.UserTime() + used.SystemTime()
	}
	return r
}
