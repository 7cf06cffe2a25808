package page

import (
	"testing"

	"rotunda/client/rtc"
	"rotunda/tools/e2e"
)

// TestWaitingInLine opens the page while both nodes are full. It settles in the line of one node, and plays when a place is free.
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
}
