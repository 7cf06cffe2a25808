package page

import (
	"context"
	_ "embed"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/dom"
	"github.com/chromedp/cdproto/emulation"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

var (
	//go:embed phone.js
	phoneScript string
	//go:embed phone_iphone.js
	iPhoneScript string
	//go:embed phone_android.js
	androidScript string
)

// A profile makes Chromium behave like a phone's browser. Its script names the source of each behaviour.
type profile struct{ name, userAgent, script string }

var (
	iPhone = &profile{
		"iPhone",
		"Mozilla/5.0 (iPhone; CPU iPhone OS 18_5 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/18.5 Mobile/15E148 Safari/604.1",
		iPhoneScript,
	}
	android = &profile{
		"Android",
		"Mozilla/5.0 (Linux; Android 10; K) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/156.0.0.0 Mobile Safari/537.36",
		androidScript,
	}
)

// headsetVoice is what a profile's last microphone picks up.
var headsetVoice = voice{940, 2230}

// mobile is a page under a profile. Its taps are real input events, and its scripts run without a user gesture.
type mobile struct {
	*page
	profile *profile
}

// onBothPhones runs a story under each profile, on its own node.
func onBothPhones(t *testing.T, story func(t *testing.T, mesh *e2e.Mesh, kind *profile)) {
	t.Parallel()
	for _, kind := range []*profile{iPhone, android} {
		t.Run(kind.name, func(t *testing.T) { story(t, sharedNode(t), kind) })
	}
}

// openPhone opens a window under a profile. Its built-in microphone picks up bobsVoice.
func openPhone(t *testing.T, who string, kind *profile, more ...chromedp.ExecAllocatorOption) mobile {
	t.Helper()
	m := mobile{openBrowser(t, who, bobsVoice.record(t), more...), kind}
	send(m.page, emulation.SetUserAgentOverride, emulation.SetUserAgentOverrideParams{UserAgent: kind.userAgent})
	m.first(fmt.Sprintf("if (isSecureContext) (headsetVoice => {\n%s\n%s\n})([%g, %g])", phoneScript, kind.script, headsetVoice[0], headsetVoice[1]))
	m.hides("tcp") // so that losing the UDP ports loses the connection
	return m
}

// send sends a DevTools command to the page, and returns its result.
func send[P, R any](p *page, command cdp.Command[P, R], params P) (result R) {
	p.t.Helper()
	err := chromedp.Do(p.ctx, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) (err error) {
		result, err = chromedp.Call(ctx, command, params)
		return err
	}))
	if err != nil {
		p.t.Fatalf("%s: %s: %v", p.who, command.Method, err)
	}
	return result
}

// system causes an event of the phone's system, which is a member of testPhone in the profile's script.
func (m mobile) system(event string) {
	m.t.Helper()
	m.run(`(testPhone.` + event + `, true)`)
}

// lockScreen really hides the page.
func (m mobile) lockScreen() {
	m.t.Helper()
	m.hide()
}

func (m mobile) unlockScreen() {
	m.t.Helper()
	window := send(m.page, browser.GetWindowForTarget, browser.GetWindowForTargetParams{})
	bounds := &browser.Bounds{WindowState: browser.WindowStateNormal}
	send(m.page, browser.SetWindowBounds, browser.SetWindowBoundsParams{WindowID: window.WindowID, Bounds: bounds})
	m.until("is visible", `!document.hidden`, e2e.Patience)
}

// staysAwake waits until the page plays something for which the platform keeps a hidden page running.
func (m mobile) staysAwake() {
	m.t.Helper()
	e2e.Until(m.t, m.who+"'s page plays something that keeps it awake", func() bool { return evalNumber(m.page, `testPhone.staysAwake().then(Number)`) == 1 })
}

// changeNetwork drops all further packets of the page's WebRTC connections, as a new address does. HTTP connections survive.
func (m mobile) changeNetwork() {
	m.t.Helper()
	ports, err := chromedp.Run(m.ctx, chromedp.Evaluate[string](`testPhone.ports().then(String)`, chromedp.EvalAwaitPromise))
	if err != nil || ports == "" {
		m.t.Fatalf("%s has no UDP ports (%v)", m.who, err)
	}
	first, _, _ := strings.Cut(ports, ",")
	table := "inet phone" + first
	nft := func(rules string) {
		if out, err := exec.Command("nft", rules).CombinedOutput(); err != nil {
			m.t.Fatalf("nft (`make packages` installs it): %v\n%s", err, out)
		}
	}
	nft(fmt.Sprintf(`add table %[1]s; add chain %[1]s in { type filter hook input priority 0; };
		add rule %[1]s in iif lo udp sport { %[2]s } drop; add rule %[1]s in iif lo udp dport { %[2]s } drop`, table, ports))
	m.t.Cleanup(func() { nft("delete table " + table) })
	m.system(`changedNetwork?.()`)
}

// chooseFile taps a button that opens the file chooser, and chooses a file there.
func (m mobile) chooseFile(button, file string) {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(m.ctx, e2e.Patience)
	defer cancel()
	choosers := chromedp.Events(ctx, cdppage.FileChooserOpened)
	send(m.page, cdppage.SetInterceptFileChooserDialog, cdppage.SetInterceptFileChooserDialogParams{Enabled: true})
	m.press(button)
	for chooser, err := range choosers {
		if err != nil {
			break
		}
		send(m.page, dom.SetFileInputFiles, dom.SetFileInputFilesParams{Files: []string{file}, BackendNodeID: chooser.BackendNodeID})
		return
	}
	m.t.Fatalf("%s: %q opens no file chooser", m.who, button)
}
