package page

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rotunda/client/rtc"
	"rotunda/tools/e2e"
)

const (
	busyLine = "The room is very busy, so you are a few seconds behind."
	// meshRequests is a page script for the paths that the page has requested from nodes, apart from itself and its reports.
	meshRequests = `performance.getEntriesByType("resource").map((r) => r.name).filter((url) => !/\/cdn\/|\/hls-reports/.test(url))`
)

// crowdedRoom is a room in a full mesh with a CDN. Its host sends adasVoice.
type crowdedRoom struct {
	mesh    *e2e.Mesh
	cdn     *e2e.CDN
	ada     *e2e.Caller
	id      string
	path    string        // in the API
	players []*rtc.Player // one for each place
}

func startCrowdedRoom(t *testing.T, cache string) *crowdedRoom {
	t.Helper()
	r := new(crowdedRoom)
	r.mesh, r.cdn = e2e.StartMeshWithCDN(t, cache)
	r.ada = e2e.NewCaller(t, r.mesh.URLs[0], "Ada")
	var made struct{ ID string }
	r.ada.Call("POST", "/v1/rooms", `{"title":"Full house","mode":"qa","policy":{"muteOnEntry":false}}`, http.StatusCreated, &made)
	r.id, r.path = made.ID, "/v1/rooms/"+made.ID
	speech := generate(t, "ada.wav", fmt.Sprintf("aevalsrc=0.15*(sin(2*PI*%g*t)+sin(2*PI*%g*t)):s=16000:d=300", adasVoice[0], adasVoice[1]))
	e2e.Terminal(t, "speak", r.ada.URL+"/r/"+r.id, "--token", r.ada.Token, "--file", speech)
	return r
}

// fill takes every place, and waits until the second node sends new pages to the CDN.
func (r *crowdedRoom) fill(t *testing.T) {
	t.Helper()
	for _, node := range r.mesh.URLs {
		player, err := e2e.NewCaller(t, node, "Early").DialPlayer(r.path + "/whep?pin")
		if err != nil && !strings.Contains(err.Error(), "503") { // the host may hold the node's place
			t.Fatal(err)
		}
		if err == nil {
			r.players = append(r.players, player)
		}
	}
	e2e.Until(t, "the mesh is full", func() bool { return strings.Contains(string(fetched(t, r.link())), r.cdn.URL) })
}

func (r *crowdedRoom) link() string { return r.mesh.URLs[1] + "/r/" + r.id }

// listen joins the room in a page that shows its link, and waits until the CDN's audio plays.
func (r *crowdedRoom) listen(p *page) {
	p.t.Helper()
	p.fill("Your name", p.who)
	p.press("Start listening")
	p.sees(busyLine)
	p.hears(adasVoice, true)
}

// hang replaces the CDN with a server that accepts connections and never responds, until the returned function is called.
func (r *crowdedRoom) hang(t *testing.T) (stop func()) {
	t.Helper()
	r.cdn.Stop()
	listener, err := net.Listen("tcp", strings.Replace(r.cdn.URL, "http://localhost", "127.0.0.1", 1))
	if err != nil {
		t.Fatal(err)
	}
	stop = func() { _ = listener.Close() } // the second call fails
	t.Cleanup(stop)
	return stop
}

