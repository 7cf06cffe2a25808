package page

import (
	"strings"
	"testing"

	"rotunda/client/rtc"
	"rotunda/tools/e2e"
)

// TestWaitingInLine opens the page while both nodes are full. It settles in the line of one node, plays when a place is free, and keeps that
// place when it replaces its session.
func TestWaitingInLine(t *testing.T) {
	t.Setenv("ROTUNDA_LIMITS_LISTENERS", "1")
	mesh := e2e.StartMeshOf(t, e2e.BuiltBinary(t), []string{e2e.Regions[0], e2e.Regions[0]})
	_, room := roomWithTone(t, mesh, "Full house")
	var players []*rtc.Player
	for _, node := range mesh.URLs {
		player, err := e2e.NewCaller(t, node, "Early").DialPlayer("/v1/rooms/" + room + "/whep?pin")
		if err != nil {
			t.Fatal(err)
		}
		players = append(players, player)
	}
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	bob.open(mesh.URLs[0] + "/r/" + room + "?raw")
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.sees("You are number 1 in line")
	bob.said1("You are number 1 in line")
	bob.picture("in-line")
	const offers = `performance.getEntriesByType("resource").filter((r) => r.name.includes("/whep"))`
	bob.until("has asked twice more", offers+`.length >= 4`, e2e.Patience)
	bob.until("has asked a few nodes, and then only one", offers+`.length < 10 && new Set(`+offers+`.slice(-3).map((r) => new URL(r.name).origin)).size === 1`, e2e.Patience)
	for _, player := range players {
		if err := player.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	bob.until("listens", phase("live"), e2e.Patience)
	bob.doesNotSee("in line")

	for _, node := range mesh.URLs {
		_, err := e2e.NewCaller(t, node, "Late").DialPlayer("/v1/rooms/" + room + "/whep?pin")
		if err != nil && !strings.Contains(err.Error(), "503") { // Bob holds the place of one node
			t.Fatal(err)
		}
	}
	bob.press("More")
	bob.until("sees Save data", `!!document.querySelector("dialog [role=switch]")`, e2e.Patience)
	bob.run(`(document.querySelector("dialog [role=switch]").click(), true)`)
	e2e.Until(t, "Bob has only the low rendition", func() bool {
		both := func(series string) float64 { return mesh.Series(t, 0, series) + mesh.Series(t, 1, series) }
		return both("rotunda_egress_transcoders") == 1 && both("rotunda_listeners") == 2
	})
	bob.hears(voice{440, 440}, false)
}
