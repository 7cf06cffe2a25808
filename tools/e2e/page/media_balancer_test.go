package page

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"

	"rotunda/tools/e2e"
)

// TestTCPLoadBalancer runs the HAProxy configuration in docs/operate/networks.md as the only route to a node. Chromium and
// Firefox must be able to listen and speak, and each client address must have its own limits.
func TestTCPLoadBalancer(t *testing.T) {
	const guestsMax, other = 10, "203.0.113.2"
	f := e2e.BehindFirewall(t, 443)
	f.StartNode(fmt.Sprintf(`http: {listen: ':8443', url: 'https://%s', cert: web.crt, key: web.key, proxy_protocol: [127.0.0.1]}
limits: {guests: 0.001/s burst %d}`, e2e.PublicAddress, guestsMax))
	config := strings.ReplaceAll(e2e.NetworksSnippet(t, "haproxy"), "10.0.2.5", "127.0.0.1")
	f.Start("haproxy", "-db", "-n", "200", "-f", f.Write("haproxy.cfg", config))
	e2e.Until(t, "HAProxy serves", func() bool { return e2e.Answers(t.Context(), "https://"+e2e.PublicAddress+"/v1/ping") })

	e2e.OwnNamespace(t).IP("addr add " + other + "/24 dev wan")
	transport := &http.Transport{
		DialContext:     (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(other)}}).DialContext,
		TLSClientConfig: &tls.Config{RootCAs: http.DefaultClient.Transport.(*http.Transport).TLSClientConfig.RootCAs}, DisableKeepAlives: true,
	}
	for i := range guestsMax + 1 {
		response, err := (&http.Client{Transport: transport}).Post("https://"+e2e.PublicAddress+"/v1/guests", "application/json", strings.NewReader(`{"name":"Eve"}`))
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if limited := response.StatusCode == http.StatusTooManyRequests; limited != (i == guestsMax) {
			t.Fatalf("request %d from %s has the status %d", i+1, other, response.StatusCode)
		}
	}

	ada := e2e.NewCaller(t, "https://"+e2e.PublicAddress, "Ada") // from the first address, like the browsers
	room := ada.Room("Behind a load balancer")
	link := ada.URL + "/r/" + room
	speak := speakAndListen(f, ada, link)
	bob := openBrowser(t, "Bob", bobsVoice.record(t), anyCertificate)
	converse(t, ada, room, link, bob, func() { _ = speak.Cmd.Process.Signal(os.Interrupt); speak.Wait(e2e.Patience) })
	f.WaitForSessions(4, "tcp")
}
