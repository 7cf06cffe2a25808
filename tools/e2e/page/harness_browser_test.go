package page

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/css"
	"github.com/chromedp/cdproto/dom"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/network"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// page is one user's browser window. It has its own cookies and storage, and a microphone that plays a file.
type page struct {
	t    *testing.T
	who  string
	ctx  context.Context
	said *e2e.Lines // the console

	clicked struct {
		at   point
		time time.Time
	} // the last click
	realTaps bool // clicks wait in real time until the page accepts them

	scale  float64    // at which the page is painted
	errors *e2e.Lines // of the console: what the page asked for and did not get, and what it complained of
}

// noErrors checks that the page's console has had none.
func (p *page) noErrors() {
	p.t.Helper()
	if found := p.errors.String(); found != "" {
		p.t.Errorf("%s's console has errors:\n%s", p.who, found)
	}
}

// logNotes copies the page's notes to its console. They explain many failures, but disappear before a test gives up.
const logNotes = `new MutationObserver((changes) => changes.flatMap((change) => [...change.addedNodes])
	.forEach((node) => node.matches?.(".note") && console.info("note:", node.textContent))).observe(document, {childList: true, subtree: true})`

// openBrowser opens a window with a new profile, whose microphone plays the WAV file. It starts a separate browser only
// if there are options.
func openBrowser(t *testing.T, who, microphone string, more ...chromedp.ExecAllocatorOption) *page {
	t.Helper()
	var browser context.Context
	if len(more) == 0 {
		browser = sharedBrowser(t, microphone)
	} else {
		var stop func()
		browser, stop = launchBrowser(t, microphone, append(more, chromedp.UserDataDir(t.TempDir()))...)
		t.Cleanup(stop)
	}
	ctx, closePage := chromedp.NewContext(browser, chromedp.WithNewBrowserContext())
	p := &page{t: t, who: who, ctx: ctx, said: &e2e.Lines{}, errors: &e2e.Lines{}}
	p.unmirror()
	silent := p.readConsole()
	t.Cleanup(func() {
		if t.Failed() {
			_ = chromedp.Do(p.ctx, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error { // to paint it at its full size
				_, err := chromedp.Call(ctx, emulation.ClearDeviceMetricsOverride, struct{}{})
				return err
			}))
			p.shoot("failed-" + strings.ReplaceAll(t.Name(), "/", "-") + "-" + who)
			t.Logf("%s's page shows:\n%s\n%s's console:\n%s", who, p.textNow(), who, p.said.Tail(4000))
		}
		closePage()
		<-silent
	})
	p.first(translatorScript)
	p.first(logNotes)
	p.first(watchUnexplained)
	p.show(phone, "light")
	return p
}

// launchBrowser starts Chromium with a microphone that plays a WAV file, and with permission to use it.
func launchBrowser(t *testing.T, microphone string, more ...chromedp.ExecAllocatorOption) (browser context.Context, stop func()) {
	t.Helper()
	options := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(browserPath(t)),
		chromedp.NoSandbox, // root has no other choice
		chromedp.DisableGPU,
		chromedp.Flag("disable-component-update", true),
		// Fewer processes and threads take a fifth less processor time.
		chromedp.Flag("in-process-gpu", true),
		chromedp.Flag("enable-features", "NetworkServiceInProcess2"),
		chromedp.Flag("disable-features", "Translate,AudioServiceOutOfProcess"),
		chromedp.Flag("js-flags", "--single-threaded"),
		chromedp.Flag("lang", "en"),
		chromedp.Flag("use-fake-device-for-media-stream", true),
		chromedp.Flag("use-fake-ui-for-media-stream", true),
		chromedp.Flag("use-file-for-fake-audio-capture", microphone),
		chromedp.WindowSize(phone.width, phone.height),
	)
	for crashed := false; ; crashed = true {
		allocator, kill := chromedp.NewExecAllocator(context.WithoutCancel(t.Context()), append(options, more...)...)
		browser, quit := chromedp.NewContext(allocator)
		stop := func() { quit(); kill() }
		err := chromedp.Do(browser)
		if err == nil {
			return browser, stop
		}
		// Chromium rarely crashes while it starts, before it has loaded any page of ours.
		if stop(); crashed || !strings.Contains(err.Error(), "Segmentation fault") {
			t.Fatalf("start the browser: %v", err)
		}
		t.Logf("the browser crashed while it started: %v", err)
	}
}

// unmirror stops the browser from reporting each change of the document and its styles. Tests ask the page by scripts.
func (p *page) unmirror() {
	p.t.Helper()
	err := chromedp.Do(p.ctx, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		if _, err := chromedp.Call(ctx, css.Disable, struct{}{}); err != nil {
			return err
		}
		_, err := chromedp.Call(ctx, dom.Disable, struct{}{})
		return err
	}))
	if err != nil {
		p.t.Fatalf("%s: stop the reports of the document: %v", p.who, err)
	}
}

