package e2e

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// inside is set in the process of a single test.
const inside = "E2E_INSIDE"

// More at once take longer on two cores.
var (
	atOnce     = flag.Int("measuring", 2, "how many of the tests that measure run at once")
	sideBySide = flag.Int("side-by-side", 1, "how many tests run at once beside them")
)

// measuring are the tests that promise a time, or that no packet goes missing. All others take only what these leave of the machine. Those to which tenths of a second matter come last, when nothing but browsers runs beside them.
var measuring = []string{
	"TestTheMeshIsCutInTwo", "TestAListenersNodeFallsSilent", "TestSiege", "TestATunnel", "TestTheLogsAuthorityIsReplaced",
	"TestAPauseInFirefox", "TestSpeechFromTheTerminal", "TestBadInput", "TestNewcomer", "TestTheOnlyNodeRestarts",
	"TestItSoundsLikeADirectLine", "TestRollingUpgrade", "TestHomeDies", "TestARelayFailsOnTheOnlyWay", "TestASpeakersPageFallsSilent",
	"TestKeysAreReplacedUnheard", "TestARoomIsKeptInItsRegions", "TestJoinsWhileTheLogsLeaderHangs", "TestANodeIsDrained", "TestASpeakersPageIsDrained",
	"TestAFramedPlayersNodeDies",
	// The player mostly waits, so the two tests that allow no late packet run beside it.
	"TestAPlayerIsSoonBackAfterAPause", "TestNodesFail", "TestASpeakersNodeIsDrained",
}

// urgent are measuring tests in which one late packet counts. They go before all other work on the machine, where the user may raise priorities.
var urgent = []string{"TestNodesFail", "TestARelayFailsOnTheOnlyWay", "TestASpeakersNodeIsDrained"}

// long are tests of the others that take half a minute or more. They begin first, so that none of them is alone at the end.
var long = []string{
	"TestAPlannedEvening", "TestARoomIsHeardAgain", "TestThePageOfAHost", "TestScreens", "TestPeopleSignIn", "TestEveryControlCanBePressed", "TestTheLobby", "TestAHostKeepsOrder",
}

// light are tests of the others that mostly wait, so they fill the cores once the measuring is done. More tests with browsers at once would take
// longer: a browser that waits for a core goes on playing sound.
var light = []string{
	"TestOwnEtcd", "TestBackEnds", "TestTwoNodesWithTwoLogs", "TestTheOthersStartFirst", "TestAllStartAtOnceWithANewList", "TestTheOnlyDiskFillsUp",
	"TestOneOfThreeDisksFillsUp", "TestTheLastDiskHasEverything", "TestAPartOfThePageIsMissing", "TestItSticks", "TestOneCopyCrosses", "TestInterop",
	"TestASpeakersNodeDies", "TestRecordedRoomsLoseTheirHome", "TestARecordingOutlivesANode",
}

const lightAtOnce = 2

// TestMain runs each test in a process and a network of its own, several at once: most of a test is waiting for things to happen at
// people's pace. What a test leaves behind ends with it.
func TestMain(m *testing.M) {
	flag.Parse()
	if os.Getenv(inside) != "" || os.Getenv("ROTUNDA_URLS") != "" || flag.Lookup("test.list").Value.String() != "" {
		os.Exit(m.Run())
	}
	if err := runAll(); err != nil {
		fmt.Println("FAIL:", err)
		os.Exit(1)
	}
	fmt.Println("PASS")
}

// runAll runs the tests that were asked for.
func runAll() error {
	top, below, _ := strings.Cut(flag.Lookup("test.run").Value.String(), "/")
	if top == "" {
		top = "."
	}
	list, err := exec.Command(os.Args[0], "-test.list", top).Output()
	if err != nil {
		return fmt.Errorf("list the tests: %w", err)
	}
	asked := strings.Fields(string(list))
	if len(asked) == 0 {
		return errors.New("no test has that name")
	}
	r := runner{below: below}
	var others []string
	for _, name := range slices.Concat(long, asked) {
		if slices.Contains(asked, name) && !slices.Contains(slices.Concat(measuring, light, others), name) {
			others = append(others, name)
		}
	}
	askedOf := func(tests []string) <-chan string {
		return queue(slices.DeleteFunc(slices.Clone(tests), func(name string) bool { return !slices.Contains(asked, name) }))
	}
	// A node with one thread spends less on waking others. The tests that measure keep nodes with several shards.
	rest, behind := queue(others), []string{"nice", "-n", "10", "env", "GOMAXPROCS=1"}
	first, waiting := askedOf(measuring), askedOf(light)
	var measured sync.WaitGroup
	measured.Add(*atOnce)
	for range *atOnce {
		r.workers.Go(func() {
			r.work(first, nil)
			measured.Done()
			r.work(rest, behind)
			r.work(waiting, behind)
		})
	}
	for range *sideBySide {
		r.workers.Go(func() { r.work(rest, behind) })
	}
	for range lightAtOnce {
		r.workers.Go(func() {
			measured.Wait()
			r.work(waiting, behind)
		})
	}
	r.workers.Wait()
	if len(r.failed) > 0 {
		return fmt.Errorf("%d of %d tests: %s", len(r.failed), len(asked), strings.Join(r.failed, " "))
	}
	return nil
}

type runner struct {
	below   string // what was asked for of the tests below the first level
	workers sync.WaitGroup

	mu     sync.Mutex // guards what follows, and the output
	failed []string
}

// queue is what there is to do.
func queue(tests []string) <-chan string {
	next := make(chan string, len(tests))
	for _, name := range tests {
		next <- name
	}
	close(next)
	return next
}

// work runs tests one after another by way of a command, until there are none left.
func (r *runner) work(next <-chan string, by []string) {
	for name := range next {
		began := time.Now()
		out, spent, err := runOne(name, r.below, by)
		r.mu.Lock()
		if err != nil {
			r.failed = append(r.failed, name)
		}
		fmt.Printf("%s%s took %.0f s, and %.0f s of processor time\n", out, name, time.Since(began).Seconds(), spent.Seconds())
		r.mu.Unlock()
	}
}

// runOne runs a test by itself and returns what it said, and the processor time that it and its processes took.
func runOne(name, below string, by []string) (out []byte, spent time.Duration, err error) {
	run := "^" + name + "$"
	if below != "" {
		run += "/" + below
	}
	if slices.Contains(urgent, name) && os.Geteuid() == 0 {
		by = []string{"nice", "-n", "-10"}
	}
	args := append(slices.Clone(by), "../apart", os.Args[0])
	for _, arg := range os.Args[1:] {
		if !strings.HasPrefix(arg, "-test.run=") {
			args = append(args, arg)
		}
	}
	test := exec.Command(args[0], append(args[1:], "-test.run="+run)...)
	test.Env = append(os.Environ(), inside+"=1")
	out, err = test.CombinedOutput()
	if used := test.ProcessState; used != nil {
		spent = used.UserTime() + used.SystemTime()
	}
	return bytes.TrimSuffix(out, []byte("PASS\n")), spent, err // which is for the parent to say
}
