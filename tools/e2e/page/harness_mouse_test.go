package page

import (
	"context"
	"fmt"
	"math"
	"time"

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
// so that it does not activate another control. The script returns whether the mouse is over the control.
const watchClick = `(path => {
	const control = () => document.evaluate(path, document, null, XPathResult.FIRST_ORDERED_NODE_TYPE).singleNodeValue;
	const wanted = control();
	if (!wanted?.matches(":hover")) return false;
	window.testLanded = false;
	window.testWatch?.abort();
	window.testWatch = new AbortController();
	addEventListener("click", (e) => {
		window.testLanded = [wanted, control()].some((c) => c?.contains(e.target));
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

// The time and distance within which the page ignores a second tap on another control.
const secondTap, secondTapPx = 600 * time.Millisecond, 30

// click clicks the control that matches an XPath with the mouse. If the page moves or re-renders the control just
// before the click, click retries, as a user would.
func (p *page) click(xpath, name string) {
	p.t.Helper()
	found := fmt.Sprintf(findByXPath, xpath)
	var at point
	for began := time.Now(); time.Since(began) < e2e.Patience; {
		p.until(fmt.Sprintf("can press %q", name), reveal+`(`+found+`)`, e2e.Patience)
		at = p.stablePosition(found)
		if math.Hypot(at.X-p.clicked.at.X, at.Y-p.clicked.at.Y) < 2*secondTapPx {
			time.Sleep(time.Until(p.clicked.time.Add(secondTap))) // the page would take this click for a repetition of the last one
		}
		x, y := at.X*p.scale, at.Y*p.scale
		if err := chromedp.Do(p.ctx, chromedp.MouseEvent(chromedp.MouseMoved, x, y)); err != nil {
			p.t.Fatalf("%s: move the mouse to %q: %v", p.who, name, err)
		}
		if over, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](fmt.Sprintf(watchClick, xpath))); err != nil || !over {
			continue // a click elsewhere could hit another control
		}
		if err := chromedp.Do(p.ctx, chromedp.MouseClickXY(x, y)); err != nil {
			p.t.Fatalf("%s: press %q: %v", p.who, name, err)
		}
		p.clicked.at, p.clicked.time = at, time.Now()
		if landed, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](`window.testLanded !== false`)); err != nil || landed { // a link may have left the page
			return
		}
		p.t.Logf("%s missed %q because it moved; retrying", p.who, name)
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
