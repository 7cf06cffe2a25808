package page

import (
	"testing"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// firstAudioBudget is how many bytes a browser with an empty cache may fetch before it plays a room, including headers.
const firstAudioBudget = 95_000

// fetchedBeforeAudio lists what the browser has fetched before it received the answer to its WHEP offer.
const fetchedBeforeAudio = `(() => {
	const all = [...performance.getEntriesByType("navigation"), ...performance.getEntriesByType("resource")];
	const offer = all.find((e) => e.name.includes("/whep"));
	return all.filter((e) => e.startTime <= offer.responseEnd).map((e) => ({URL: new URL(e.name).pathname, Bytes: e.transferSize}));
})()`

// A newcomer opens a room's link and listens. Arabic has the largest messages.
func TestPageBudget(t *testing.T) {
	mesh := sharedNode(t)
	ada := e2e.NewCaller(t, mesh.URLs[0], "Ada")
	link := mesh.URLs[0] + "/r/" + ada.Room("Tides")
	e2e.Terminal(t, "speak", link, "--token", ada.Token, "--tone", "440", "--duration", "120s")
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	bob.first(`localStorage.setItem("rotunda.language", "ar")`)
	bob.open(link + "#token=" + e2e.NewCaller(t, mesh.URLs[0], "Bob").Token)
	bob.until("sees the room", phase("preview"), e2e.Patience)
	bob.clickOn(`//button[@type="submit"]`)
	bob.until("hears Ada", tile("Ada", "speaking", "true"), e2e.Patience)

	type resource struct {
		URL   string
		Bytes int
	}
	fetched, err := chromedp.Run(bob.ctx, chromedp.Evaluate[[]resource](fetchedBeforeAudio))
	if err != nil {
		t.Fatal(err)
	}
	total := 0
	for _, r := range fetched {
		total += r.Bytes
	}
	if t.Logf("%d bytes: %v", total, fetched); total > firstAudioBudget || total < firstAudioBudget/2 {
		t.Errorf("the browser fetched %d bytes before the first audio, want all of the page in at most %d", total, firstAudioBudget)
	}
}