// first runs a script before anything else in each page that is opened from now on.
func (p *page) first(script string) {
	p.t.Helper()
	err := chromedp.Do(p.ctx, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.Call(ctx, cdppage.AddScriptToEvaluateOnNewDocument, cdppage.AddScriptToEvaluateOnNewDocumentParams{Source: script})
		return err
	}))
	if err != nil {
		p.t.Fatalf("%s: a script for each page: %v", p.who, err)
	}
}

// readConsole keeps what the page says, and fails the test when the page throws, its own policy stops it, or guard objects. The channel is
// closed when the page is.
func (p *page) readConsole() (silent <-chan struct{}) {
	messages := chromedp.Console(p.ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for m, err := range messages {
			if err != nil {
				return
			}
			_, _ = fmt.Fprintln(p.said, m, m.URL)
			if m.Type == chromedp.ConsoleError {
				_, _ = fmt.Fprintln(p.errors, m, m.URL)
			}
			p.guard(m.String(), m.URL)
			if m.IsException() || strings.Contains(m.String(), "Content Security Policy") {
				p.t.Errorf("%s's page broke: %s", p.who, m)
			}
		}
	}()
	return done
}

var chosenBrowser = os.Getenv("ROTUNDA_BROWSER")

// browserPath finds Chromium: first without its windows, which takes half the processor time.
func browserPath(t *testing.T) string {
	t.Helper()
	if chosenBrowser != "" {
		return chosenBrowser
	}
	for _, name := range []string{
		"chromium-headless-shell", "chromium", "chromium-browser", "google-chrome", "google-chrome-stable",
		"/Applications/Google Chrome.app/Contents/MacOS/Google Chrome",
	} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	t.Fatal("there is no browser to test with: install Chromium or name one in ROTUNDA_BROWSER")
	return ""
}

// size is a screen.
type size struct {
	name          string
	width, height int
}

var (
	phone   = size{"phone", 390, 844}
	desktop = size{"desktop", 1280, 800}
)

// show makes the screen of that size and colour scheme, and keeps it from moving: a picture is not to catch a colour half-way. Unless
// pictures are wanted, the browser paints it small, which takes half the time.
func (p *page) show(s size, scheme string) {
	p.t.Helper()
	if pictures {
		p.resize(s, 1)
	} else {
		p.resize(s, small)
	}
	p.colour(scheme)
}

// small is the scale of a screen that nobody looks at.
const small = 0.1

// resize lays the page out for a screen of that size, and paints it at that scale.
func (p *page) resize(s size, scale float64) {
	p.t.Helper()
	p.scale = scale
	err := chromedp.Do(p.ctx, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.Call(ctx, emulation.SetDeviceMetricsOverride, emulation.SetDeviceMetricsOverrideParams{
			Width: int64(s.width), Height: int64(s.height), DeviceScaleFactor: 1, Scale: scale, DontSetVisibleSize: new(scale < 1),
		})
		return err
	}))
	if err != nil {
		p.t.Fatalf("%s: resize to %d × %d: %v", p.who, s.width, s.height, err)
	}
}

// colour sets the colour scheme, and asks for reduced motion.
func (p *page) colour(scheme string) {
	p.t.Helper()
	err := chromedp.Do(p.ctx, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}, {Name: "prefers-reduced-motion", Value: "reduce"}},
		})
		return err
	}))
	if err != nil {
		p.t.Fatalf("%s: colour scheme %s: %v", p.who, scheme, err)
	}
}

// open loads a page.
func (p *page) open(url string) {
	p.t.Helper()
	if err := chromedp.Do(p.ctx, chromedp.Navigate(url)); err != nil {
		p.t.Fatalf("%s: open %s: %v", p.who, url, err)
	}
}

// opensRoom opens a room of that title at a node, goes in as its host, and answers the path of its link.
func (p *page) opensRoom(node, title string) (link string) {
	p.t.Helper()
	p.open(node + "/?raw")
	p.press("Start a room")
	p.fill("Room title", title)
	p.fill("Your name", p.who)
	p.press("Go live")
	p.until("is in their room", phase("live"), e2e.Patience)
	return strings.TrimPrefix(p.location(), node)
}

// openAndStay loads a page that will not find another node nearer until the function that it returns is called: on a busy machine
// one of three alike may seem so.
func (p *page) openAndStay(url string, m *e2e.Mesh) (free func()) {
	p.t.Helper()
	return p.openAndStayAt(url, url, m)
}

