package page

import (
	"fmt"
	"net/http"
	"os/exec"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"rotunda/tools/e2e"
)

// signedAs returns a token from `rotunda token`.
func signedAs(t *testing.T, m *e2e.Mesh, user, name string, flags ...string) string {
	t.Helper()
	out, err := exec.Command(e2e.BuiltBinary(t), append([]string{"token", "--sub", user, "--name", name, "--key", m.KeyFile(t)}, flags...)...).Output()
	if err != nil {
		t.Fatalf("rotunda token: %v", err)
	}
	return strings.TrimSpace(string(out))
}

// openVoicesSocket opens an audio socket that receives separate voices, and discards its messages.
func openVoicesSocket(t *testing.T, node, room, token string) *websocket.Conn {
	t.Helper()
	conn, _, err := websocket.Dial(t.Context(), node+"/v1/rooms/"+room+"/audio?receive=speakers&token="+token, nil)
	if err != nil {
		t.Fatalf("open an audio socket: %v", err)
	}
	t.Cleanup(func() { _ = conn.CloseNow() })
	go func() {
		for err := error(nil); err == nil; {
			_, _, err = conn.Read(t.Context())
		}
	}()
	return conn
}

// noticeNames is an expression that is true if the chip about separate voices names exactly these bots.
func noticeNames(sorted ...string) string {
	return fmt.Sprintf(`(document.querySelector(".chip.bots")?.title.match(/Scribe|Note taker|Assistant/g) ?? []).sort().join() === %q`, strings.Join(sorted, ","))
}

// TestBotsAreMarked checks that the page marks bots, and names those that receive separate voices for as long as they do.
func TestBotsAreMarked(t *testing.T) {
	mesh := e2e.StartMesh(t)
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	link := ada.opensRoom(mesh.URLs[0], "Weekly planning")
	room := path.Base(strings.Split(link, "?")[0])
	visitor := openBrowser(t, "Bob", bobsVoice.record(t))
	visitor.open(mesh.URLs[1] + link)
	visitor.sees("Weekly planning")
	everyoneSees := func(what string, names ...string) {
		t.Helper()
		began := time.Now()
		ada.until("has the notice that "+what, noticeNames(names...), e2e.Patience)
		visitor.until("has the notice that "+what, noticeNames(names...), e2e.Patience)
		t.Logf("%s: shown after %v", what, time.Since(began).Round(time.Millisecond))
	}

	// A token with the claim marks a user who has no connection at all.
	assistant := &e2e.Caller{T: t, URL: mesh.URLs[1], Token: signedAs(t, mesh, "assistant", "Assistant", "--bot")}
	assistant.Call("POST", "/v1/rooms/"+room+"/requests", `{"note":"I can read the agenda."}`, http.StatusOK, nil)
	ada.until("sees a bot in the queue", `document.querySelector(".request .bot") !== null`, e2e.Patience)

	// A socket marks a user whose token has no claim.
	scribe := signedAs(t, mesh, "scribe", "Scribe")
	conn := openVoicesSocket(t, mesh.URLs[2], room, scribe)
	everyoneSees("a socket has opened", "Scribe")
	ada.picture("bots-queue")
	ada.press("Approve Assistant")
	visitor.until("sees one bot on stage", `[...document.querySelectorAll(".person:has(.bot)")].map((p) => p.dataset.user).join() === "assistant"`, e2e.Patience)
	visitor.screen("bots-notice")
	_ = conn.CloseNow()
	everyoneSees("the socket has closed")

	openVoicesSocket(t, mesh.URLs[1], room, scribe)
	openVoicesSocket(t, mesh.URLs[2], room, signedAs(t, mesh, "notes", "Note taker"))
	everyoneSees("two sockets have opened", "Note taker", "Scribe")
	visitor.clickOn(`//button[contains(@class, "chip bots")]`)
	visitor.sees("Note taker")
	visitor.screen("bots-chip-sheet")
	ada.menu("Participants")
	ada.until("sees the bots first", `document.querySelectorAll(".roster li:nth-child(-n+2) .bot").length === 2`, e2e.Patience)
	ada.picture("bots-participants")
	ada.clickOn(`//dialog//button[contains(., "Scribe")]`)
	ada.sees("This is a computer program, not a person.")
	ada.picture("bots-sheet")
	ada.press("Remove from room")
	ada.tick("Ban from this room")
	ada.press("Yes, ban Scribe")
	everyoneSees("a bot was banned", "Note taker")

	visitor.open(mesh.URLs[1] + "/embed/" + room)
	visitor.tapsTwice(visitor.press, "Listen")
	visitor.sees("Assistant (bot)")
	visitor.sees("Bots that receive each voice separately: Note taker")
	visitor.picture("bots-embed")

	mesh.Kill(t, 2)
	ada.until("has no notice after the bot's node has died", noticeNames(), e2e.Patience)
	visitor.until("has no notice after the bot's node has died", `!document.body.innerText.includes("Note taker")`, e2e.Patience)
}
