package e2e

import (
	"testing"

	"rotunda/node/client/rtc"
)

// TestWaitingInLine opens the page while both nodes are full. It settles in the line of one node, and plays when a place is free.
func TestWaitingInLine(t *testing.T) {
	t.Setenv("ROTUNDA_LIMITS_LISTENERS", "1")
	mesh := startMeshOf(t, builtBinary(t), []string{regions[0], regions[0]})
	_, room := mesh.roomWithTone(t, "Full house")
	var players []*rtc.Player
	for _, node := range mesh.urls {
		player, err := newCaller(t, node, "Early").dialPlayer("/v1/rooms/" + room + "/whep?pin")
		if err != nil {
			t.Fatal(err)
		}
		players = append(players, player)
	}
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	bob.open(mesh.urls[0] + "/r/" + room + "?raw")
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.sees("You are number 1 in line")
	bob.picture("in-line")
	const offers = `performance.getEntriesByType("resource").filter((r) => r.name.includes("/whep"))`
	bob.until("has asked twice more", offers+`.filter((r) => r.name.includes("sent-on")).length >= 3`, patience)
	bob.until("has asked a few nodes, and then only one", offers+`.length < 10 && new Set(`+offers+`.slice(-3).map((r) => r.name)).size === 1`, patience)
	for _, player := range players {
		if err := player.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	bob.until("listens", phase("live"), patience)
	bob.doesNotSee("in line")
}