// openAndStayAt is openAndStay for a page that shows a room of the node at another address.
func (p *page) openAndStayAt(url, node string, m *e2e.Mesh) (free func()) {
	p.t.Helper()
	var others []*network.BlockPattern
	for _, u := range m.URLs {
		if !strings.HasPrefix(node, u) {
			// The question whether a node has a room as well: a page may doubt its own node on a busy machine.
			others = append(others, &network.BlockPattern{URLPattern: u + "/v1/ping", Block: true}, &network.BlockPattern{URLPattern: u + "/v1/rooms/*", Block: true})
		}
	}
	p.block(others)
	p.open(url)
	for _, o := range others {
		failed, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](fmt.Sprintf(`fetch(%q).then(() => false, () => true)`, o.URLPattern), chromedp.EvalAwaitPromise))
		if err != nil || !failed {
			p.t.Fatalf("%s: %s is not blocked (%v)", p.who, o.URLPattern, err)
		}
	}
	return func() { p.t.Helper(); p.block(nil) }
}

// block has requests fail from now on, in place of those that did.
func (p *page) block(patterns []*network.BlockPattern) {
	p.t.Helper()
	err := chromedp.Do(p.ctx, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		if _, err := chromedp.Call(ctx, network.Enable, network.EnableParams{}); err != nil {
			return err
		}
		_, err := chromedp.Call(ctx, network.SetBlockedURLs, network.SetBlockedURLsParams{URLPatterns: patterns})
		return err
	}))
	if err != nil {
		p.t.Fatalf("%s: block requests: %v", p.who, err)
	}
}

// sees waits until the words can be read on the page.
func (p *page) sees(words string) {
	p.t.Helper()
	p.until(fmt.Sprintf("sees %q", words), fmt.Sprintf(`document.body.innerText.includes(%q)`, words), e2e.Patience)
}

// doesNotSee fails when the words are on the page now.
func (p *page) doesNotSee(words string) {
	p.t.Helper()
	if strings.Contains(p.textNow(), words) {
		p.t.Errorf("%s sees %q", p.who, words)
	}
}

// until asks the page again and again until the expression is true, and answers how long that took.
func (p *page) until(what, expression string, within time.Duration) time.Duration {
	p.t.Helper()
	start := time.Now()
	for {
		ok, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](expression))
		if err == nil && ok {
			return time.Since(start)
		}
		if time.Since(start) > within {
			p.t.Fatalf("%s: not within %v: %s (%v)", p.who, within, what, err)
		}
		time.Sleep(min(max(time.Since(start)/10, 40*time.Millisecond), 200*time.Millisecond)) // how often a person would look; the condition decides, not the pause
	}
}

func (p *page) textNow() string {
	text, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](`document.body.innerText`))
	if err != nil {
		return "(" + err.Error() + ")"
	}
	return text
}

// tile is the expression that is true when somebody's place on the stage carries the mark.
func tile(name, mark, value string) string {
	return fmt.Sprintf(`[...document.querySelectorAll("[data-user]")].some(e => e.querySelector(".person-name bdi").textContent === %q && e.dataset[%q] === %q)`, name, mark, value)
}

// phase is the expression that is true while the page says so of its connection.
func phase(name string) string {
	return fmt.Sprintf(`document.querySelector("[data-phase]")?.dataset.phase === %q`, name)
}

// heardAt is the expression for the node that a room's page hears; undefined: it does not know yet.
const heardAt = `document.querySelector(".bar").dataset.node`

// speaks has the page go over to a language, as it does when it is chosen in another tab.
func (p *page) speaks(language string) {
	p.t.Helper()
	const chosen = `(l => { localStorage.setItem("rotunda.language", l); dispatchEvent(new StorageEvent("storage", {key: "rotunda.language", newValue: l})); return true })(%q)`
	p.run(fmt.Sprintf(chosen, language))
	p.until("is written in "+language, fmt.Sprintf(`document.documentElement.lang === %q`, language), e2e.Patience)
}

// painted waits for two frames: the layout after a change, and its painting. A hidden page has no frames.
func (p *page) painted() {
	const painted = `document.hidden ? Promise.resolve(true) : new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(() => done(true))))`
	_, _ = chromedp.Run(p.ctx, chromedp.Evaluate[bool](painted, chromedp.EvalAwaitPromise))
}

// pictures says whether to keep pictures of what people see (make screens). They take as long as all else in a test of a page.
var pictures = os.Getenv("ROTUNDA_PICTURES") != ""

// picture keeps a picture of the page, where pictures are wanted.
func (p *page) picture(name string) {
	if pictures {
		p.shoot(name)
	}
}

// shoot keeps a picture of the page.
func (p *page) shoot(name string) {
	p.painted()
	picture, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
	if err == nil {
		err = os.WriteFile(filepath.Join(e2e.Artefacts(p.t), name+".png"), picture, 0o644)
	}
	if err != nil {
		p.t.Logf("%s: picture %s: %v", p.who, name, err)
	}
}
