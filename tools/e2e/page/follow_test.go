package page

import (
	"fmt"
	"net/http"
	"testing"

	"rotunda/tools/e2e"
)

// simulatePush replaces a browser's notification permission and push subscription according to sessionStorage.testPush.
// Headless Chromium has neither. TestPushInFirefox uses the real ones.
const simulatePush = `(() => {
	const mode = () => sessionStorage.testPush;
	if (location.protocol === "about:") return;
	if (mode() === "iphone") for (const [name, value] of [["standalone", false], ["maxTouchPoints", 5]]) Object.defineProperty(navigator, name, {value});
	if (mode() === "iphone" || mode() === "unsupported") return void delete window.PushManager;
	Object.defineProperty(Notification, "permission", {get: () => mode() === "broken" ? "granted" : mode() ?? "default"});
	Notification.requestPermission = async () => (sessionStorage.testPush = sessionStorage.testAnswer ?? "default");
	PushManager.prototype.getSubscription = async () => null;
	PushManager.prototype.subscribe = async () => {
		if (mode() === "broken") throw new DOMException("no push service", "AbortError");
		const keys = {p256dh: "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4", auth: "BTBZMqHH6r4Tts7J_aSIgg"};
		return {endpoint: %[1]q, toJSON: () => ({endpoint: %[1]q, keys})};
	};
})()`

// TestFollowAndRemind follows a host and asks for reminders in each state that a browser or a mesh can be in.
func TestFollowAndRemind(t *testing.T) {
	expect(t, "403")
	service := startPushService(t)
	mesh := e2e.StartNode(t)
	node := mesh.URLs[0]
	ada := e2e.NewCaller(t, node, "Ada")
	hostPage, roomPage := node+"/u/"+ada.User, node+"/r/"+schedule(ada, "Tides")
	sam := &layoutChecker{page: openBrowser(t, "Sam", bobsVoice.record(t))}
	sam.first(fmt.Sprintf(simulatePush, service.url+"/push/sam"))
	openAs := func(mode, url string) {
		t.Helper()
		sam.run(fmt.Sprintf(`(sessionStorage.testPush = %q, true)`, mode))
		sam.open(url)
	}
	restartWith := func(variable, value string) {
		t.Helper()
		sam.open("about:blank")
		t.Setenv(variable, value)
		mesh.Restart(t, 0)
	}

	// A stranger dismisses the permission prompt, follows all the same, and then grants permission.
	sam.open(hostPage)
	sam.press("Follow Ada")
	sam.sees("Notifications need your permission.")
	sam.screen("follow-ask")
	sam.check("following without permission")
	sam.run(`(sessionStorage.testAnswer = "granted", true)`)
	sam.press("Turn on notifications")
	sam.sees("You will be notified when Ada goes live.")
	sam.picture("follow-on")
	for mode, words := range map[string]string{
		"denied": "Notifications are blocked.", "unsupported": "This browser cannot receive", "iphone": "Add to Home Screen", "broken": "could not be turned on",
	} {
		openAs(mode, hostPage)
		sam.sees(words)
		sam.sees("Unfollow")
		sam.picture("follow-" + mode)
	}

	// A reminder is set only if it can arrive.
	openAs("iphone", roomPage)
	sam.press("Remind me")
	sam.sees("Add to Home Screen")
	sam.screen("remind-iphone")
	sam.checkDialog("no reminder")
	sam.closes()
	sam.follows(node, 1, 0)
	openAs("default", roomPage)
	sam.press("Remind me")
	sam.sees("Remove reminder")
	sam.screen("remind-set")
	sam.check("reminder")
	sam.follows(node, 1, 1)
	sam.press("Remove reminder")
	sam.sees("Remind me")
	sam.press("Ada, Host")
	sam.sees("You will be notified when Ada goes live.")
	sam.screen("follow-person")
	sam.press("Unfollow")
	sam.sees("Follow Ada")
	sam.follows(node, 0, 0)
	sam.noErrors()

	mesh.Terminate(t, 0)
	sam.open(hostPage)
	sam.sees("No connection")
	sam.look("offline")
	restartWith("ROTUNDA_HTTP_PUBLIC_URL", "http://localhost:1")
	sam.open(hostPage)
	sam.press("Follow Ada")
	sam.sees("Open localhost:1")
	sam.picture("follow-elsewhere")
	mesh.Terminate(t, 0)
	restartWith("ROTUNDA_PUSH_NOTIFICATIONS", "off")
	sam.open(hostPage)
	sam.sees("This service does not send notifications.")
}

// follows checks how many hosts and reminders the node has for the page's user.
func (p *page) follows(node string, hosts, reminders int) {
	p.t.Helper()
	var got struct{ Hosts, Reminders []string }
	p.storedGuest(node).Call("GET", "/v1/following", "", http.StatusOK, &got)
	if len(got.Hosts) != hosts || len(got.Reminders) != reminders {
		p.t.Errorf("%s follows %+v, want %d hosts and %d reminders", p.who, got, hosts, reminders)
	}
}

// Following makes a stranger a guest with a default name. The page must still ask for a name before the user joins a room.
func TestPageAsksFollowerForName(t *testing.T) {
	node := sharedNode(t).URLs[0]
	ada := e2e.NewCaller(t, node, "Ada")
	room := ada.Room("Tides")
	sam := openBrowser(t, "Sam", bobsVoice.record(t))
	sam.open(node + "/u/" + ada.User)
	sam.press("Follow Ada")
	sam.sees("Unfollow")
	sam.open(node + "/r/" + room + "?raw")
	sam.fill("Your name", "Sam")
	sam.press("Start listening")
	sam.press("Ask to speak")
	sam.sees("You are next")
	var view struct {
		Requests map[string]struct{ Name string }
	}
	ada.Call("GET", "/v1/rooms/"+room, "", http.StatusOK, &view)
	if got := view.Requests[sam.storedGuest(node).User].Name; got != "Sam" {
		t.Errorf("the request to speak is from %q, want Sam", got)
	}
	sam.follows(node, 1, 0)
}
