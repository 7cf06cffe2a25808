package page

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"rotunda/tools/e2e"
)

// replayAudio is a page script for the replay's audio element.
const replayAudio = `document.querySelector(".replay audio")`

// replayIndex is the part of a recording's index that the test reads.
type replayIndex struct {
	Began    time.Time
	Duration float64
	Cut      bool
	Turns    []struct {
		Name        string
		From, Until float64
	}
}

// A stranger finds a published replay in the lobby, plays it and follows its host. The host finds it under "Your rooms",
// trims, cuts and renames it, edits its chapters, and finally deletes it.
func TestPageReplay(t *testing.T) {
	expect(t, "404")
	mesh := sharedNode(t)
	ada := e2e.NewCaller(t, mesh.URLs[0], "Ada")
	l := &layoutChecker{page: openBrowser(t, "Eve", adasVoice.record(t))}
	l.first(`window.testActions = {}; navigator.mediaSession.setActionHandler = (action, handler) => { window.testActions[action] = handler }`)
	l.open(mesh.URLs[0])
	l.sees("No room is live right now.")
	l.until("has neither tabs nor a search", `!document.querySelector(".lobby-tabs, .search")`, e2e.Patience)
	l.screen("replay-lobby-empty")

	room := recordTwoSpeakers(t, ada)
	l.open(mesh.URLs[0])
	for tab, empty := range map[string]string{"Following": "You are not following anyone yet", "Replays": "No replays yet", "Your rooms": "You have no rooms yet"} {
		l.press(tab)
		l.sees(empty)
	}
	path := "/v1/rooms/" + room
	var index replayIndex
	ada.Call("GET", path+"/recording", "", http.StatusOK, &index)
	ada.Call("PATCH", path+"/recording", `{"access":"public"}`, http.StatusOK, nil)
	ada.Call("POST", "/v1/rooms", `{"title":"Planning the next season","visibility":"private"}`, http.StatusCreated, nil)
	ada.Call("POST", "/v1/rooms", fmt.Sprintf(`{"title":"Storm surges","startsAt":%q}`, time.Now().Add(48*time.Hour).Format(time.RFC3339)), http.StatusCreated, nil)
	e2e.Until(t, "the link preview has the length", func() bool { return bytes.Contains(fetched(t, mesh.URLs[0]+"/r/"+room), []byte("Listen · 1 min")) })

	l.open(mesh.URLs[0])
	l.fill("Search for rooms", "tides")
	l.until("finds only the replay", `[...document.querySelectorAll(".card-title")].map(e => e.textContent).join() === "How tides work"`, e2e.Patience)
	l.screen("replay-lobby-search")
	l.press("How tides work")
	l.playsReplay(index)
	l.sharesPassage(ada.URL + "/r/" + room)
	l.press("Follow Ada")
	l.sees("Unfollow")
	l.open(mesh.URLs[0])
	l.press("Following")
	l.until("sees Ada's public rooms", `[...document.querySelectorAll(".agenda .card-title")].map(e => e.textContent).join() === "Storm surges,How tides work"`, e2e.Patience)
	l.screen("replay-lobby-following")

	identity, err := json.Marshal(map[string]string{"user": ada.User, "name": "Ada", "token": ada.Token})
	if err != nil {
		t.Fatal(err)
	}
	l.run(fmt.Sprintf(`(localStorage.setItem("rotunda.identity", %q), true)`, identity))
	l.open(mesh.URLs[0])
	l.press("Your rooms")
	l.sees("Planning the next season")
	l.screen("replay-lobby-mine")
	l.checkDialog("your rooms")
	l.press("How tides work")
	l.until("remembers the speed", replayAudio+`?.playbackRate === 1.5 && `+replayAudio+`.readyState > 0`, e2e.Patience)
	l.trimsReplay(ada, path, index)
	l.editsChapters()
	l.cutsReplay()
	l.renamesReplay()
	l.downloadsTracks()

	l.open(mesh.URLs[0]) // the player must not load the file while its access changes
	ada.Call("DELETE", path+"/recording/agreement", "", http.StatusOK, nil)
	ada.Call("PATCH", path+"/recording", `{"whole":true,"access":"private"}`, http.StatusOK, nil)
	l.open(mesh.URLs[0] + "/r/" + room)
	l.until("plays without the speaker who withdrew", replayFaces+` === "Bob" && `+replayAudio+`.duration > 1`, e2e.Patience)
	e2e.Until(t, "the preview does not offer a private recording", func() bool { return !bytes.Contains(fetched(t, mesh.URLs[0]+"/r/"+room), []byte("Listen ·")) })
	l.press("Share")
	l.press("Share a passage")
	l.press("Copy link")
	l.sees("This replay is private, so the link works only for its owner.")
	l.press("Cancel")
	l.noErrors()
	l.restoresEmptyReplay(ada, path) // the browser logs its 404 as an error

	l.press("Manage")
	l.press("Delete…")
	l.tick("The room and its recording")
	l.screen("replay-delete")
	l.press("Delete permanently")
	l.sees("This room was deleted")
}

