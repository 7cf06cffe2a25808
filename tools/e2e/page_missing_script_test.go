package e2e

import (
	"testing"

	"github.com/chromedp/cdproto/network"
)

// TestAPartOfThePageIsMissing: a phone changes networks while the page loads, so that its script does not arrive. The page says so, and is there
// as soon as it can be.
func TestAPartOfThePageIsMissing(t *testing.T) {
	mesh := startMesh(t)
	eve := openBrowser(t, "Eve", adasVoice.record(t))
	eve.block([]*network.BlockPattern{{URLPattern: mesh.urls[0] + "/assets/*.js", Block: true}})
	eve.open(mesh.urls[0])
	eve.sees("The connection was lost. Trying again…")
	eve.block(nil)
	eve.sees("Start a room")
}
