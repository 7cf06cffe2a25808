package page

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/browser"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

var (
	//go:embed walk.js
	walkProbe string
	//go:embed walk_rules.js
	walkRules string

	// walkSeeds is a seed, or a range such as 1-30.
	walkSeeds = os.Getenv("ROTUNDA_SEED")
)

const (
	// With the fixed seed, the host taps Mute twice, and a caller gets the turn while in the lobby.
	// If a change of the page's controls alters these steps, choose another seed that has them.
	fixedSeed, thoroughSeeds = "280215", "1-30"
	// In each round, every user takes one step. The fixed seed has half as many live rounds, to save time in CI.
	liveRounds, replayRounds = 20, 5
	// A violation must last this long. One that depends on the network must last for half of e2e.Patience.
	walkGrace = 3 * time.Second
)

// TestRandomWalk lets a host, two callers and a listener take random steps in a live room and after its end. After each step,
// it checks the page's five rules in all four browsers.
func TestRandomWalk(t *testing.T) {
	expect(t, "401", "403", "404", "409", "410", "422", "429") // the walk judges refusals itself
	first, last, _ := strings.Cut(cmp.Or(walkSeeds, map[bool]string{false: fixedSeed, true: thoroughSeeds}[e2e.Thorough]), "-")
	from, err1 := strconv.ParseUint(first, 10, 64)
	to, err2 := strconv.ParseUint(cmp.Or(last, first), 10, 64)
	if err1 != nil || err2 != nil || to < from {
		t.Fatalf("ROTUNDA_SEED is %q, want a number or a range such as 1-30", walkSeeds)
	}
	for seed := from; seed <= to; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := startWalk(t, seed)
			w.takeRounds(map[bool]int{false: liveRounds, true: liveRounds / 2}[fmt.Sprint(seed) == fixedSeed])
			w.endRoom()
			w.takeRounds(replayRounds)
		})
	}
}

// walk is one run of TestRandomWalk.
type walk struct {
	t      *testing.T
	seed   uint64
	mesh   *e2e.Mesh
	users  []*walker // the host, two callers and the listener
	path   string    // of the room in the API
	link   string
	rounds int

	private, timed, recorded bool

	began    time.Time
	steps    []string
	pressed  map[string]int  // how often each user has chosen each control
	reported map[string]bool // each violation is reported once
}

// walker is one user of a walk.
type walker struct {
	*page
	api       *e2e.Caller
	downloads string // the folder of the browser's downloads
	offline   bool
	speaks    bool                // the user's last step has asked for a place on stage, or has changed a microphone
	last      choice              // the user's last step
	sheet     string              // the title of the sheet that was open before that step
	opens     map[string][]string // the presses that lead to each sheet, by its title
}

// startWalk creates the seed's kind of room, and lets all users join. The host is live, and the first caller is on stage.
func startWalk(t *testing.T, seed uint64) *walk {
	w := &walk{
		t: t, seed: seed, private: seed&1 == 0, timed: seed&2 != 0, recorded: seed&12 != 0,
		began: time.Now(), pressed: map[string]int{}, reported: map[string]bool{},
	}
	w.mesh = e2e.StartMeshOf(t, e2e.BuiltBinary(t), []string{e2e.Regions[0], e2e.Regions[0]})
	t.Cleanup(func() {
		if t.Failed() || testing.Verbose() {
			t.Logf("Repeat with ROTUNDA_SEED=%d go test -C tools/e2e/page -run TestRandomWalk\n%s", seed, strings.Join(w.steps, "\n"))
		}
	})
	large := rand.New(rand.NewPCG(seed, 0)).IntN(4)
	for i, name := range []string{"Ada", "Bob", "Cyd", "Dan"} {
		w.users = append(w.users, w.newWalker(name, w.mesh.URLs[i%2], i == large))
	}
	w.log("the room is private: %v, timed: %v, recorded: %v; %s has large text", w.private, w.timed, w.recorded, w.users[large].who)
	w.createRoom()
	for _, u := range w.users {
		w.openLink(u)
	}
	ada, bob, cyd, dan := w.users[0], w.users[1], w.users[2], w.users[3]
	w.mustPress(ada, "Go on stage")
	for _, u := range []*walker{bob, cyd, dan} {
		w.mustPress(u, "Start listening")
	}
	w.mustPress(ada, "Turn on microphone")
	w.mustPress(bob, "Ask to speak")
	w.mustPress(ada, "Unmute")
	if !w.timed {
		w.mustPress(ada, "Approve Bob")
	}
	return w
}

// newWalker opens the lobby as a new guest on a small phone.
func (w *walk) newWalker(name, node string, largeText bool) *walker {
	t := w.t
	u := &walker{page: openBrowser(t, name, adasVoice.record(t)), downloads: t.TempDir(), opens: map[string][]string{}}
	u.show(smallPhone, "light")
	u.away(false)
	u.hides("tcp")
	u.first(`if (location.origin !== "null" && !localStorage.getItem("rotunda.microphone")) ` + unfiltered)
	u.first(strings.Join([]string{walkProbe, layoutScript, calmScript, walkRules}, ";\n"))
	err := chromedp.Do(u.ctx, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.CallBrowser(ctx, browser.SetDownloadBehavior, browser.SetDownloadBehaviorParams{
			Behavior: browser.SetDownloadBehaviorBehaviorAllowAndName, BrowserContextID: chromedp.FromContext(ctx).BrowserContextID, DownloadPath: u.downloads,
		})
		if err == nil && largeText {
			_, err = chromedp.Call(ctx, cdppage.SetFontSizes, cdppage.SetFontSizesParams{FontSizes: &cdppage.FontSizes{Standard: 32}})
		}
		return err
	}))
	if err != nil {
		t.Fatalf("%s: set up the browser: %v", name, err)
	}
	u.open(node + "/")
	// The response sets the guest's cookies, from which the next page takes the identity.
	const guest = `fetch("/v1/guests", {method: "POST", headers: {"Content-Type": "application/json"}, body: '{"name": %q}'}).then((r) => r.json())`
	if u.api, err = ask[*e2e.Caller](u, guest, name); err != nil {
		t.Fatalf("%s: become a guest: %v", name, err)
	}
	u.api.T, u.api.URL = t, node
	return u
}

