package e2e

import "testing"

// TestABrowserThatTakesNoCalls: an iPhone in Lockdown Mode, Tor Browser and some companies' settings have no WebRTC. The page says that this
// browser can only listen, and plays the room by its plain stream.
func TestABrowserThatTakesNoCalls(t *testing.T) {
	mesh, _, room := spoken(t, "For everybody")
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	bob.first(`delete window.RTCPeerConnection; delete window.webkitRTCPeerConnection`)
	bob.openAndStay(mesh.urls[1]+"/r/"+room, mesh) // a script cannot listen to the stream of another node
	bob.sees("This browser can only listen.")
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hearsTone(again) // by an address, not by a call
	bob.until("is told so", phase("live"), patience)
	bob.noErrors()
}
