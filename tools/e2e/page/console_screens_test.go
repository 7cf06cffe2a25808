package page

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"rotunda/control/auth/oidc/oidctest"
	"rotunda/control/auth/token"
	"rotunda/tools/e2e"
)

// nodeButton returns the XPath of a node's button in the console's list of nodes.
func nodeButton(id string) string {
	return fmt.Sprintf(`//button[contains(@class, "node-row")][contains(., %q)]`, id)
}

// TestConsoleRooms follows a private room's audio across three nodes, listens to it and ends it. It also opens a room that is
// restricted to another region.
func TestConsoleRooms(t *testing.T) {
	mesh := e2e.StartMesh(t)
	olga := openConsole(t, mesh.URLs[1], e2e.ConsoleOperator(t, mesh))
	olga.press("Rooms")
	olga.sees("No live rooms")

	ada := e2e.NewCaller(t, mesh.URLs[0], "Ada")
	var room, restricted struct{ ID string }
	e2e.NewCaller(t, mesh.URLs[2], "Zoë").Call("POST", "/v1/rooms", `{"title":"Old radios", "regions":["ap-south"]}`, http.StatusCreated, &restricted)
	ada.Call("POST", "/v1/rooms", `{"title":"<b>Board</b> meeting", "visibility":"private"}`, http.StatusCreated, &room)
	e2e.Terminal(t, "speak", mesh.URLs[0]+"/r/"+room.ID, "--token", ada.Token, "--tone", "440", "--duration", "5m")
	olga.sees("Private")
	olga.sees("Restricted to ap-south")
	olga.checkConsole("rooms")
	olga.press(restricted.ID)
	olga.sees("Old radios") // only nodes in ap-south know the title
	olga.press("Live rooms")
	olga.clickOn(`//input[@aria-label="Search rooms"]`)
	olga.key("board")
	olga.until("sees only the matching room", `document.querySelectorAll("tbody tr").length === 1`, e2e.Patience)
	olga.press("<b>Board</b> meeting")
	olga.press("Listen in")
	olga.confirm("Start listening")
	olga.hearsTone(false)
	olga.until("sees the delay and loss of a hop", `[...document.querySelectorAll("[aria-label=Hops] tr")].some((row) =>
		row.cells[1].textContent.endsWith("ms") && row.cells[2].textContent.endsWith("%"))`, e2e.Patience)
	olga.unbroken()
	olga.checkConsole("room")
	olga.run(`(a => (window.testStream = a.currentSrc, a.pause(), true))(document.querySelector("audio"))`)
	olga.sees("Paused.")
	olga.run(`(document.querySelector("audio").play().catch(() => {}), true)`)
	olga.until("is live again, on a new stream", `(a => ![testStream, ""].includes(a.currentSrc) && a.currentTime > 0 && !a.paused)(document.querySelector("audio"))`, e2e.Patience)
	olga.sees("You are listening")
	olga.press("Stop listening")
	olga.run(`document.querySelector("audio") === null`)
	olga.press("Mesh")
	olga.sees("3 of 3")
	olga.checkConsole("mesh")

	olga.run(fmt.Sprintf(`(location.hash = "#/rooms/%s", true)`, room.ID))
	olga.press("End room")
	olga.confirm("End the room")
	olga.sees("This room has ended")
	olga.press("Audit log")
	olga.sees("Listened to a room")
	olga.sees("Ended a room")
	olga.run(`/Ended a room.*<b>Board<.b> meeting.*eu-west-1/.test(document.querySelector("tbody tr").textContent)`)
	olga.sees("Olga")
	olga.checkConsole("audit")
}

