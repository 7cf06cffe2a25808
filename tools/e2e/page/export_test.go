package page

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// A host copies the show notes, exports the episode with a link from the page, and redirects the feed.
func TestPageHostLeaves(t *testing.T) {
	ada := e2e.NewCaller(t, sharedNode(t).URLs[0], "Ada")
	room, _ := recordCaptions(t, ada)
	ada.Call("PATCH", "/v1/rooms/"+room+"/recording", `{"access":"public"}`, http.StatusOK, nil)
	feed := ada.URL + "/feeds/" + ada.User + ".xml"
	e2e.Until(t, "the feed has the notes", func() bool { return strings.Contains(string(fetched(t, feed)), "Speakers&lt;br&gt;Ada") })

	l := &layoutChecker{page: openBrowser(t, "Ada", adasVoice.record(t))}
	l.first(`navigator.clipboard.writeText = async (text) => { window.testCopied = text }`)
	l.open(ada.URL + "/r/" + room + "#token=" + ada.Token)
	l.press("Share")
	l.until("has the notes", `document.querySelector("dialog[open]") !== null && !document.querySelector("dialog button:disabled")`, e2e.Patience)
	l.screen("replay-notes")
	l.press("Copy show notes")
	notes := "How tides work\n\n<" + ada.URL + "/r/" + room + ">\n\nSpeakers\n- Ada\n"
	l.until("has copied the notes", fmt.Sprintf(`window.testCopied === %q`, notes), e2e.Patience)

	l.run(fmt.Sprintf(`(localStorage.setItem("rotunda.identity", JSON.stringify({user: %q, name: "Ada", token: %q})), true)`, ada.User, ada.Token))
	l.open(ada.URL + "/u/" + ada.User)
	l.press("Podcast")
	l.clickOn(`//summary[.="Export rooms and replays"]`)
	l.press("Copy export link")
	l.sees("Keep it private")
	link, err := chromedp.Run(l.ctx, chromedp.Evaluate[string](`window.testCopied`))
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(t.TempDir(), "export")
	e2e.Terminal(t, "export", link, "--out", dir, "--mp3").Wait(e2e.Patience)
	audio, _ := filepath.Glob(dir + "/rooms/*-how-tides-work-" + room + "/audio.*")
	if len(audio) != 2 {
		t.Fatalf("the export has the audio files %q, want Opus and MP3", audio)
	}
	for _, file := range audio {
		samples, err := exec.Command("ffmpeg", "-xerror", "-i", file, "-ac", "1", "-ar", "8000", "-f", "u8", "-").Output()
		if seconds := len(samples) / 8000; err != nil || seconds < 4 {
			t.Errorf("%s has %d s of audio (%v), want at least 4 s", file, seconds, err)
		}
	}
	if written, err := os.ReadFile(filepath.Join(filepath.Dir(audio[0]), "notes.md")); string(written) != notes {
		t.Errorf("the exported notes are %q (%v), want those of the page", written, err)
	}

	const moved = "https://pod.example/tides.xml"
	l.clickOn(`//summary[.="Move to another service"]`)
	l.fill("New address of the feed", "pod.example/tides.xml")
	l.screen("podcast-move")
	l.press("Save")
	l.until("shows the saved address", `document.querySelector("[name=redirect]").value === "`+moved+`"`, e2e.Patience)
	client := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	res, err := client.Get(feed)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusMovedPermanently || res.Header.Get("Location") != moved {
		t.Errorf("the feed answers %d with the location %q, want 301 and %s", res.StatusCode, res.Header.Get("Location"), moved)
	}

	l.open(ada.URL)
	l.press("edit your profile")
	l.clickOn(`//summary[.="Export rooms and replays"]`)
	l.screen("profile-export")
	l.noErrors()
}
