package e2e

import (
	"net/http"
	"testing"
)

// A live speaker can see and mute their microphone from any dialog, and M works wherever the focus is, except in a text field.
func TestMuteIsAlwaysWithinReach(t *testing.T) {
	mesh := startMesh(t)
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	ada.opensRoom(mesh.urls[0], "Within reach")
	ada.speaksUp()
	const reachable = `(b => { const r = b?.getBoundingClientRect(); return !!r && b.contains(document.elementFromPoint(r.x + r.width / 2, r.y + r.height / 2)) })
		(document.querySelector("dialog[open] .own-microphone.open"))`
	for _, s := range []size{phone, desktop} {
		ada.show(s, "light")
		for _, button := range []string{"More", "Share", "Microphone settings", "Leave"} {
			ada.press(button)
			ada.until("sees the microphone in "+button, reachable, patience)
			ada.pressInDialog("Mute myself")
			ada.until("is muted", `document.querySelector(".stage .person").dataset.muted === "true"`, patience)
			ada.run(`(document.querySelector("dialog[open] .sheet-head button").focus(), true)`)
			ada.key("m")
			ada.until("is live again", reachable, patience)
			ada.closes()
		}
	}
	ada.press("More")
	ada.screen("menu-live")
	ada.closes()
	ada.menu("Edit room")
	ada.until("types a title", `document.activeElement.matches("dialog input")`, patience)
	ada.key("m")
	ada.until("has typed an m and is still live", `document.activeElement.value.includes("m") && `+reachable, patience)
}

// A new speaker answers the question about the recording before the microphone opens. A replay becomes more public only after a confirmation.
func TestNothingIsRecordedOrPublishedUnnoticed(t *testing.T) {
	mesh := startMesh(t)
	ada, bob := openBrowser(t, "Ada", adasVoice.record(t)), openBrowser(t, "Bob", bobsVoice.record(t))
	link := ada.opensRoom(mesh.urls[0], "Unnoticed")
	ada.speaksUp()
	ada.menu("Start recording")
	bob.open(mesh.urls[1] + link + "?raw")
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.press("Ask to speak")
	ada.press("Approve Bob")
	bob.until("is asked in the dock first", `!!document.querySelector(".dock .consent") && document.querySelector(".dock .mic-button")?.disabled`, patience)
	bob.screen("consent-first")
	bob.press("record me")
	bob.speaksUp()
	const unrecorded = `[...document.querySelectorAll(".stage .person")].filter((p) => p.innerText.includes("Not recorded")).length`
	ada.until("sees that both are recorded", unrecorded+` === 0`, patience)
	bob.press("REC")
	bob.press("Remove my voice")
	bob.press("Delete permanently")
	ada.until("sees that Bob is not recorded", unrecorded+` === 1`, patience)
	ada.screen("not-recorded")

	until(t, "a few seconds are recorded", func() bool { return len(mesh.recordedSpeakers(t, 24_000, 1)) > 0 })
	ada.menu("End room")
	ada.press("End for everyone")
	ada.selects(`.edition select`, "public")
	ada.sees("Let everyone listen to this replay?")
	ada.screen("publish")
	ada.press("Cancel")
	ada.until("has not published", `document.querySelector(".edition select").value === "link"`, patience)
	ada.selects(`.edition select`, "private")
	ada.until("is not offered to publish", `document.querySelector(".edition button") === null`, patience)
}

// Firefox 110 lacks Intl.Segmenter, and Safari 16 lacks AbortSignal.any.
func TestQuestionsInTheOldestBrowsers(t *testing.T) {
	mesh := startMesh(t)
	host := &caller{t: t, url: mesh.urls[0], Token: signedAs(t, mesh, "ada", "Ada")}
	var room struct{ ID string }
	host.call("POST", "/v1/rooms", `{"title":"Tea","policy":{"questions":"automatic"}}`, http.StatusCreated, &room)
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	bob.first(`delete Intl.Segmenter; delete AbortSignal.any`)
	bob.open(mesh.urls[0] + "/r/" + room.ID)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.press("Write a question")
	bob.fill("Your question", "Why tea?")
	bob.run(`(document.querySelector(".ask-form [type=checkbox]").click(), true)`)
	bob.closes()
	bob.press("Write a question")
	const kept = `(f => f?.question.value === "Why tea?" && f.querySelector("[type=checkbox]").checked)(document.querySelector(".ask-form"))`
	bob.until("has the whole draft", kept, patience)
	bob.press("Send")
	bob.sees("Remove")
}
