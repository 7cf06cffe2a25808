package page

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"rotunda/tools/e2e"
)

// openConsole opens the console of a node in a new browser, with the operator's token in the link.
func openConsole(t *testing.T, node string, operator *e2e.Caller) *page {
	t.Helper()
	p := openBrowser(t, "Olga", adasVoice.record(t))
	p.open(node + "/console#token=" + operator.Token)
	p.sees("Audit log")
	return p
}

// confirm submits the open dialog of the console, and checks that it shows no error.
func (p *page) confirm(button string) {
	p.t.Helper()
	p.press(button)
	p.painted()
	p.until("has a response", `document.querySelector("dialog [aria-disabled=true]") === null`, e2e.Patience)
	p.run(`document.querySelector("dialog [role=alert]") === null`)
}

// checkConsole runs axe and the layout check on the current screen of the console.
func (p *page) checkConsole(name string) {
	p.t.Helper()
	p.until("has loaded "+name, `document.querySelector(".loading") === null`, e2e.Patience)
	p.look("console-" + name)
	if there, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](`"findProblems" in window`)); err != nil || !there {
		p.run(layoutScript)
	}
	// The console has one language, so a few combinations cover its three layouts and both font sizes.
	for i, s := range []size{{"", 320, 568}, {"", 768, 1024}, {"", 1024, 768}, smallPhone} {
		font := layoutFonts[[]int{0, 1, 2, 1}[i]]
		p.run(fmt.Sprintf("setFont({font: %q, size: %d})", font.font, font.percent))
		p.resize(s, small)
		problems, err := chromedp.Run(p.ctx, chromedp.Evaluate[[]string](fmt.Sprintf(
			`findProblems(%d, %d).then((found) => found.concat(brokenWords(), document.documentElement.scrollWidth > innerWidth ? ["the page scrolls sideways"] : []))`,
			s.width, s.height), chromedp.EvalAwaitPromise))
		if err != nil || len(problems) > 0 {
			p.t.Errorf("%s at %d × %d: %q (%v)", name, s.width, s.height, problems, err)
		}
	}
	p.run("resetFont()")
	if pictures {
		p.show(size{"", 1440, 900}, "light")
		p.shootWholePage("console-"+name+"-desktop-light", 1440, 900)
		p.shootWholePage("console-"+name+"-phone-whole", phone.width, phone.height)
	}
	p.show(phone, "light")
}

// shootWholePage saves a screenshot that is as tall as the page, unless a dialog covers the page.
func (p *page) shootWholePage(name string, width, height int) {
	p.t.Helper()
	p.resize(size{"", width, height}, 1)
	p.painted()
	whole, err := chromedp.Run(p.ctx, chromedp.Evaluate[int](`scrollTo(0, 0), document.querySelector("dialog") ? innerHeight : document.documentElement.scrollHeight`))
	if err != nil {
		p.t.Fatal(err)
	}
	p.resize(size{"", width, min(whole, 2400)}, 1)
	p.shoot(name)
}

// TestConsoleModeration follows a report from a listener's page to the console on another node. The operator bans the reported
// user, who is removed from the room, and the reporter sees the answer. The operator then lifts the ban.
func TestConsoleModeration(t *testing.T) {
	expect(t, "403")
	const note = `<b>Buy now</b><img src=x onerror="document.title='broken'">`
	mesh := e2e.StartMesh(t)
	host := e2e.NewCaller(t, mesh.URLs[0], "Ada")
	link := "/r/" + host.Room("Night owls")
	e2e.Terminal(t, "speak", mesh.URLs[0]+link, "--token", host.Token, "--tone", "440", "--duration", "10m") // a room without its host would end
	bob, cyd := openBrowser(t, "Bob", bobsVoice.record(t)), openBrowser(t, "Cyd", bobsVoice.record(t))
	for i, p := range []*page{bob, cyd} {
		p.open(mesh.URLs[i] + link + "?raw")
		p.fill("Your name", p.who)
		p.press("Start listening")
		p.sees("Ask to speak")
	}
	bob.press("Ask to speak") // his name is then in the control log, so the report does not depend on a lookup with a timeout
	bob.sees("Lower hand")
	olga := openConsole(t, mesh.URLs[2], e2e.ConsoleOperator(t, mesh))
	olga.press("Reports")
	olga.sees("No open reports")

	cyd.clickOn(`//section[contains(@class, "crowd")]//button[contains(., "Bob")]`)
	cyd.clickOn(`//dialog//button[contains(., "Report")]`)
	cyd.tick("Spam or fraud")
	cyd.fill("What happened?", note)
	cyd.press("Send report")

	for _, text := range []string{"Spam or fraud", "Bob", "Cyd", "Night owls", note} {
		olga.sees(text)
	}
	olga.unbroken()
	olga.tabTo("Ban Bob")
	olga.key(kb.Enter)
	olga.fill("Answer to the reporter", "Bob is banned. Thank you.")
	olga.confirm("Ban and answer")
	olga.sees("No open reports")
	bob.sees("You are banned from this service")
	cyd.sees("Bob is banned. Thank you.")

	olga.press("Bans")
	olga.press("Lift ban on Bob")
	olga.confirm("Lift the ban")
	olga.sees("No one is banned")
	banned := (&layoutChecker{page: bob}).identity()
	banned.T, banned.URL = t, mesh.URLs[2]
	banned.Call("GET", "/v1/reports", "", http.StatusOK, nil)
}

