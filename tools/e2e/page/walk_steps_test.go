package page

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// expectedRefusals are the sentences for the conditions that only a node can check.
var expectedRefusals = []string{"Raid protection has paused entry for new guests.", "Wait a few seconds before you send another question."}

// takeRounds lets the users take turns.
func (w *walk) takeRounds(n int) {
	for range n {
		w.rounds++
		for _, u := range w.users {
			s := w.look(u)
			w.take(u, pick(w.choices(u, s), fmt.Sprint(w.seed, "/", w.rounds, u.who)), s)
		}
	}
}

// look returns what a user can do now, and notes how they have reached the open sheet.
func (w *walk) look(u *walker) walkScreen {
	s, err := ask[walkScreen](u, `walk.screen()`)
	if err != nil {
		w.t.Fatalf("%s: read the screen: %v", u.who, err)
	}
	if s.Sheet != "" && s.Sheet != u.sheet && u.last.action == pressOnce && u.opens[s.Sheet] == nil && (u.sheet == "" || u.opens[u.sheet] != nil) {
		u.opens[s.Sheet] = append(slices.Clone(u.opens[u.sheet]), u.last.control)
	}
	u.sheet = s.Sheet
	return s
}

// take takes one step and checks the rules. A press can be refused because the page has not received a change yet, so only a
// refusal that repeats is a violation.
func (w *walk) take(u *walker, c choice, s walkScreen) {
	w.log("%s: %v", u.who, c)
	w.pressed[u.who+c.control]++
	u.last = c
	refusals := w.perform(u, c, s)
	if len(refusals) == 0 || u.offline || (c.action != pressOnce && c.action != pressTwice) {
		return
	}
	if slices.ContainsFunc(refusals, func(words string) bool { return slices.Contains(expectedRefusals, words) }) {
		return
	}
	w.log("%s: press %q again after %q", u.who, c.control, refusals)
	if again := w.perform(u, choice{action: pressOnce, control: c.control}, s); len(again) > 0 {
		w.report(u, 3, fmt.Sprintf("%q is offered, but is refused: %q", c.control, again))
	}
}

// perform acts, checks the rules, and returns the refusals that the user's page has received meanwhile.
func (w *walk) perform(u *walker, c choice, s walkScreen) (refusals []string) {
	u.run(`(walk.refusals = [], walk.speaks = false, true)`)
	switch c.action {
	case pressOnce, pressTwice:
		w.press(u, c.control, c.action == pressTwice)
	case typeText:
		w.typeInto(u, c.control)
	case typeAndReopen:
		w.typeInto(u, c.control)
		for _, name := range append([]string{"Close"}, u.opens[s.Sheet]...) {
			w.press(u, name, false)
			u.lift()
			w.check()
		}
	case chooseOption:
		u.run(fmt.Sprintf(`(walk.choose(%q, %q), true)`, c.control, c.option))
	case goBack:
		u.navigates(`history.back()`)
	case reloadPage:
		u.navigates(`location.reload()`)
	case reopenLink:
		w.openLink(u)
	case changeNode:
		u.run(fmt.Sprintf(`walk.block(%q)`, s.Node))
		u.until("moves to another node", fmt.Sprintf(`walk.node !== %q`, s.Node), e2e.Patience)
		u.run(`walk.block("")`)
	case disconnect, reconnect:
		w.setOffline(u, c.action == disconnect)
	}
	u.lift()
	w.check()
	result, err := ask[struct {
		Refusals []string
		Speaks   bool
	}](u, `({refusals: walk.refusals, speaks: walk.speaks})`)
	if err != nil {
		w.t.Fatalf("%s: read the result: %v", u.who, err)
	}
	u.speaks = result.Speaks
	return result.Refusals
}

// mustPress waits for a control and presses it.
func (w *walk) mustPress(u *walker, name string) {
	u.until(fmt.Sprintf("can press %q", name), fmt.Sprintf(`walk.screen().controls.some((c) => c.name === %q)`, name), e2e.Patience)
	w.take(u, choice{action: pressOnce, control: name}, walkScreen{})
}

// press taps a control, and gives up if it disappears. A double tap carries true times, so its first half is repeated until the page accepts it.
// Its second half is dated 300 ms later, but is sent once the first has taken effect. It therefore hits the same thing on any machine.
func (w *walk) press(u *walker, name string, twice bool) {
	saved := u.saved()
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		at, err := ask[*point](u, `walk.aim(%q)`, name)
		if err != nil || at == nil {
			return
		}
		if time.Since(began) > e2e.Patience/2 {
			w.report(u, 2, fmt.Sprintf("%q does not accept a tap %s", name, at.Under))
			return
		}
		if at.Under != "" {
			continue
		}
		u.clicked.at, u.clicked.time = *at, time.Now()
		u.clickAt(*at, map[bool]time.Time{false: u.afterLooking(), true: u.clicked.time}[twice])
		if ignored, _ := ask[bool](u, `walk.aimed && !walk.taps[0]?.acted`); !ignored { // the tap may have loaded another page
			break
		}
	}
	if strings.HasPrefix(name, "Download ") && !u.offline {
		w.awaitDownload(u, name, saved)
	}
	if twice {
		u.lift()
		w.check()
		u.tapAgain(300 * time.Millisecond)
	}
}

// lift moves the mouse away, because a finger does not hover, and waits for the next frame.
func (u *walker) lift() {
	_ = chromedp.Do(u.ctx, chromedp.MouseEvent(chromedp.MouseMoved, 0, 0))
	u.painted()
}

// saved counts the files that the browser has begun to download.
func (u *walker) saved() int {
	files, _ := os.ReadDir(u.downloads)
	return len(files)
}

func (w *walk) awaitDownload(u *walker, name string, before int) {
	for began := time.Now(); u.saved() == before; time.Sleep(50 * time.Millisecond) {
		if left, _ := ask[bool](u, `document.readyState !== "loading" && !document.querySelector("#app")`); left {
			w.report(u, 3, fmt.Sprintf("%q replaces the app", name))
			w.openLink(u)
			return
		}
		if time.Since(began) > e2e.Patience/2 {
			w.report(u, 3, fmt.Sprintf("%q saves no file", name))
			return
		}
	}
}

func (w *walk) typeInto(u *walker, field string) {
	words := fmt.Sprint("Crystal sets ", w.rounds)
	switch {
	case strings.HasPrefix(field, "URL"):
		words = fmt.Sprint("https://example.org/", w.rounds)
	case field == "Your name":
		words = u.who + " Marsh"
	}
	u.run(fmt.Sprintf(`(walk.type(%q, %q), true)`, field, words))
}

// openLink opens the room. In a public room, the user comes from the lobby, so that Back leads there without loading a page.
func (w *walk) openLink(u *walker) {
	if w.private || w.rounds > 0 {
		u.open(u.api.URL + w.link)
		return
	}
	u.open(u.api.URL + "/")
	w.mustPress(u, "Old radios")
}

// navigates runs a script that leaves the current history entry or document, and waits until it has.
func (u *walker) navigates(script string) {
	u.leaves(`walk.leaving = true, navigation.addEventListener("currententrychange", () => (walk.leaving = false), {once: true}),
		addEventListener("pagehide", () => (walk.leaving = false)), ` + script)
	u.until("has navigated", `!walk.leaving`, e2e.Patience)
}

func (w *walk) setOffline(u *walker, offline bool) {
	u.offline = offline
	u.away(offline)
	u.until("notices the network", fmt.Sprintf(`navigator.onLine !== %v`, offline), e2e.Patience)
}
