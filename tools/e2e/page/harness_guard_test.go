package page

import (
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

// unexplained is the page's message for an unknown error.
const unexplained = "Something went wrong"

// watchUnexplained is a page script that reports those words to the console whenever they appear.
const watchUnexplained = `new MutationObserver((changes) => changes.flatMap((change) => [change.target, ...change.addedNodes])
	.some((node) => node.childNodes.length < 5 && node.textContent?.includes("` + unexplained + `")) && document.body?.innerText.includes("` + unexplained + `")
	&& console.warn("` + unexplained + `")).observe(document, {childList: true, characterData: true, subtree: true})`

var (
	// refusal matches the browser's message about a response with a 4xx status.
	refusal = regexp.MustCompile(`the server responded with a status of (4\d\d)`)
	// mayBeGone matches the requests for which 404, 409 and 410 are ordinary responses: those that can cross the end of their session or
	// room, and the one for the index of a recording, which may have no audio.
	mayBeGone = regexp.MustCompile(`/(whep|whip|playback|catch-up|captions|listen\.opus)([/?]|$)|/recording(\?|$)`)

	expected sync.Map // the arguments of expect, by the name of a top-level test
)

// expect lets a test's pages be refused with the given 4xx statuses, or show the words unexplained. Anything else of that kind fails the test.
func expect(t *testing.T, what ...string) {
	expected.Store(topLevel(t), what)
}

func topLevel(t *testing.T) string {
	name, _, _ := strings.Cut(t.Name(), "/")
	return name
}

// guard fails the test if a message of the page's console reports something that the test does not expect. url is the message's source.
func (p *page) guard(message, url string) {
	var what string
	if found := refusal.FindStringSubmatch(message); found != nil && strings.Contains(url, "/v1/") {
		if what = found[1]; mayBeGone.MatchString(url) && slices.Contains([]string{"404", "409", "410"}, what) {
			return
		}
	} else if strings.Contains(message, unexplained) {
		what = unexplained
	} else {
		return
	}
	stored, _ := expected.Load(topLevel(p.t))
	if allowed, _ := stored.([]string); !slices.Contains(allowed, what) {
		p.t.Errorf("%s's page has an unexpected %q: %s", p.who, what, url)
	}
}
