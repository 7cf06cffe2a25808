package page

import (
	"bytes"
	"fmt"
	"net/http"
	"time"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// followedRoom creates a room in which its host is present, and returns its ID and its API path.
func followedRoom(host *e2e.Caller, details string) (id, path string) {
	var room struct{ ID string }
	host.Call("POST", "/v1/rooms", details, http.StatusCreated, &room)
	host.Follow(room.ID)
	return room.ID, "/v1/rooms/" + room.ID
}

// startRecording records a room while other tours run. finish adds a transcript, ends the room and returns its ID.
func startRecording(mesh *e2e.Mesh, host *e2e.Caller) (finish func() string) {
	room, path := followedRoom(host, `{"title":"How tides work", "language":"en", "record":true}`)
	e2e.Terminal(host.T, "speak", host.URL+"/r/"+room, "--token", host.Token, "--tone", "440", "--duration", "10m")
	return func() string {
		e2e.Until(host.T, "there is enough audio to trim", func() bool { return mesh.Series(host.T, 0, "rotunda_ingest_packets_total") > 400 })
		const lines = `{"lines":[{"id":"1", "speaker":%q, "text":"The moon does most of the work.", "delayMs":1000, "durationMs":500}]}`
		host.Call("POST", path+"/captions", fmt.Sprintf(lines, host.User), http.StatusNoContent, nil)
		host.Call("POST", path+"/end", "", http.StatusOK, nil)
		e2e.Until(host.T, "the transcript is stored", func() bool {
			_, transcript := host.Ask("GET", path+"/recording/transcript", "", "")
			return bytes.Contains(transcript, []byte("The moon"))
		})
		return room
	}
}

// account starts and deletes a room as a new guest, and visits the ways to move that guest to another device.
func (c *calmTour) account(node string) {
	c.opensRoom(node, "A first room")
	c.shows("No one else is here", "room")
	c.tap("More", "End room", "End for everyone")
	c.shows("Summary", "ended")
	c.visit("Schedule the next one")
	c.tap("Delete this room")
	c.shows("Delete this room permanently?", "delete")
	c.tap("Delete permanently")
	c.shows("This room was deleted", "deleted")
	c.tap("Browse live rooms", "edit your profile", "Use on another device")
	c.shows("It works once", "transfer")
	c.tap("Back", "Recovery link")
	c.shows("It is shown only once", "recovery")
	c.tap("Back", "Recovery link")
	c.shows("Replace link", "recovery exists")
	c.tap("Back", "Sign out", "Sign out of all devices")
	c.shows("Save this new one", "recovery replaced")
	link, err := chromedp.Run(c.ctx, chromedp.Evaluate[string](`document.querySelector("dialog input").value`))
	if err != nil {
		c.t.Fatal(err)
	}
	c.open(link)
	c.shows("Sign in as", "sign in")
}

// scheduled visits a recurring room before its start.
func (c *calmTour) scheduled(host, listener *e2e.Caller) {
	const details = `{"title":"Storm surges", "startsAt":%q, "repeat":{"rule":"weekly", "timeZone":"UTC"}}`
	room, path := followedRoom(host, fmt.Sprintf(details, time.Now().Add(48*time.Hour).Format(time.RFC3339)))
	c.openAs("listener", listener, room)
	c.shows("Remind me", "preview")
	c.run(`(Object.defineProperty(Notification, "permission", {value: "denied"}), Notification.requestPermission = async () => "denied", true)`)
	c.visit("Remind me")
	c.tap("Listen when it starts")
	c.shows("Waiting for the host", "waiting")
	c.openAs("host", host, room)
	c.shows("Prepare your room", "prepare")
	c.visit("More/Change schedule", "More/Skip or cancel", "Start room")
	c.press("Sound check")
	c.shows("Input level", "backstage")
	host.Call("POST", path+"/end", "", http.StatusOK, nil)
	c.shows("Cancelled", "cancelled")
}

// replay edits and publishes a replay, and then finds it on the host's page and in the lobby.
func (c *calmTour) replay(host, listener *e2e.Caller, room string) {
	c.openAs("host", host, room)
	c.shows("The moon", "page")
	c.visit("Share", "Manage/Edit title and description", "Manage/Delete", "Edit the line")
	for _, tool := range [][]string{{"Manage", "Trim"}, {"Manage", "Cut a passage"}, {"Manage", "Edit chapters"}, {"Share", "Share a passage"}} {
		c.tap(tool...)
		c.reveals(":is(.replay-trimmer, .chapter-editor) .actions > :last-child")
		c.shows("Cancel", tool[1])
		c.tap("Cancel")
	}
	c.choose("Who can listen", "public")
	c.shows("Publish for everyone", "publish")
	c.tap("Publish for everyone")
	c.sees("Podcast feed")
	e2e.Until(c.t, "the host's page lists the replay", func() bool { return bytes.Contains(fetched(c.t, host.URL+"/v1/hosts/"+host.User), []byte(`"ended"`)) })
	c.open(host.URL + "/u/" + host.User)
	c.shows("Podcast", "host page")
	c.tap("Podcast")
	c.sees("Category")
	c.choose("Category", "Science")
	c.closeAll()
	c.tap("Podcast")
	c.sees("Category")
	c.chosen("Category", "Science")
	c.holds(`document.querySelector(".sheet-foot .primary")?.textContent === "Save"`)
	c.closeAll()
	c.visit("Calendar", "Podcast")
	c.tap("All rooms", "Your rooms")
	c.shows("Past rooms", "your rooms")
	c.openAs("listener", listener, room)
	c.shows("The moon", "page")
	c.visit("Report this replay")
	c.open(host.URL + "/u/" + host.User)
	c.shows("Podcast", "host page")
	c.visit("Share", "Report this page")
	c.tap("All rooms", "Replays")
	c.shows("How tides work", "replays")
	c.tap("Following")
	c.shows("You are not following anyone yet", "following")
}

// features visits the screens of the features that most rooms do not use, and those that refuse a user.
func (c *calmTour) features(host, listener *e2e.Caller) {
	room, path := followedRoom(host, `{"title":"Weekly planning", "language":"en", "mode":"lecture"}`)
	host.Call("PUT", path+"/languages/es", "", http.StatusOK, nil)
	host.Call("PATCH", path+"/captions/settings", `{"recognizer":true}`, http.StatusOK, nil)
	openVoicesSocket(c.t, host.URL, room, e2e.NewCaller(c.t, host.URL, "Scribe").Token)
	c.openAs("listener", listener, room)
	c.run(`!!Object.defineProperty(navigator, "userAgent", {value: "Instagram"})`)
	c.press("Start listening")
	c.until("listens", phase("live"), e2e.Patience)
	c.shows("Open in a browser", "web view")
	c.visit("Open in a browser", "Bot", "Automatic captions", "Talk")
	c.tap("Captions")
	c.shows("No captions yet", "captions")
	c.visit("Caption settings")
	c.tap("Hide captions")
	host.Call("PUT", path+"/lock", "", http.StatusOK, nil)
	host.Call("PUT", path+"/raid", "", http.StatusOK, nil)
	c.shows("Raid protection has paused requests to speak.", "raid")
	c.visit("Raid protection", "Locked")
	host.Call("DELETE", path+"/lock", "", http.StatusOK, nil)
	host.Call("DELETE", path+"/raid", "", http.StatusOK, nil)

	c.role = "interpreter"
	host.Call("PUT", path+"/interpreters/"+listener.User, `{"language":"es"}`, http.StatusOK, nil)
	c.shows("invited you to interpret", "invited")
	c.tap("Join as interpreter")
	c.shows("Stop interpreting", "room")
	c.visit("Stop interpreting")
	host.Call("DELETE", path+"/participants/"+listener.User, `{}`, http.StatusOK, nil)
	c.shows("You were removed", "removed")

	host.Call("PUT", path+"/raid", "", http.StatusOK, nil)
	stranger := e2e.NewCaller(c.t, host.URL, "Mal")
	c.openAs("stranger", stranger, room)
	c.shows("Raid protection has paused entry for new guests.", "raid")
	host.Call("DELETE", path+"/participants/"+stranger.User, `{"ban":true}`, http.StatusOK, nil)
	c.shows("You cannot rejoin", "banned")
	host.Call("POST", path+"/end", "", http.StatusOK, nil)
	c.open(host.URL + "/r/nosuchroom")
	c.shows("Room not found", "unknown")
}

// handoff follows a handoff as a listener. That user then becomes the host of the new room, and receives and sends a request.
// It ends with turns, a poll and the mini player.
func (c *calmTour) handoff(host, user *e2e.Caller) {
	other := e2e.NewCaller(c.t, host.URL, "Dan")
	first, firstPath := followedRoom(host, `{"title":"Morning tides"}`)
	second, secondPath := followedRoom(other, `{"title":"Late news", "rules":"One at a time."}`)
	c.openAs("listener", user, first)
	c.press("Start listening")
	c.until("listens", phase("live"), e2e.Patience)
	host.Call("POST", secondPath+"/handoff-requests", `{"from":"`+first+`"}`, http.StatusOK, nil)
	other.Call("POST", secondPath+"/handoff-requests/"+host.User+"/accept", "", http.StatusOK, nil)
	host.Call("POST", firstPath+"/handoff", `{"to":"`+second+`"}`, http.StatusOK, nil)
	c.shows("One at a time.", "offer")
	c.tap("I agree")
	c.sees("Ask to speak")

	c.role = "host"
	stage(user, other, second)
	c.sees("Turn on microphone")
	other.Call("PUT", secondPath+"/participants/"+user.User+"/role", `{"role":"host"}`, http.StatusOK, nil)
	c.shows("You are the host now", "new host")
	c.closeAll()
	sender := e2e.NewCaller(c.t, host.URL, "Eve")
	third, thirdPath := followedRoom(sender, `{"title":"Night tides"}`)
	sender.Call("POST", secondPath+"/handoff-requests", `{"from":"`+third+`"}`, http.StatusOK, nil)
	c.shows("Eve wants to send", "request")
	c.tap("Decline", "More", "End room", "Send listeners", "Night tides")
	c.shows("to answer", "pending")
	sender.Call("POST", thirdPath+"/handoff-requests/"+user.User+"/accept", "", http.StatusOK, nil)
	c.shows("Eve accepted", "accepted")
	c.closeAll()
	c.tap("More", "More options", "Room settings", "Turns", "Start turns")
	c.shows("The next person to ask gets a turn.", "turns")
	user.Call("POST", secondPath+"/polls", `{"text":"Which band?", "options":["Long wave", "Short wave"]}`, http.StatusOK, nil)
	c.shows("Which band?", "poll")
	c.tap("All rooms")
	c.until("has the mini player", `document.querySelector(".player") !== null`, e2e.Patience)
	c.shows("Live now", "mini player")
}
