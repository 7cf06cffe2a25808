package page

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"rotunda/tools/e2e"
)

// A private series runs for three weeks. Its host is warned of a limited consent in another room, and reads the statistics. A guest who has missed
// those weeks finds the next room.
func TestPageSeriesAndStatistics(t *testing.T) {
	const key = "the-invitation-key-of-the-series"
	url := sharedNode(t).URLs[0]
	host, guest := e2e.NewCaller(t, url, "Ada"), e2e.NewCaller(t, url, "Bob")
	open := func(c *e2e.Caller, name, path string) *page {
		p := openBrowser(t, name, bobsVoice.record(t))
		p.open(url)
		p.run(fmt.Sprintf(`(localStorage.setItem("rotunda.identity", JSON.stringify({user: %q, name: %q, token: %q})), true)`, c.User, name, c.Token))
		p.open(url + path)
		return p
	}
	const details = `{"title":"What the <b>tide</b> leaves", "visibility":"private", "admission":{"key":%q},
		"startsAt":%q, "repeat":{"rule":"weekly", "timeZone":"UTC"}}`
	var room struct{ ID, Series string }
	host.Call("POST", "/v1/rooms", fmt.Sprintf(details, key, time.Now().Add(time.Hour).Format(time.RFC3339)), http.StatusCreated, &room)
	bob := open(guest, "Bob", "/r/"+room.ID+"#key="+key)
	bob.sees("What the <b>tide</b> leaves")
	bob.open("about:blank")
	for _, players := range []int{1, 3, 4} {
		path := "/v1/rooms/" + room.ID
		host.Call("POST", path+"/start", "", http.StatusOK, nil)
		for range players {
			stream, err := http.Get(url + path + "/listen.opus?key=" + key)
			if err != nil {
				t.Fatal(err)
			}
			defer stream.Body.Close()
		}
		e2e.Until(t, "the players count", func() bool {
			var got struct{ Listeners int }
			host.Call("GET", path, "", http.StatusOK, &got)
			return got.Listeners == players
		})
		host.Call("POST", path+"/end", "", http.StatusOK, nil)
		e2e.Until(t, "the series continues", func() bool {
			var got struct{ Next struct{ ID string } }
			host.Call("GET", path+"/next", "", http.StatusOK, &got)
			room.ID = got.Next.ID
			return room.ID != ""
		})
	}

	const keepFiles = `(create => (URL.createObjectURL = b => (b.text().then(t => window.testFile = t), create(b)), true))(URL.createObjectURL)`
	bob.open(url)
	bob.press("Your rooms")
	const onlyLink = `[...document.querySelectorAll(".agenda a")].map(a => a.pathname).join() === "/r/%s"`
	bob.until("has one entry for the series", fmt.Sprintf(onlyLink, room.ID), e2e.Patience)
	bob.run(keepFiles)
	bob.press("Add to calendar")
	bob.until("saves the series", fmt.Sprintf(`window.testFile?.includes("UID:%s@rotunda") && testFile.includes("RRULE:")`, room.Series), e2e.Patience)

	ada := open(host, "Ada", "/")
	ada.press("Your rooms")
	ada.sees("Past rooms")
	ada.sees("Statistics")
	ada.look("your-rooms-with-statistics")
	ada.press("Statistics")
	ada.until("has the chart", `document.querySelector("dialog [role=img]")?.ariaLabel === "Listeners in each room, oldest first: 1, 3, and 4"`, e2e.Patience)
	ada.look("statistics")
	ada.show(smallPhone, "light")
	ada.picture("statistics-small")
	ada.selectOption(".episode-chart select", "plays")
	ada.until("charts the plays", `document.querySelector("dialog [role=img]").ariaLabel.startsWith("Plays")`, e2e.Patience)
	ada.run(keepFiles)
	ada.press("Download CSV")
	ada.until("saves a row for each room", `window.testFile?.trim().split("\r\n").map(row => row.split(",")[4]).join() === "listeners,4,3,1"`, e2e.Patience)

	host.Call("POST", "/v1/rooms", `{"title":"Recorded", "record":true}`, http.StatusCreated, &room)
	guest.Call("POST", "/v1/rooms/"+room.ID+"/requests", "{}", http.StatusOK, nil)
	host.Call("POST", "/v1/rooms/"+room.ID+"/requests/"+guest.User+"/approve", "{}", http.StatusOK, nil)
	guest.Call("PUT", "/v1/rooms/"+room.ID+"/recording/agreement", "", http.StatusOK, nil)
	ada.open(url + "/r/" + room.ID)
	ada.menu("End room")
	ada.sees("who agreed only to a limited time")
	ada.look("end-with-limited-consent")
}
