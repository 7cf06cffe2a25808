//go:build screens

package page

import (
	"context"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"rotunda/internal/wait"
	"rotunda/tools/e2e"
)

const (
	pictureAudience = 2340 // without the two browsers
	pictureHands    = 23
	pictureDensity  = 1.5 // device pixels per CSS pixel
)

var (
	pictureDesktop = size{"desktop", 1120, 1012}

	pictureStage = []string{"Amara Obi", "Kenji Mori", "Lucía Vega", "Tom Berg"} // the first is the host
	pictureNames = strings.Fields(`Aiko Alba Anil Arne Ayla Bao Bea Caio Cleo Dara Davi Eli Emre Esi Eva Femi Finn Gita Hana Hugo Ida Imani Inês Ivan Jae Jon
		Juno Kai Kofi Lars Leila Lena Luca Malik Mei Mila Nia Nils Noor
		Olga Omar Oona Paulo Pia Rafa Ravi Rosa Sami Sana Sven Tariq Tess Theo Uma Vera Wei Yara Yuki Zara Zoe`)
)

// TestReadmePicture takes the README's picture of a large room on a desktop and a phone. The mesh, the speakers and the sessions of all
// listeners are real. Only `make screens` builds it.
func TestReadmePicture(t *testing.T) {
	mesh := e2e.StartMesh(t)
	host := e2e.NewCaller(t, mesh.URLs[0], pictureStage[0])
	var created struct{ ID string }
	host.Call("POST", "/v1/rooms", `{"title":"Eclipse night, live from five continents","language":"en"}`, http.StatusCreated, &created)
	room := "/v1/rooms/" + created.ID
	var speakers []pictureSpeaker
	for i, name := range pictureStage {
		c := host
		if i > 0 {
			c = e2e.NewCaller(t, mesh.URLs[i%len(mesh.URLs)], name)
			stage(c, host, created.ID)
		}
		speakers = append(speakers, startPictureSpeaker(c, created.ID))
	}
	say := func(speaker int, text string) {
		speakers[speaker].say(text)
		host.Call("POST", room+"/captions", fmt.Sprintf(`{"lines":[{"speaker":%q,"text":%q}]}`, speakers[speaker].User, text), http.StatusNoContent, nil)
	}
	host.Call("PUT", room+"/participants/"+speakers[1].User+"/role", `{"role":"cohost"}`, http.StatusOK, nil)
	host.Call("POST", room+"/participants/"+speakers[3].User+"/mute", "", http.StatusOK, nil)

	windows := []*page{openPictureWindow(t, mesh, created.ID, pictureDesktop), openPictureWindow(t, mesh, created.ID, phone)}
	say(1, "It is almost dawn here in Osaka.")
	windows[0].press("Captions")
	windows[0].sees("almost dawn")
	audience := joinPictureAudience(t, mesh, room)
	for _, c := range audience[:pictureHands] {
		c.Call("POST", room+"/requests?brief=true", `{}`, http.StatusOK, nil)
	}
	const answer = "The Moon has just turned copper red, and the whole beach is cheering."
	for _, p := range windows {
		p.until("counts the whole audience", `/2,34/.test(document.body.innerText)`, e2e.Patience)
	}
	say(1, "It rained all night, and we had nearly given up.")
	say(1, "Then the clouds cleared, just in time.")
	say(0, "Lucía, what can you see in Chile?")
	say(2, answer)
	windows[0].sees(answer)
	windows[1].press("React")
	for range 25 { // two minutes of speech, because the screenshots take long on a busy machine
		speakers[2].say(answer)
	}
	stopReacting := keepReacting(t, audience, room)
	defer stopReacting()
	windows[1].colour("dark") // with reduced motion, because reactions would cover the phone's small stage
	windows[1].freezeWhen("true")
	windows[0].command(emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{}) // with motion
	windows[0].freezeWhen(reactionsFloat)
	stopReacting()
	var shots []any
	for i, s := range []size{pictureDesktop, phone} {
		windows[i].showDensely(s)
		shots = append(shots, base64.StdEncoding.EncodeToString(windows[i].command(cdppage.CaptureScreenshot, cdppage.CaptureScreenshotParams{}).Data))
	}
	composePicture(t, shots)
}

