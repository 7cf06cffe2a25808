package e2e

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
)

// TestTCPLoadBalancer runs the HAProxy configuration in docs/operate/networks.md as the only route to a node. Chromium and
// Firefox must be able to listen and speak, and each client address must have its own limits.
func TestTCPLoadBalancer(t *testing.T) {
	const guestsMax, other = 10, "203.0.113.2"
	f := behindFirewall(t, 443)
	f.startNode(fmt.Sprintf(`http: {listen: ':8443', url: 'https://%s', cert: web.crt, key: web.key, proxy_protocol: [127.0.0.1]}
limits: {guests: 0.001/s burst %d}`, publicAddress, guestsMax))
	config := strings.ReplaceAll(networksSnippet(t, "haproxy"), "10.0.2.5", "127.0.0.1")
	f.start("haproxy", "-db", "-n", "200", "-f", f.write("haproxy.cfg", config))
	until(t, "HAProxy serves", func() bool { return answers(t.Context(), "https://"+publicAddress+"/v1/ping") })

	namespace{t, fmt.Sprint(os.Getpid())}.ip("addr add " + other + "/24 dev wan")
	transport := &http.Transport{
		DialContext:     (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(other)}}).DialContext,
		TLSClientConfig: &tls.Config{RootCAs: http.DefaultClient.Transport.(*http.Transport).TLSClientConfig.RootCAs}, DisableKeepAlives: true,
	}
	for i := range guestsMax + 1 {
		response, err := (&http.Client{Transport: transport}).Post("https://"+publicAddress+"/v1/guests", "application/json", strings.NewReader(`{"name":"Eve"}`))
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if limited := response.StatusCode == http.StatusTooManyRequests; limited != (i == guestsMax) {
			t.Fatalf("request %d from %s has the status %d", i+1, other, response.StatusCode)
		}
	}

	ada := newCaller(t, "https://"+publicAddress, "Ada") // from the first address, like the browsers
	room := ada.room("Behind a load balancer")
	link := ada.url + "/r/" + room
	speak := speakAndListen(f, ada, link)
	bob := openBrowser(t, "Bob", bobsVoice.record(t), anyCertificate)
	converse(t, ada, room, link, bob, func() { _ = speak.cmd.Process.Signal(os.Interrupt); speak.wait(patience) })
	f.waitForSessions(4, "tcp")
}
