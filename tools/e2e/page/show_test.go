package page

import (
	"fmt"
	"testing"
	"time"

	"rotunda/tools/e2e"
)

const showTitle = "Tides and salt"

// TestPageHostOwnsHerShow follows a guest from scheduling a recorded weekly series, through editing and publishing an episode and
// losing her cookies, to next week's room.
func TestPageHostOwnsHerShow(t *testing.T) {
	mesh := sharedNode(t)
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	ada.schedulesShow(mesh.URLs[0])
	ada.hostsEpisode(mesh)

	ada.hasHeading(showTitle)
	const chapters = `[...document.querySelectorAll(".chapters bdi")].map(e => e.textContent).join()`
	ada.until("sees both titles as chapters", fmt.Sprintf(`%s === %q`, chapters, showTitle+",The moon"), e2e.Patience)

	episode, whole := ada.location(), recordingDuration(ada)
	isCut := fmt.Sprintf(`Math.abs(%s?.duration - %v) < 0.1`, replayAudio, whole-1)
	ada.seekReplay(1)
	ada.press("Manage")
	ada.press("Cut a passage")
	ada.sees("End here")
	ada.seekReplay(2)
	ada.press("End here")
	ada.press("Cut it out")
	ada.until("has a shorter replay", isCut, e2e.Patience)
	ada.publishes()
	ada.sees("It stays for as long as it is published.")
	ada.screen("show-published")
	ada.press("Get a recovery link")
	recovery := ada.copiesRecoveryLink()
	ada.noErrors()

	ada = openBrowser(t, "Ada with an empty browser", adasVoice.record(t))
	ada.open(mesh.URLs[0])
	ada.press("Your rooms")
	ada.sees("Open your recovery link")
	ada.open(recovery)
	ada.press("Sign in")
	ada.sees("You are signed in as Ada.")
	ada.open(episode)
	ada.sees("Manage")
	ada.until("has the shorter replay", isCut, e2e.Patience)
	ada.press("Go to the next room")
	ada.sees("Prepare your room")
	ada.hasHeading(showTitle)
	ada.hasRecordSwitches("true,true")
	ada.sees("Record your voice?")
	ada.noErrors()
}

// schedulesShow schedules a recorded weekly series as a new guest.
func (p *page) schedulesShow(node string) {
	p.t.Helper()
	p.open(node + "/?raw")
	p.press("Start a room")
	p.fill("Room title", showTitle)
	p.fill("Your name", p.who)
	p.click(`//label[normalize-space(.)="Later"]//input`, "Later")
	p.beginsAt(time.Now().Add(24 * time.Hour))
	p.choose("Repeat", "weekly")
	p.press("Schedule room")
	p.sees("Prepare your room")
	p.tick("Record this room")
	p.hasRecordSwitches("true,true")
	p.screen("show-prepare")
}

// hostsEpisode starts the room, speaks under two titles, and ends it.
func (p *page) hostsEpisode(mesh *e2e.Mesh) {
	p.t.Helper()
	p.press("Start room")
	p.press("Start now")
	p.speaksUp()
	e2e.Until(p.t, "the first chapter is recorded", func() bool { return len(recordedSpeakers(p.t, mesh, 8_000, 1)) > 0 })
	p.menu("Edit room")
	p.fill("Room title", "The moon")
	p.sees("A new chapter")
	p.screen("show-retitle")
	p.pressInDialog("Save")
	p.hasHeading("The moon")
	p.sees(showTitle)
	p.doesNotSee("Requests to speak")
	p.screen("show-live")
	e2e.StartListener(p.t, p.location()).AwaitPackets(100) // the second chapter
	e2e.Until(p.t, "a few seconds are recorded", func() bool { return len(recordedSpeakers(p.t, mesh, 24_000, 1)) > 0 })
	p.menu("End room")
	p.press("End for everyone")
	p.sees("Go to the next room")
}

func (p *page) hasHeading(title string) {
	p.t.Helper()
	p.until("sees the heading "+title, fmt.Sprintf(`document.querySelector("h1")?.textContent === %q`, title), e2e.Patience)
}

// hasRecordSwitches waits for the states of the switches for this room and for later rooms, separated by a comma.
func (p *page) hasRecordSwitches(want string) {
	p.t.Helper()
	const states = `[...document.querySelectorAll(".prepare [role=switch]")].map(e => e.ariaBusy === "true" ? "busy" : e.checked).join()`
	p.until("has the recording switches at "+want, fmt.Sprintf(`%s === %q`, states, want), e2e.Patience)
}

// Backstage, a host chooses another microphone and finds help with her audio.
func TestPageHostChecksHerAudio(t *testing.T) {
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	ada.first(`{
		const capture = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices);
		navigator.mediaDevices.getUserMedia = async (constraints) => window.testStream = await capture(constraints);
	}`)
	ada.schedulesShow(sharedNode(t).URLs[0])
	ada.press("Sound check")
	ada.sees("Unmute")
	ada.menu("People and moderation")
	ada.sees("Moderation log")
	ada.doesNotSee("Talk time")
	ada.closes()

	ada.press("Test microphone")
	const selector = `document.querySelector("dialog select[name=device]")`
	ada.until("can choose a microphone", selector+`?.length > 2`, e2e.Patience)
	ada.run(`(s => (s.selectedIndex = 2, s.dispatchEvent(new Event("change"))))(` + selector + `)`)
	ada.until("captures that microphone", `testStream.getTracks()[0].getSettings().deviceId === `+selector+`.options[2].value`, e2e.Patience)
	ada.pressInDialog("Test microphone")
	ada.sees("Good.")
	ada.sees("Noise suppression")
	ada.screen("show-sound-check")
	ada.closes()

	ada.press("Unmute")
	ada.menu("Can’t hear?")
	ada.sees("Nobody else is speaking")
	ada.until("sees her connection", `/Round trip\s+\d+ ms\s+Transport\s+UDP/.test(document.body.innerText)`, e2e.Patience)
	ada.doesNotSee("Your code for support")
	ada.screen("show-cant-hear")
	ada.pressInDialog("Microphone settings")
	ada.sees("Mute myself and test")
	ada.noErrors()
}
