package page

import (
	"net/http"
	"testing"
	"time"

	"rotunda/tools/e2e"
)

// judgesAReplay handles the report of a replay that Mal owns, of a room that Dan has ended. Another operator answers it first.
func (p *page) judgesAReplay(t *testing.T, node string, other *e2e.Caller) {
	mal, dan, cyd := e2e.NewCaller(t, node, "Mal"), e2e.NewCaller(t, node, "Dan"), e2e.NewCaller(t, node, "Cyd")
	id := mal.Room("Harbour talk")
	room := "/v1/rooms/" + id
	mal.Call("POST", room+"/recording", "", http.StatusOK, nil)
	speak := e2e.Terminal(t, "speak", node+"/r/"+id, "--token", mal.Token, "--tone", "440", "--duration", "2s")
	e2e.Until(t, "the host has spoken", func() bool { return len(speak.Ended) > 0 })
	dan.Call("POST", room+"/requests", "{}", http.StatusOK, nil)
	mal.Call("POST", room+"/requests/"+dan.User+"/approve", "{}", http.StatusOK, nil)
	mal.Call("PUT", room+"/participants/"+dan.User+"/role", `{"role":"host"}`, http.StatusOK, nil)
	dan.Call("POST", room+"/end", "", http.StatusOK, nil)
	mal.Call("PATCH", room+"/recording", `{"access":"public","title":"An abusive title","description":"An abusive\n<b>description</b>"}`, http.StatusOK, nil)
	var report struct{ ID string }
	cyd.Call("POST", room+"/replay/reports", `{"reason":"Hate"}`, http.StatusCreated, &report)

	p.open(node + "/")
	p.until("credits Mal in the lobby", `[...document.querySelectorAll(".card")].some((card) => /An abusive title\s+Mal ·/.test(card.innerText))`, e2e.Patience)
	p.press("An abusive title")
	p.until("credits Mal on the replay's page", `document.querySelector(".ended-host bdi")?.textContent === "Mal"`, e2e.Patience)
	mal.Call("PATCH", room+"/recording", `{"title":"Harmless","description":""}`, http.StatusOK, nil)

	p.open(node + "/console#/reports")
	p.sees("An abusive title")
	p.sees("Ban Mal")
	p.doesNotSee("Dan")
	p.clickOn(`//article[contains(., "An abusive title")]//button[contains(., "Show the evidence")]`)
	p.sees("An abusive\n<b>description</b>")
	p.checkConsole("report-owner")
	p.clickOn(`//article[contains(., "An abusive title")]//button[contains(., "Answer")]`)
	p.fill("Answer (optional)", "We are looking into it.")
	other.Call("POST", "/v1/operator/reports/"+report.ID+"/ack", `{"answer":"Harmless."}`, http.StatusOK, nil)
	p.press("Send the answer")
	p.sees("has answered this report in the meantime: “Harmless.”")
	p.checkConsole("report-answered-meanwhile")
	p.confirm("Replace that answer")
	p.press("Answered")
	p.sees("We are looking into it.")
}

// cancelsASeries finds a scheduled room by its link, and cancels it with its series. A ban then cancels its host's other room.
func (p *page) cancelsASeries(t *testing.T, node string) {
	mal := e2e.NewCaller(t, node, "Mal")
	var room struct{ ID string }
	starts := `"startsAt":"` + time.Now().Add(time.Hour).Format(time.RFC3339) + `"`
	mal.Call("POST", "/v1/rooms", `{"title":"Weekly abuse","description":"Every week again.","repeat":{"rule":"weekly","timeZone":"UTC"},`+starts+`}`,
		http.StatusCreated, &room)
	search := func(text string) {
		p.run(`(field => (field.value = "` + text + `", field.dispatchEvent(new Event("input"))))(document.querySelector(".search"))`)
	}
	p.press("Rooms")
	p.sees("No live rooms")
	search(node + "/r/" + room.ID + "#key=secret")
	p.sees("Weekly abuse")
	p.checkConsole("rooms-other")
	search("philosophical")
	p.sees("No room matches the search")
	search(room.ID)
	p.press("Weekly abuse")
	p.sees("Every week again.")
	p.checkConsole("room-scheduled")
	p.press("Cancel room")
	p.tick("Also stop the series")
	p.checkConsole("room-cancel")
	p.confirm("Cancel the series")
	p.sees("This room was cancelled")
	var series struct {
		Next    any
		Pending bool
	}
	if mal.Call("GET", "/v1/rooms/"+room.ID+"/next", "", http.StatusOK, &series); series.Next != nil || series.Pending {
		t.Errorf("the series continues: %+v", series)
	}

	mal.Call("POST", "/v1/rooms", `{"title":"Once more",`+starts+`}`, http.StatusCreated, &room)
	p.open(node + "/console#/rooms/" + room.ID)
	p.sees("This room is scheduled")
	p.press("Ban Mal")
	p.confirm("Ban the user")
	p.sees("This room was cancelled")
}
