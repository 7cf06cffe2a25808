package page

import (
	"testing"

	"rotunda/tools/e2e"
)

// TestPageSaveData checks that the Save data switch moves a listener to the low-bitrate rendition, that the browser plays
// that rendition, and that the page remembers the switch.
func TestPageSaveData(t *testing.T) {
	mesh := sharedNode(t)
	ada := e2e.NewCaller(t, mesh.URLs[0], "Ada")
	link := mesh.URLs[0] + "/r/" + ada.Room("Save data")
	e2e.Terminal(t, "speak", link, "--token", ada.Token, "--tone", "440", "--duration", "10m")
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	bob.open(link)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.until("listens", phase("live"), e2e.Patience)

	const toggle = `document.querySelector("dialog [role=switch]")`
	bob.press("More")
	bob.until("sees the switch turned off", toggle+`?.checked === false`, e2e.Patience)
	bob.run(`(` + toggle + `.click(), true)`)
	e2e.Until(t, "the node re-encodes the room", func() bool { return mesh.Series(t, 0, "rotunda_egress_transcoders") == 1 })
	bob.hears(voice{440, 440}, false)

	bob.open(link)
	bob.press("More")
	bob.until("sees the switch turned on after a reload", toggle+`?.checked === true`, e2e.Patience)
}
