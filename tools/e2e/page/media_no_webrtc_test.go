package page

import (
	"testing"

	"rotunda/tools/e2e"
)

// TestPageWithoutWebRTC covers browsers without WebRTC: an iPhone in Lockdown Mode, Tor Browser and some corporate
// configurations. The page says that this browser can only listen, and plays the room's HTTP stream.
func TestPageWithoutWebRTC(t *testing.T) {
	mesh := sharedNode(t)
	_, room := roomWithTone(t, mesh, "For everybody")
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	bob.first(`delete window.RTCPeerConnection; delete window.webkitRTCPeerConnection`)
	bob.open(mesh.URLs[0] + "/r/" + room)
	bob.sees("This browser supports listening only.")
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hearsTone(again) // over HTTP, not WebRTC
	bob.until("shows that it is live", phase("live"), e2e.Patience)
	bob.press("Ask to speak")
	bob.sees("Continue in another browser")
	bob.doesNotSee("Your hand is raised")
	bob.noErrors()
}
