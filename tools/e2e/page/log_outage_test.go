package page

import (
	"testing"

	"rotunda/tools/e2e"
)

// TestLostMajorityIsExplained checks that the form for a new room says why it fails while the control log has no
// majority, and keeps what the user typed.
func TestLostMajorityIsExplained(t *testing.T) {
	mesh := e2e.StartMesh(t)
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	ada.open(mesh.URLs[0])
	ada.press("Start a room")
	ada.fill("Room title", "Tides")
	ada.fill("Your name", "Ada")
	mesh.Kill(t, 1)
	mesh.Kill(t, 2)
	ada.press("Go live")
	ada.until("sees the reason", `document.querySelector("dialog [role=alert]")?.textContent.startsWith("New rooms cannot be started right now") === true`, e2e.Patience)
	ada.until("still has her title", `[...document.querySelectorAll("dialog input")].some((input) => input.value === "Tides")`, e2e.Patience)
	ada.doesNotSee("Something went wrong")
}