// Bob arrives at a full mesh on a phone. He listens through nginx, takes part, and is approved to speak.
func TestOverflowListenerTakesPart(t *testing.T) {
	r := startCrowdedRoom(t, "nginx")
	r.fill(t)
	bob := &layoutChecker{page: openBrowser(t, "Bob", bobsVoice.record(t))}
	bob.resize(smallPhone, 1)
	bob.open(r.link())
	r.listen(bob.page)
	bob.until("sees who speaks", tile("Ada", "speaking", "true"), e2e.Patience)

	r.ada.Call("PATCH", r.path, `{"title":"<b>Sold out</b>"}`, http.StatusOK, nil)
	r.ada.Call("POST", r.path+"/pins", `{"url":"https://example.org/tides","note":"The tide table"}`, http.StatusOK, nil)
	r.ada.Call("POST", r.path+"/polls", `{"text":"Which coast?","options":["East","West"],"live":true}`, http.StatusOK, nil)
	postCaptions(r.ada, r.id, captionLine{ID: "1", Lang: "en", Text: "Good evening."})
	var question struct{ ID string }
	e2e.NewCaller(t, r.ada.URL, "Dan").Call("POST", r.path+"/questions", `{"text":"Why are there two tides?"}`, http.StatusCreated, &question)
	r.ada.Call("POST", r.path+"/questions/"+question.ID+"/approve", "", http.StatusOK, nil)
	for _, text := range []string{"<b>Sold out</b>", "The tide table", "Which coast?"} {
		bob.sees(text)
	}
	bob.press("Captions")
	postCaptions(r.ada, r.id, captionLine{ID: "2", Lang: "en", Text: captionMarkup})
	bob.until("reads a caption", lastCaption(captionMarkup, ""), e2e.Patience)
	bob.picture("overflow")
	bob.press("Write a question")
	bob.sees("Why are there two tides?")
	bob.wantNoMeshRequests()

	bob.clickOn(inQuestion("two tides", "Vote"))
	bob.until("has voted", `document.querySelector(".question-vote[aria-pressed=true]")?.innerText.includes("1")`, e2e.Patience)
	bob.closes()
	bob.press("West")
	bob.sees("Your vote: West")
	bob.open(r.link())
	bob.press("Start listening")
	bob.sees("Your vote: West")
	bob.press("Write a question")
	bob.until("still has his vote", `document.querySelector(".question-vote[aria-pressed=true]") !== null`, e2e.Patience)
	bob.closes()
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	ada.open(r.link() + "#token=" + r.ada.Token)
	ada.sees("1 vote")
	bob.press("React")
	bob.press("Applause")
	ada.until("sees applause", `document.querySelector(".tally")?.textContent.includes("👏")`, e2e.Patience)
	e2e.Until(t, "Bob is counted", func() bool { return r.counted(t) == 1 })

	bob.press("Ask to speak")
	bob.until("has moved to WebRTC to hear his introduction", fmt.Sprintf(`!document.body.innerText.includes(%q)`, busyLine), e2e.Patience)
	user := bob.identity().User
	began := time.Now()
	r.ada.Call("POST", r.path+"/requests/"+user+"/approve", "{}", http.StatusOK, nil)
	bob.press("Turn on microphone")
	e2e.Until(t, "Bob is live", func() bool { m, _ := r.ada.Member(r.id, user); return m.Live })
	checkSpeed(t, "approval-to-live", time.Since(began), 3*time.Second)
	bob.until("has loaded the noise filter from his node", meshRequests+`.includes(location.origin + "/client/v1-noise.wasm")`, e2e.Patience)
	bob.hears(adasVoice, true)
	bob.noErrors()
}

// counted returns the mesh's number of HLS listeners.
func (r *crowdedRoom) counted(t *testing.T) (n float64) {
	for i := range r.mesh.URLs {
		n += r.mesh.Series(t, i, "rotunda_hls_listeners")
	}
	return n
}

func (p *page) wantNoMeshRequests() {
	p.t.Helper()
	p.run(`(found => { if (found.length > 0) throw new Error("requests to nodes: " + found); return true })(` + meshRequests + `)`)
}

