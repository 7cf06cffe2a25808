package page

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"rotunda/tools/e2e"
)

// everything is the rules of WCAG 2.2 AA and of the field's good practice. appearance is those among them that depend on colours, places and the
// language: a wide page has nothing that a narrow one lacks, so it is not asked the others again.
const (
	everything = `["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"]`
	appearance = `{type: "rule", values: ["color-contrast", "link-in-text-block", "target-size", "html-lang-valid", "valid-lang"]}`
)

// axeRun checks the page against some rules; it answers what is wrong, and where.
// The page is at its end meanwhile: there a room's bar lies over nothing, as people have it who look for what is under it.
const axeRun = `scrollTo(0, document.documentElement.scrollHeight), axe.run(document, {resultTypes: ["violations"], runOnly: %s}).then(r =>
	r.violations.map(v => v.id + ": " + v.help + "\n" + v.nodes.slice(0, 4).map(n => "    " + n.html.slice(0, 200) + "\n      " + n.failureSummary.replaceAll("\n", " ")).join("\n")).join("\n")).finally(() => scrollTo(0, 0))`

// accessible fails the test where axe finds something on the page as it is now that breaks one of the rules.
func (p *page) accessible(screen, rules string) {
	p.t.Helper()
	p.keepsNames(screen)
	if there, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](`"axe" in window`)); err != nil || !there {
		code, err := os.ReadFile(filepath.Join(e2e.Root(p.t), "client", "web", "node_modules", "axe-core", "axe.min.js"))
		if err != nil {
			p.t.Fatalf("axe-core is not there: run `make web` (%v)", err)
		}
		if _, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](string(code)+";true")); err != nil {
			p.t.Fatalf("%s: %s: load axe: %v", p.who, screen, err)
		}
	}
	found, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](fmt.Sprintf(axeRun, rules), chromedp.EvalAwaitPromise))
	if err != nil || found != "" {
		p.t.Errorf("%s: %s: not accessible (%v):\n%s", p.who, screen, err, found)
	}
}

// checkedBriefly checks that the current screen fits a small phone and that a translator would keep its names, and returns true.
// It does nothing and returns false if the screen needs the full check with axe, which takes seconds. That applies to the main
// screens, and to all screens with ROTUNDA_THOROUGH or with pictures.
func (p *page) checkedBriefly(name string) bool {
	p.t.Helper()
	if e2e.Thorough || pictures || p.t.Name() == "TestPageScreens" {
		return false
	}
	p.fits(name)
	p.show(phone, "light")
	p.keepsNames(name)
	return true
}

// look checks a screen as it is now, on a light phone and on a dark desktop: nothing stands out of a small phone, and axe finds nothing.
func (p *page) look(name string) {
	p.t.Helper()
	if p.checkedBriefly(name) {
		return
	}
	p.fits(name)
	for _, as := range []struct {
		size          size
		scheme, rules string
	}{{phone, "light", everything}, {desktop, "dark", appearance}} {
		p.show(as.size, as.scheme)
		p.picture(name + "-" + as.size.name + "-" + as.scheme)
		p.accessible(name+", "+as.size.name+", "+as.scheme, as.rules)
	}
	p.show(phone, "light")
}

// key types one key, as the keyboard does: down and up.
func (p *page) key(keys string) {
	p.t.Helper()
	if err := chromedp.Do(p.ctx, chromedp.KeyEvent(keys)); err != nil {
		p.t.Fatalf("%s: key %q: %v", p.who, keys, err)
	}
}

// tabTo moves the focus by the Tab key alone until it is on the control of that name, and checks that it can be seen there.
func (p *page) tabTo(name string) {
	p.t.Helper()
	const focused = `(e => e && e !== document.body ? (e.getAttribute("aria-label") || (e.labels?.[0] ?? e).innerText || "").trim() : "")(document.activeElement)`
	for range 60 {
		p.key(kb.Tab)
		label, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](focused))
		if err != nil {
			p.t.Fatalf("%s: look for %q: %v", p.who, name, err)
		}
		if !strings.Contains(label, name) {
			continue
		}
		p.showsFocus(name)
		return
	}
	p.t.Fatalf("%s: the Tab key does not lead to %q; the page says:\n%s", p.who, name, p.textNow())
}

