package page

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/internal/timing"
	"rotunda/tools/e2e"
)

// recordAudiences collects the aud claim of every token that the page sends to a node.
const recordAudiences = `{
	window.audiences = new Set();
	const send = fetch;
	window.fetch = (url, init) => {
		const sent = String(url).startsWith(%q) ? url + " " + new Headers(init?.headers).get("Authorization") : "";
		for (const [, claims] of sent.matchAll(/eyJ[\w-]+\.([\w-]+)\./g)) audiences.add(JSON.parse(atob(claims.replaceAll("-", "+").replaceAll("_", "/"))).aud);
		return send(url, init);
	};
}`

// Two browsers load the page from a core node, whose media routes they cannot reach. They hold a private room through an edge,
// and record and caption it. An operator then revokes the edge in the console.
func TestBrowsersUseAnEdge(t *testing.T) {
	mesh := e2e.StartMeshOf(t, e2e.BuiltBinary(t), []string{"eu-west", "eu-west-edge"})
	core, edge := mesh.URLs[0], mesh.URLs[1]
	ada, bob := openBrowser(t, "Ada", adasVoice.record(t)), openBrowser(t, "Bob", bobsVoice.record(t))
	for _, p := range []*page{ada, bob} {
		p.first(fmt.Sprintf(recordAudiences, edge))
		p.block([]*network.BlockPattern{{URLPattern: core + "/v1/rooms/*/whep*", Block: true}, {URLPattern: core + "/v1/rooms/*/whip*", Block: true}})
	}
	ada.open(edge + "/?raw") // the edge redirects to the core node
	ada.press("Start a room")
	ada.fill("Room title", "Board meeting")
	ada.tick("Private")
	ada.fill("Your name", "Ada")
	ada.press("Go live")
	ada.until("is in the room", phase("live"), e2e.Patience)
	ada.speaksUp()
	ada.press("Share")
	const shown = `[...document.querySelectorAll(".link-text")].map(e => e.textContent).find(t => t.includes("#key=")) ?? ""`
	ada.until("sees the invitation link", `(`+shown+`) !== ""`, e2e.Patience)
	link, err := chromedp.Run(ada.ctx, chromedp.Evaluate[string](shown))
	if err != nil || !strings.HasPrefix(link, core) {
		t.Fatalf("the invitation link is %q (%v), want one to the core node", link, err)
	}
	ada.closes()

	bob.open(link)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hears(adasVoice, true)
	hasSessions := func(node int) func() bool {
		return func() bool {
			return mesh.Series(t, node, "rotunda_speakers") == 1 && mesh.Series(t, node, "rotunda_listeners") == 2
		}
	}
	e2e.Until(t, "the edge has all sessions", hasSessions(1))
	ada.press("Mute")
	bob.hearsNothing()
	ada.press("Unmute")
	bob.hears(adasVoice, true)

	ada.press("More")
	ada.press("Start recording")
	ada.press("REC")
	ada.sees("Your voice is being recorded.")
	e2e.Until(t, "the core node records", func() bool { return len(recordedSpeakers(t, mesh, 0, 1)) == 1 })
	bob.hears(adasVoice, true)

	room, _, _ := strings.Cut(strings.TrimPrefix(link, core+"/r/"), "#")
	claims := token.Claims{User: "steno", ID: "steno", Room: rotunda.RoomID(room), Caption: true, Expires: time.Now().Add(time.Hour)}
	stenographer := &e2e.Caller{T: t, URL: edge, Token: mesh.Mint(t, claims)}
	stenographer.Call("POST", "/v1/rooms/"+room+"/captions", `{"lines":[{"text":"Good evening."}]}`, http.StatusNoContent, nil)
	bob.press("Captions")
	bob.until("reads the caption", lastCaption("Good evening.", ""), e2e.Patience)

	for _, p := range []*page{ada, bob} {
		if got, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](`[...audiences].join()`)); err != nil || got != token.AudienceRoom {
			t.Errorf("%s has shown the edge tokens for %q (%v), want only room tokens", p.who, got, err)
		}
	}

	bob.block(nil)
	ada.block(nil)
	olga := openConsole(t, core, e2e.ConsoleOperator(t, mesh))
	olga.clickOn(nodeButton(mesh.IDs[1]))
	olga.press("Revoke…")
	olga.checkConsole("revoke")
	olga.confirm("Revoke the node")
	e2e.Until(t, "the sessions have moved to the core node", hasSessions(0))
	bob.hears(adasVoice, true)
}

// keepSender stores the sender of the page's latest microphone connection, and counts such connections.
const keepSender = `{
	window.microphones = 0;
	const add = RTCPeerConnection.prototype.addTransceiver;
	RTCPeerConnection.prototype.addTransceiver = function (track, init) {
		const transceiver = add.call(this, track, init);
		if (init?.direction === "sendonly") window.sender = transceiver.sender, microphones++;
		return transceiver;
	};
}`

// The only core node freezes while a host speaks at an edge. The host stays live, and a newcomer listens through the edge's
// page. The host's page shows when the edge receives no audio, but not when the audio is merely silent.
func TestBrowsersAtAnEdgeWithoutCore(t *testing.T) {
	mesh := e2e.StartMeshOf(t, e2e.BuiltBinary(t), []string{"eu-west", "eu-west-edge"})
	core, edge := mesh.URLs[0], mesh.URLs[1]
	ada, bob := openBrowser(t, "Ada", adasVoice.record(t)), openBrowser(t, "Bob", bobsVoice.record(t))
	run := func(script string) {
		ada.until("runs "+script, "("+script+", true)", e2e.Patience)
	}
	ada.first(keepSender)
	ada.block([]*network.BlockPattern{{URLPattern: core + "/v1/rooms/*/whep*", Block: true}, {URLPattern: core + "/v1/rooms/*/whip*", Block: true}})
	link := ada.opensRoom(core, "Tides")
	ada.speaksUp()
	ada.sees("You are live")
	run("microphones = 0, sender.track.enabled = false")
	run(`new MutationObserver(() => window.warned ||= document.body.innerText.includes("No one can hear you"))
		.observe(document.body, {subtree: true, childList: true, characterData: true})`)

	resume := mesh.Pause(t, 0)
	e2e.Until(t, "the edge is isolated", func() bool { return mesh.Series(t, 1, "rotunda_isolated") == 1 })
	run("sender.track.enabled = true")
	bob.open(edge + link)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hears(adasVoice, true)
	ada.until("has kept the session without a warning", "microphones === 0 && !window.warned", e2e.Patience)

	run("window.track = sender.track, sender.replaceTrack(null)")
	if took := ada.until("is warned", "!!window.warned", e2e.Patience); took > 3*time.Second {
		timing.Errorf(t, "the page showed the host as live for %v without audio, want at most 3 s", took)
	} else {
		t.Logf("the warning took %v", took)
	}
	ada.doesNotSee("You are live")
	run("sender.replaceTrack(track)")
	ada.sees("You are live")

	resume()
	bob.until("becomes a guest", `localStorage.getItem("rotunda.identity") !== null`, e2e.Patience)
	bob.hears(adasVoice, true)
}
