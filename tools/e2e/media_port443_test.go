package e2e

import (
	"math"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

var anyCertificate = chromedp.Flag("ignore-certificate-errors", true)

// TestOnlyPort443 allows only TCP port 443 to a node that uses the default media port. The terminal clients, Chromium
// and Firefox must be able to listen and speak.
func TestOnlyPort443(t *testing.T) {
	f := behindFirewall(t, 443)
	f.startNode(`http: {listen: ':443', cert: web.crt, key: web.key}`)
	ada := newCaller(t, "https://"+publicAddress, "Ada")
	room := ada.room("Behind a firewall")
	link := ada.url + "/r/" + room
	speak := speakAndListen(f, ada, link)
	bob := openBrowser(t, "Bob", bobsVoice.record(t), anyCertificate)
	converse(t, ada, room, link, bob, func() { _ = speak.cmd.Process.Signal(os.Interrupt); speak.wait(patience) })
	f.waitForSessions(4, "tcp")
}

// TestTURNThroughAProxy makes squid the only route to the node. Squid tunnels to the node's host name but not to an IP
// address, which blocks ICE-TCP. Chromium and Firefox listen and speak through the built-in TURN relay. The embedded
// player, which has no token, also uses the relay. HTTP and media share port 443.
func TestTURNThroughAProxy(t *testing.T) {
	f := behindFirewall(t, 3128)
	f.startNode("http: {listen: ':443', url: 'https://" + publicName + "', cert: web.crt, key: web.key, embed: ['*']}\nmedia: {listen: ':443'}")
	f.startSquid("")
	ada := newCaller(t, "https://"+managementAddress, "Ada")
	room := ada.room("Behind a proxy")
	stop := f.start(builtBinary(t), "speak", ada.url+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", "10m")
	f.waitForSessions(1, "udp")

	bob := openBrowser(t, "Bob", bobsVoice.record(t), anyCertificate, chromedp.ProxyServer(proxyAddress))
	bob.open("https://" + publicName + "/embed/" + room)
	bob.press("Listen")
	bob.hearsLive("the tone in the embed")
	until(t, "the embed uses the relay", func() bool { return f.sessions("turn") == 1 })

	t.Setenv("FIREFOX_PROXY", proxyAddress)
	converse(t, ada, room, "https://"+publicName+"/r/"+room, bob, stop)
	f.waitForSessions(4, "turn")
	bob.doesNotSee("a few seconds behind")
}

// TestHTTPStreamThroughAProxy makes a squid that refuses CONNECT the only route to the node, so WebRTC cannot work. The
// page falls back to the HTTP stream and tells the user that the audio is delayed.
func TestHTTPStreamThroughAProxy(t *testing.T) {
	f := behindFirewall(t, 3128)
	f.startNode("http: {listen: ':80', url: 'http://" + publicName + "'}\nmedia: {listen: ':80'}")
	f.startSquid("http_access deny CONNECT")
	ada := newCaller(t, "http://"+managementAddress, "Ada")
	room := ada.room("Behind a strict proxy")
	f.start(builtBinary(t), "speak", ada.url+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", "10m")

	bob := openBrowser(t, "Bob", bobsVoice.record(t), chromedp.ProxyServer(proxyAddress))
	bob.open("http://" + publicName + "/r/" + room + "?raw")
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.sees("a few seconds behind")
	bob.waitFor("hears the tone in the stream", nil, func(all []heard) bool {
		return slices.ContainsFunc(all, func(h heard) bool { return !h.Live && h.Level > loud && math.Abs(h.Peak-440) < 15 })
	})
	bob.picture("behind-a-proxy")
	f.waitForSessions(1, "udp") // Ada
}

// TestPlainHTTPSharesTheMediaPort allows one TCP port, which serves both HTTP and ICE-TCP without TLS.
func TestPlainHTTPSharesTheMediaPort(t *testing.T) {
	f := behindFirewall(t, 443)
	f.startNode("http: {listen: ':443'}\nmedia: {listen: ':443'}")
	ada := newCaller(t, "http://"+publicAddress+":443", "Ada")
	speakAndListen(f, ada, ada.url+"/r/"+ada.room("Without TLS"))
}

// speakAndListen checks that both terminal clients connect over ICE-TCP. The speaker keeps running.
func speakAndListen(f *firewalled, host *caller, link string) (speaker *command) {
	t := f.t
	t.Helper()
	speaker = terminal(t, "speak", link, "--token", host.Token, "--tone", "440", "--duration", "10m")
	f.waitForSessions(1, "tcp")
	listener := startListener(t, link)
	listener.awaitPackets(50)
	listener.stopped().wantComplete(t, "over TCP", 50)
	return speaker
}

// converse joins a room in Chromium and Firefox and checks that both hear the host. It then calls stopHost, brings both
// on stage, and checks that they hear each other.
func converse(t *testing.T, host *caller, room, link string, bob *page, stopHost func()) {
	t.Helper()
	bob.open(link + "?raw")
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	fay := openFirefox(t, link)
	bob.hearsLive("the host")
	fay.until("hears the host", func(s firefoxState) bool { return s.Phase == "live" && s.Level > loud })
	stopHost()

	bob.press("Ask to speak")
	fay.do("press Ask to speak")
	var view struct{ Requests map[string]any }
	until(t, "both have asked to speak", func() bool {
		host.call("GET", "/v1/rooms/"+room, "", http.StatusOK, &view)
		return len(view.Requests) == 2
	})
	for user := range view.Requests {
		host.call("POST", "/v1/rooms/"+room+"/requests/"+user+"/approve", "{}", http.StatusOK, nil)
	}
	bob.speaksUp()
	fay.until("hears Bob", func(s firefoxState) bool { return s.Level > loud && slices.Contains(s.Speaking, "Bob") })
	fay.do("press Turn on microphone")
	fay.do("press Unmute")
	fay.until("is heard", func(s firefoxState) bool { return strings.Contains(s.Text, "You are live") })
	bob.hearsLive("Fay")
}

// hearsLive waits until the page plays audio from WebRTC.
func (p *page) hearsLive(what string) {
	p.t.Helper()
	p.waitFor("hears "+what, nil, func(all []heard) bool {
		return slices.ContainsFunc(all, func(h heard) bool { return h.Live && h.Level > loud })
	})
}