// Bob opens the page while there are places, and is refused when he joins. He returns to WebRTC when one is free. Cyd's page says why she has no audio
// while the room is locked, she wants an interpretation, or her network or the CDN fails. Her audio returns each time without a tap.
func TestOverflowListenersLeaveTheCDN(t *testing.T) {
	expect(t, "403") // a report can cross the lock
	r := startCrowdedRoom(t, "nginx")
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	bob.open(r.link() + "?raw")
	bob.sees("Full house")
	r.fill(t)
	r.listen(bob)
	if err := r.players[0].Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	bob.until("has moved to WebRTC", fmt.Sprintf(`!document.body.innerText.includes(%q)`, busyLine), e2e.Patience)
	bob.hears(adasVoice, true)

	r.fill(t)
	cyd := openBrowser(t, "Cyd", bobsVoice.record(t))
	cyd.resize(smallPhone, 1)
	cyd.open(r.link() + "?raw")
	r.listen(cyd)
	r.ada.Call("POST", r.path+"/participants/"+r.ada.User+"/mute", "{}", http.StatusOK, nil)
	bob.hearsNothing()
	began := time.Now()
	cyd.hearsNothing()
	checkSpeed(t, "delay-behind-webrtc", time.Since(began), 6*time.Second)
	r.ada.Call("DELETE", r.path+"/participants/"+r.ada.User+"/mute", "", http.StatusOK, nil)
	cyd.hears(adasVoice, true)
	r.ada.Call("PUT", r.path+"/lock", "", http.StatusOK, nil)
	checkSpeed(t, "lock-to-silence", cyd.hearsNothing(), 15*time.Second)
	cyd.sees("The host has locked the room. The audio starts when it is unlocked.")
	cyd.picture("overflow-locked")
	bob.hears(adasVoice, true)

	r.ada.Call("DELETE", r.path+"/lock", "", http.StatusOK, nil)
	cyd.hears(adasVoice, true)

	cyd.menu("Can’t hear?")
	cyd.sees("The audio is reaching your device")
	cyd.picture("overflow-cant-hear")
	cyd.away(true)
	cyd.sees("The service cannot be reached")
	cyd.doesNotSee(busyLine)
	cyd.picture("overflow-offline")
	cyd.away(false)
	cyd.sees("The audio is reaching your device")
	cyd.closes()

	r.ada.Call("PUT", r.path+"/languages/es", "", http.StatusOK, nil)
	cyd.press("Original")
	cyd.sees("you wait for a free place without audio")
	cyd.picture("overflow-interpretation")
	cyd.tick("Spanish")
	cyd.sees("You are number 1 in line") // Bob does not ask for a second place
	cyd.hearsNothing()
	cyd.tick("Original")
	checkSpeed(t, "back-from-interpretation", cyd.hears(adasVoice, true), 3*time.Second)
	cyd.closes()
	cyd.until("listens", phase("live"), e2e.Patience)

	stop := r.hang(t)
	cyd.press("Write a question") // its script has not been loaded
	cyd.sees("Your question")
	cyd.run(`(pages => { if (pages !== 1) throw new Error(pages + " pages are rendered"); return true })(document.querySelectorAll(".room").length)`)
	cyd.picture("overflow-sheet-from-node")
	cyd.closes()
	cyd.sees("You are number 1 in line")
	cyd.menu("Can’t hear?")
	cyd.sees("You are waiting for a place")
	cyd.picture("overflow-in-line")
	cyd.closes()
	dan := openBrowser(t, "Dan", bobsVoice.record(t))
	for _, link := range []string{r.mesh.URLs[1] + "/embed/" + r.id, r.link()} {
		dan.run(fmt.Sprintf("location.assign(%q), true", link)) // open would wait for a load event that the first page never has
		dan.until("gets the files from the node", `location.search === "?direct" && document.querySelector("button")?.offsetParent != null`, e2e.Patience)
		dan.sees("Full house")
		dan.open("about:blank")
	}
	stop()
	r.cdn.Start("nginx")
	cyd.hears(adasVoice, true)
	r.ada.Call("POST", r.path+"/end", "", http.StatusOK, nil)
	cyd.sees("has ended")
}

