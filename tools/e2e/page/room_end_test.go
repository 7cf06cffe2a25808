package page

import (
	"net/http"
	"testing"

	"rotunda/tools/e2e"
)

// slowFeed defines holdFeed, which delays the event feed until half a second after the page has reacted to the loss of its audio.
const slowFeed = `{
	const real = fetch;
	let held, release;
	window.holdFeed = () => !!(held = new Promise((resolve) => (release = resolve)));
	window.fetch = async (url, init) => {
		const response = await real(url, init);
		if (held && /\/whep(\/[^/]+|\?.*)?$/.test(url)) setTimeout(release, 500);
		if (!String(url).includes("/events")) return response;
		return new Response(response.body.pipeThrough(new TransformStream({ transform: async (chunk, to) => (await held, to.enqueue(chunk)) })), response);
	};
}`

func TestPageDoesNotReconnectToAnEndedRoom(t *testing.T) {
	node := sharedNode(t).URLs[0]
	host := e2e.NewCaller(t, node, "Ada")
	room := host.Room("A short show")
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	bob.first(slowFeed)
	bob.open(node + "/r/" + room)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.until("is in the room", phase("live"), e2e.Patience)
	bob.run(`holdFeed()`)
	host.Call("POST", "/v1/rooms/"+room+"/end", "", http.StatusOK, nil)
	bob.sees("This room has ended")
	bob.noErrors()
}