// recordTwoSpeakers records a room in which Ada speaks, pins a link, and then Bob speaks. Cyd speaks without consenting.
func recordTwoSpeakers(t *testing.T, ada *e2e.Caller) (room string) {
	t.Helper()
	var made struct{ ID string }
	ada.Call("POST", "/v1/rooms", `{"title":"How tides work","description":"Why the sea rises twice a day, and why the tables are sometimes wrong.","tags":["sea"]}`, http.StatusCreated, &made)
	path, link := "/v1/rooms/"+made.ID, ada.URL+"/r/"+made.ID
	bob, cyd := e2e.NewCaller(t, ada.URL, "Bob"), e2e.NewCaller(t, ada.URL, "Cyd")
	ada.Follow(made.ID) // she stays connected, so the host role does not pass on
	stage(bob, ada, made.ID)
	stage(cyd, ada, made.ID)
	ada.Call("POST", path+"/recording", "", http.StatusOK, nil)
	e2e.Terminal(t, "speak", link, "--token", cyd.Token, "--tone", "660", "--duration", "5s")
	e2e.Terminal(t, "speak", link, "--token", ada.Token, "--tone", "440", "--duration", "12s").Wait(e2e.Patience)
	ada.Call("POST", path+"/pins", `{"url":"https://example.org/tides","note":"The tide table"}`, http.StatusOK, nil)
	e2e.Terminal(t, "speak", link, "--token", bob.Token, "--agree", "--tone", "550", "--duration", "9s").Wait(e2e.Patience)
	ada.Call("POST", path+"/end", "", http.StatusOK, nil)
	return made.ID
}

// Page scripts for the names on the replay's stage, and for the names that are highlighted.
const (
	replayFaces    = `[...document.querySelectorAll(".replay .person-name")].map(e => e.textContent).join()`
	replaySpeaking = `[...document.querySelectorAll(".replay [data-speaking=true] .person-name")].map(e => e.textContent).join()`
)

// publishes publishes the replay on the page.
func (p *page) publishes() {
	p.t.Helper()
	p.selects(`.edition select`, "public")
	p.press("Publish for everyone")
}

// sharesByLink lets anyone with the link play the replay of a public room.
func (p *page) sharesByLink() {
	p.t.Helper()
	p.selects(`.edition select`, "link")
	p.sees("anyone who saw it in the lobby may have the link")
	p.screen("share-by-link")
	p.press("Share by link")
	p.sees("Changes saved.")
}

// seekReplay moves the seek bar.
func (p *page) seekReplay(position float64) {
	p.t.Helper()
	p.run(fmt.Sprintf(`(i => { i.value = %f; i.dispatchEvent(new Event("input", {bubbles: true})); return true })(document.querySelector(".timeline-seek"))`, position))
	p.replayIsAt(position)
}

// replayIsAt waits until the player is at a position. Trims snap to audio frames, which are up to 400 ms apart.
func (p *page) replayIsAt(position float64) {
	p.t.Helper()
	p.until(fmt.Sprintf("is at %.1f s", position), fmt.Sprintf(`%[1]s.readyState > 0 && Math.abs(%[1]s.currentTime - %f) < .5`, replayAudio, position), e2e.Patience)
}