// reactionsFloat is true while many reactions are in the air at different heights, and none of them covers a speaker's name or role.
const reactionsFloat = `(() => {
	const floats = [...document.querySelectorAll(".float")].filter(e => getComputedStyle(e).opacity > 0.3).map(e => e.getBoundingClientRect())
	const names = [...document.querySelectorAll("[data-user] .person-name bdi")].map(e => e.getBoundingClientRect())
	const covers = (f, n) => f.right > n.left && f.left < n.right && f.bottom - 6 > n.top && f.top + 6 < n.bottom + 22
	const risen = floats.filter(f => f.bottom < document.querySelector(".tally").getBoundingClientRect().top - 10)
	return risen.length >= 6 && new Set(risen.map(f => Math.round(f.top / 20))).size >= 2 && !floats.some(f => names.some(n => covers(f, n)))
})()`

// freezeWhen waits until one speaker is marked, many reactions are counted and the condition holds. It then stops the page's animations
// and scripts, because that moment would pass during a screenshot, which can take seconds.
func (p *page) freezeWhen(condition string) {
	p.t.Helper()
	p.run(`scrollTo(0, 0), true`)
	const pause = `(() => {
		const pause = () => document.getAnimations().forEach(a => { const now = a.currentTime; a.pause(); a.currentTime = now })
		new MutationObserver(pause).observe(document.body, { childList: true, subtree: true }) // reactions arrive until the scripts stop
		return pause(), true
	})()`
	p.until("shows the speaker and many reactions", strings.Join([]string{
		tile(pictureStage[2], "speaking", "true"), `document.querySelectorAll("[data-user][data-speaking=true]").length === 1`,
		`document.querySelector(".tally bdi")?.textContent >= 40`, condition, pause,
	}, " && "), e2e.Patience)
	p.command(emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})
}

// pictureSpeaker is a `rotunda speak` that reads from a named pipe.
type pictureSpeaker struct {
	*e2e.Caller
	lines chan<- []byte
}

func startPictureSpeaker(c *e2e.Caller, room string) pictureSpeaker {
	t := c.T
	name := filepath.Join(t.TempDir(), "speech")
	if err := syscall.Mkfifo(name, 0o600); err != nil {
		t.Fatal(err)
	}
	pipe, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	lines := make(chan []byte, 32) // more than a speaker says
	t.Cleanup(func() { close(lines); _ = pipe.Close() })
	go func() {
		for wav := range lines {
			_, _ = pipe.Write(wav) // fails when the test has ended
		}
	}()
	speak := e2e.Terminal(t, "speak", c.URL+"/r/"+room, "--token", c.Token, "--pcm", "22050", "--file", name, "--level")
	e2e.Until(t, "the speaker is connected", func() bool { return speak.Said(`"speaking"`) })
	return pictureSpeaker{c, lines}
}

// say queues synthesized speech.
func (s pictureSpeaker) say(text string) {
	wav, err := exec.Command("espeak-ng", "--stdout", text).Output()
	if err != nil {
		s.T.Fatal(err)
	}
	s.lines <- wav
}

// openPictureWindow joins the room in a browser.
func openPictureWindow(t *testing.T, mesh *e2e.Mesh, room string, s size) *page {
	p := openBrowser(t, s.name, adasVoice.record(t))
	p.resize(s, small)
	p.open(mesh.URLs[rand.N(len(mesh.URLs))] + "/r/" + room)
	p.fill("Your name", pictureNames[rand.N(len(pictureNames))])
	p.press("Start listening")
	p.until("listens", phase("live"), e2e.Patience)
	return p
}

// showDensely paints the page at the density of the picture.
func (p *page) showDensely(s size) {
	p.command(emulation.SetDeviceMetricsOverride, emulation.SetDeviceMetricsOverrideParams{
		Width: int64(s.width), Height: int64(s.height), DeviceScaleFactor: pictureDensity,
	})
}

// command sends a DevTools command to the page.
func (p *page) command[P, R any](command cdp.Command[P, R], params P) (result R) {
	p.t.Helper()
	err := chromedp.Do(p.ctx, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) (err error) {
		result, err = chromedp.Call(ctx, command, params)
		return err
	}))
	if err != nil {
		p.t.Fatalf("%s: %v", p.who, err)
	}
	return result
}

