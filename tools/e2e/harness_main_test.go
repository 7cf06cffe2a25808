package e2e

import (
	"bytes"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda/internal/timing"
)

// inside is set in the process of a single test.
const inside = "E2E_INSIDE"

var atOnce = flag.Int("at-once", 6, "how many tests run at once at most")

// measuring lists the tests that assert a time limit or zero packet loss. They run at a higher priority if the user is allowed to
// raise it.
var measuring = []string{
	"TestItSoundsLikeADirectLine", "TestRollingUpgrade", "TestTheMeshIsCutInTwo", "TestAListenersNodeFallsSilent", "TestAPlayerIsSoonBackAfterAPause",
	"TestTheLogsAuthorityIsReplaced", "TestHomeDies", "TestSiege", "TestATunnel", "TestNodesFail", "TestAPauseInFirefox", "TestSpeechFromTheTerminal",
	"TestARoomIsKeptInItsRegions", "TestASpeakersNodeIsDrained", "TestARelayFailsOnTheOnlyWay", "TestASpeakersPageFallsSilent", "TestKeysAreReplacedUnheard",
	"TestANodeIsDrained", "TestASpeakersPageIsDrained", "TestTheOnlyNodeRestarts", "TestJoinsWhileTheLogsLeaderHangs", "TestBadInput", "TestNewcomer",
	"TestAListenerMovesWithoutAGap", "TestTheTerminalMovesToTheNearestNode", "TestOneCopyCrosses", "TestAFramedPlayersNodeDies", "TestAnIsolatedNodeGivesUpItsListeners", "TestAnIsolatedHostMoves",
}

// timed lists the other tests that report wall-clock bounds through package timing. `make test-timing` runs both lists.
var timed = []string{
	"TestASpeakersNodeDies", "TestInterop", "TestRecordedRoomsLoseTheirHome", "TestOnlyPort443", "TestPlainHTTPSharesTheMediaPort",
	"TestTheOnlyDiskFillsUp", "TestARecordingOutlivesANode", "TestBackEnds",
}

const (
	// measuringMax is how many of them run at once.
	measuringMax = 2
	// spareMin is how many cores must be spare for one more test to begin, and spareForHeavy for a second heavy one.
	spareMin, spareForHeavy = 0.5, 0.7
)

// heavy are the tests that keep a core busy for a long time. Each begins before any other test that waits. The first one needs three
// browsers in real time, so none of the others runs beside it.
var heavy = []string{
	"TestItSoundsLikeADirectLine", "TestARoomIsHeardAgain", "TestAPlannedEvening", "TestEveryControlCanBePressed", "TestThePageOfAHost", "TestScreens",
	"TestOnePersonTwoDevices", "TestModes", "TestTheLobby", "TestPeopleSignIn", "TestThePageOfAFencedRoom", "TestReasons", "TestAHostKeepsOrder",
}

// waitsLong are the tests that mostly wait. They begin before the short ones, so that no core is idle at the end.
var waitsLong = []string{"TestItSticks", "TestTheLastDiskHasEverything", "TestARecordingOutlivesANode", "TestOwnEtcd", "TestAPageHearsByARelay"}

// TestMain runs each test in its own process and network namespace. Several run at once, because a test mostly waits for real-time
// events. Anything that a test leaves running is terminated with it.
func TestMain(m *testing.M) {
	flag.Parse()
	if timing.Enforced() { // the timed tests then need the same priority and limit on parallelism
		measuring = append(measuring, timed...)
	}
	if os.Getenv(inside) != "" || os.Getenv("ROTUNDA_URLS") != "" || flag.Lookup("test.list").Value.String() != "" {
		os.Exit(m.Run())
	}
	if err := runAll(); err != nil {
		fmt.Println("FAIL:", err)
		os.Exit(1)
	}
	fmt.Println("PASS")
}

// runAll runs the selected tests. It starts the next one when the machine has capacity (see load).
func runAll() error {
	top, below, _ := strings.Cut(flag.Lookup("test.run").Value.String(), "/")
	list, err := exec.Command(os.Args[0], "-test.list", cmp.Or(top, ".")).Output()
	if err != nil {
		return fmt.Errorf("list the tests: %w", err)
	}
	asked := strings.Fields(string(list))
	if len(asked) == 0 {
		return errors.New("no test has that name")
	}
	var waiting, running, failed []string
	for _, name := range slices.Concat(heavy, measuring, waitsLong, asked) {
		if slices.Contains(asked, name) && !slices.Contains(waiting, name) {
			waiting = append(waiting, name)
		}
	}
	var machine load
	results, look := make(chan result), time.NewTicker(loadEvery)
	defer look.Stop()
	for len(waiting)+len(running) > 0 {
		if i := next(waiting, running, machine.spare()); i >= 0 {
			name := waiting[i]
			waiting, running = slices.Delete(waiting, i, i+1), append(running, name)
			machine.forget()
			go func() { results <- runOne(name, below) }()
		}
		select {
		case <-look.C:
			machine.look()
		case r := <-results:
			running = slices.DeleteFunc(running, func(name string) bool { return name == r.name })
			if r.err != nil {
				failed = append(failed, r.name)
			}
			fmt.Printf("%s%s took %.0f s, and %.0f s of processor time\n", r.said, r.name, r.took.Seconds(), r.spent.Seconds())
		}
	}
	if len(failed) > 0 {
		return fmt.Errorf("%d of %d tests: %s", len(failed), len(asked), strings.Join(failed, " "))
	}
	return nil
}

// next returns the index of the first waiting test that may start, given the running tests and the number of spare cores, or -1.
func next(waiting, running []string, spare float64) int {
	of := func(kind []string) int {
		return len(slices.DeleteFunc(slices.Clone(running), func(name string) bool { return !slices.Contains(kind, name) }))
	}
	return slices.IndexFunc(waiting, func(name string) bool {
		switch {
		case len(running) == 0:
			return true
		case len(running) >= *atOnce, slices.Contains(measuring, name) && of(measuring) >= measuringMax:
			return false
		case slices.Contains(heavy, name) && of(heavy) > 0:
			return of(heavy) == 1 && !slices.Contains(running, heavy[0]) && spare >= spareForHeavy
		}
		return spare >= spareMin
	})
}

// result is how a test ended.
type result struct {
	name        string
	said        []byte
	took, spent time.Duration // wall-clock time; CPU time, including the test's child processes
	err         error
}

// runOne runs a test by itself. below selects its subtests.
func runOne(name, below string) result {
	run := "^" + name + "$"
	if below != "" {
		run += "/" + below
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
	test.Env = append(os.Environ(), inside+"=1")
	began := time.Now()
	said, err := test.CombinedOutput()
	r := result{name: name, said: bytes.TrimSuffix(said, []byte("PASS\n")), took: time.Since(began), err: err} // the parent prints PASS
	if used := test.ProcessState; used != nil {
		r.spent = used.UserTime() + used.SystemTime()
	}
	return r
}