// playsReplay uses the player with the keyboard, the mouse and the lock screen.
func (l *layoutChecker) playsReplay(index replayIndex) {
	l.t.Helper()
	first, last := index.Turns[0], index.Turns[len(index.Turns)-1]
	l.sees("Why the sea rises twice a day")
	l.until("shows the speakers who consented", replayFaces+` === "Ada,Bob" && `+replayAudio+`.readyState > 0`, e2e.Patience)
	l.doesNotSee("Cyd")
	l.key(kb.ArrowRight)
	l.replayIsAt(min(15, index.Duration))
	l.key(kb.ArrowLeft)
	l.replayIsAt(0)
	l.key(" ")
	l.until("plays", replayAudio+`.currentTime > 0`, e2e.Patience)
	l.run(`(window.testActions.pause(), navigator.mediaSession.metadata.artist === "Ada")`)
	l.seekReplay(first.From + .2)
	l.until("highlights Ada, and shows no pin yet", replaySpeaking+` === "Ada" && !document.querySelector(".replay-pin a")`, e2e.Patience)
	l.run(`(window.testActions.nexttrack(), true)`)
	l.until("is in the pin's chapter", `document.querySelector(".chapters [aria-current=true]").textContent.includes("The tide table")`, e2e.Patience)
	l.seekReplay(last.Until - .5)
	l.until("highlights Bob, and shows the pin", replaySpeaking+` === "Bob" && document.querySelector(".replay-pin a")?.href === "https://example.org/tides"`, e2e.Patience)
	l.run(`(s => { s.value = "1.5"; s.dispatchEvent(new Event("change", { bubbles: true })); return true })(document.querySelector(".replay-transport select"))`)
	l.run(`(scrollTo(0, 0), true)`)
	l.screen("replay-page")
	l.checkDialog("replay")
}

// trimsReplay moves the start by keyboard and the end by touch, and checks that saving keeps the position.
func (l *layoutChecker) trimsReplay(ada *e2e.Caller, path string, whole replayIndex) {
	l.t.Helper()
	const handle = `document.querySelector(".timeline-handle.%s")`
	l.press("Manage")
	l.press("Trim")
	l.until("has the focus on the first handle", `document.activeElement === `+fmt.Sprintf(handle, "from"), e2e.Patience)
	for second := 1; second <= 3; second++ {
		l.key(kb.ArrowRight)
		l.until("moves the start", fmt.Sprintf(handle+`.ariaValueNow === "%d"`, "from", second), e2e.Patience)
	}
	l.dragByTouch(fmt.Sprintf(handle, "until"), -40)
	l.until("moves the end", fmt.Sprintf(handle+`.ariaValueNow < %f`, "until", whole.Duration-1), e2e.Patience)
	l.seekReplay(6)
	l.screen("replay-trim")
	l.checkDialog("trimming")
	l.press("Save")
	l.press("Manage")
	l.sees("Undo trim")
	l.screen("replay-manage")
	l.closes()
	var trimmed replayIndex
	ada.Call("GET", path+"/recording", "", http.StatusOK, &trimmed)
	removed := trimmed.Began.Sub(whole.Began).Seconds()
	if !trimmed.Cut || removed < 2.9 || trimmed.Duration > whole.Duration-4 {
		l.t.Errorf("the trim removed %.1f s at the start and left %.1f of %.1f s; want 3 s and at least 1 s at the end", removed, trimmed.Duration, whole.Duration)
	}
	l.until("has the trimmed file", fmt.Sprintf(`Math.abs(%s.duration - %f) < .3`, replayAudio, trimmed.Duration), e2e.Patience)
	l.replayIsAt(3)
}

