package page

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// TestPageBackButton: who looks into one room after another by their links waits for none, though the browser keeps the pages for the way
// back and has six connections to a node; and a page that is come back to is live again.
func TestPageBackButton(t *testing.T) {
	mesh := sharedNode(t)
	ada := e2e.NewCaller(t, mesh.URLs[0], "Ada")
	eve := openBrowser(t, "Eve", adasVoice.record(t))
	var rooms []string
	for i := range 8 {
		rooms = append(rooms, ada.Room(fmt.Sprint("Room ", i)))
		eve.leaves(fmt.Sprintf(`location.assign(%q)`, mesh.URLs[0]+"/r/"+rooms[i]))
		eve.until("sees the room", fmt.Sprintf(`document.querySelector("h1")?.textContent === "Room %d"`, i), e2e.Patience/2) // a browser lets go after a minute
	}
	eve.leaves(`history.back()`)
	eve.until("is back", `document.querySelector("h1")?.textContent === "Room 6"`, e2e.Patience)
	ada.Call("PATCH", "/v1/rooms/"+rooms[6], `{"title":"Renamed since"}`, http.StatusOK, nil)
	eve.until("sees what changes there", `document.querySelector("h1")?.textContent === "Renamed since"`, e2e.Patience)
}

// leaves runs what takes the page to another one, which may be there before the browser has answered.
func (p *page) leaves(script string) {
	p.t.Helper()
	_, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](script+", true"))
	if err != nil && !strings.Contains(err.Error(), "Inspected target navigated or closed") {
		p.t.Fatalf("%s: %s: %v", p.who, script, err)
	}
}
