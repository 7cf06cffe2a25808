package page

import (
	"testing"

	"github.com/chromedp/cdproto/network"
)

// TestPageRetriesItsScript simulates a phone that changes networks during page load, so that the script does not arrive. The page
// reports the failure and recovers as soon as it can.
func TestPageRetriesItsScript(t *testing.T) {
	mesh := sharedNode(t)
	eve := openBrowser(t, "Eve", adasVoice.record(t))
	eve.block([]*network.BlockPattern{{URLPattern: mesh.URLs[0] + "/assets/*.js", Block: true}})
	eve.open(mesh.URLs[0])
	eve.sees("The connection was lost. Trying again…")
	eve.block(nil)
	eve.sees("Start a room")
}
