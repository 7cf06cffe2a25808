package page

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// TestPageRecurringRoom follows a host who schedules a weekly room, prepares it, skips one occurrence, stops the series and
// then schedules a similar room from the end screen.
func TestPageRecurringRoom(t *testing.T) {
	mesh := sharedNode(t)
	node := mesh.URLs[0]
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	ada.livesIn("Europe/Berlin")
	ada.open(node + "/?raw")
	ada.press("Start a room")
	ada.fill("Room title", "Tides")
	ada.click(`//label[normalize-space(.)="Later"]//input`, "Later")
	ada.fill("Your name", "Ada")
	ada.beginsAt(beforeSummerTime(0, 19))
	ada.choose("Repeat", "weekly")
	ada.sees("Europe/Berlin")
	ada.screen("repeat-form")
	ada.press("Schedule room")
	ada.sees("Prepare your room")
	ada.sees("Every week")
	first := ada.location()

	ada.press("Share this room")
	ada.press("Create speaker link")
	ada.sees("#speak=")
	ada.closes()
	ada.tick("Record this room")
	ada.hasRecordSwitches("true,true")
	ada.until("has turned recording on", `document.querySelector(".prepare [role=switch]").checked && document.querySelector(".rec:not(.on)") !== null`, e2e.Patience)
	ada.screen("prepare")
	ada.menu("Skip or cancel")
	ada.look("skip")
	ada.press("Yes, skip this room")
	ada.sees("Cancelled")
	ada.sees("Go to the next room")
	ada.doesNotSee("Remove my voice")
	ada.screen("cancelled")
	if page := string(fetched(t, first)); !strings.Contains(page, `"og:description" content="Cancelled`) {
		t.Errorf("the link preview does not say Cancelled:\n%s", page)
	}
	ada.press("Go to the next room")
	ada.sees("Prepare your room")
	ada.roomStarts(node, beforeSummerTime(7, 17))
	ada.changesSeries()

	ada.menu("Change schedule")
	ada.sees("Date and time")
	ada.beginsAt(beforeSummerTime(8, 20))
	ada.tick("This and all later rooms")
	ada.screen("change-schedule")
	ada.press("Save")
	ada.until("has saved", `!document.querySelector("dialog")`, e2e.Patience)
	ada.press("Start room")
	ada.sees("Start early?")
	ada.look("start-early")
	ada.press("Start now")
	ada.until("is live", phase("live"), e2e.Patience)
	ada.press("More")
	ada.press("End room")
	ada.press("End for everyone")
	ada.sees("Go to the next room")

	ada.open(first) // two occurrences back
	ada.press("Go to the next room")
	ada.sees("Prepare your room")
	ada.roomStarts(node, beforeSummerTime(15, 18))
	ada.hasHeading("Seas")
	ada.hasRecordSwitches("false")
	ada.schedulesAnother(node)
	ada.noErrors()
}

// The host of a private series has its invitation link in the next room too, even if she goes there from the lobby.
func TestPagePrivateSeries(t *testing.T) {
	node := sharedNode(t).URLs[0]
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	ada.open(node + "/?raw")
	ada.press("Start a room")
	ada.fill("Room title", "Tides")
	ada.fill("Your name", "Ada")
	ada.tick("Private")
	ada.click(`//label[normalize-space(.)="Later"]//input`, "Later")
	ada.choose("Repeat", "weekly")
	ada.press("Schedule room")
	ada.sees("Prepare your room")
	first, host := roomOf(ada), ada.storedGuest(node)
	key, err := chromedp.Run(ada.ctx, chromedp.Evaluate[string](`localStorage.getItem("rotunda.invitation.`+first+`")`))
	if err != nil {
		t.Fatal(err)
	}
	ada.open("about:blank")
	host.Call("POST", "/v1/rooms/"+first+"/end", "", http.StatusOK, nil)
	var found struct{ Next struct{ ID string } }
	e2e.Until(t, "the next room exists", func() bool {
		host.Call("GET", "/v1/rooms/"+first+"/next", "", http.StatusOK, &found)
		return found.Next.ID != ""
	})
	ada.open(node + "/r/" + found.Next.ID + "?raw")
	ada.press("Share")
	ada.sees("The link also works for the later rooms of this series.")
	link := node + "/r/" + found.Next.ID + "#key=" + key
	ada.until("has the same key", fmt.Sprintf(`[...document.querySelectorAll("dialog *")].some((e) => (e.value ?? e.textContent) === %q)`, link), e2e.Patience)

	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	bob.open(strings.Replace(link, "#", "%23", 1) + ".") // as a mail filter and a sentence change it
	bob.sees("Hosted by")
}

// beforeSummerTime returns an hour in UTC, some days after the Tuesday before European summer time begins next year.
func beforeSummerTime(days, hour int) time.Time {
	last := time.Date(time.Now().Year()+1, time.March, 31, hour, 0, 0, 0, time.UTC)
	return last.AddDate(0, 0, days-int(last.Weekday())-5)
}

// changesSeries stops recording the series, and renames it.
func (p *page) changesSeries() {
	p.t.Helper()
	p.tick("Record this room")
	p.hasRecordSwitches("false,true")
	p.tick("Record later rooms")
	p.hasRecordSwitches("false")
	p.menu("Edit room")
	p.fill("Room title", "Seas")
	p.tick("This and all later rooms")
	p.pressInDialog("Save")
	p.hasHeading("Seas")
}

// schedulesAnother cancels the series and schedules a similar room. The lobby then lists only the occurrence that took place.
func (p *page) schedulesAnother(node string) {
	p.t.Helper()
	p.menu("Skip or cancel")
	p.press("Cancel the whole series")
	p.press("Schedule the next one")
	p.until("sees the prefilled form", `document.querySelector("input[name=title]")?.value === "Seas"`, e2e.Patience)
	p.look("schedule-next")
	p.press("Schedule room")
	p.sees("Prepare your room")
	p.roomStarts(node, beforeSummerTime(22, 18))
	p.open(node + "/?raw")
	p.until("sees one ended room", `document.querySelectorAll(".past .card-title").length === 1`, e2e.Patience)
	p.doesNotSee("Cancelled")
}

// livesIn sets the browser's time zone.
func (p *page) livesIn(zone string) {
	p.t.Helper()
	err := chromedp.Do(p.ctx, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.Call(ctx, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: zone})
		return err
	}))
	if err != nil {
		p.t.Fatalf("%s: time zone: %v", p.who, err)
	}
}

// roomStarts checks the start time of the room that the page shows.
func (p *page) roomStarts(node string, want time.Time) {
	p.t.Helper()
	_, id, _ := strings.Cut(p.location(), "/r/")
	var room struct{ StartsAt string }
	if err := json.Unmarshal(fetched(p.t, fmt.Sprintf("%s/v1/rooms/%s", node, id)), &room); err != nil || room.StartsAt != want.Format(time.RFC3339) {
		p.t.Errorf("room %s starts at %s, %v; want %s", id, room.StartsAt, err, want)
	}
}
