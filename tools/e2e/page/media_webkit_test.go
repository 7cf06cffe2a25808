package page

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"rotunda/tools/e2e"
)

// webKit is a window of WebKitGTK, the engine of Safari, driven by WebDriver. It has no WebRTC.
type webKit struct {
	t       *testing.T
	session string // URL
}

func startWebKit(t *testing.T, card *soundCard) *webKit {
	t.Helper()
	browsers, _ := filepath.Glob("/usr/lib/*/webkit2gtk-4.1/MiniBrowser")
	if len(browsers) == 0 {
		t.Fatal("MiniBrowser is missing: install webkit2gtk-driver")
	}
	port, home := e2e.FreePorts(t, 1), t.TempDir()
	driver := exec.CommandContext(t.Context(), "WebKitWebDriver", fmt.Sprint("--port=", port))
	driver.Env = append(os.Environ(), "DISPLAY=:"+startAndRead(t, "Xvfb", "-displayfd", "1", "-nolisten", "tcp"), "HOME="+home, "LANG=C.UTF-8", "NO_AT_BRIDGE=1",
		card.env, "WEBKIT_DISABLE_COMPOSITING_MODE=1") // there is no GPU
	if err := driver.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = driver.Wait() })
	w := &webKit{t, fmt.Sprintf("http://127.0.0.1:%d", port)}
	e2e.Until(t, "WebDriver answers", func() bool { return w.call("GET", "/status", nil, nil) == nil })
	var created struct{ SessionID string }
	options := map[string]any{"webkitgtk:browserOptions": map[string]any{"binary": browsers[0], "args": []string{"--automation"}}}
	if err := w.call("POST", "/session", map[string]any{"capabilities": map[string]any{"alwaysMatch": options}}, &created); err != nil {
		t.Fatal(err)
	}
	w.session += "/session/" + created.SessionID
	return w
}

// call sends a WebDriver command, and decodes its value into result unless that is nil.
func (w *webKit) call(method, path string, body, result any) error {
	in, err := json.Marshal(body)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(w.t.Context(), method, w.session+path, bytes.NewReader(in))
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	var out struct{ Value json.RawMessage }
	if err := json.NewDecoder(response.Body).Decode(&out); err != nil || response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s %s (%v)", path, response.Status, out.Value, err)
	}
	if result == nil {
		return nil
	}
	return json.Unmarshal(out.Value, result)
}

func (w *webKit) eval(expression string, result any) error {
	return w.call("POST", "/execute/sync", map[string]any{"script": "return " + expression, "args": []any{}}, result)
}

// until waits until an expression is true.
func (w *webKit) until(what, expression string) {
	w.t.Helper()
	e2e.Until(w.t, "WebKit "+what, func() (holds bool) { return w.eval(expression, &holds) == nil && holds })
}

func (w *webKit) sees(words string) {
	w.t.Helper()
	w.until("shows "+words, fmt.Sprintf(`document.body.innerText.includes(%q)`, words))
}

// use waits for the element that matches an XPath, and sends it a command: "click", or "value" with a text to type.
func (w *webKit) use(xpath, command, text string) {
	w.t.Helper()
	e2e.Until(w.t, "WebKit can use "+xpath, func() bool {
		var element map[string]string
		if w.call("POST", "/element", map[string]string{"using": "xpath", "value": xpath}, &element) != nil {
			return false
		}
		const watch = `(window.testIgnored = false, addEventListener("click", (e) => window.testIgnored = e.defaultPrevented, {capture: true, once: true}))`
		var ignored bool
		if w.eval(watch, nil) != nil {
			return false
		}
		if w.call("POST", "/element/"+element["element-6066-11e4-a52e-4f735466cecf"]+"/"+command, map[string]string{"text": text}, nil) != nil {
			return false
		}
		return w.eval(`window.testIgnored === true`, &ignored) != nil || !ignored // the page ignores a click on a control that has just appeared
	})
}

func (w *webKit) press(name string) {
	w.t.Helper()
	w.use(fmt.Sprintf(`//*[self::button or self::a][not(@disabled)][@aria-label=%[1]q or contains(normalize-space(.), %[1]q)]`, name), "click", "")
}

// A listener finds a room in the lobby, hears it through the HTTP stream, writes a question and plays the replay.
func TestWebKit(t *testing.T) {
	mesh := e2e.StartNode(t)
	ada, room := roomWithTone(t, mesh, "On a safari")
	path := "/v1/rooms/" + room
	ada.Call("PATCH", path, `{"policy":{"questions":"automatic"}}`, http.StatusOK, nil)
	ada.Call("POST", path+"/recording", "", http.StatusOK, nil)
	ada.Call("PATCH", path+"/recording", `{"access":"link"}`, http.StatusOK, nil)
	card := startSoundCard(t)
	w := startWebKit(t, card)
	if err := w.call("POST", "/url", map[string]string{"url": mesh.URLs[0]}, nil); err != nil {
		t.Fatal(err)
	}
	w.press("On a safari")
	w.sees("This browser supports listening only.")
	w.use(`//input[@name="name"]`, "value", "Wendy")
	w.press("Start listening")
	w.sees("a few seconds behind")
	card.plays(t, "WebKit plays the live room", true)
	w.press("Write a question")
	w.use(`//textarea`, "value", "Where are the lions?")
	w.press("Send")
	w.until("lists the question", `document.querySelector(".question-text")?.textContent === "Where are the lions?"`)
	e2e.Until(t, "a few seconds are recorded", func() bool { return len(recordedSpeakers(t, mesh, 48_000, 1)) > 0 })
	ada.Call("POST", path+"/end", "", http.StatusOK, nil)
	card.plays(t, "the live room falls silent", false)
	w.use(`//button[@aria-label="Play"]`, "click", "")
	card.plays(t, "WebKit plays the replay", true)
}
