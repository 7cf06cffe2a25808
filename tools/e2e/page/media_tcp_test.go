package page

import (
	"fmt"
	"testing"
)

// hides has the page's network let nothing of that transport ("udp", "tcp") through from the next page on, as far as the page can tell: it is
// not offered what waits there.
func (p *page) hides(transport string) {
	p.t.Helper()
	p.first(fmt.Sprintf(`const set = RTCPeerConnection.prototype.setRemoteDescription
RTCPeerConnection.prototype.setRemoteDescription = function (d) {
	const sdp = d.sdp.split("\r\n").filter((line) => !/^a=candidate:\S+ \d+ %s /i.test(line)).join("\r\n")
	return set.call(this, { type: d.type, sdp })
}`, transport))
}

// TestPageListensOverTCP: behind a firewall that lets no UDP through, a browser listens over TCP, on the same port.
func TestPageListensOverTCP(t *testing.T) {
	mesh := sharedNode(t)
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	bob.hides("udp")
	ada.opensRoom(mesh.URLs[0], "Behind walls")
	ada.speaksUp()

	bob.open(mesh.URLs[0] + "/?raw")
	bob.press("Behind walls")
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hears(adasVoice, true)
}
