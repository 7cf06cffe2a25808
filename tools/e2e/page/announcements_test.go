package page

import (
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rotunda/node/feature/webhook/announcetest"
	"rotunda/tools/e2e"
)

// chatHost is the address in the URLs that the host pastes, which must not be a private one. Nothing connects to it: the node uses a proxy on
// loopback, which serves every tunnel with the mocks.
const chatHost = "192.0.2.10"

// startNodeWithChats starts a node whose HTTPS requests all go to the mocks.
func startNodeWithChats(t *testing.T) (url string, chats *announcetest.Services) {
	certificate, err := announcetest.Certificate(chatHost)
	if err != nil {
		t.Fatal(err)
	}
	chats = &announcetest.Services{}
	server := httptest.NewUnstartedServer(chats)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	server.StartTLS()
	t.Cleanup(server.Close)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		client, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer client.Close()
		mock, err := net.Dial("tcp", server.Listener.Addr().String())
		if err != nil {
			return
		}
		_, _ = io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n")
		go func() { _, _ = io.Copy(mock, client); mock.Close() }()
		_, _ = io.Copy(client, mock)
	}))
	t.Cleanup(proxy.Close)
	roots, binary := filepath.Join(t.TempDir(), "roots.crt"), filepath.Join(t.TempDir(), "rotunda")
	script := fmt.Sprintf("#!/bin/sh\nHTTPS_PROXY=%s NO_PROXY= no_proxy= SSL_CERT_FILE=%q exec %q \"$@\"\n", proxy.URL, roots, e2e.BuiltBinary(t))
	for name, content := range map[string][]byte{roots: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Leaf.Raw}), binary: []byte(script)} {
		if err := os.WriteFile(name, content, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return e2e.StartMeshOf(t, binary, e2e.Regions[:1]).URLs[0], chats
}

// A host without any room connects two services, corrects her mistakes, and has her first room announced.
func TestAnnouncementsInThePage(t *testing.T) {
	expect(t, "404", "422") // her page has no rooms yet, and her first URL is not valid
	url, chats := startNodeWithChats(t)
	ada, p := e2e.NewCaller(t, url, "Ada"), openBrowser(t, "Ada", adasVoice.record(t))
	p.open(url)
	p.run(fmt.Sprintf(`(localStorage.setItem("rotunda.identity", JSON.stringify({user: %q, name: "Ada", token: %q})), true)`, ada.User, ada.Token))
	p.open(url + "/u/" + ada.User)
	p.press("Announcements")
	p.sees("Private and unlisted rooms are never posted.")
	p.screen("announce-empty")
	p.pressInDialog("Connect Discord")
	p.fill("Webhook URL", "https://"+chatHost+"/channels/1/2")
	p.pressInDialog("Connect")
	p.until("has marked the field", `!!document.querySelector(".field[data-error^='Paste the whole']")`, e2e.Patience)
	p.screen("announce-invalid")
	p.fill("Webhook URL", "https://"+chatHost+announcetest.DiscordPath+"x")
	p.pressInDialog("Connect")
	p.pressInDialog("Send a test")
	p.sees("The service does not accept this webhook URL or token.")
	p.screen("announce-failure")
	(&layoutChecker{page: p}).checkDialog("announcements")
	p.pressInDialog("Connect again")
	p.fill("Webhook URL", " https://"+chatHost+announcetest.DiscordPath)
	p.pressInDialog("Connect")
	p.pressInDialog("Send a test")
	p.sees("The test message was posted.")
	p.click(`//label[contains(., "Also post published replays")]`, "the switch for replays")
	e2e.Until(t, "the switch is saved", func() bool {
		var got struct{ Services []struct{ Events []string } }
		ada.Call("GET", "/v1/hosts/"+ada.User+"/announcements", "", http.StatusOK, &got)
		return strings.Join(got.Services[0].Events, " ") == "live replay"
	})
	p.pressInDialog("Connect Mastodon")
	p.fill("Server", "@ada@"+chatHost)
	p.fill("Access token", announcetest.MastodonToken)
	p.screen("announce-mastodon")
	p.pressInDialog("Connect")
	p.sees("Connect Slack")
	p.screen("announce-connected")
	p.show(size{"narrow", 360, 740}, "light")
	p.picture("announce-narrow")
	p.doesNotSee(announcetest.Secret)

	var made struct{ ID string }
	ada.Call("POST", "/v1/rooms", `{"title":"Tides"}`, http.StatusCreated, &made)
	e2e.Until(t, "both services have the room", func() bool { return len(chats.Messages("discord")) == 2 && len(chats.Messages("mastodon")) == 1 })
	if got, want := chats.Messages("mastodon")[0].Text, "Live now: Tides\n"+url+"/r/"+made.ID; got != want {
		t.Errorf("Mastodon has %q, want %q", got, want)
	}
	p.open(url + "/u/" + ada.User)
	p.sees("Tides")
	p.screen("announce-host-page")
	p.press("Announcements")
	p.click(`//section[@aria-label="Discord"]//button[.="Disconnect"]`, "Disconnect")
	p.sees("Rooms will no longer be posted on Discord.")
	p.pressInDialog("Disconnect")
	p.sees("Connect Discord")
}