func (w *walk) createRoom() {
	mode, access := "discussion", `"visibility":"public"`
	if w.timed {
		mode = "rotation"
	}
	if w.private {
		access, w.link = privately, invitation
	}
	// No turn ends by itself, so that a seed does not depend on the machine's speed.
	const details = `{"title":"Old radios", "mode":%q, "record":%v, %s, "policy":{"turnSeconds":600, "questions":"automatic"}}`
	var room struct{ ID string }
	w.users[0].api.Call("POST", "/v1/rooms", fmt.Sprintf(details, mode, w.recorded, access), http.StatusCreated, &room)
	w.path, w.link = "/v1/rooms/"+room.ID, "/r/"+room.ID+w.link
}

// endRoom reconnects everyone, ends the room as its current host, and shares the replay if there is one.
func (w *walk) endRoom() {
	for _, u := range w.users {
		if u.offline {
			w.log("%s: reconnect", u.who)
			w.setOffline(u, false)
		}
	}
	w.check()
	var room struct {
		Host, State string
		Recording   *struct{ Owner string }
	}
	if err := json.Unmarshal(w.room(), &room); err != nil {
		w.t.Fatal(err)
	}
	for _, u := range w.users {
		if u.api.User == room.Host && room.State == "live" {
			w.log("%s ends the room", u.who)
			u.api.Call("POST", w.path+"/end", "", http.StatusOK, nil)
		}
	}
	w.rounds = liveRounds
	for _, u := range w.users {
		if room.Recording != nil && u.api.User == room.Recording.Owner {
			w.log("%s shares the replay", u.who)
			u.api.Call("PATCH", w.path+"/recording", `{"access":"link"}`, http.StatusOK, nil)
		}
	}
	w.check()
}

// room returns the room as its creator reads it. No step of the walk takes that access away.
func (w *walk) room() (view json.RawMessage) {
	w.users[0].api.Call("GET", w.path, "", http.StatusOK, &view)
	return view
}

// violation is a finding of walk_rules.js.
type violation struct {
	Rule        int
	Text        string
	Slow, Final bool
}

// check waits until no page violates a rule, and reports the violations that persist. That also makes every page catch up with the
// room before the next step is chosen.
func (w *walk) check() {
	type sighting struct {
		since time.Time
		looks int
	}
	var seen map[string]sighting
	for pause := 30 * time.Millisecond; ; pause = min(2*pause, 250*time.Millisecond) {
		room, before := w.room(), seen
		seen = map[string]sighting{}
		for _, u := range w.users {
			found, err := ask[[]violation](u, `walk.violations(%s, %q)`, room, u.api.User)
			if err != nil { // the page may be loading
				found = []violation{{Rule: 3, Text: "the page cannot be checked: " + err.Error(), Slow: true}}
			}
			for _, v := range found {
				key := u.who + v.Text
				s := sighting{cmp.Or(before[key].since, time.Now()), before[key].looks + 1}
				grace := map[bool]time.Duration{false: walkGrace, true: e2e.Patience / 2}[v.Slow]
				switch {
				case w.reported[v.Text]:
				case v.Final || (time.Since(s.since) > grace && s.looks > 10): // a stalled machine does not run the page either
					w.report(u, v.Rule, v.Text)
				default:
					seen[key] = s
				}
			}
		}
		if len(seen) == 0 {
			return
		}
		time.Sleep(pause)
	}
}

// report fails the test and saves a picture. The walk continues, so that one run finds all that it can.
func (w *walk) report(u *walker, rule int, text string) {
	if w.reported[text] {
		return
	}
	w.reported[text] = true
	name := fmt.Sprintf("walk-%d-%d-%s", w.seed, len(w.steps), u.who)
	w.t.Errorf("seed %d, step %d: %s's page breaks rule %d: %s (%s.png)", w.seed, len(w.steps), u.who, rule, text, name)
	scale := u.scale
	u.resize(smallPhone, 1)
	_, _ = ask[bool](u, `walk.paint(true)`)
	u.shoot(name)
	_, _ = ask[bool](u, `walk.paint(false)`)
	u.resize(smallPhone, scale)
}

func (w *walk) log(format string, args ...any) {
	w.steps = append(w.steps, fmt.Sprintf("%3d %5.1f s  ", len(w.steps)+1, time.Since(w.began).Seconds())+fmt.Sprintf(format, args...))
}

// ask evaluates an expression in a user's page, and waits for its promise.
func ask[T any](u *walker, format string, args ...any) (T, error) {
	ctx, cancel := context.WithTimeout(u.ctx, e2e.Patience)
	defer cancel()
	return chromedp.Run(ctx, chromedp.Evaluate[T](fmt.Sprintf(format, args...), chromedp.EvalAwaitPromise))
}
