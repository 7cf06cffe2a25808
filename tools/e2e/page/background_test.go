package page

import (
	"bufio"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// startAndRead starts a program that runs until the test ends, and returns the first line that it prints.
func startAndRead(t *testing.T, name string, args ...string) string {
	t.Helper()
	c := exec.Command(name, args...)
	out, err := c.StdoutPipe()
	if err == nil {
		err = c.Start()
	}
	if err != nil {
		t.Fatalf("start %s (`make packages` installs it): %v", name, err)
	}
	t.Cleanup(func() { _ = c.Process.Signal(os.Interrupt); _ = c.Wait() })
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return strings.TrimSpace(line)
}

// TestSystemMediaControls operates the page, the embed and the JavaScript client through MPRIS, as a desktop's media keys do.
func TestSystemMediaControls(t *testing.T) {
	node := e2e.StartMeshOf(t, e2e.BuiltBinary(t), e2e.Regions[:1]).URLs[0]
	ada := e2e.NewCaller(t, node, "Ada")
	room := ada.Room("Tides")
	e2e.Terminal(t, "speak", node+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", "5m")

	display := startAndRead(t, "Xvfb", "-displayfd", "1", "-nolisten", "tcp")
	bus := "DBUS_SESSION_BUS_ADDRESS=" + startAndRead(t, "dbus-daemon", "--session", "--nofork", "--print-address")
	playerctl := func(args ...string) string {
		c := exec.CommandContext(t.Context(), "playerctl", args...)
		c.Env = append(os.Environ(), bus)
		out, _ := c.Output() // it fails while there is no player
		return strings.TrimSpace(string(out))
	}
	shows := func(want string) {
		t.Helper()
		last := ""
		e2e.Until(t, "the system shows "+want, func() bool {
			if got := playerctl("metadata", "--format", "{{status}}: {{title}} by {{artist}}"); got != last {
				last = got
				t.Logf("the system shows %q", got)
			}
			return last == want
		})
	}
	bob := openBrowser(t, "Bob", bobsVoice.record(t), chromedp.ExecPath("chromium"), chromedp.Env(bus, "DISPLAY=:"+display),
		chromedp.Flag("headless", false), chromedp.Flag("mute-audio", false))
	bob.resize(phone, 1)
	hears := func() {
		t.Helper()
		bob.waitFor("hears the tone", []float64{440}, func(all []heard) bool { return len(all) == 1 && all[0].Level > loud && all[0].Above[0] > clear })
	}
	for url, button := range map[string]string{
		node + "/r/" + room + "#token=" + e2e.NewCaller(t, node, "Bob").Token: "Start listening", node + "/embed/" + room: "Listen",
		serveListeningApp(t, node, room): "Listen",
	} {
		bob.open(url)
		bob.press(button)
		hears()
		shows("Playing: Tides by Ada")
		e2e.Until(t, "the system has the room's picture", func() bool { return playerctl("metadata", "mpris:artUrl") != "" })
		playerctl("pause")
		shows("Paused: Tides by Ada")
		bob.hearsNothing()
		playerctl("play")
		shows("Playing: Tides by Ada")
		hears()
		bob.open("about:blank")
		e2e.Until(t, "the system shows no room", func() bool { return playerctl("metadata", "title") == "" })
	}
}
