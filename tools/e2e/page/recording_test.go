package page

import (
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// A host records a room. A listener who joins late plays it from the beginning while it is live. After it ends, the
// speakers who consented can be heard at a node that did not serve the room. When a speaker withdraws consent, their
// audio is deleted from every node.
func TestRecordAndReplay(t *testing.T) {
	mesh := e2e.StartMesh(t)
	ada, bob, cyd := openBrowser(t, "Ada", adasVoice.record(t)), openBrowser(t, "Bob", bobsVoice.record(t)), openBrowser(t, "Cyd", bobsVoice.record(t))
	link := ada.opensRoom(mesh.URLs[0], "To be heard again")
	ada.speaksUp()
	bob.open(mesh.URLs[1] + link + "?raw")
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.press("Ask to speak")
	ada.press("Approve Bob")
	bob.speaksUp()

	ada.press("More")
	ada.press("Start recording")
	ada.press("REC")
	ada.sees("Your voice is being recorded.")
	bob.sees("Record your voice?")
	bob.sees("Anyone with the link can play it, and Ada may publish it.")
	bob.press("Details")
	bob.sees("It is kept for 30 days after the room ends.")
	bob.sees("separate")
	bob.closes()
	ada.sees("Not recorded: Bob")
	ada.screen("recorded-host")
	ada.closes()
	bob.screen("recorded-ask")
	bob.press("Yes, record me")
	bob.press("REC")
	bob.sees("Your voice is being recorded.")
	bob.closes()
	e2e.Until(t, "two nodes have a few seconds of both speakers", func() bool { return len(recordedSpeakers(t, mesh, 24_000, 2)) == 2 })
	e2e.Until(t, "enough audio is recorded for a replay", func() bool { return len(recordedSpeakers(t, mesh, 48_000, 1)) > 0 })
	cyd.open(mesh.URLs[2] + link + "?raw")
	cyd.fill("Your name", "Cyd")
	cyd.press("Start listening")
	cyd.press("REC")
	cyd.press("Listen from the start")
	for _, live := range []bool{false, true} {
		if live {
			cyd.press("Skip to live")
		}
		cyd.waitFor(fmt.Sprintf("hears Ada (live: %v)", live), adasVoice[:], func(all []heard) bool {
			return len(all) == 1 && all[0].Live == live && all[0].Level > loud && all[0].Above[0] > clear
		})
		if !live {
			cyd.press("Pause") // or she could catch up while the screen is checked
			cyd.screen("from-the-beginning")
		}
	}
	ada.press("More")
	ada.press("End room")
	ada.press("End for everyone")
	cyd.sees("The replay will appear here if the host shares it.")
	cyd.screen("replay-not-shared")
	ada.sharesByLink()

	cyd.replay(mesh.URLs[2] + link)
	cyd.until("sees who talks when", `/\d:\d\d Ada/.test(document.querySelector(".turns")?.textContent)`, e2e.Patience)
	cyd.screen("replay")
	cyd.hears(adasVoice, false)
	cyd.hears(bobsVoice, false)
	inMP4 := evalNumber(cyd, `new Promise((done) => {
		const a = new Audio("/v1" + location.pathname.replace("/r/", "/rooms/") + "/recording.m4a");
		a.onloadedmetadata = () => done(a.duration);
		a.onerror = () => done(-1);
	})`)
	if long := recordingDuration(cyd); math.Abs(inMP4-long) > .1 {
		t.Errorf("the MP4 file lasts %.2f s and the Ogg file %.2f s, want the same", inMP4, long)
	}
	fay := startFirefox(t, mesh.URLs[1]+link)
	fay.do("visit")
	fay.do("wait details.replay-panel")
	fay.do(`run document.querySelector("details.replay-panel > summary").click()`)
	fay.until("has read the file, and lists who talks when", func(s firefoxState) bool { return regexp.MustCompile(`\d:\d\d\s+Ada`).MatchString(s.Text) })

	ada.editRecording(cyd, bob, mesh.URLs[2]+link)

	elsewhere := openBrowser(t, "Bob elsewhere", bobsVoice.record(t))
	elsewhere.open(mesh.URLs[2] + link + "?raw#token=" + bob.withdrawalToken())
	elsewhere.sees("Everything you said in this recording will be permanently deleted.")
	elsewhere.screen("withdrawal-link")
	elsewhere.press("Remove my voice")
	elsewhere.sees("Your voice was removed from the recording.")
	e2e.Until(t, "no node has Bob's audio", func() bool { return len(recordedSpeakers(t, mesh, 1, 1)) == 1 })
	cyd.replay(mesh.URLs[2] + link)
	cyd.hears(adasVoice, true)
	cyd.waitFor("plays past the moment at which Bob agreed", bobsVoice[:], func(all []heard) bool {
		for _, h := range all {
			if h.Above[0] > clear && h.Above[1] > clear { // a dropout in Ada's voice can raise the lower tone alone
				t.Fatalf("Bob is still heard: %+v", h)
			}
		}
		return evalNumber(cyd, `document.querySelector(".replay audio").currentTime`) > 4
	})

	ada.until("sees how long the room was, how many listened, and who talked", `/Duration: \d+:\d\d.*Peak listeners: \d.*Ada/s.test(document.querySelector("[aria-labelledby=was]")?.textContent)`, e2e.Patience)
	ada.screen("how-it-was")
	cyd.run(`(window.testPlayer = document.querySelector(".replay audio"), !testPlayer.paused)`)
	ada.press("Manage")
	ada.press("Delete…")
	ada.tick("The recording")
	ada.press("Delete permanently")
	ada.sees("Recording deleted.")
	cyd.sees("This recording was deleted")
	cyd.until("has stopped playing", `testPlayer.paused`, e2e.Patience)
	e2e.Until(t, "all recorded audio is deleted", func() bool { return len(recordedSpeakers(t, mesh, 0, 1)) == 0 })
	for _, p := range []*page{ada, bob, cyd, elsewhere} {
		p.noErrors()
	}
}

// editRecording edits the recording as the host: it adds a chapter, trims the start and restricts access. It checks the effect
// on the pages of another user and of a speaker, and then undoes the trim and the restriction.
func (p *page) editRecording(other, speaker *page, url string) {
	p.t.Helper()
	recordingDuration(p) // waits for the player
	from := recordingStart(p)
	p.press("Manage")
	p.press("Edit chapters")
	p.seekReplay(2)
	p.press("Add chapter")
	p.fill("0:02", "The moon <b>")
	p.press("Save")
	p.until("has a chapter of their own", `/0:02 The moon <b>/.test(document.querySelector(".chapters ol")?.textContent)`, e2e.Patience)
	p.replayIsAt(2)
	p.press("Manage")
	p.press("Trim")
	p.press("Start here")
	p.press("Save")
	p.waitForRecordingStart(from + 2000)
	p.screen("edition")
	moment := fmt.Sprintf("?raw&t=%d", int(recordingStart(p)/1000)+2)
	other.open(url + moment)
	other.until("is at the moment that the link names", `Math.abs(document.querySelector(".replay audio")?.currentTime - 2) <= 1.1 && document.querySelector(".replay audio").currentTime > 0`, e2e.Patience)
	other.until("sees the chapter", `/0:00 The moon <b>/.test(document.querySelector(".chapters ol")?.textContent)`, e2e.Patience)
	other.run(`(s => { s.value = "2"; s.dispatchEvent(new Event("change", { bubbles: true })); return true })(document.querySelector(".replay select"))`)
	other.until("hears it twice as fast", `document.querySelector(".replay audio").playbackRate === 2`, e2e.Patience)

	access := func(is string) {
		p.run(fmt.Sprintf(`(s => { s.value = %q; s.dispatchEvent(new Event("change", { bubbles: true })); return true })(document.querySelector(".edition select"))`, is))
	}
	access("private")
	other.sees("This recording is now private")
	other.until("has no player", `document.querySelector(".replay") === null`, e2e.Patience)
	other.open(url + "?raw")
	other.sees("This room has ended")
	other.until("is offered nothing", `document.querySelector(".replay") === null`, e2e.Patience)
	p.press("Share")
	p.until("has a download link without their own token", `JSON.parse(atob((document.querySelector(".replay a[download]")?.href.split("token=")[1]?.split(".")[1] ?? "e30").replaceAll("-", "+").replaceAll("_", "/"))).aud === "rotunda:download"`, e2e.Patience)
	p.until("plays the private recording", `(a => a?.duration > 2 && a.src === document.querySelector(".replay a[href*='.opus']").href)(document.querySelector(".replay audio"))`, e2e.Patience)
	p.closes()
	speaker.run(`(window.testOld = true, location.reload(), true)`)
	speaker.until("has reloaded the page", `!window.testOld && document.querySelector(".farewell") !== null`, e2e.Patience)
	speaker.press("Remove my voice")
	speaker.sees("Remove your voice from the recording?")
	speaker.screen("withdrawal-confirm")
	speaker.press("Cancel")
	access("link")
	p.press("Share by link")
	p.press("Manage")
	p.press("Undo trim")
	p.waitForRecordingStart(from)
}

// waitForRecordingStart waits until the recording starts at the given Unix time in milliseconds, and the player has loaded that
// version. It does not compare with the original length, because a home that learns of the room's end late keeps
// recording until then.
func (p *page) waitForRecordingStart(at float64) {
	p.t.Helper()
	e2e.Until(p.t, "the recording begins there", func() bool { late := recordingStart(p) - at; return late >= -20 && late <= 420 }) // frames of a pause are 400 ms apart
	p.until("plays that file", fmt.Sprintf(`Math.abs(document.querySelector(".replay audio")?.duration - %f) < .3`, evalNumber(p, recordingInfoScript+`.then((r) => r.duration)`)), e2e.Patience)
}

// recordingInfoScript is a page script that returns a promise of the node's description of the recording.
const recordingInfoScript = `fetch("/v1" + location.pathname.replace("/r/", "/rooms/") + "/recording").then((r) => r.json())`

// withdrawalToken gets the link that lets the page's guest withdraw their audio from another device, and returns its token.
func (p *page) withdrawalToken() (token string) {
	p.t.Helper()
	p.run(`(navigator.clipboard.writeText = async (text) => { window.testCopied = text }, true)`)
	p.press("Manage")
	p.press("Copy a link to remove it later")
	p.until("has the link", `/#token=.+/.test(window.testCopied)`, e2e.Patience)
	token, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](`window.testCopied.split("#token=")[1]`))
	if err != nil {
		p.t.Fatal(err)
	}
	return token
}

