package page

import (
	"fmt"
	"net/http"
	"testing"

	"rotunda/tools/e2e"
)

// A live speaker can see and mute their microphone from every dialog, and M works wherever the focus is, except in a text field.
func TestPageMuteIsAlwaysWithinReach(t *testing.T) {
	node := sharedNode(t).URLs[0]
	host, guest := e2e.NewCaller(t, node, "Ada"), e2e.NewCaller(t, node, "Bob")
	var made struct{ ID string }
	const details = `{"title":"Within reach","mode":"rotation","rules":"Be kind.","record":true,"policy":{"questions":"automatic"}}`
	host.Call("POST", "/v1/rooms", details, http.StatusCreated, &made)
	path := "/v1/rooms/" + made.ID
	guest.Call("POST", path+"/questions", `{"text":"Why?"}`, http.StatusCreated, nil)
	host.Call("DELETE", path+"/participants/cyd", `{"ban":true}`, http.StatusOK, nil)
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	ada.open(node + "/r/" + made.ID + "?raw#token=" + host.Token)
	ada.press("Go on stage")
	ada.speaksUp()
	host.Call("PUT", path+"/lock", "", http.StatusOK, nil)
	const reachable = `(b => { const r = b?.getBoundingClientRect(); return !!r && b.contains(document.elementFromPoint(r.x + r.width / 2, r.y + r.height / 2)) })
		([...document.querySelectorAll("dialog[open]")].at(-1)?.querySelector(":scope > .own-microphone.%s"))`
	for i, presses := range [][]string{
		{"More"}, {"Share"}, {"Leave"}, {"Microphone settings"}, {"REC"}, {"REC", "Remove my voice"}, {"Locked"}, {"Turns"}, {"Ada, Host"},
		{"Questions"}, {"Questions", "Start a poll"}, {"Questions", "Bob"}, {"Questions", "Bob", "Report"}, {"More", "Pin a link"}, {"More", "End room"},
		{"More", "Room settings"}, {"More", "Room settings", "Edit room"}, {"More", "Room settings", "Room rules"}, {"More", "Room settings", "Turns"},
		{"More", "Room settings", "Set up captions"}, {"More", "Room settings", "Interpretation"},
		{"More", "People and moderation"}, {"More", "People and moderation", "Participants"}, {"More", "People and moderation", "Talk time"},
		{"More", "People and moderation", "Moderation log"}, {"More", "People and moderation", "Banned users"},
		{"More", "Your settings"}, {"More", "Your settings", "Can’t hear?"}, {"More", "Your settings", "Your profile"},
		{"More", "Your settings", "Your profile", "Sign out"},
	} {
		ada.press(presses[0])
		for _, name := range presses[1:] {
			ada.pressInDialog(name)
		}
		sizes := []size{phone, desktop}
		ada.show(sizes[i%2], "light")
		ada.until(fmt.Sprint("sees the live microphone in ", presses), fmt.Sprintf(reachable, "open"), e2e.Patience)
		ada.clickOn(`(//dialog)[last()]/button[contains(., "Mute myself")]`)
		ada.until("is muted", `document.querySelector(".stage .person").dataset.muted === "true"`, e2e.Patience)
		ada.show(sizes[1-i%2], "light")
		ada.until(fmt.Sprint("sees the muted microphone in ", presses), fmt.Sprintf(reachable, "shut"), e2e.Patience)
		ada.key("m")
		ada.until("is live again", fmt.Sprintf(reachable, "open"), e2e.Patience)
		ada.show(phone, "light")
		ada.until("has closed all dialogs", `([...document.querySelectorAll(".sheet-close")].at(-1)?.click(), !document.querySelector("dialog"))`, e2e.Patience)
	}
	ada.menu("Edit room")
	ada.until("types a title", `document.activeElement.matches("dialog input")`, e2e.Patience)
	ada.key("m")
	ada.until("has typed an m and is still live", `document.activeElement.value.includes("m") && `+fmt.Sprintf(reachable, "open"), e2e.Patience)
	ada.clickOn(`//button[@aria-label="Back"]`)
	ada.sees("Reintroduce the room")
	ada.screen("submenu-live")
	ada.closes()

	// Paused playback leaves the mute button in place, and the M key can be turned off.
	ada.run(`(document.querySelectorAll("audio").forEach((a) => a.pause()), true)`)
	ada.sees("Tap to play audio")
	ada.sees("You are live")
	ada.screen("paused-while-live")
	ada.press("Tap to play audio")
	ada.press("Microphone settings")
	ada.tick("Mute and unmute with the M key")
	ada.screen("mute-key-switch")
	ada.key("m")
	ada.closes()
	ada.sees("You are live")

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
	expect(t, "404")
	mesh := e2e.StartMesh(t)
	ada, bob := openBrowser(t, "Ada", adasVoice.record(t)), openBrowser(t, "Bob", bobsVoice.record(t))
	link := ada.opensRoom(mesh.URLs[0], "Unnoticed")
	ada.speaksUp()
	ada.menu("Start recording")
	bob.open(mesh.URLs[1] + link + "?raw")
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.press("Ask to speak")
	ada.press("Approve Bob")
	bob.until("is asked in the dock first", `!!document.querySelector(".dock .consent") && document.querySelector(".dock .mic-button")?.disabled`, e2e.Patience)
	bob.screen("consent-first")
	bob.press("record me")
	bob.speaksUp()
	const unrecorded = `[...document.querySelectorAll(".stage .person")].filter((p) => p.innerText.includes("Not recorded")).length`
	ada.until("sees that both are recorded", unrecorded+` === 0`, e2e.Patience)
	bob.press("REC")
	bob.press("Remove my voice")
	bob.press("Delete permanently")
	ada.until("sees that Bob is not recorded", unrecorded+` === 1`, e2e.Patience)
	ada.screen("not-recorded")

	e2e.Until(t, "a few seconds are recorded", func() bool { return len(recordedSpeakers(t, mesh, 24_000, 1)) > 0 })
	ada.menu("End room")
	ada.press("End for everyone")
	ada.selects(`.edition select`, "public")
	ada.sees("Let everyone listen to this replay?")
	ada.screen("publish")
	ada.press("Cancel")
	ada.until("has not published", `document.querySelector(".edition select").value === "private"`, e2e.Patience)
	ada.sharesByLink()
	ada.selects(`.edition select`, "private")
	e2e.Until(t, "restricting needs no confirmation", func() bool { return evalNumber(ada, recordingInfoScript+`.then((r) => r.status ?? 200)`) == 404 })
}