// joinPictureAudience connects named guests to the HTTP streams of all nodes, until the test ends.
func joinPictureAudience(t *testing.T, mesh *e2e.Mesh, room string) (audience []*e2e.Caller) {
	const bufferSize = 16 << 10
	client := &http.Client{Transport: &http.Transport{ReadBufferSize: bufferSize}}
	for i := range pictureAudience {
		c := e2e.NewCaller(t, mesh.URLs[i%len(mesh.URLs)], fmt.Sprintf("%s %c.", pictureNames[i%len(pictureNames)], 'A'+rand.N(23)))
		req, err := http.NewRequestWithContext(t.Context(), "GET", c.URL+room+"/listen.opus?pin", nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Authorization", "Bearer "+c.Token)
		res, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		if res.StatusCode != http.StatusOK {
			t.Fatalf("listener %d got %s: use an idle machine", i, res.Status)
		}
		go func() {
			defer res.Body.Close()
			for buffer := make([]byte, bufferSize); wait.Sleep(t.Context(), time.Second); { // reading each packet at once would take a core
				if _, err := res.Body.Read(buffer); err != nil {
					return
				}
			}
		}()
		audience = append(audience, c)
	}
	return audience
}

// keepReacting sends reactions from random listeners until stop is called.
func keepReacting(t *testing.T, audience []*e2e.Caller, room string) (stop func()) {
	emojis := []string{"👏", "👏", "👏", "❤️", "❤️", "😮", "😮", "🎉"}
	ctx, cancel := context.WithCancel(t.Context())
	var senders sync.WaitGroup
	for range 12 {
		senders.Go(func() {
			for wait.Sleep(ctx, rand.N(120*time.Millisecond)) {
				audience[rand.N(len(audience))].Ask("POST", room+"/reactions", "application/json", fmt.Sprintf(`{"emoji":%q}`, emojis[rand.N(len(emojis))]))
			}
		})
	}
	return func() { cancel(); senders.Wait() }
}

// pictureFrames puts the two screenshots side by side, in the frames of a window and a phone.
const pictureFrames = `<style>
	body { margin: 0; height: 100vh; display: flex; gap: 36px; align-items: center; justify-content: center }
	img { display: block }
	div { overflow: hidden; box-shadow: 0 6px 18px #0004 }
	.window { border-radius: 14px; border: 1px solid #0003; background: #e4d9c6 padding-box }
	.window::before { content: ""; display: block; width: 12px; height: 12px; margin: 11px 16px; border-radius: 6px;
		background: #b9aa92; box-shadow: 20px 0 #b9aa92, 40px 0 #b9aa92 }
	.phone { border-radius: 46px; border: 11px solid #0c0a09; outline: 2px solid #6b625b; background: #0c0a09 }
</style>
<div class="window"><img width="%d" src="data:image/png;base64,%s"></div>
<div class="phone"><img width="%d" src="data:image/png;base64,%s"></div>`

// composePicture writes readme.webp, whose background is transparent.
func composePicture(t *testing.T, shots []any) {
	const phoneWidth = 440 // enlarged to about the height of the window
	p := openBrowser(t, "frames", adasVoice.record(t))
	p.showDensely(size{"picture", pictureDesktop.width + phoneWidth + 110, pictureDesktop.height + 86})
	transparent := &cdp.RGBA{A: 0.001} // an alpha of 0 would be omitted, which means opaque
	p.command(emulation.SetDefaultBackgroundColorOverride, emulation.SetDefaultBackgroundColorOverrideParams{Color: transparent})
	file := filepath.Join(t.TempDir(), "frames.html")
	if err := os.WriteFile(file, fmt.Appendf(nil, "<!doctype html>"+pictureFrames, pictureDesktop.width, shots[0], phoneWidth, shots[1]), 0o600); err != nil {
		t.Fatal(err)
	}
	p.open("file://" + file)
	p.painted()
	picture := p.command(cdppage.CaptureScreenshot, cdppage.CaptureScreenshotParams{Format: "webp", Quality: new(int64(92))}).Data
	if len(picture) >= 350_000 {
		t.Errorf("the picture has %d bytes, want less than 350 kB", len(picture))
	}
	if err := os.WriteFile(filepath.Join(e2e.Artefacts(t), "readme.webp"), picture, 0o644); err != nil {
		t.Fatal(err)
	}
}
