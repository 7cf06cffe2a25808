package e2e

import (
	"fmt"
	"net/http"
	"testing"
)

// A live speaker can see and mute their microphone from every dialog, and M works wherever the focus is, except in a text field.
func TestPageMuteIsAlwaysWithinReach(t *testing.T) {
	node := sharedNode(t).urls[0]
	host, guest := newCaller(t, node, "Ada"), newCaller(t, node, "Bob")
	var made struct{ ID string }
	const details = `{"title":"Within reach","mode":"rotation","rules":"Be kind.","record":true,"policy":{"questions":"automatic"}}`
	host.call("POST", "/v1/rooms", details, http.StatusCreated, &made)
	path := "/v1/rooms/" + made.ID
	guest.call("POST", path+"/questions", `{"text":"Why?"}`, http.StatusCreated, nil)
	host.call("DELETE", path+"/participants/cyd", `{"ban":true}`, http.StatusOK, nil)
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	ada.open(node + "/r/" + made.ID + "?raw#token=" + host.Token)
	ada.press("Go on stage")
	ada.speaksUp()
	host.call("PUT", path+"/lock", "", http.StatusOK, nil)
	const reachable = `(b => { const r = b?.getBoundingClientRect(); return !!r && b.contains(document.elementFromPoint(r.x + r.width / 2, r.y + r.height / 2)) })
		([...document.querySelectorAll("dialog[open]")].at(-1)?.querySelector(":scope > .own-microphone.%s"))`
	for i, presses := range [][]string{
		{"More"}, {"Share"}, {"Leave"}, {"Microphone settings"}, {"REC"}, {"REC", "Remove my voice"}, {"Locked"}, {"Turns"}, {"Ada, Host"},
		{"Questions"}, {"Questions", "Start a poll"}, {"Questions", "Bob"}, {"Questions", "Bob", "Report"}, {"More", "Pin a link"}, {"More", "End room"},
		{"More", "Room settings"}, {"More", "Room settings", "Edit room"}, {"More", "Room settings", "Room rules"}, {"More", "Room settings", "Turns"},
		{"More", "Room settings", "Set up captions"}, {"More", "Room settings", "Interpretation"},
		{"More", "People and moderation"}, {"More", "People and moderation", "Participants"}, {"More", "People and moderation", "Talk time"},
		{"More", "People and moderation", "Moderation log"}, {"More", "People and moderation", "Banned users"},
		{"More", "Your settings"}, {"More", "Your settings", "Connection details"}, {"More", "Your settings", "Your profile"},
		{"More", "Your settings", "Your profile", "Sign out"},
	} {
		ada.press(presses[0])
		for _, name := range presses[1:] {
			ada.pressInDialog(name)
		}
		sizes := []size{phone, desktop}
		ada.show(sizes[i%2], "light")
		ada.until(fmt.Sprint("sees the live microphone in ", presses), fmt.Sprintf(reachable, "open"), patience)
		ada.clickOn(`(//dialog)[last()]/button[contains(., "Mute myself")]`)
		ada.until("is muted", `document.querySelector(".stage .person").dataset.muted === "true"`, patience)
		ada.show(sizes[1-i%2], "light")
		ada.until(fmt.Sprint("sees the muted microphone in ", presses), fmt.Sprintf(reachable, "shut"), patience)
		ada.key("m")
		ada.until("is live again", fmt.Sprintf(reachable, "open"), patience)
		ada.show(phone, "light")
		ada.until("has closed all dialogs", `([...document.querySelectorAll(".sheet-close")].at(-1)?.click(), !document.querySelector("dialog"))`, patience)
	}
	ada.menu("Edit room")
	ada.until("types a title", `document.activeElement.matches("dialog input")`, patience)
	ada.key("m")
	ada.until("has typed an m and is still live", `document.activeElement.value.includes("m") && `+fmt.Sprintf(reachable, "open"), patience)
	ada.clickOn(`//button[@aria-label="Back"]`)
	ada.sees("Reintroduce the room")
	ada.screen("submenu-live")
	ada.closes()

	// On a desktop, the questions stand beside the room, and stay there while a sheet is open.
	ada.show(desktop, "light")
	ada.press("Questions")
	ada.sees("Why?")
	ada.press("Mute")
	ada.press("More")
	ada.closes()
	ada.run(`document.querySelector(".questions-column").getBoundingClientRect().left >= document.querySelector(".inside").getBoundingClientRect().right - 1`)
	ada.accessible("the column of questions", everything)
	ada.screen("questions-column")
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
