package page

import (
	"bytes"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"rotunda/tools/e2e"
)

// The interpreters' tones, in Hz. Cyd is a bot, and Bob uses the page.
const cydsTone, bobsTone = 950, 700

// interpretedRoom is a recorded room in which Ada hosts, Bob and Cyd interpret into Spanish, and Dee listens.
type interpretedRoom struct {
	t             *testing.T
	mesh          *e2e.Mesh
	id            string
	ada, bob, dee *layoutChecker
	cyd           *e2e.Caller
}

// TestPageInterpretation follows a channel from its setup to its replay.
func TestPageInterpretation(t *testing.T) {
	expect(t, "422")
	browser := func(name string, v voice) *layoutChecker {
		return &layoutChecker{page: openBrowser(t, name, v.record(t))}
	}
	r := &interpretedRoom{t: t, mesh: sharedNode(t)}
	r.ada, r.bob, r.dee = browser("Ada", adasVoice), browser("Bob", bobsVoice), browser("Dee", bobsVoice)
	r.setUp()
	r.switchLanguage()
	r.handOver()
	r.useOtherPlayers()
	r.removeLanguage()
	r.replay()
}

// A speaker with a microphone receives the floor and the interpreter on separate tracks, so the page must lower the floor by their levels.
// The console shows the interpreter and the channel.
func TestPageLowersFloorUnderQuietInterpreter(t *testing.T) {
	mesh := sharedNode(t)
	node := mesh.URLs[0]
	ada, bob, cyd := e2e.NewCaller(t, node, "Ada"), e2e.NewCaller(t, node, "Bob"), e2e.NewCaller(t, node, "Cyd")
	room := ada.Room("Tides")
	link, path := node+"/r/"+room, "/v1/rooms/"+room
	stage(bob, ada, room)
	stage(cyd, ada, room)
	ada.Call("PUT", path+"/languages/es", "", http.StatusOK, nil)
	ada.Call("PUT", path+"/interpreters/"+cyd.User, `{"language":"es"}`, http.StatusOK, nil)
	for speaker, filter := range map[*e2e.Caller]string{ada: "sine=440:d=300,volume=6dB", cyd: "sine=950:d=300,volume=-10dB"} {
		file := filepath.Join(t.TempDir(), "tone.wav")
		if out, err := exec.Command("ffmpeg", "-v", "error", "-f", "lavfi", "-i", filter, "-ar", "8000", file).CombinedOutput(); err != nil {
			t.Fatalf("ffmpeg: %v: %s", err, out)
		}
		e2e.Terminal(t, "speak", link, "--token", speaker.Token, "--file", file)
	}
	p := openBrowser(t, "Bob", bobsVoice.record(t))
	p.open(link + "?raw&lang=es#token=" + bob.Token)
	p.clickOn(`//form[contains(@class, "join")]//button[@type="submit"]`)
	p.press("Turn on microphone")
	// The floor is 16 dB louder than the interpreter, and must be 10 to 18 dB quieter.
	p.until("has lowered the floor by 26 to 34 dB", `[...document.querySelectorAll("audio")].some((a) => !a.muted && a.volume > 0.02 && a.volume < 0.05)`, e2e.Patience)
	cyd.Call("POST", path+"/participants/"+cyd.User+"/mute", "", http.StatusOK, nil)
	p.until("has restored the floor", `[...document.querySelectorAll("audio")].every((a) => a.muted || a.volume === 1)`, e2e.Patience)

	olga := openConsole(t, node, e2e.ConsoleOperator(t, mesh))
	olga.press("Rooms")
	olga.press("Tides")
	olga.sees("Interpreter (es)")
	olga.until("sees the channel", `document.querySelector("[aria-label=Channels]")?.textContent.includes("Cyd")`, e2e.Patience)
	olga.checkConsole("channels")
}

// url returns the address of the room's page or embed.
func (r *interpretedRoom) url(kind string) string {
	return r.mesh.URLs[0] + "/" + kind + "/" + r.id + "?raw&pin"
}

// inspect checks the accessibility and the layout of the current screen.
func (l *layoutChecker) inspect(name string) {
	l.t.Helper()
	l.screen("interpretation-" + name)
	l.checkDialog(name)
}

// hearsInterpreter waits until the page plays the floor with the interpreter who has this tone, and without the other.
// For 0, it waits for the floor alone.
func (p *page) hearsInterpreter(tone float64) {
	p.t.Helper()
	p.waitFor(fmt.Sprintf("hears the floor and %v Hz", tone), []float64{adasVoice[0], cydsTone, bobsTone}, func(all []heard) bool {
		has := func(i int) bool {
			return slices.ContainsFunc(all, func(h heard) bool { return h.Level > loud && h.Above[i] > max(clear, slices.Max(h.Above)-30) })
		}
		return has(0) && has(1) == (tone == cydsTone) && has(2) == (tone == bobsTone)
	})
}