// recordingDuration returns the duration in seconds of the audio that a page plays.
func recordingDuration(p *page) float64 {
	p.t.Helper()
	// The duration is read only once, because it is NaN again while the player reloads its file after an edit.
	p.until("has the recording", `(window.testDuration = document.querySelector(".replay audio")?.duration) > 2`, e2e.Patience)
	return evalNumber(p, `window.testDuration`)
}

// recordingStart returns the wall-clock time at which the recording starts, in milliseconds.
func recordingStart(p *page) float64 {
	p.t.Helper()
	return evalNumber(p, recordingInfoScript+`.then((r) => Date.parse(r.began))`)
}

func evalNumber(p *page, script string) float64 {
	p.t.Helper()
	n, err := chromedp.Run(p.ctx, chromedp.Evaluate[float64](script, chromedp.EvalAwaitPromise))
	if err != nil {
		p.t.Fatalf("%s: %s: %v", p.who, script, err)
	}
	return n
}

// replay opens the page of an ended room and loops its recording. It starts near the end, where everyone has consented.
func (p *page) replay(url string) {
	p.t.Helper()
	p.open(url + "?raw")
	recordingDuration(p)                                                                                            // waits for the player
	p.run(`(a => { a.crossOrigin = "anonymous"; a.load(); return true })(document.querySelector(".replay audio"))`) // the page may load from another node, and the test must read the audio
	p.until("has the recording", `document.querySelector(".replay audio")?.duration > 2`, e2e.Patience)
	p.clickOn(`//*[@id="replay"]`) // browsers block playback until a user gesture
	p.run(`(a => { a.loop = true; a.currentTime = Math.max(0, a.duration - 8); a.play(); return true })(document.querySelector(".replay audio"))`)
}

// recordedSpeakers lists the speakers who have at least the given number of bytes recorded on at least the given number of
// nodes. It searches all nodes, because the room's home and standby may have changed.
func recordedSpeakers(t *testing.T, m *e2e.Mesh, bytes int64, nodes int) (voices []string) {
	t.Helper()
	folders, err := filepath.Glob(filepath.Join(m.Data, "*", "data", "recordings", "*", "*", "key"))
	if err != nil {
		t.Fatal(err)
	}
	have := map[string]int{}
	for _, f := range folders {
		var all int64
		segments, _ := filepath.Glob(filepath.Join(filepath.Dir(f), "*.voice"))
		for _, p := range segments {
			all += e2e.SizeOf(p)
		}
		if all >= bytes {
			have[filepath.Base(filepath.Dir(f))]++
		}
	}
	maps.DeleteFunc(have, func(_ string, n int) bool { return n < nodes })
	return slices.Collect(maps.Keys(have))
}
