package page

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda/tools/e2e"
)

// schedule creates a room for tomorrow and returns its ID.
func schedule(c *e2e.Caller, title string) string {
	c.T.Helper()
	var room struct{ ID string }
	c.Call("POST", "/v1/rooms", fmt.Sprintf(`{"title":%q, "startsAt":%q}`, title, time.Now().Add(24*time.Hour).Format(time.RFC3339)), http.StatusCreated, &room)
	return room.ID
}

// sees waits until the words are on the page.
func (f *firefox) sees(words string) {
	f.t.Helper()
	f.until("shows "+words, func(s firefoxState) bool { return strings.Contains(s.Text, words) })
}

// notifies waits until the notification is the only one on the screen.
func (f *firefox) notifies(want string) {
	f.t.Helper()
	f.until("shows the notification "+want, func(s firefoxState) bool { return slices.Equal(s.Notifications, []string{want}) })
}

// TestPushInFirefox sends real push messages from a node through a mock push service to Firefox, which decrypts them and runs
// the service worker.
func TestPushInFirefox(t *testing.T) {
	service := startPushService(t)
	mesh := e2e.StartNode(t)
	node := mesh.URLs[0]
	ada, bob := e2e.NewCaller(t, node, "Ada"), e2e.NewCaller(t, node, "Bob")
	tides, stars := schedule(ada, "Tides & <salt>"), schedule(bob, "Stars")
	var mine struct{ Key string }
	ada.Call("GET", "/v1/push/key", "", http.StatusOK, &mine)

	// A stranger follows Ada and asks for a reminder of Bob's room.
	fay := startFirefox(t, node+"/u/"+ada.User)
	fay.do("visit")
	fay.do("press Follow Ada")
	fay.sees("You will be notified when Ada goes live.")
	fay.do("visit " + node + "/r/" + stars)
	fay.do("press Remind me")
	fay.sees("Remove reminder")

	// The browser has a subscription for another VAPID key, as after a change of the key. The next visit replaces it.
	fay.do("visit " + node + "/licence-preact.txt") // an open page of the app might replace it too early
	fay.do(`run navigator.locks.request("rotunda.subscription", async () => { const { pushManager } = await navigator.serviceWorker.ready;` +
		` const { publicKey } = await crypto.subtle.generateKey({name: "ECDSA", namedCurve: "P-256"}, true, ["sign"]); await (await pushManager.getSubscription()).unsubscribe();` +
		` await pushManager.subscribe({userVisibleOnly: true, applicationServerKey: await crypto.subtle.exportKey("raw", publicKey)}) })`)
	e2e.Until(t, "the subscription has another key", func() bool { keys := service.keys(); return len(keys) == 1 && keys[0] != mine.Key })
	fay.do("visit " + node + "/")
	fay.registers(service, mine.Key)

	// No page of the app is open from here on. Ada starts, and the notification offers to unfollow her.
	fay.do("visit " + node + "/licence-preact.txt")
	ada.Call("POST", "/v1/rooms/"+tides+"/start", "{}", http.StatusOK, nil)
	service.deliver(service.next())
	fay.notifies("Tides & <salt>: Ada is live now. Tap to listen.")
	fay.do("action unfollow")
	fay.waitForSaved("saved.hosts.length === 0")

	// The push service ends the subscription, and the service worker replaces it.
	service.expire()
	fay.registers(service, mine.Key)

	// Bob starts. A repeated message replaces the notification, which uses the language that the page used last.
	bob.Call("POST", "/v1/rooms/"+stars+"/start", "{}", http.StatusOK, nil)
	message := service.next()
	service.deliver(message)
	fay.notifies("Stars: Bob is live now. Tap to listen.")
	fay.do(`run localStorage.setItem("rotunda.language", "es")`)
	fay.do("visit " + node + "/u/" + ada.User)
	fay.sees("Seguir a Ada")
	fay.waitForSaved(`saved.language === "es"`)
	service.deliver(message)
	fay.notifies("Stars: Bob está en vivo. Toca para escuchar.")
	fay.do("tap /r/" + stars)
	fay.sees("Stars")

	// Without the node, the service worker shows the offline page, which loads the room once the node is back.
	mesh.Terminate(t, 0)
	fay.do("visit " + node + "/r/" + tides)
	fay.sees("Sin conexión")
	mesh.Restart(t, 0)
	fay.do("wait [data-phase]")
	fay.sees("Tides & <salt>")
}

// registers waits until the mesh has accepted the browser's only subscription, which must be for the given VAPID key.
func (f *firefox) registers(service *pushService, key string) {
	f.t.Helper()
	e2e.Until(f.t, "the browser subscribes with the mesh's key", func() bool { return slices.Equal(service.keys(), []string{key}) })
	f.waitForSaved("saved.endpoint === (await (await navigator.serviceWorker.ready).pushManager.getSubscription())?.endpoint")
}

// waitForSaved waits until a condition holds for `saved`, the record that the page and the service worker share. They update
// it after the mesh has accepted a change.
func (f *firefox) waitForSaved(condition string) {
	f.t.Helper()
	const read = `await new Promise((done) => indexedDB.open("rotunda.following").onsuccess = ({target: {result: db}}) => {` +
		` db.transaction("following").objectStore("following").get("saved").onsuccess = ({target}) => done(target.result); db.close() })`
	f.do(fmt.Sprintf("holds (async () => { const saved = %s; return %s })()", read, condition))
}