// setUp adds the languages and assigns Cyd while the room is scheduled. It then starts the room and invites Bob.
func (r *interpretedRoom) setUp() {
	ada, bob, node := r.ada, r.bob, r.mesh.URLs[0]
	host := e2e.NewCaller(r.t, node, "Ada")
	r.id = schedule(host, "An evening with old radios")
	ada.open(node + "/r/" + r.id + "?raw&pin#token=" + host.Token)
	ada.menu("Interpretation")
	ada.sees("No languages yet.")
	ada.picture("interpretation-empty")
	ada.selectOption("dialog select", "*")
	ada.fill("Language code", "not a tag")
	refused := ada.expects("This is not a valid language code.")
	ada.press("Add language")
	refused()
	for _, tag := range []string{"es", "ar"} {
		ada.selectOption("dialog select", tag)
		ada.press("Add language")
		ada.until("has added "+tag, fmt.Sprintf(`!document.querySelector("dialog option[value=%s], dialog :disabled")`, tag), e2e.Patience)
	}
	ada.press("Invite interpreter")
	ada.clickOn(`//dialog//summary`)
	ada.fill("User ID", "cyd")
	ada.clickOn(`//dialog//details//button`)
	ada.until("has assigned Cyd", `!document.querySelector("dialog dialog") && !!document.querySelector("[data-status]")`, e2e.Patience)
	host.Call("POST", "/v1/rooms/"+r.id+"/start", "", http.StatusOK, nil)

	bob.first(`localStorage.setItem("rotunda.microphone", '{"push":true}')`) // it must not apply to an interpreter
	bob.open(r.url("r"))
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.until("listens", phase("live"), e2e.Patience)
	ada.press("Invite interpreter")
	ada.fill("Search by name", "Bob")
	ada.until("finds Bob", `document.querySelector(".roster").textContent.includes("Bob")`, e2e.Patience)
	ada.inspect("invite")
	ada.clickOn(`//dialog//button[contains(., "Bob")]`)
	bob.sees("Ada invited you to interpret into Spanish.")
	bob.picture("interpretation-invitation")
	bob.press("Join as interpreter")
	bob.sees("Spanish channel")

	host.Call("POST", "/v1/rooms/"+r.id+"/recording", "", http.StatusOK, nil)
	host.Call("PATCH", "/v1/rooms/"+r.id+"/recording", `{"access":"link"}`, http.StatusOK, nil)
	bob.press("Yes, record me")
	r.cyd = &e2e.Caller{T: r.t, URL: node, Token: signedAs(r.t, r.mesh, "cyd", "Cyd", "--bot")}
	r.cyd.Call("POST", "/v1/rooms/"+r.id+"/requests", "{}", http.StatusOK, nil)
	e2e.Terminal(r.t, "speak", node+"/r/"+r.id, "--pin", "--token", r.cyd.Token, "--agree", "--tone", fmt.Sprint(cydsTone), "--duration", "20m")
	ada.sees("On air")
	ada.inspect("setup")
	ada.closes()
	bob.sees("Cyd is on air")
	bob.inspect("interpreter")
	ada.clickOn(`//form[contains(@class, "join")]//button[@type="submit"]`)
	ada.speaksUp()
}

// switchLanguage measures the gap when Dee switches, and checks that her choice survives a reload.
func (r *interpretedRoom) switchLanguage() {
	dee := r.dee
	dee.open(r.url("r"))
	dee.fill("Your name", "Dee")
	dee.press("Start listening")
	dee.press("Audio language")
	dee.sees("Interpreted by Cyd")
	dee.sees("No interpreter on air")
	dee.run(`document.querySelectorAll(".stage .person").length === 1`)
	dee.inspect("picker")
	dee.hearsInterpreter(0)
	dee.measureSilences()
	dee.tick("Spanish")
	dee.hearsInterpreter(cydsTone)
	dee.tick("Original")
	dee.hearsInterpreter(0)
	dee.tick("Arabic") // the next choice overtakes this one
	dee.tick("Spanish")
	dee.hearsInterpreter(cydsTone)
	dee.wantSeamlessSwitch("language")
	dee.open(r.url("r"))
	dee.press("Start listening")
	dee.hearsInterpreter(cydsTone)
	dee.inspect("listener")
}

// handOver passes the channel to Bob and back. Bob then listens to Cyd, so his page must lower the floor.
func (r *interpretedRoom) handOver() {
	bob := r.bob
	bob.press("Take over")
	bob.sees("You are on air")
	r.dee.hearsInterpreter(bobsTone)
	r.dee.press("Audio language")
	r.dee.sees("Interpreted by Bob")
	r.dee.closes()
	bob.hearsInterpreter(0)
	e2e.Until(r.t, "Cyd's node has muted her", func() bool { m, _ := r.cyd.Member(r.id, "cyd"); return m.Muted })
	relieved := bob.expects("Cyd took over. You are muted.")
	r.cyd.Call("DELETE", "/v1/rooms/"+r.id+"/participants/cyd/mute", "", http.StatusOK, nil)
	relieved()
	r.dee.hearsInterpreter(cydsTone)

	const lowered = `[...document.querySelectorAll("audio")].some((a) => !a.muted && a.volume < 0.2)`
	bob.press("Audio language")
	bob.tick("Spanish")
	bob.hearsInterpreter(cydsTone)
	bob.until("has lowered the floor", lowered, e2e.Patience)
	r.dee.until("plays the mix at full volume", "!"+lowered, e2e.Patience)
	bob.tick("Original")
	bob.until("has restored the floor", "!"+lowered, e2e.Patience)
	bob.closes()
	bob.press("Stop interpreting")
	bob.clickOn(`//dialog//button[contains(., "Stop interpreting")]`)
	bob.sees("Ask to speak")
}

