package page

import (
	"math"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

var anyCertificate = chromedp.Flag("ignore-certificate-errors", true)

// TestOnlyPort443 allows only TCP port 443 to a node that uses the default media port. The terminal clients, Chromium
// and Firefox must be able to listen and speak.
func TestOnlyPort443(t *testing.T) {
	f := e2e.BehindFirewall(t, 443)
	f.StartNode(`http: {listen: ':443', cert: web.crt, key: web.key}`)
	ada := e2e.NewCaller(t, "https://"+e2e.PublicAddress, "Ada")
	room := ada.Room("Behind a firewall")
	link := ada.URL + "/r/" + room
	speak := speakAndListen(f, ada, link)
	bob := openBrowser(t, "Bob", bobsVoice.record(t), anyCertificate)
	converse(t, ada, room, link, bob, func() { _ = speak.Cmd.Process.Signal(os.Interrupt); speak.Wait(e2e.Patience) })
	f.WaitForSessions(4, "tcp")
}

// TestTURNThroughAProxy makes squid the only route to the node. Squid tunnels to the node's host name but not to an IP
// address, which blocks ICE-TCP. Chromium and Firefox listen and speak through the built-in TURN relay. The embedded
// player, which has no token, also uses the relay. HTTP and media share port 443.
func TestTURNThroughAProxy(t *testing.T) {
	f := e2e.BehindFirewall(t, 3128)
	f.StartNode("http: {listen: ':443', url: 'https://" + e2e.PublicName + "', cert: web.crt, key: web.key, embed: ['*']}\nmedia: {listen: ':443'}")
	f.StartSquid("")
	ada := e2e.NewCaller(t, "https://"+e2e.ManagementAddress, "Ada")
	room := ada.Room("Behind a proxy")
	stop := f.Start(e2e.BuiltBinary(t), "speak", ada.URL+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", "10m")
	f.WaitForSessions(1, "udp")

	bob := openBrowser(t, "Bob", bobsVoice.record(t), anyCertificate, chromedp.ProxyServer(e2e.ProxyAddress))
	bob.open("https://" + e2e.PublicName + "/embed/" + room)
	bob.press("Listen")
	bob.hearsLive("the tone in the embed")
	e2e.Until(t, "the embed uses the relay", func() bool { return f.Sessions("turn") == 1 })

	t.Setenv("FIREFOX_PROXY", e2e.ProxyAddress)
	converse(t, ada, room, "https://"+e2e.PublicName+"/r/"+room, bob, stop)
	f.WaitForSessions(4, "turn")
	bob.doesNotSee("a few seconds behind")
}

// TestHTTPStreamThroughAProxy makes a squid that refuses CONNECT the only route to the node, so WebRTC cannot work. The
// page falls back to the HTTP stream and tells the user that the audio is delayed.
func TestHTTPStreamThroughAProxy(t *testing.T) {
	f := e2e.BehindFirewall(t, 3128)
	f.StartNode("http: {listen: ':80', url: 'http://" + e2e.PublicName + "'}\nmedia: {listen: ':80'}")
	f.StartSquid("http_access deny CONNECT")
	ada := e2e.NewCaller(t, "http://"+e2e.ManagementAddress, "Ada")
	room := ada.Room("Behind a strict proxy")
	f.Start(e2e.BuiltBinary(t), "speak", ada.URL+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", "10m")

	bob := openBrowser(t, "Bob", bobsVoice.record(t), chromedp.ProxyServer(e2e.ProxyAddress))
	bob.open("http://" + e2e.PublicName + "/r/" + room + "?raw")
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.sees("a few seconds behind")
	bob.waitFor("hears the tone in the stream", nil, func(all []heard) bool {
		return slices.ContainsFunc(all, func(h heard) bool { return !h.Live && h.Level > loud && math.Abs(h.Peak-440) < 15 })
	})
	bob.picture("behind-a-proxy")
	f.WaitForSessions(1, "udp") // Ada
}

// TestPlainHTTPSharesTheMediaPort allows one TCP port, which serves both HTTP and ICE-TCP without TLS.
func TestPlainHTTPSharesTheMediaPort(t *testing.T) {
	f := e2e.BehindFirewall(t, 443)
	f.StartNode("http: {listen: ':443'}\nmedia: {listen: ':443'}")
	ada := e2e.NewCaller(t, "http://"+e2e.PublicAddress+":443", "Ada")
	speakAndListen(f, ada, ada.URL+"/r/"+ada.Room("Without TLS"))
}

// speakAndListen checks that both terminal clients connect over ICE-TCP. The speaker keeps running.
func speakAndListen(f *e2e.Firewalled, host *e2e.Caller, link string) (speaker *e2e.Command) {
	t := f.T
	t.Helper()
	speaker = e2e.Terminal(t, "speak", link, "--token", host.Token, "--tone", "440", "--duration", "10m")
	f.WaitForSessions(1, "tcp")
	listener := e2e.StartListener(t, link)
	listener.AwaitPackets(50)
	listener.Stopped().WantComplete(t, "over TCP", 50)
	return speaker
}

// converse joins a room in Chromium and Firefox and checks that both hear the host. It then calls stopHost, brings both
// on stage, and checks that they hear each other.
func converse(t *testing.T, host *e2e.Caller, room, link string, bob *page, stopHost func()) {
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
	e2e.Until(t, "both have asked to speak", func() bool {
		host.Call("GET", "/v1/rooms/"+room, "", http.StatusOK, &view)
		return len(view.Requests) == 2
	})
	for user := range view.Requests {
		host.Call("POST", "/v1/rooms/"+room+"/requests/"+user+"/approve", "{}", http.StatusOK, nil)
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
