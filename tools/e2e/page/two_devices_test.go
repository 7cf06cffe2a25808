package page

import (
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/tools/e2e"
)

// holdableOffers is a page script. testOffers.hold ends the page's microphone session at its node, and delays further WHIP
// offers until testOffers.release is called.
const holdableOffers = `{
	const send = window.fetch.bind(window);
	let gate, hangUp;
	window.testOffers = {
		held: 0,
		refused: 0,
		hold() {
			gate = new Promise((resolve) => (this.release = () => resolve((gate = undefined))));
			hangUp();
		},
	};
	window.fetch = async (url, init) => {
		if (!String(url).includes("/whip?")) return send(url, init);
		if (gate) testOffers.held++;
		await gate;
		const response = await send(url, init);
		if (response.status === 409) testOffers.refused++;
		if (response.ok) hangUp = () => send(new URL(response.headers.get("Location"), response.url), { method: "DELETE", headers: init.headers });
		return response;
	};
}`

// TestOnePersonTwoDevices opens a speaker's personal link on two devices. One tap puts the speaker on stage. When the
// speaker starts speaking on the second device, the first shows a notice, stops sending and offers to take over. A
// device that reconnects after a takeover is refused. The test also checks that a pause by the system outlasts a change of nodes.
func TestOnePersonTwoDevices(t *testing.T) {
	mesh := e2e.StartMesh(t)
	ada := e2e.NewCaller(t, mesh.URLs[0], "Ada")
	room := ada.Room("Two devices")
	e2e.Terminal(t, "speak", mesh.URLs[0]+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", "5m")
	given := mesh.Mint(t, token.Claims{User: "bo", Name: "Bo", Room: rotunda.RoomID(room), Role: rotunda.Speaker, Expires: time.Now().Add(time.Hour)})
	phone, laptop := openBrowser(t, "Phone", bobsVoice.record(t)), openBrowser(t, "Laptop", bobsVoice.record(t))
	for i, p := range []*page{phone, laptop} {
		p.first(holdableOffers)
		p.open(mesh.URLs[1+i] + "/r/" + room + "?raw&token=" + given) // a noise filter would remove the tone, and silence has few packets
		p.press("Go on stage")
		p.speaksUp()
		p.run(`!location.href.includes("token")`)
	}
	elsewhere := func(quiet, speaks *page) {
		t.Helper()
		quiet.sees("You are speaking on another device.")
		e2e.Until(t, "Bo is heard from the other device", func() bool {
			p, _ := ada.Member(room, "bo")
			at, err := chromedp.Run(speaks.ctx, chromedp.Evaluate[string](heardAt)) // not always the node that served the page
			return err == nil && p.Live && !p.Muted && at == string(p.Node)
		})
		passed := func() float64 {
			return mesh.Series(t, e2e.At(func() string { p, _ := ada.Member(room, "bo"); return p.Node }()), "rotunda_ingest_packets_total")
		}
		before := passed()
		e2e.Until(t, "three seconds more of Bo", func() bool { return passed() > before+150 }) // neither device displaces the other meanwhile
		speaks.sees("You are live")
		quiet.sees("You are speaking on another device.")
	}
	elsewhere(phone, laptop)
	phone.press("Use this device")
	phone.press("Unmute")
	elsewhere(laptop, phone)

	// The phone loses its connection, and its reconnect arrives only after the laptop has taken over.
	phone.run(`(testOffers.hold(), true)`)
	phone.until("tries to reconnect", `testOffers.held > 0`, e2e.Patience)
	laptop.press("Use this device")
	laptop.press("Unmute")
	laptop.sees("You are live")
	phone.run(`(testOffers.release(), true)`)
	elsewhere(phone, laptop)
	// A move to a nearer node can add a second offer while the first is held.
	phone.until("has not repeated a refused offer", `testOffers.refused > 0 && testOffers.refused <= testOffers.held`, 0)

	cyd := openBrowser(t, "Cyd", adasVoice.record(t))
	cyd.open(mesh.URLs[2] + "/r/" + room)
	cyd.fill("Your name", "Cyd")
	cyd.press("Start listening")
	cyd.until("listens", phase("live"), e2e.Patience)
	cyd.hears(voice{440, 440}, false)
	cyd.run(`(document.querySelectorAll("audio").forEach((a) => a.pause()), true)`)
	cyd.sees("Tap to play audio")
	cyd.run(`(document.dispatchEvent(new Event("visibilitychange")), window.testPausedAt = performance.now(), true)`)
	mesh.Drain(t, 2) // a new connection must not resume playback either
	cyd.until("is at another node, a second later", `performance.now() - testPausedAt > 1000 && ![undefined, "`+mesh.IDs[2]+`"].includes(`+heardAt+`)`, e2e.Patience)
	cyd.until("is still paused", `[...document.querySelectorAll("audio")].every((a) => a.paused)`, 0)
	cyd.press("Tap to play audio")
	cyd.hears(voice{440, 440}, false)
}
