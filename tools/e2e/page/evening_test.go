package page

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"rotunda/tools/e2e"
)

// facesInView is a page script that reports whether the dock and the edge of the screen leave the stage's first avatar uncovered.
const facesInView = `(scrollTo(0, 0), (r => r.top >= 0 && r.bottom <= document.querySelector(".dock").getBoundingClientRect().top)
	(document.querySelector(".stage .person").getBoundingClientRect()))`

// spotlightIsWhole is a page script that reports whether the question and the poll are both shown without being cut off.
const spotlightIsWhole = `(e => e.querySelectorAll(".poll-options > li").length === 6 && e.scrollHeight <= e.clientHeight)(document.querySelector(".spotlight"))`

// keepsFocus presses a control with the keyboard, and waits until the focus is on an element that matches a selector.
func (p *page) keepsFocus(name, selector string) {
	p.t.Helper()
	found := fmt.Sprintf(findByXPath, fmt.Sprintf(`(//button[not(@disabled)][@aria-label=%[1]q or contains(normalize-space(.), %[1]q)])[last()]`, name))
	p.until("can focus "+name, `(e => (e?.focus(), document.activeElement === e))(`+found+`)`, e2e.Patience)
	p.key(kb.Enter)
	p.until("has the focus on "+selector+" after "+name, fmt.Sprintf(`document.activeElement.matches(%q)`, selector), e2e.Patience)
}

// counts waits until the page shows a number of listeners. The number follows changes of the stage with a delay.
func (p *page) counts(listeners int) {
	p.t.Helper()
	const shown = `Number(document.querySelector(".crowd .count")?.textContent ?? 0)`
	p.until(fmt.Sprintf("counts %d listeners", listeners), fmt.Sprintf(`%s === %d`, shown, listeners), e2e.Patience)
}

// A host prepares a room backstage and runs it from the keyboard. A stranger writes a question before the start.
func TestPageHostsEvening(t *testing.T) {
	node := sharedNode(t).URLs[0]
	ada, bob := openBrowser(t, "Ada", adasVoice.record(t)), openBrowser(t, "Bob", bobsVoice.record(t))
	ada.open(node + "/?raw")
	ada.press("Start a room")
	ada.sees("Room title")
	ada.run(`(r => r.bottom <= innerHeight)(document.querySelector("button[form=create]").getBoundingClientRect())`)
	ada.fill("Room title", "Tides")
	ada.fill("Your name", "Ada")
	ada.tick("Unlisted")
	ada.tick("Do a sound check first")
	ada.closes()
	ada.press("Start a room")
	ada.until("has the whole draft", `(f => f?.title.value === "Tides" && f.visibility[1].checked)(document.forms.create?.elements)`, e2e.Patience)
	ada.screen("create-form")
	ada.keepsFocus("Go backstage", "main h1")
	link, _, _ := strings.Cut(ada.location(), "?")
	path := "/v1/rooms/" + link[strings.LastIndex(link, "/")+1:]
	host := (&layoutChecker{page: ada}).identity()
	host.T, host.URL = t, node
	host.Call("PATCH", path, `{"policy":{"questions":"automatic"}}`, http.StatusOK, nil)
	ada.keepsFocus("Turn on microphone", ".mic-button.shut:not([title^=Turn]):enabled")
	ada.clickOn(`//header//button[@aria-label="Share"]`)
	ada.sees("Listener link")
	ada.closes()

	ada.press("Questions")
	ada.pressInDialog("Prepare a poll")
	ada.paste("Question", strings.Repeat("Which of these coasts do you live on? ", 5))
	for i := range 6 {
		if i >= 2 {
			ada.press("Add an option")
		}
		ada.fill(fmt.Sprint("Option ", i+1), fmt.Sprint("Coast ", i+1))
	}
	ada.tick("Show results while the poll is open")
	ada.press("Save for later")
	ada.sees("Only you see it.")
	ada.screen("poll-prepared")
	ada.closes()
	ada.screen("backstage-check")

	question := strings.Repeat("Why are there two tides a day? ", 9)
	bob.first(oldestBrowser(t))
	bob.open(link + "?raw")
	bob.press("Write a question")
	bob.paste("Your question", question)
	bob.tick("Hide my name")
	bob.closes()
	bob.press("Write a question")
	const kept = `(f => f?.question.value !== "" && f?.querySelector("[type=checkbox]").checked)(document.querySelector(".ask-form"))`
	bob.until("has the whole draft", kept, e2e.Patience)
	bob.clickOn(`//dialog//input[@name="name"]`)
	bob.key("Bob")
	bob.pressInDialog("Send")
	bob.sees("Remove")
	bob.closes()
	bob.press("Listen when it starts")
	bob.clickOn(`//header//button[@aria-label="Share"]`)
	bob.sees("Listener link")
	bob.closes()

	ada.press("Start room")
	e2e.NewCaller(t, node, "Cyd").Call("POST", path+"/questions", `{"text":"And the sun?"}`, http.StatusCreated, nil)
	bob.sees("Write a question (2)")
	ada.press("More")
	ada.keepsFocus("Start recording", `[aria-label=More]`)
	ada.press("Questions")
	ada.clickOn(inQuestion("the sun", "Show to everyone"))
	ada.clickOn(inQuestion("two tides", "Finish current and show this"))
	bob.sees("Write a question (1)")
	bob.run(facesInView)
	ada.run(facesInView)
	ada.pressInDialog("Start a poll")
	ada.keepsFocus("Start this poll", ".chip.questions")
	bob.sees("Results appear when it closes")
	bob.run(spotlightIsWhole)
	ada.run(spotlightIsWhole)
	bob.picture("long-spotlight-listener")
	ada.picture("long-spotlight-host")

	ada.counts(1)
	bob.press("Ask to speak")
	ada.keepsFocus("Approve Bob", "main h1")
	ada.counts(0)
	bob.menu("Stop speaking")
	ada.clickOn(`//section[contains(@class, "crowd")]//button[contains(., "Bob")]`)
	ada.keepsFocus("Invite to speak", ".crowd .face")

	// The last listener stays in the list for as long as the focus is on him.
	bob.press("Join as speaker")
	ada.counts(0)
	ada.run(`document.activeElement.matches(".crowd .face")`)
	ada.press("More")
	ada.until("has no list of listeners", `document.querySelector(".crowd") === null`, e2e.Patience)

	ada.keepsFocus("End room", "dialog, dialog *")
	ada.sees("Anyone with the link can then play the recording.") // the room has never been public
	ada.keepsFocus("End for everyone", "main h1")
}
