package page

import (
	"context"
	"fmt"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// press clicks the named button or link with the mouse, once it exists and is enabled.
func (p *page) press(name string) {
	p.t.Helper()
	p.click(fmt.Sprintf(`//*[self::button or self::a][not(@disabled)][@aria-label=%[1]q or contains(normalize-space(.), %[1]q)]`, name), name)
}

// findByXPath is a page script that returns the first element that matches an XPath, or null.
const findByXPath = `document.evaluate(%q, document, null, XPathResult.FIRST_ORDERED_NODE_TYPE).singleNodeValue`

// watchClick is a page script that records whether the next click lands on the control that matches an XPath. A browser
// drops the click if the control is re-rendered between mousedown and mouseup. A click that lands elsewhere is cancelled,
// so that it does not activate another control. A click that the page ignores has not landed. The script returns whether the mouse is over the control.
const watchClick = `(path => {
	const control = () => document.evaluate(path, document, null, XPathResult.FIRST_ORDERED_NODE_TYPE).singleNodeValue;
	const wanted = control();
	if (!wanted?.matches(":hover")) return false;
	window.testLanded = false;
	window.testWatch?.abort();
	window.testWatch = new AbortController();
	addEventListener("click", (e) => {
		window.testLanded = !e.defaultPrevented && [wanted, control()].some((c) => c?.contains(e.target));
		if (window.testLanded) return;
		e.preventDefault();
		e.stopImmediatePropagation();
	}, {capture: true, once: true, signal: window.testWatch.signal});
	return true;
})(%q)`

// reveal is a page function that scrolls a control into view, and reports whether it is displayed. It expands More options if necessary.
const reveal = `(e => {
	e?.closest(".more-options:not([open]) > div")?.previousElementSibling.click();
	return e?.getClientRects().length > 0 && (e.scrollIntoViewIfNeeded(), true);
})`

// settleTime is how long a control must be unchanged before the page accepts a tap on it.
const settleTime = 500 * time.Millisecond

// clickAt clicks a point with an event of the given time. The page compares that time with the control's last change.
func (p *page) clickAt(at point, when time.Time) {
	p.t.Helper()
	dated := func(event *input.DispatchMouseEventParams) {
		event.Timestamp = input.TimeSinceEpoch(float64(when.UnixMicro()) / 1e6)
	}
	if err := chromedp.Do(p.ctx, chromedp.MouseClickXY(at.X*p.scale, at.Y*p.scale, dated)); err != nil {
		p.t.Fatalf("%s: click at %+v: %v", p.who, at, err)
	}
}

// afterLooking returns the time for the click of a user who has looked at the screen for long enough. That time is in the future,
// so that tests do not wait. With realTaps, it waits and returns the present.
func (p *page) afterLooking() time.Time {
	if !p.realTaps {
		return time.Now().Add(e2e.Patience)
	}
	time.Sleep(settleTime)
	return time.Now()
}

// tapAgain clicks the point of the last click once more, like the second half of a double tap. The event's time is the given
// gap after the first click was sent, even if a busy machine delivers it later.
func (p *page) tapAgain(gap time.Duration) {
	p.t.Helper()
	when := p.clicked.time.Add(gap)
	time.Sleep(time.Until(when))
	p.clickAt(p.clicked.at, when)
}

// tapsTwice presses a control with a double tap, by press, pressInDialog or clickOn, and checks that the second tap reaches no control.
func (p *page) tapsTwice(press func(string), name string) {
	p.t.Helper()
	defer func(was bool) { p.realTaps = was }(p.realTaps)
	p.realTaps = true // otherwise, the control could still be too new for the second tap
	press(name)
	p.run(`(window.testHit = "", document.addEventListener("click", (e) => {
		window.testHit = e.target.closest("button, a, summary, label, dialog")?.textContent ?? "";
	}, {capture: true, once: true}), true)`)
	p.tapAgain(300 * time.Millisecond)
	if hit, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](`window.testHit`)); err != nil || hit != "" {
		p.t.Errorf("%s: the second tap on %q reached %q (%v)", p.who, name, hit, err)
	}
}

// click clicks the control that matches an XPath with the mouse. If the page moves or re-renders the control just
// before the click, click retries, as a user would.
func (p *page) click(xpath, name string) {
	p.t.Helper()
	found := fmt.Sprintf(findByXPath, xpath)
	var at point
	for began := time.Now(); time.Since(began) < e2e.Patience; {
		p.until(fmt.Sprintf("can press %q", name), reveal+`(`+found+`)`, e2e.Patience)
		at = p.stablePosition(found)
		when := p.afterLooking()
		if err := chromedp.Do(p.ctx, chromedp.MouseEvent(chromedp.MouseMoved, at.X*p.scale, at.Y*p.scale)); err != nil {
			p.t.Fatalf("%s: move the mouse to %q: %v", p.who, name, err)
		}
		if over, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](fmt.Sprintf(watchClick, xpath))); err != nil || !over {
			continue // a click elsewhere could hit another control
		}
		p.clicked.at, p.clicked.time = at, time.Now()
		p.clickAt(at, when)
		if landed, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](`window.testLanded !== false`)); err != nil || landed { // a link may have left the page
			return
		}
		p.t.Logf("%s missed %q because it moved or changed; retrying", p.who, name)
	}
	p.t.Fatalf("%s: could not press %q within %v; it is at %+v", p.who, name, e2e.Patience, at)
}

// point is the center of a control, in CSS pixels.
type point struct {
	X, Y  float64
	Under string // the start of the HTML of the element that covers this point, if any
}

// stablePosition returns a control's position once the control is uncovered and has not moved for two frames. The wait is
// needed because the mouse hits what was last painted, not the layout after a pending scroll. It returns the last
// position if the control never settles, and the zero point if the control is gone.
func (p *page) stablePosition(found string) (at point) {
	where := `(e => { const r = e.getClientRects()[0], x = r.left + r.width / 2, y = r.top + r.height / 2, top = document.elementFromPoint(x, y);
		return {X: x, Y: y, Under: e.contains(top) ? "" : top?.outerHTML.slice(0, 80) ?? "the edge of the screen"} })(` + found + `)`
	for range 20 {
		last := at
		p.painted()
		var err error
		if at, err = chromedp.Run(p.ctx, chromedp.Evaluate[point](where)); err != nil {
			return point{}
		}
		if at == last && at.Under == "" {
			break
		}
	}
	return at
}

// fill types into the field with that label, replacing its contents.
func (p *page) fill(label, text string) {
	p.t.Helper()
	xpath := fmt.Sprintf(`//label[contains(normalize-space(.), %q)]//*[self::input or self::textarea]`, label)
	p.click(xpath, label)
	ctx, cancel := context.WithTimeout(p.ctx, e2e.Patience)
	defer cancel()
	_, err := chromedp.Run(ctx, chromedp.Evaluate[bool](`document.activeElement.select(), true`))
	if err == nil {
		err = chromedp.Do(ctx, chromedp.KeyEvent(text))
	}
	if err != nil {
		p.t.Fatalf("%s: fill %q: %v", p.who, label, err)
	}
}