// TestConsoleNodes loses the node that serves the console and a room's audio, continues on another, forgets the lost node and drains a third.
func TestConsoleNodes(t *testing.T) {
	mesh := e2e.StartMesh(t)
	olga := openConsole(t, mesh.URLs[0], e2e.ConsoleOperator(t, mesh))
	olga.sees("3 of 3")
	olga.press("System")
	olga.sees("Voting members that respond: 3 of 3")
	olga.sees("No recordings")
	olga.checkConsole("system")
	ada := e2e.NewCaller(t, mesh.URLs[1], "Ada")
	e2e.Terminal(t, "speak", mesh.URLs[1]+"/r/"+ada.Room("Night owls"), "--token", ada.Token, "--tone", "440", "--duration", "5m")
	olga.press("Rooms")
	olga.press("Night owls")
	olga.press("Listen in")
	olga.confirm("Start listening")
	olga.sees("You are listening")

	mesh.Kill(t, 0)
	olga.until("listens at another node", fmt.Sprintf(`(a => a.currentSrc !== "" && !a.currentSrc.startsWith(%q) && a.currentTime > 1 && !a.paused)(document.querySelector("audio"))`,
		mesh.URLs[0]), e2e.Patience)
	olga.sees("You are listening")
	olga.sees("us-east-1 does not respond.")
	olga.sees("The data on this page is")
	olga.checkConsole("unreachable")
	olga.press("Continue on eu-west-1")
	olga.holds(fmt.Sprintf(`location.origin === %q`, mesh.URLs[1]))
	olga.sees("From the speakers to the home")
	olga.press("Mesh")
	olga.sees("2 of 3")
	e2e.AwaitLog(t, mesh.URLs[1])
	olga.clickOn(nodeButton("us-east-1"))
	olga.press("Forget…")
	olga.sees("This node stays a member of the control log")
	olga.confirm("Forget the node")
	olga.sees("2 of 2")
	olga.sees("keeps its vote until you run “rotunda remove us-east-1”")

	olga.clickOn(nodeButton("ap-south-1"))
	olga.press("Drain…")
	olga.sees("Without it, the log has no majority")
	olga.checkConsole("drain")
	olga.closes()
	olga.until("has the focus on the node again", `!document.querySelector("dialog") && document.activeElement.matches(".node-row")`, e2e.Patience)
	if mesh.Ended(t, 2) {
		t.Fatal("the node stopped although the drain was not confirmed")
	}
	olga.key(kb.Enter)
	olga.press("Drain…")
	olga.confirm("Drain the node")
	e2e.Until(t, "the drained node has stopped", func() bool { return mesh.Ended(t, 2) })
	olga.until("sees it stopped, and not missing", `document.body.textContent.includes("Node ap-south-1 in ap-south is stopped")`, time.Minute)
	olga.doesNotSee("Missing")
	olga.checkConsole("stopped")
}

// TestConsoleSignIn checks each way to sign in, and each reason why a token is refused.
func TestConsoleSignIn(t *testing.T) {
	expect(t, "401", "403")
	issuer := oidctest.New(t, "RS256")
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte(oidctest.ClientSecret), 0o600); err != nil {
		t.Fatal(err)
	}
	mesh := e2e.StartNode(t)
	for key, value := range map[string]string{
		"ISSUER": issuer.URL, "CLIENT_ID": oidctest.ClientID, "CLIENT_SECRET_FILE": secret, "OPERATOR_GROUP": "operators",
	} {
		t.Setenv("ROTUNDA_OIDC_"+key, value)
	}
	mesh.Terminate(t, 0)
	mesh.Restart(t, 0)
	console, operator := mesh.URLs[0]+"/console", e2e.ConsoleOperator(t, mesh)
	expired := mesh.Mint(t, token.Claims{User: "olga", Operator: true, Expires: time.Now().Add(-time.Hour)})

	olga := openBrowser(t, "Olga", adasVoice.record(t))
	olga.open(console + "#token=" + expired)
	olga.sees("The token has expired.")
	olga.sees("Continue with single sign-on")
	olga.checkConsole("sign-in")
	for _, c := range []struct{ pasted, want string }{
		{e2e.NewCaller(t, mesh.URLs[0], "Bob").Token, "it is not an operator's token"},
		{operator.Token[:len(operator.Token)/2], "The token is not valid for this mesh."},
		{` "Bearer ` + operator.Token + `" `, "1 of 1"},
	} {
		olga.paste("Operator token", c.pasted)
		olga.press("Sign in with the token")
		olga.sees(c.want)
	}
	olga.open("about:blank")
	olga.open(console + "/")
	olga.sees("1 of 1") // the session survives a reload
	olga.press("Sign out")
	olga.sees("Operator token")
	olga.run(`sessionStorage.length === 0`)

	olga.run(fmt.Sprintf(`(location.hash = "token=%s", true)`, operator.Token))
	olga.sees("1 of 1")
	if at := olga.location(); strings.Contains(at, "token") {
		t.Errorf("the address bar shows %s", at)
	}
	operator.Call("POST", "/v1/operator/revocations", `{"user":"olga"}`, http.StatusNoContent, nil)
	olga.sees("The token has been revoked.")

	olga.press("Continue with single sign-on")
	olga.press("Continue as Ada Lovelace")
	olga.sees("You signed in as Ada Lovelace, but that account is not in the operator group.")
	issuer.Next(func(k *oidctest.Token) { k.Claims["groups"] = []string{"staff", "operators"} })
	olga.press("Continue with single sign-on")
	olga.press("Continue as Ada Lovelace")
	olga.sees("1 of 1")
}

// paste replaces the contents of the field with that label in one step.
func (p *page) paste(label, text string) {
	p.t.Helper()
	p.fill(label, "x")
	p.run(fmt.Sprintf(`(document.activeElement.select(), document.execCommand("insertText", false, %q))`, text))
}