// TestConsoleInFirefox reports a speaker in Firefox, and bans him in the console in the same browser.
func TestConsoleInFirefox(t *testing.T) {
	mesh := e2e.StartNode(t)
	node := mesh.URLs[0]
	ada, bob := e2e.NewCaller(t, node, "Ada"), e2e.NewCaller(t, node, "Bob")
	room := ada.Room("For foxes")
	bob.Call("POST", "/v1/rooms/"+room+"/requests", "{}", http.StatusOK, nil)
	ada.Call("POST", "/v1/rooms/"+room+"/requests/"+bob.User+"/approve", "{}", http.StatusOK, nil)
	speak := e2e.Terminal(t, "speak", node+"/r/"+room, "--token", bob.Token, "--tone", "440", "--duration", "10m")
	fox := openFirefox(t, node+"/r/"+room)
	sees := func(text string) {
		t.Helper()
		fox.until("shows "+text, func(s firefoxState) bool { return strings.Contains(s.Text, text) })
	}
	fox.until("hears Bob", func(s firefoxState) bool { return s.Level > loud })
	fox.do("press Bob, Speaker")
	fox.do("press Report")
	fox.do("tick Harassment")
	fox.do("press Send report")
	sees("Your report was sent.")

	fox.do("visit " + node + "/console#token=" + e2e.ConsoleOperator(t, mesh).Token)
	sees("1 of 1")
	fox.do("press Reports")
	sees("Harassment")
	sees("Fay")
	fox.do("press Ban Bob")
	fox.do("press Ban and answer")
	sees("No open reports")
	bob.Call("POST", "/v1/rooms/"+room+"/requests", "{}", http.StatusForbidden, nil)
	e2e.Until(t, "Bob's client is disconnected", func() bool { return len(speak.Ended) > 0 })

	fox.do("visit")
	sees("Thank you. We have banned this user.")
}

// TestConsoleTakedown takes a report of a replay that only its owner can play from hearing it to a takedown and a ban, in a public room.
// It does the same for a private room on the room's screen, and then cancels a series and answers a report at once with another operator.
func TestConsoleTakedown(t *testing.T) {
	expect(t, "409")
	mesh := e2e.StartNode(t)
	node := mesh.URLs[0]
	ada, eve, bob := e2e.NewCaller(t, node, "Ada"), e2e.NewCaller(t, node, "Eve"), e2e.NewCaller(t, node, "Bob")
	var private struct{ ID string }
	eve.Call("POST", "/v1/rooms", `{"title":"Behind doors", "visibility":"private"}`, http.StatusCreated, &private)
	hosts := map[string]*e2e.Caller{ada.Room("Night owls"): ada, private.ID: eve}
	var speakers []func()
	for id, host := range hosts {
		host.Call("POST", "/v1/rooms/"+id+"/recording", "", http.StatusOK, nil)
		speak := e2e.Terminal(t, "speak", node+"/r/"+id, "--token", host.Token, "--tone", "440", "--duration", "6s")
		speakers = append(speakers, func() {
			e2e.Until(t, "the host has spoken", func() bool { return len(speak.Ended) > 0 })
			if host == ada {
				bob.Call("POST", "/v1/rooms/"+id+"/reports", `{"reason":"Harassment"}`, http.StatusCreated, nil)
				bob.Call("POST", "/v1/rooms/"+id+"/reports", `{"reason":"Spam or fraud"}`, http.StatusCreated, nil)
			}
			host.Call("POST", "/v1/rooms/"+id+"/end", "", http.StatusOK, nil)
			host.Call("PATCH", "/v1/rooms/"+id+"/recording", `{"access":"private"}`, http.StatusOK, nil)
		})
	}
	olga := openConsole(t, node, e2e.ConsoleOperator(t, mesh))
	for _, finish := range speakers {
		finish()
	}
	playsAndDeletes := func(screen string) {
		t.Helper()
		olga.press("Play the replay")
		olga.until("plays the replay", `document.querySelector("audio")?.currentTime > 0`, e2e.Patience)
		olga.checkConsole(screen)
		olga.press("Take the replay down")
		olga.confirm("Delete the replay")
		olga.until("is offered no second takedown", `!document.querySelector("main").textContent.includes("Take the replay down")`, e2e.Patience)
	}
	olga.press("Reports")
	olga.sees(ada.User)
	playsAndDeletes("report-replay")
	olga.sees("Spam or fraud")
	olga.press("Answered")
	olga.sees("Harassment")
	olga.press("Ban Ada")
	olga.confirm("Ban the user")
	olga.sees("Host is banned")

	olga.press("System")
	olga.press("Behind doors")
	playsAndDeletes("room-ended")
	olga.press("Ban Eve")
	olga.confirm("Ban the user")
	olga.sees("Host is banned")
	olga.press("Audit log")
	olga.until("finds both plays in the audit log", `["Night owls", "Behind doors"].every((title) => [...document.querySelectorAll("tbody tr")].filter(
		(row) => row.textContent.includes("Opened a private replay") && row.textContent.includes(title)).length === 1)`, e2e.Patience)

	olga.cancelsASeries(t, node)
	olga.judgesAReplay(t, node, e2e.ConsoleOperator(t, mesh))
}
