package page

import (
	"fmt"
	"net/http"
	"testing"

	"rotunda/tools/e2e"
)

// A speaker consents on the page, and plays the replay. The host sees that play, and keeps the replay by publishing it.
func TestPageKeptReplay(t *testing.T) {
	url := sharedNode(t).URLs[0]
	ada, bob := e2e.NewCaller(t, url, "Ada"), e2e.NewCaller(t, url, "Bob")
	var made struct{ ID string }
	ada.Call("POST", "/v1/rooms", `{"title":"A weekly show","record":true}`, http.StatusCreated, &made)
	path, link := "/v1/rooms/"+made.ID, url+"/r/"+made.ID
	ada.Follow(made.ID)
	stage(bob, ada, made.ID)
	p := openBrowser(t, "Bob, then Ada", bobsVoice.record(t))
	visit := func(c *e2e.Caller, name string) {
		p.open(url)
		p.run(fmt.Sprintf(`(localStorage.setItem("rotunda.identity", JSON.stringify({user: %q, name: %q, token: %q})), true)`, c.User, name, c.Token))
		p.open(link)
	}
	speech := e2e.Terminal(t, "speak", link, "--token", ada.Token, "--tone", "440", "--duration", "6s")
	visit(bob, "Bob")
	p.press("Go on stage")
	p.sees("Kept for 30 days, or longer if published.")
	p.press("Details")
	p.sees("If published, it can stay until 30 days after it is unpublished.")
	p.screen("keep-consent")
	p.pressInDialog("Yes, record me")
	p.until("has consented", `!document.querySelector(".consent")`, e2e.Patience)
	speech.Wait(e2e.Patience)
	ada.Call("POST", path+"/end", "", http.StatusOK, nil)
	ada.Call("PATCH", path+"/recording", `{"access":"link"}`, http.StatusOK, nil)
	p.replay(link)
	e2e.Until(t, "the play is counted", func() bool {
		var got struct{ Plays int }
		ada.Call("GET", path+"/recording/plays", "", http.StatusOK, &got)
		return got.Plays == 1
	})

	visit(ada, "Ada")
	p.sees("Plays: 1")
	p.sees("Publish it to keep it longer")
	p.publishes()
	p.sees("It stays for as long as it is published.")
	p.sees("0.1 MB of 2 GB")
	p.run(`(document.querySelector(".keeping").scrollIntoView({block: "center"}), true)`)
	p.screen("keep-published")

	for _, access := range []string{"link", "public"} {
		ada.Call("PATCH", path+"/recording", `{"access":"`+access+`"}`, http.StatusOK, nil)
	}
	p.open(link)
	p.sees("Available until")
	p.press("Keep while published")
	p.sees("It stays for as long as it is published.")
	p.noErrors()
}
