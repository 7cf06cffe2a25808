package page

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// TestResidencyInThePage: on the page of the node in us-east a host makes a room that is kept in ap-south and eu-west. Whoever
// opens its link in us-east is taken to a node inside and hears it there; nothing of it is in us-east. When no node inside is left
// the page says in every language where the room may be heard.
func TestResidencyInThePage(t *testing.T) {
	mesh := e2e.StartMeshOf(t, e2e.BuiltBinary(t), e2e.Regions)
	outside := mesh.URLs[0]
	e2e.Until(t, "the regions' keys are in the log", func() bool {
		status, b := e2e.NewCaller(t, outside, "Opa").Ask("GET", "/v1/regions", "", "")
		return status == http.StatusOK && strings.Count(string(b), `"nodes":1`) == len(e2e.Regions)
	})
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	ada.open(outside + "/?raw")
	ada.press("Start a room")
	ada.fill("Room title", fencedTitle)
	ada.fill("Your name", "Ada")
	ada.clickOn(`//summary[contains(., "More options")]`)
	ada.tick("Selected regions only")
	ada.until("has the own region ticked", `document.querySelectorAll(".regions input:checked").length === 1`, e2e.Patience)
	for _, region := range e2e.Regions {
		ada.tick(region) // which unticks us-east
	}
	ada.screen("create-regions")
	ada.look("create-regions")
	ada.press("Go live")
	ada.until("is in her room", phase("live"), e2e.Patience)
	ada.sees("Restricted to ap-south and eu-west")
	path := strings.TrimPrefix(ada.location(), outside)
	if !strings.HasPrefix(path, "/r/in-") {
		t.Fatalf("the room is at %s", ada.location())
	}
	ada.speaksUp()

	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	bob.open(outside + "/?raw")
	bob.sees("No room is live right now")
	bob.open(outside + path)
	bob.sees(fencedTitle)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	took := bob.hears(adasVoice, true)
	fmt.Printf("fenced_page_outside_to_sound_ms %d\n", took.Milliseconds())
	bob.until("hears a node inside", `["ap-south-1", "eu-west-1"].includes(`+heardAt+`)`, e2e.Patience)
	bob.screen("fenced-listening")
	bob.look("fenced-listening")
	if n := mesh.Series(t, 0, "rotunda_listeners"); n != 0 {
		t.Errorf("%v listeners in us-east", n)
	}

	mesh.Kill(t, 1)
	mesh.Kill(t, 2)
	cyd := openBrowser(t, "Cyd", bobsVoice.record(t))
	cyd.open(outside + path)
	cyd.sees("This room is available only in ap-south and eu-west")
	cyd.doesNotSee(fencedTitle)
	cyd.screen("fenced-away")
	cyd.look("fenced-away")
	said := map[string]bool{}
	for _, language := range pageLanguages {
		if _, err := chromedp.Run(cyd.ctx, chromedp.Evaluate[bool](fmt.Sprintf(`localStorage.setItem("rotunda.language", %q), true`, language))); err != nil {
			t.Fatal(err)
		}
		cyd.open(outside + path)
		cyd.until("says in "+language+" where the room may be heard",
			fmt.Sprintf(`document.documentElement.lang === %q && /ap-south.*eu-west/.test(document.querySelector("main.farewell h1")?.textContent)`, language), e2e.Patience)
		title, err := chromedp.Run(cyd.ctx, chromedp.Evaluate[string](`document.querySelector("main.farewell h1").textContent`))
		if err != nil || said[title] {
			t.Errorf("in %s: %q (%v)", language, title, err)
		}
		said[title] = true
		cyd.look("fenced-away-" + language)
	}
}

// fencedTitle is the title of a restricted room, which must not appear outside its regions.
const fencedTitle = "Minutes of Zanzibar"
