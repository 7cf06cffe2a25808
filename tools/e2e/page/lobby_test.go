package page

import (
	"fmt"
	"net/http"
	"sync"
	"testing"

	"rotunda/tools/e2e"
)

// TestPageLobby opens more live rooms than fit on a page. The user sees the total, scrolls to the last room, opens a
// room and returns to the same scroll position, and searches. While nothing changes, the node answers polls with 304.
func TestPageLobby(t *testing.T) {
	mesh := sharedNode(t)
	const rooms = 75
	var made sync.WaitGroup
	for i := range 3 {
		host := e2e.NewCaller(t, mesh.URLs[0], fmt.Sprint("Host ", i))
		made.Go(func() {
			for n := i; n < rooms; n += 3 {
				host.Call("POST", "/v1/rooms", fmt.Sprintf(`{"title":"Room %d","tags":["t%d"],"language":%q}`, n, n%5, []string{"de", "en"}[n%2]), http.StatusCreated, nil)
			}
		})
	}
	made.Wait()

	eve := openBrowser(t, "Eve", adasVoice.record(t))
	eve.open(mesh.URLs[0] + "/")
	eve.until("shows the number of rooms", fmt.Sprintf(`document.querySelector("#live-now .count")?.textContent === "%d"`, rooms), e2e.Patience)
	const cards = `document.querySelectorAll("[data-room]").length`
	eve.until("begins with those in her language", `[...document.querySelectorAll("[data-room] .card-title")].slice(0, 30).every(e => parseInt(e.textContent.slice(5)) % 2 === 1)`, e2e.Patience)
	eve.look("lobby-long")
	eve.until("scrolls to the last", fmt.Sprintf(`(scrollTo(0, document.body.scrollHeight), %s === %d)`, cards, rooms), e2e.Patience)
	eve.until("gets 304 while nothing changes", `performance.getEntriesByType("resource").filter(e => e.name.includes("state=live")).slice(-3).every(e => e.responseStatus === 304)`, e2e.Patience)

	// The browser's Back button returns her from the room to her previous position.
	eve.run(`document.querySelectorAll("[data-room]")[60].scrollIntoView({block: "center"}), true`)
	eve.run(`window.was = scrollY, document.querySelectorAll("[data-room] a")[60].click(), true`)
	eve.until("looks into the room", phase("preview"), e2e.Patience)
	eve.run(`history.back(), true`)
	eve.until("is back where she was", fmt.Sprintf(`%s === %d && Math.abs(scrollY - window.was) < 200`, cards, rooms), e2e.Patience)

	eve.fill("Search for rooms", "HOST 34 t4")
	eve.until("finds what has all these words", `[...document.querySelectorAll("[data-room] .card-title")].map(e => e.textContent).join() === "Room 34"`, e2e.Patience)
	eve.said1("1 live room found.")
	eve.fill("Search for rooms", "nowhere to be found")
	eve.sees("No results")
	eve.look("lobby-nothing")
	eve.press("Show all rooms")
	eve.until("sees them all again", fmt.Sprintf(`document.querySelector("#live-now .count")?.textContent === "%d"`, rooms), e2e.Patience)

	checkListeningInLobby(t, mesh, eve)
}

// checkListeningInLobby checks that a user who goes from a room to the lobby keeps hearing the room until they open another.
func checkListeningInLobby(t *testing.T, mesh *e2e.Mesh, eve *page) {
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	link := ada.opensRoom(mesh.URLs[0], "A long evening")
	ada.speaksUp()
	finds := func(words string, rooms int) {
		eve.fill("Search for rooms", words)
		eve.until("finds them", fmt.Sprintf(`document.querySelector("#live-now .count")?.textContent === "%d"`, rooms), e2e.Patience)
	}
	finds("long ", 1)
	eve.key("evening") // after browsing the list
	eve.until("finds it still", `document.querySelector("[type=search]").value === "long evening" && document.querySelector("#live-now .count")?.textContent === "1"`, e2e.Patience)
	eve.press("A long evening")
	eve.fill("Your name", "Eve")
	eve.press("Start listening")
	eve.hears(adasVoice, true)
	eve.press("All rooms")
	eve.sees("Live now")
	eve.hears(adasVoice, true)
	eve.screen("lobby-listening")
	eve.press("Pause")
	eve.hearsNothing()
	eve.press("Resume")
	eve.hears(adasVoice, true)
	eve.clickOn(`//button[@title="Back to A long evening"]`)
	eve.until("is in the room, where she listens", phase("live"), e2e.Patience)
	eve.run(`history.back(), true`)
	eve.sees("Live now")
	eve.hears(adasVoice, true)
	ada.until("sees that she still listens", `document.querySelector(".crowd .count")?.textContent === "1"`, e2e.Patience)
	finds("Room 7 t2", 8)
	eve.press("Room 7")
	eve.until("looks into another room", phase("preview"), e2e.Patience)
	eve.hearsNothing()
	eve.open(mesh.URLs[0] + link)
	eve.press("Start listening")
	eve.press("All rooms")
	ada.press("More")
	ada.press("End room")
	ada.press("End for everyone")
	eve.until("removes the player", `document.querySelector(".player") === null`, e2e.Patience)
}
