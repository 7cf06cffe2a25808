package page

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"rotunda/tools/e2e"
)

// questionCode is a page script for the chunks of questions and polls that the page has fetched.
const questionCode = `performance.getEntriesByType("resource").flatMap((e) => /assets\/(panel|spotlight)-/.exec(e.name)?.[1] ?? []).sort().join()`

// inQuestion returns the XPath of a button in the listed question that contains a text.
func inQuestion(text, button string) string {
	return fmt.Sprintf(`//li[@class="question"][contains(., %q)]//button[contains(., %q)]`, text, button)
}

// Bob writes a question, Ada approves and shows it, invites him and marks it as answered. She runs a poll, and the replay has the
// question as a chapter and the poll at its moment. Cyd never opens the panel.
func TestPageQuestionsAndPolls(t *testing.T) {
	expect(t, "429")
	const question = `<img src=x onerror=alert(1)> Why are there two tides a day?`
	node := sharedNode(t).URLs[0]
	host := e2e.NewCaller(t, node, "Ada")
	var made struct{ ID string }
	host.Call("POST", "/v1/rooms", `{"title":"How tides work","mode":"qa","record":true,"policy":{"muteOnEntry":false}}`, http.StatusCreated, &made)
	path, link := "/v1/rooms/"+made.ID, node+"/r/"+made.ID
	e2e.Terminal(t, "speak", link, "--token", host.Token, "--tone", "440", "--duration", "10m")
	join := func(name, token string) *layoutChecker {
		l := &layoutChecker{page: openBrowser(t, name, bobsVoice.record(t))}
		l.open(link + "#token=" + token)
		l.clickOn(`//form[contains(@class, "join")]//button[@type="submit"]`)
		l.until("is in the room", phase("live"), e2e.Patience)
		return l
	}
	cydToken := e2e.NewCaller(t, node, "Cyd").Token
	ada, bob, cyd := join("Ada", host.Token), join("Bob", e2e.NewCaller(t, node, "Bob").Token), join("Cyd", cydToken)

	bob.press("Write a question")
	bob.sees("No questions here yet.")
	bob.run(`(e => (e.value = "界".repeat(281), e.dispatchEvent(new Event("input")), true))(document.querySelector("textarea"))`)
	bob.sees("That text is too long. 281/280")
	bob.fill("Your question", question)
	bob.clickOn(`//label[contains(., "Hide my name")]`)
	bob.pressInDialog("Send")
	bob.sees("Waiting for approval")
	bob.fill("Your question", "And why?")
	bob.pressInDialog("Send")
	bob.sees("Wait a few seconds before you send another question.")
	for i := range 24 {
		text := []string{"Does the moon matter more than the sun?", "لماذا يختلف ارتفاع المد من ساحل إلى آخر؟"}[i%2]
		e2e.NewCaller(t, node, []string{"Dan", "ليلى"}[i%2]).Call("POST", path+"/questions", fmt.Sprintf(`{"text":"%s (%d)"}`, text, i), http.StatusCreated, nil)
	}

	ada.press("Questions (25)")
	ada.sees("Name hidden")
	ada.screen("questions-host")
	ada.sweep("the host's questions")
	for _, text := range []string{"two tides", "(0)", "آخر؟ (1)"} {
		ada.clickOn(inQuestion(text, "Approve"))
		ada.doesNotSeeSoon(text)
	}
	bob.clickOn(inQuestion("لماذا", "Vote"))
	bob.until("has voted", `document.querySelector(".question-vote[aria-pressed=true]")?.innerText.includes("1")`, e2e.Patience)
	bob.screen("questions-listener")
	bob.sweep("a listener's questions")
	bob.closes()
	cyd.sees("Write a question (3)")
	cyd.run(questionCode + ` === ""`)

	ada.pressInDialog("Unanswered")
	ada.clickOn(inQuestion("two tides", "Show to everyone"))
	cyd.sees(question)
	cyd.run(`document.querySelector(".spotlight").innerText.includes("Anonymous") && !document.querySelector(".spotlight img")`)
	ada.pressInDialog("Start a poll")
	ada.fill("Question", "Which coast do you live on?")
	ada.fill("Option 1", "East")
	ada.fill("Option 2", "West")
	ada.screen("poll-form")
	ada.pressInDialog("Start a poll")
	cyd.sees("West")
	cyd.screen("spotlight-listener")
	cyd.check("the current question and poll")
	cyd.press("West")
	cyd.sees("100%")
	cyd.sees("Your vote: West")
	ada.sees("1 vote")
	cyd.run(questionCode + ` === "spotlight" && !performance.getEntriesByType("resource").some((e) => e.name.includes("/questions"))`)
	cyd.open("about:blank")
	cyd.open(link + "#token=" + cydToken)
	cyd.until("sees her vote after a reload", `document.querySelector(".poll-result:has(.icon) bdi")?.textContent === "West"`, e2e.Patience)
	bob.press("East")
	ada.sees("2 votes")
	ada.screen("spotlight-host")
	cyd.open(node + "/embed/" + made.ID)
	cyd.resize(size{"embed", 480, 190}, 1)
	cyd.sees(question)
	cyd.sees("West 50%")
	cyd.run(`(h => h.clientHeight > 15 &&
		getComputedStyle(h).clipPath === "none" && document.documentElement.scrollHeight <= 190)(document.querySelector("h1"))`)
	cyd.run(`(e => e.clientHeight % parseFloat(getComputedStyle(e).lineHeight) === 0)(document.querySelector("#spotlight"))`) // no line is cut
	cyd.picture("spotlight-embed")
	cyd.open("about:blank")

	ada.press("Close poll")
	bob.sees("Final result")
	ada.press("Other actions")
	ada.press("Invite to speak")
	bob.sees("invited you")
	ada.press("Mark as answered")
	bob.doesNotSeeSoon(question)
	host.Call("PATCH", path+"/recording", `{"access":"link"}`, http.StatusOK, nil)
	host.Call("POST", path+"/end", "", http.StatusOK, nil)

	bob.until("sees the question as a chapter", `document.querySelector(".replay-side")?.innerText.includes("two tides a day?")`, e2e.Patience)
	bob.press("Poll at")
	bob.until("sees the poll in the replay", `document.querySelector(".replay-polls .poll-share")?.textContent === "50%"`, e2e.Patience)
	bob.screen("replay-poll")
	const counted = `[...document.querySelectorAll(".totals div")].map((e) => e.innerText.replace(/\s+/g, " ")).join()`
	ada.until("sees questions and votes in the summary", counted+`.endsWith("Questions 25,Answered 1,Votes in polls 2")`, e2e.Patience)
	ada.screen("summary-questions")
	ada.press("Questions and polls")
	ada.sees("Download questions")
	ada.noErrors()
}

// doesNotSeeSoon waits until the page no longer shows a text.
func (p *page) doesNotSeeSoon(text string) time.Duration {
	p.t.Helper()
	return p.until("no longer sees "+text, fmt.Sprintf(`![...document.querySelectorAll(".question, .spotlight")].some((e) => e.innerText.includes(%q))`, text), e2e.Patience)
}