// useOtherPlayers chooses the language in the embed, which uses the public client, and on the HTTP stream.
func (r *interpretedRoom) useOtherPlayers() {
	bob := r.bob
	e2e.Until(r.t, "the node lists the room as live", r.embedIs("live"))
	bob.show(size{"embed", 480, 190}, "light")
	bob.first(`delete window.RTCPeerConnection`)
	bob.open(r.url("embed") + "&lang=es-MX")
	bob.press("Listen")
	bob.hearsInterpreter(cydsTone)
	bob.picture("interpretation-embed")
	bob.accessible("languages in the embed", appearance)
	bob.run(`([...document.querySelectorAll("audio")].forEach((a) => delete a.testStream), true)`) // a captured stream keeps its first source
	bob.selectOption("#language", "")
	bob.hearsInterpreter(0)
	bob.press("Pause")
}

// embedIs returns a condition that holds when the node serves the embed for a room in this state.
func (r *interpretedRoom) embedIs(state string) func() bool {
	return func() bool {
		_, body := (&e2e.Caller{T: r.t, URL: r.url("embed")}).Ask("GET", "", "", "")
		return bytes.Contains(body, []byte(`&#34;state&#34;:&#34;`+state+`&#34;`))
	}
}

func (r *interpretedRoom) removeLanguage() {
	ada := r.ada
	notified := r.dee.expects("Your audio language was removed.")
	ada.press("Audio language")
	ada.press("Manage languages")
	ada.press("Remove Spanish")
	ada.clickOn(`//dialog//dialog//button[.="Remove"]`)
	notified()
	r.dee.hearsInterpreter(0)
	ada.until("has one language left", `document.querySelectorAll(".channel").length === 1`, e2e.Patience)
	ada.closes()
	ada.menu("Moderation log")
	ada.sees("assigned Bob to interpret into Spanish")
	ada.sees("removed Cyd as an interpreter")
	ada.closes()
}

// replay switches the replay to the recorded channel, in the page and in the embed.
func (r *interpretedRoom) replay() {
	dee, bob := r.dee, r.bob
	r.ada.press("More")
	r.ada.press("End room")
	r.ada.press("End for everyone")
	dee.until("has the recording", replayAudio+`?.duration > 3`, e2e.Patience)
	dee.seekReplay(3)
	dee.selectOption(".replay-main .field select", "es")
	dee.press("Share")
	dee.until("offers the channel's file", `document.querySelector(".replay a[download]")?.href.includes("lang=es")`, e2e.Patience)
	dee.closes()
	r.continuesInSpanish(dee.page, 3)
	dee.until("has no notice over the list", `!document.querySelector(".note")`, e2e.Patience)
	dee.inspect("replay")
	dee.clickOn(`//button[contains(@class, "replay-play")]`)
	dee.hearsInterpreter(cydsTone)

	e2e.Until(r.t, "the node lists the room as ended", r.embedIs("ended"))
	bob.open(r.url("embed"))
	bob.until("is offered languages", `!document.querySelector("#language").hidden`, e2e.Patience)
	bob.run(`(document.querySelector("audio").currentTime = 3, true)`)
	bob.selectOption("#language", "es")
	r.continuesInSpanish(bob.page, 3)
	bob.picture("interpretation-embed-replay")
}

// continuesInSpanish checks that the page has loaded the channel at the time of day of a position in the original.
func (r *interpretedRoom) continuesInSpanish(p *page, position float64) {
	r.t.Helper()
	p.until("has loaded the channel", `(a => a.currentSrc.includes("lang=es") && a.readyState > 1)(document.querySelector("audio"))`, e2e.Patience)
	timeOf := func(query string, position float64) time.Time {
		var index struct {
			Began time.Time
			Skips []struct{ At, Length float64 }
		}
		r.cyd.At(r.mesh.URLs[0]).Call("GET", "/v1/rooms/"+r.id+"/recording"+query, "", http.StatusOK, &index)
		seconds := position
		for _, skip := range index.Skips {
			if skip.At <= position {
				seconds += skip.Length
			}
		}
		return index.Began.Add(time.Duration(seconds * float64(time.Second)))
	}
	got, want := timeOf("?lang=es", evalNumber(p, `document.querySelector("audio").currentTime`)), timeOf("", position)
	if got.Sub(want).Abs() > time.Second/2 {
		r.t.Errorf("%s: the channel continues at %v, want %v", p.who, got, want)
	}
}