// editsChapters adds a chapter, and then deletes all chapters.
func (l *layoutChecker) editsChapters() {
	l.t.Helper()
	const chapters = `[...document.querySelectorAll(".chapters bdi")].map(e => e.textContent).join()`
	l.press("Manage")
	l.press("Edit chapters")
	l.press("Add chapter")
	l.until("has the focus in the new chapter", `document.activeElement.matches(".chapter-row input") && document.activeElement.value === ""`, e2e.Patience)
	l.key("The moon")
	l.screen("replay-chapters")
	l.checkDialog("chapters")
	l.press("Save")
	l.until("has the new chapter", chapters+` === "How tides work,The moon,The tide table"`, e2e.Patience)
	l.replayIsAt(3)
	l.press("Manage")
	l.press("Edit chapters")
	for left := 2; left >= 0; left-- {
		l.clickOn(`//div[@class="chapter-row"]/button`)
		l.until("has deleted a chapter", fmt.Sprintf(`document.querySelectorAll(".chapter-row").length === %d`, left), e2e.Patience)
	}
	l.press("Save")
	l.until("has no chapters", `!document.querySelector(".chapters")`, e2e.Patience)
}

// cutsReplay previews a cut of two seconds, makes it, and undoes it.
func (l *layoutChecker) cutsReplay() {
	l.t.Helper()
	lasts := func(seconds float64) {
		l.until(fmt.Sprintf("has a file of %.1f s", seconds), fmt.Sprintf(`Math.abs(%s?.duration - %f) < .1`, replayAudio, seconds), e2e.Patience)
	}
	whole := recordingDuration(l.page)
	l.seekReplay(2)
	l.press("Manage")
	l.press("Cut a passage")
	l.sees("End here")
	l.seekReplay(4)
	l.press("End here")
	l.screen("replay-cut")
	l.sees("Length: 0:02")
	l.run(`(window.testSeeks = [], ` + replayAudio + `.addEventListener("seeking", (e) => testSeeks.push(e.target.currentTime)), true)`)
	l.press("Preview")
	l.until("skips the passage, and pauses after it",
		fmt.Sprintf(`testSeeks.map(Math.round).join() === "0,4" && %[1]s.paused && %[1]s.currentTime >= 7`, replayAudio), e2e.Patience)
	l.seekReplay(4)
	l.press("Cut it out")
	lasts(whole - 2)
	l.replayIsAt(2)
	l.sees("0:02 removed")
	l.run(`(document.querySelector(".cuts").scrollIntoView({block: "center"}), true)`)
	l.screen("replay-cuts")
	l.press("Undo cut")
	lasts(whole)
}

// restoresEmptyReplay undoes a cut from another device that has left no audio.
func (l *layoutChecker) restoresEmptyReplay(ada *e2e.Caller, path string) {
	l.t.Helper()
	from, until := time.Now().Add(-time.Hour).Format(time.RFC3339), time.Now().Format(time.RFC3339)
	ada.Call("PATCH", path+"/recording", fmt.Sprintf(`{"addCuts":[{"from":%q,"until":%q}]}`, from, until), http.StatusOK, nil)
	l.sees("The recording is empty.")
	l.screen("replay-all-cut")
	l.press("Undo cut")
	l.until("has the audio again", replayAudio+`?.duration > 1`, e2e.Patience)
}

// renamesReplay changes the title and the description.
func (l *layoutChecker) renamesReplay() {
	l.t.Helper()
	l.press("Manage")
	l.press("Edit title and description")
	l.fill("Title", "Spring tides")
	l.fill("Description", "Twice a month.")
	l.screen("replay-details")
	l.press("Save")
	l.until("has the new title", `document.querySelector("h1").textContent === "Spring tides" && document.title.startsWith("Spring tides")`, e2e.Patience)
	l.sees("Twice a month.")
}

