package page

import (
	"net/http"
	"testing"

	"rotunda/tools/e2e"
)

// With recording, interpretation, captions and a bot on, a phone still shows the whole title, and the stage in its top quarter.
func TestPageStatusChips(t *testing.T) {
	mesh := sharedNode(t)
	node := mesh.URLs[0]
	ada := e2e.NewCaller(t, node, "Ada")
	room := ada.Room("An evening with old radios!!")
	path := "/v1/rooms/" + room
	e2e.Terminal(t, "speak", node+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", "10m")
	ada.Call("POST", path+"/recording", "", http.StatusOK, nil)
	ada.Call("PUT", path+"/languages/es", "", http.StatusOK, nil)
	ada.Call("PATCH", path, `{"mode":"qa"}`, http.StatusOK, nil)
	openVoicesSocket(t, node, room, signedAs(t, mesh, "scribe", "Scribe"))

	for name, token := range map[string]string{"listener": e2e.NewCaller(t, node, "Bob").Token, "host": ada.Token} {
		l := &layoutChecker{page: openBrowser(t, name, bobsVoice.record(t))}
		l.open(node + "/r/" + room + "?raw#token=" + token)
		l.clickOn(`//form[contains(@class, "join")]//button[@type="submit"]`)
		l.until("is in the room", phase("live"), e2e.Patience)
		postCaptions(ada, room, captionLine{ID: name, Lang: "en", Text: "Good evening, and welcome."})
		l.until("has four chips and captions", `document.querySelectorAll(".chip:not(.poll)").length === 4 && document.querySelector(".captions-button") !== null`, e2e.Patience)
		calm := func(what string) {
			l.t.Helper()
			l.until("has the stage in the top quarter "+what, `scrollY === 0 && document.querySelector(".stage").getBoundingClientRect().top <= innerHeight / 4`, e2e.Patience)
			l.run(`(e => e.scrollWidth <= e.clientWidth && e.scrollHeight <= e.clientHeight + 4)(document.querySelector("h1"))`)  // the clip margin is 4 px
			l.run(`[...document.querySelectorAll(".chip bdi")].every((e) => e.offsetWidth >= e.scrollWidth && e.offsetTop < 20)`) // each label is whole
		}
		calm("without captions")
		l.screen("status-" + name)
		l.sweep("all chips of a " + name)
		l.clickOn(`//button[contains(@class, "captions-button")]`)
		l.sees("Good evening, and welcome.")
		calm("with captions")
		l.screen("status-captions-" + name)
		for kind, want := range map[string]string{"rec": "It is kept for 30 days", "audio-language": "No interpreter on air", "bots": "Scribe", "questions": "Unanswered"} {
			l.clickOn(`//button[contains(@class, "chip ` + kind + `")]`)
			l.until("sees the sheet of "+kind, `document.querySelector("dialog")?.innerText.includes("`+want+`")`, e2e.Patience)
			l.closes()
		}
		l.open("about:blank")
	}
}
