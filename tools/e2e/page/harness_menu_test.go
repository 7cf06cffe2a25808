package page

import (
	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// menuGroups maps the entries of a host's menu to the group that holds them.
var menuGroups = map[string]string{
	"Edit room": "Room settings", "Turns": "Room settings", "Set up captions": "Room settings", "Interpretation": "Room settings",
	"Reintroduce the room": "Room settings", "Room rules": "Room settings",
	"Participants": "People and moderation", "Talk time": "People and moderation", "Moderation log": "People and moderation",
	"Banned users": "People and moderation",
	"Your profile": "Your settings", "Can’t hear?": "Your settings",
}

// menu opens the room's menu and presses an entry. In a host's menu, it opens the entry's group first.
func (p *page) menu(entry string) {
	p.t.Helper()
	p.press("More")
	p.until("has the menu", `document.querySelector("dialog button") !== null`, e2e.Patience)
	grouped, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](`document.querySelector("dialog .host-actions") !== null`))
	if err != nil {
		p.t.Fatalf("%s: read the menu: %v", p.who, err)
	}
	if group := menuGroups[entry]; grouped && group != "" {
		p.pressInDialog(group)
	}
	p.pressInDialog(entry)
}

// pressInDialog is like press, but ignores the page behind the dialog.
func (p *page) pressInDialog(name string) {
	p.t.Helper()
	p.click(`//dialog//button[not(@disabled)][contains(normalize-space(.), "`+name+`")]`, name)
}
