package page

import (
	"testing"

	"rotunda/tools/e2e"
)

// TestANodeIsDrained: an operator empties the node that Bob listens at. His page goes on at another node, he hears no gap to
// speak of, and the node stops by itself.
func TestANodeIsDrained(t *testing.T) { inEachKindOfRoom(t, aListenersNodeIsDrained) }

func aListenersNodeIsDrained(t *testing.T, visibility string) {
	mesh, ada, bob := talkAcross(t, visibility)
	mesh.Drain(t, 2)
	bob.until("is at another node", `performance.getEntriesByType("resource").some(e => new URL(e.name).pathname.endsWith("/whep") && !e.name.startsWith(location.origin))`, e2e.Patience)
	bob.hears(adasVoice, true)
	bob.wantSeamlessSwitch("drain")
	bob.until("is calm", phase("live"), e2e.Patience)
	ada.until("was not disturbed", phase("live"), e2e.Patience)
}

// TestASpeakersPageIsDrained: the same with the node that Ada speaks at, which mixes the room as well.
func TestASpeakersPageIsDrained(t *testing.T) { inEachKindOfRoom(t, aSpeakersNodeIsDrained) }

func aSpeakersNodeIsDrained(t *testing.T, visibility string) {
	mesh, ada, bob := talkAcross(t, visibility)
	mesh.Drain(t, 0)
	ada.until("speaks at another node", `performance.getEntriesByType("resource").some(e => new URL(e.name).pathname.endsWith("/whip") && !e.name.startsWith(location.origin))`, e2e.Patience)
	bob.hears(adasVoice, true)
	bob.wantSeamlessSwitch("drain")
	ada.until("is calm", phase("live"), e2e.Patience)
	ada.sees("You are live")
	bob.until("was not disturbed", phase("live"), e2e.Patience)
}

// talkAcross has Ada speak in a room at the first node, and Bob listen to it at the third; the silences that he hears are measured
// from now on.
func talkAcross(t *testing.T, visibility string) (m *e2e.Mesh, ada, bob *page) {
	mesh := e2e.StartMesh(t)
	ada, bob = openBrowser(t, "Ada", adasVoice.record(t)), openBrowser(t, "Bob", bobsVoice.record(t))
	host := e2e.NewCaller(t, mesh.URLs[0], "Ada")
	room, key := newRoom(host, "Moving house", visibility)
	ada.open(mesh.URLs[0] + "/r/" + room + "?raw#token=" + host.Token)
	ada.press("Go on stage")
	ada.speaksUp()
	free := bob.openAndStay(mesh.URLs[2]+"/r/"+room+"?raw"+key, mesh)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hears(adasVoice, true)
	free()
	bob.measureSilences()
	return mesh, ada, bob
}