// showsFocus checks that the focused control has an outline and that nothing covers it.
func (p *page) showsFocus(name string) {
	p.t.Helper()
	const problem = `(e => {
		const r = e.getBoundingClientRect(), s = getComputedStyle(e), at = document.elementFromPoint(r.left + r.width / 2, r.top + Math.min(r.height / 2, 20));
		if (s.outlineStyle === "none" || parseFloat(s.outlineWidth) < 2) return "it has no outline";
		return e.contains(at) || at?.contains(e) ? "" : "at y = " + r.top + ", it is covered by " + (at?.cloneNode().outerHTML ?? "the edge of the screen");
	})(document.activeElement)`
	if found, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](problem)); err != nil || found != "" {
		p.t.Errorf("%s: the focus on %q cannot be seen: %s (%v)", p.who, name, found, err)
	}
}

// slowDeviceList makes enumerateDevices wait until the test calls listDevices.
const slowDeviceList = `(() => {
	const devices = navigator.mediaDevices, list = devices.enumerateDevices.bind(devices), { promise, resolve } = Promise.withResolvers();
	devices.enumerateDevices = () => promise.then(list);
	window.listDevices = resolve;
	return true;
})()`

// holdKey holds the space bar down, or lets it go.
func (p *page) holdKey(down bool) {
	p.t.Helper()
	kind := input.DispatchKeyEventTypeKeyUp
	if down {
		kind = input.DispatchKeyEventTypeKeyDown
	}
	press := chromedp.Func(func(ctx context.Context, target *chromedp.Target) error {
		_, err := chromedp.Call(ctx, input.DispatchKeyEvent, input.DispatchKeyEventParams{Type: kind, Key: " ", Code: "Space", WindowsVirtualKeyCode: 32})
		return err
	})
	if err := chromedp.Do(p.ctx, press); err != nil {
		p.t.Fatalf("%s: space bar: %v", p.who, err)
	}
}

// TestPageKeyboardOnly: join, ask, speak, push to talk and leave without a mouse, each focus seen, and what happens is said by the one
// polite live region.
func TestPageKeyboardOnly(t *testing.T) {
	mesh := sharedNode(t)
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	ada.opensRoom(mesh.URLs[0], "Without a mouse")

	bob.open(ada.location() + "?raw")
	bob.sees("Hosted by Ada")
	bob.tabTo("Your name")
	bob.key("Bob")
	bob.key(kb.Enter)
	bob.until("listens", phase("live"), e2e.Patience)
	bob.said1("You are listening.")
	bob.tabTo("Ask to speak")
	bob.key(kb.Enter)
	bob.sees("You are next")
	ada.tabTo("Approve Bob")
	ada.key(kb.Enter)
	bob.said1("You are on stage.")
	bob.tabTo("Turn on microphone")
	bob.key(" ")
	bob.sees("ou are muted")
	bob.key("m")
	bob.sees("You are live")
	ada.hears(bobsVoice, true)
	const announced = `document.querySelector("#app > [role=status]").textContent.includes(%q)`
	bob.until("has the unmute announced", fmt.Sprintf(announced, "You are live"), e2e.Patience)
	bob.key("m")
	bob.until("has the mute announced", fmt.Sprintf(announced, "You are muted"), e2e.Patience)
	ada.hearsNothing()

	// A late list of devices must not push the focused control out of view.
	bob.run(slowDeviceList)
	bob.tabTo("Microphone settings")
	bob.key(kb.Enter)
	bob.tabTo("Push to talk")
	bob.run(`listDevices(), true`)
	bob.until("lists the devices", `[...document.querySelectorAll("select[name=device], select[name=speaker]")].filter(e => e.length > 1).length === 2`, e2e.Patience)
	bob.showsFocus("Push to talk")
	bob.key(" ")
	bob.key(kb.Escape)
	bob.sees("Hold to talk")
	if _, err := chromedp.Run(bob.ctx, chromedp.Evaluate[bool](`document.activeElement.blur(), true`)); err != nil {
		t.Fatal(err)
	}
	bob.holdKey(true)
	ada.hears(bobsVoice, true)
	bob.holdKey(false)
	ada.hearsNothing()

	bob.tabTo("More")
	bob.key(kb.Enter)
	bob.tabTo("Stop speaking")
	bob.key(kb.Enter)
	bob.sees("Ask to speak")
	bob.tabTo("Leave")
	bob.key(kb.Enter)
	bob.sees("Start listening")
	bob.said1("You have left the room.")
}

// said1 waits until the live region says the words: there is one, and it waits for the reader to finish.
func (p *page) said1(words string) {
	p.t.Helper()
	p.until(fmt.Sprintf("is told %q", words),
		fmt.Sprintf(`(r => r.length === 1 && r[0].getAttribute("aria-live") === "polite" && r[0].textContent.includes(%q))(document.querySelectorAll("#app > [role=status]"))`, words), e2e.Patience)
}