// dragByTouch drags the element that a script returns horizontally with one finger.
func (p *page) dragByTouch(element string, pixels float64) {
	p.t.Helper()
	p.resize(phone, 1)
	p.run(`(` + element + `.scrollIntoView({block: "center"}), true)`)
	p.painted()
	x := evalNumber(p, `(r => r.x + r.width / 2)(`+element+`.getBoundingClientRect())`)
	y := evalNumber(p, `(r => r.y + r.height / 2)(`+element+`.getBoundingClientRect())`)
	when := input.TimeSinceEpoch(p.afterLooking().Unix())
	for _, event := range []input.DispatchTouchEventParams{
		{Type: "touchStart", TouchPoints: []*input.TouchPoint{{X: x, Y: y}}},
		{Type: "touchMove", TouchPoints: []*input.TouchPoint{{X: x + pixels/2, Y: y}}},
		{Type: "touchMove", TouchPoints: []*input.TouchPoint{{X: x + pixels, Y: y}}},
		{Type: "touchEnd", TouchPoints: []*input.TouchPoint{}},
	} {
		event.Timestamp = when
		err := chromedp.Do(p.ctx, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
			_, err := chromedp.Call(ctx, input.DispatchTouchEvent, event)
			return err
		}))
		if err != nil {
			p.t.Fatalf("%s: %s: %v", p.who, event.Type, err)
		}
	}
	p.show(phone, "light")
}

// sharesPassage copies the link of a passage and opens it. Playback stops at its end, and the link's preview names it.
func (l *layoutChecker) sharesPassage(link string) {
	l.t.Helper()
	l.run(`(navigator.clipboard.writeText = async (text) => { window.testCopied = text; }, ` + replayAudio + `.pause(), true)`)
	l.seekReplay(4)
	l.doesNotSee("Manage")
	l.press("Share")
	l.sees("Download MP3")
	l.screen("replay-share")
	l.press("Share a passage")
	l.sees("End here")
	l.seekReplay(7)
	l.clickOn(`//div[@class="replay-ends"]/button[2]`)
	l.screen("replay-choose-passage")
	seconds := evalNumber(l.page, `fetch(document.querySelector(".replay-trimmer a[download]").href).then((r) => r.arrayBuffer())
		.then((file) => new AudioContext().decodeAudioData(file)).then((passage) => passage.duration)`)
	if seconds < 3 || seconds > 4.2 {
		l.t.Errorf("the passage's MP3 file lasts %.2f s, want 3 s rounded outwards to whole seconds", seconds)
	}
	l.clickOn(`//div[@class="replay-trimmer"]//button[@class="primary"]`)
	l.until("has copied a link", `window.testCopied !== undefined`, e2e.Patience)
	copied, err := chromedp.Run(l.ctx, chromedp.Evaluate[string](`testCopied`))
	if err != nil || !strings.HasPrefix(copied, link+"?t=") {
		l.t.Fatalf("the passage's link is %q (%v)", copied, err)
	}
	if !bytes.Contains(fetched(l.t, copied), []byte("Passage")) {
		l.t.Error("the preview does not name the passage")
	}
	l.open(copied)
	l.sees("Passage from 0:0")
	l.until("starts at the passage", replayAudio+`.currentTime > 2.9 && `+replayAudio+`.currentTime < 4.1`, e2e.Patience)
	l.screen("replay-passage")
	l.checkDialog("passage")
	l.clickOn(`//button[contains(@class, "replay-play")]`)
	l.until("stops at its end", fmt.Sprintf(`%[1]s.paused && %[1]s.played.length > 0 && %[1]s.played.end(0) >= 6.9 && %[1]s.played.end(0) < 9`, replayAudio), e2e.Patience)
}

// downloadsTracks checks that the owner gets a file for each speaker who agreed, as long as the trimmed recording.
func (l *layoutChecker) downloadsTracks() {
	l.t.Helper()
	l.press("Manage")
	l.clickOn(`//summary[contains(., "Separate tracks")]`)
	l.until("is offered two tracks", `[...document.querySelectorAll(".tracks a")].map((a) => a.textContent).sort().join() === "Ada,Bob"`, e2e.Patience)
	l.screen("replay-tracks")
	for i := range 2 {
		longer := evalNumber(l.page, fmt.Sprintf(`fetch(document.querySelectorAll(".tracks a")[%d].href).then((r) => r.arrayBuffer())
			.then((file) => new AudioContext().decodeAudioData(file)).then((track) => track.duration - %s.duration)`, i, replayAudio))
		if math.Abs(longer) > 0.1 {
			l.t.Errorf("track %d is %.2f s longer than the recording", i, longer)
		}
	}
}
