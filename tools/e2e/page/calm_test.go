package page

import (
	_ "embed"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

//go:embed calm.js
var calmScript string

var smallPhone = size{"small", 360, 640}

// These lists have the taps that lead from the room to each sheet. Every step of a path is checked.
var (
	listenerSheets = []string{
		"Share", "REC", "Write a question", "Ada, Host/Report", "More/Ask to speak with a note", "More/Can’t hear?", "More/Participants", "More/Report this room",
		"More/More options/Room rules", "More/More options/Your profile/Sign out", "Audio language",
	}
	callerSheets = []string{"Microphone settings/More options", "REC/Remove my voice", "More/Suggest a link", "More/More options/Talk time"}
	hostSheets   = []string{
		"Share/Create speaker link", "REC", "Leave", "Questions/Start a poll", "More/Play audio", "More/Pin a link", "More/End room/Send listeners",
		"More/More options/Your settings", settingsGroup + "Edit room", settingsGroup + "Turns", settingsGroup + "Set up captions",
		settingsGroup + "Interpretation/Invite interpreter", settingsGroup + "More options", peopleGroup + "Participants", peopleGroup + "Moderation log",
		settingsGroup + "Interpretation/Remove",
	}
	moderationSheets = []string{
		"Noor, Speaker/Remove from room", "Noor, Speaker/Report", "Noor, Speaker/More options/Ban", "Noor, Speaker/More options/Warn",
		"Caller 1/More options/Decline with reason", "Noor, Speaker/More options/Make host", peopleGroup + "Banned users",
	}
)

const (
	settingsGroup = "More/More options/Room settings/"
	peopleGroup   = "More/More options/People and moderation/"
)

// TestCalmPage visits the screens of a listener, a caller and a host on a phone, in an empty and in a busy room. calm.js has the checks.
// Without ROTUNDA_THOROUGH, it uses one size and language, and opens the sheets only in the busy room.
func TestCalmPage(t *testing.T) {
	expect(t, "403", "404")
	t.Setenv("ROTUNDA_REPORTS_AUDIO", "true")
	t.Setenv("ROTUNDA_CAPTIONS_COMMAND", "tail -c 0") // enables the setting; no one speaks while it is on
	t.Setenv("ROTUNDA_CAPTIONS_LANGUAGE", "en")
	t.Setenv("ROTUNDA_PUSH_SERVICES", "http://127.0.0.1:1") // the browser refuses notifications, so none is sent
	t.Setenv("ROTUNDA_PUSH_NETWORKS", "127.0.0.0/8")
	mesh := e2e.StartNode(t)
	node := mesh.URLs[0]
	ada, bob := e2e.NewCaller(t, node, "Ada"), e2e.NewCaller(t, node, "Bob")
	c := &calmTour{page: openBrowser(t, "Phone", adasVoice.record(t)), checked: map[string]bool{}}
	c.first(layoutScript)
	c.first(calmScript)
	c.show(smallPhone, "light")
	c.open(node + "/?raw")
	c.sees("Start a room")
	c.kind, c.role = "lobby", "host"
	c.check("lobby")
	c.visit("Start a room/More options")
	c.run("detectsClutter()")
	finishRecording := startRecording(mesh, ada)
	tours := []struct {
		name string
		run  func()
	}{
		{"account", func() { c.account(node) }},
		{"scheduled", func() { c.scheduled(ada, bob) }},
		{"features", func() { c.features(ada, bob) }},
		{"handoff", func() { c.handoff(ada, bob) }},
		{"replay", func() { c.replay(ada, bob, finishRecording()) }},
		{"empty", func() { c.callInShow(ada, bob) }},
		{"busy", func() { c.callInShow(ada, bob) }},
	}
	for _, tour := range tours {
		t.Run(tour.name, func(sub *testing.T) {
			c.kind, c.t, ada.T, bob.T = tour.name, sub, sub, sub
			defer func() { c.t, ada.T, bob.T = t, t, t }()
			tour.run()
		})
	}
}

// callInShow visits a recorded room as a caller and then as its host.
func (c *calmTour) callInShow(ada, bob *e2e.Caller) {
	var room struct{ ID string }
	const details = `{"title":"An evening with old radios", "rules":"Be kind.", "record":true, "policy":{"questions":"automatic"}}`
	ada.Call("POST", "/v1/rooms", details, http.StatusCreated, &room)
	ada.Call("PUT", "/v1/rooms/"+room.ID+"/languages/es", "", http.StatusOK, nil)
	ada.Follow(room.ID)
	bob.Follow(room.ID)
	if c.kind == "busy" {
		fillRoom(ada, room.ID)
	}
	c.callIn(bob, ada, room.ID)
	c.host(ada, bob, room.ID)
}

// fillRoom adds eight speakers, twenty hands, a question and a ban.
func fillRoom(host *e2e.Caller, room string) {
	guest := func(name string) *e2e.Caller {
		c := e2e.NewCaller(host.T, host.URL, name)
		c.Follow(room)
		return c
	}
	for _, name := range []string{"Noor", "Zoë Ångström-Fernández", "Kwame Mensah", "ليلى حداد", "Li Wei", "Maximiliane", "Priya", "Tom"} {
		stage(guest(name), host, room)
	}
	for i := range 20 {
		guest(fmt.Sprint("Caller ", i+1)).Call("POST", "/v1/rooms/"+room+"/requests", `{}`, http.StatusOK, nil)
	}
	guest("Cyd").Call("POST", "/v1/rooms/"+room+"/questions", `{"text":"Why do valves glow?"}`, http.StatusCreated, nil)
	host.Call("DELETE", "/v1/rooms/"+room+"/participants/mallory", `{"ban":true}`, http.StatusOK, nil)
}

// calmTour takes one page through all roles.
type calmTour struct {
	*page
	kind, role string
	checked    map[string]bool
}

func (c *calmTour) enter(role string, as *e2e.Caller, room string) {
	c.openAs(role, as, room)
	c.shows("REC", "preview")
}

func (c *calmTour) openAs(role string, as *e2e.Caller, room string) {
	c.role = role
	var profile struct{ Name string }
	as.Call("GET", "/v1/profile", "", http.StatusOK, &profile)
	c.run(fmt.Sprintf(`(localStorage.setItem("rotunda.identity", JSON.stringify({user: %q, name: %q, token: %q})), true)`, as.User, profile.Name, as.Token))
	c.open(as.URL + "/r/" + room + "?raw")
}

// shows waits for the words, and checks the screen.
func (c *calmTour) shows(words, screen string) {
	c.t.Helper()
	c.sees(words)
	c.check(screen)
}

// callIn listens, raises a hand, consents to the recording and speaks.
func (c *calmTour) callIn(caller, host *e2e.Caller, room string) {
	c.enter("listener", caller, room)
	c.press("Start listening")
	c.sees("Be kind.")
	c.check("rules")
	c.press("I agree")
	c.until("listens", phase("live"), e2e.Patience)
	c.check("room")
	c.visit(listenerSheets...)
	c.role = "caller"
	c.tap("Ask to speak")
	c.sees("Your hand is raised.")
	c.check("hand")
	c.visit("Test microphone")
	host.Call("POST", "/v1/rooms/"+room+"/requests/"+caller.User+"/approve", `{}`, http.StatusOK, nil)
	c.hasNotice("Anyone with the link can play it, and Ada may publish it. Kept for 30 days, or longer if published.")
	c.check("consent")
	c.visit("Details")
	c.tap("Yes, record me")
	c.hasNotice("your last minute of speech")
	c.check("evidence")
	c.visit(callerSheets...)
	c.tap("Got it")
	c.hasNotice("You are on stage.")
	c.check("stage")
}

// host runs the room and ends it. It needs no scrolling, and two taps for each urgent action.
func (c *calmTour) host(host, caller *e2e.Caller, room string) {
	if c.kind == "empty" {
		host.Call("DELETE", "/v1/rooms/"+room+"/participants/"+caller.User, `{}`, http.StatusOK, nil)
	}
	c.enter("host", host, room)
	c.press("Go on stage")
	c.hasNotice("your last minute of speech")
	c.check("evidence")
	c.speaksUp()
	c.check("room")
	c.visit(hostSheets...)
	if c.kind == "busy" {
		c.seesHands(20)
		c.sees("Not recorded: 8 of 10")
		c.visit(moderationSheets...)
		c.tap("Noor, Speaker", "Silence")
		c.until("has silenced Noor", tile("Noor", "silenced", "true"), e2e.Patience)
		c.tap("Mute")
		c.hasNotice("You are talking, but you are muted.")
		c.check("muted")
		c.tap("Unmute", "More", "Stop a raid")
		c.hasNotice("Raid protection is on.")
		c.check("raid")
		c.tap("Turn off")
		for i := 1; i <= 10; i++ {
			c.press(fmt.Sprint("Approve Caller ", i))
			if c.seesHands(20 - i); i == 1 || i == 8 || i == 10 {
				c.check(fmt.Sprint(10+i, " speakers"))
			}
		}
	}
	c.tap("More", "End room", "End for everyone")
	c.sees("Summary")
	c.check("ended")
}

func (c *calmTour) hasNotice(words string) {
	c.t.Helper()
	const shown = `!document.querySelector("dialog") && document.querySelector(".notices").innerText.includes(%q)`
	c.until("has the notice "+words, fmt.Sprintf(shown, words), e2e.Patience)
}

// tap presses controls in turn. Unlike press, it does not expand More options.
func (c *calmTour) tap(names ...string) {
	c.t.Helper()
	for _, name := range names {
		c.until("taps "+name, fmt.Sprintf("tap(%q)", name), e2e.Patience)
	}
}

// visit follows each path from the room, and checks the sheets on the way.
func (c *calmTour) visit(paths ...string) {
	c.t.Helper()
	if c.kind == "empty" && !e2e.Thorough {
		return
	}
	const loaded = `(d => d?.open && d.querySelector(".sheet-body").children.length > 1)([...document.querySelectorAll("dialog")].at(-1))`
	for _, path := range paths {
		steps := strings.Split(path, "/")
		for i, step := range steps {
			c.tap(step)
			c.until("has the sheet of "+path, loaded, e2e.Patience)
			if selector := revealedBy[step]; selector != "" {
				c.reveals(selector)
			}
			c.check(strings.Join(steps[:i+1], "-"))
		}
		c.closeAll()
	}
}

// revealedBy maps a tap to the control that it must scroll into view.
var revealedBy = map[string]string{
	"Create speaker link": ".share-link .share-link button", "Warn": ".fold .fold[open] input", "Decline with reason": ".fold .fold[open] input",
}

// reveals waits until a control is on the screen. It must precede check, which scrolls and resizes the page.
func (c *calmTour) reveals(selector string) {
	c.t.Helper()
	c.until("has scrolled to "+selector, fmt.Sprintf("uncovered(document.querySelector(%q))", selector), e2e.Patience)
}

func (c *calmTour) closeAll() {
	c.t.Helper()
	c.until("has closed all dialogs", `([...document.querySelectorAll(".sheet-close")].at(-1)?.click(), !document.querySelector("dialog"))`, e2e.Patience)
}

// check checks the current screen once. With text at 200 %, it must be readable, and a dialog's buttons must fit upright and in landscape.
func (c *calmTour) check(screen string) {
	c.t.Helper()
	name := c.kind + "-" + c.role + "-" + screen
	if c.checked[name] {
		return
	}
	c.checked[name] = true
	languages, sizes := []string{"en"}, []size{smallPhone}
	if e2e.Thorough {
		languages, sizes = []string{"fr", "ar", "en"}, []size{phone, smallPhone}
	}
	for _, language := range languages {
		if e2e.Thorough {
			c.speaks(language)
		}
		for _, s := range sizes {
			if e2e.Thorough {
				c.show(s, map[size]string{smallPhone: "light", phone: "dark"}[s])
			}
			as := fmt.Sprintf("calm-%s-%s-%03d-%s", language, s.name, len(c.checked), strings.NewReplacer(" ", "_", "?", "").Replace(name))
			c.report(as, "findClutter()")
			c.picture(as)
		}
		c.run(`setFont({font: "Noto Sans", size: 200})`)
		c.report(name+", "+language+", 200 %", "unreadable()")
		if evalNumber(c.page, `document.querySelectorAll(".sheet-foot button").length`) > 0 {
			for _, s := range []size{{"landscape", 640, 360}, smallPhone} {
				c.resize(s, c.scale)
				c.report(name+", "+language+", 200 %, "+s.name, "hiddenButtons()")
			}
			c.report(name+", "+language+", 200 %", "hiddenWhileTyping()")
		}
		c.run("resetFont()")
	}
}

func (c *calmTour) report(name, script string) {
	c.t.Helper()
	if problems, err := chromedp.Run(c.ctx, chromedp.Evaluate[[]string](script)); err != nil || len(problems) > 0 {
		c.t.Errorf("%s: %s (%v)", name, strings.Join(problems, "; "), err)
	}
}