// Eve has an iPhone. She stops hearing a removed speaker, reports the room, and is invited because of her question.
func TestOverflowOnAnIPhone(t *testing.T) {
	r := startCrowdedRoom(t, "nginx")
	mallory := e2e.NewCaller(t, r.ada.URL, "Mallory")
	stage(mallory, r.ada, r.id)
	e2e.Terminal(t, "speak", r.link(), "--token", mallory.Token, "--tone", "440", "--duration", "120s")
	r.fill(t)
	eve := openPhone(t, "Eve", iPhone)
	eve.resize(smallPhone, 1)
	eve.first(`addEventListener("ratechange", () => console.error("the speed has changed"), true)`)
	eve.open(r.link())
	eve.fill("Your name", "Eve")
	eve.press("Start listening")
	eve.until("hears Mallory", tile("Mallory", "speaking", "true"), e2e.Patience)
	eve.hears(adasVoice, false)
	r.ada.Call("DELETE", r.path+"/participants/"+mallory.User, "{}", http.StatusOK, nil)
	eve.until("mutes her buffer", `[...document.querySelectorAll("audio[src]")].some((audio) => audio.muted && !audio.paused)`, e2e.Patience)
	eve.hears(adasVoice, true)

	eve.press("More")
	eve.picture("overflow-menu")
	eve.pressInDialog("Report this room")
	eve.tick("Harassment")
	eve.press("Send report")
	eve.sees("Your report was sent.")

	eve.press("Write a question")
	eve.paste("Your question", "Why are there two tides?")
	eve.pressInDialog("Send")
	eve.sees("Your question was sent.")
	eve.open(r.link())
	eve.press("Start listening")
	eve.sees(busyLine)
	var list struct{ Questions []struct{ ID string } }
	r.ada.Call("GET", r.path+"/questions?status=pending", "", http.StatusOK, &list)
	if len(list.Questions) != 1 {
		t.Fatalf("the host has %d questions, want 1", len(list.Questions))
	}
	r.ada.Call("POST", r.path+"/questions/"+list.Questions[0].ID+"/invite", "", http.StatusOK, nil)
	eve.sees("Ada invited you to speak.")
	eve.picture("overflow-invited")
	eve.press("Join as speaker")
	eve.sees("Turn on microphone")
	eve.until("has moved to WebRTC", `[...document.querySelectorAll("audio")].some((audio) => audio.srcObject?.active)`, e2e.Patience)
	eve.hears(adasVoice, true)
	eve.noErrors()
}

// The embed, hls.js and Firefox listen through Varnish.
func TestOverflowInOtherPlayers(t *testing.T) {
	r := startCrowdedRoom(t, "varnishd")
	r.fill(t)
	eve := openBrowser(t, "Eve", bobsVoice.record(t))
	eve.open(r.mesh.URLs[1] + "/embed/" + r.id)
	eve.press("Listen")
	eve.hears(adasVoice, true)
	eve.sees("Ada · A few seconds behind")
	eve.picture("overflow-embed")
	eve.wantNoMeshRequests()
	eve.noErrors()

	files := httptest.NewServer(http.FileServer(http.Dir(filepath.Join(e2e.Root(t), "tools/interop/node_modules/hls.js/dist"))))
	defer files.Close()
	eve.open(files.URL)
	eve.run(fmt.Sprintf(`import("/hls.mjs").then(({ default: Hls }) => {
		const [hls, audio] = [new Hls(), document.body.appendChild(new Audio())];
		hls.loadSource(%q);
		hls.attachMedia(audio);
		document.body.prepend(Object.assign(document.createElement("button"), { textContent: "Play", onclick: () => audio.play() }));
	}), true`, r.ada.URL+r.path+"/listen.m3u8"))
	eve.press("Play")
	eve.hears(adasVoice, true)
	eve.until("has played 8 s without a gap", `(({ played }) => played.length === 1 && played.end(0) - played.start(0) > 8)(document.querySelector("audio"))`, e2e.Patience)
	eve.open("about:blank")

	fay := startFirefox(t, r.link(), "FIREFOX_MOCK_OUTPUT=1")
	fay.do("open")
	fay.until("plays segments and marks Ada as speaking", func(s firefoxState) bool {
		return s.Phase == "live" && strings.Contains(s.Text, busyLine) && len(s.Speaking) == 1
	})
	fay.do(`holds [...document.querySelectorAll("audio")].some((audio) => !audio.paused && audio.currentTime > 8 && audio.played.length === 1)`)
	fay.do("holds " + meshRequests + ".length === 0")
}
