package page

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"rotunda/node/audio/pcm"
	"rotunda/tools/e2e"
)

// The test music has one loud tone in each channel.
const leftTone, rightTone = 2500, 3300

// generate returns a file that ffmpeg makes from a filter graph.
func generate(t *testing.T, name, graph string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), name)
	if out, err := exec.Command("ffmpeg", "-v", "error", "-f", "lavfi", "-i", graph, file).CombinedOutput(); err != nil {
		t.Fatalf("ffmpeg: %v\n%s", err, out)
	}
	return file
}

func musicFile(t *testing.T) string {
	return generate(t, "Opening theme.wav", fmt.Sprintf("sine=%d:r=16000:d=180[l];sine=%d:r=16000:d=180[r];[l][r]amerge,volume=5", leftTone, rightTone))
}

// decodeStereo decodes an Ogg Opus file, which may be incomplete.
func decodeStereo(ogg []byte) (left, right []float32) {
	c := exec.Command("nice", "ffmpeg", "-v", "error", "-c:a", "libopus", "-i", "-", "-f", "f32le", "-ac", "2", "-")
	c.Stdin = bytes.NewReader(ogg)
	raw, _ := c.Output() // a file without audio yields no samples
	samples := make([]float32, len(raw)/8*2)
	_, _ = binary.Decode(raw, binary.LittleEndian, samples) // the buffer is long enough
	for pair := range slices.Chunk(samples, 2) {
		left, right = append(left, pair[0]), append(right, pair[1])
	}
	return left, right
}

// toneLevels returns a tone's amplitude in each tenth of a second.
func toneLevels(samples []float32, hertz float64) (levels []float64) {
	for ; len(samples) >= pcm.Rate/10; samples = samples[pcm.Rate/10:] {
		levels = append(levels, pcm.ToneAmplitude(samples[:pcm.Rate/10], hertz))
	}
	return levels
}

// awaitAudio waits until the listener has received that many more seconds, and check accepts the last of them.
func awaitAudio(t *testing.T, l e2e.FileListener, seconds int, what string, check func(left, right []float32) error) {
	t.Helper()
	before, _ := decodeStereo(l.Ogg())
	var err error
	defer func() {
		if err != nil {
			t.Log(err)
		}
	}()
	e2e.Until(t, "the listener hears "+what, func() bool {
		l.AwaitPackets(50)
		left, right := decodeStereo(l.Ogg())
		from := len(left) - seconds*pcm.Rate
		if from < len(before) {
			return false
		}
		err = check(left[from:], right[from:])
		return err == nil
	})
}

// musicBetween returns a check for the test music in stereo, with an amplitude in a range. At -23 LUFS, it has about 0.1.
func musicBetween(least, most float64) func(left, right []float32) error {
	median := func(samples []float32, hertz float64) float64 {
		levels := slices.Sorted(slices.Values(toneLevels(samples, hertz)))
		return levels[len(levels)/2]
	}
	return func(left, right []float32) error {
		l, r, crossed := median(left, leftTone), median(right, rightTone), median(left, rightTone)
		if min(l, r) < least || max(l, r) > most || crossed > r/5 {
			return fmt.Errorf("the music has %.3f left, %.3f right and %.3f crossed, want %.3f to %.3f in stereo", l, r, crossed, least, most)
		}
		return nil
	}
}

var levelledMusic, duckedMusic = musicBetween(.075, .13), musicBetween(.01, .03)

// hostsShow opens a room with default settings.
func (p *page) hostsShow(node string) (host *e2e.Caller, link string) {
	p.t.Helper()
	host = e2e.NewCaller(p.t, node, p.who)
	link = node + "/r/" + host.Room("From the kitchen")
	p.open(link + "#token=" + host.Token)
	p.clickOn(`//button[@type="submit"]`)
	p.until("is in their room", phase("live"), e2e.Patience)
	return host, link
}

func TestPagePlaysAFile(t *testing.T) {
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	ada.first(`localStorage.setItem("rotunda.microphone", '{"filters": {"echo": false, "noise": false, "gain": false}}')`) // filters remove tones
	host, link := ada.hostsShow(sharedNode(t).URLs[0])
	room := "/v1/rooms/" + path.Base(link)
	host.Call("POST", room+"/recording", "{}", http.StatusOK, nil)
	listener := e2e.StartListener(t, link)
	ada.menu("Play audio")
	for content, message := range map[string]string{"": "This file is empty", "notes": "cannot play this file’s format"} {
		file := filepath.Join(t.TempDir(), "theme.mp3")
		if err := os.WriteFile(file, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
		ada.uploads(file)
		ada.sees(message)
	}
	ada.uploads(generate(t, "silent.webm", "color=s=16x16:d=1"))
	ada.sees("This file has no audio")
	ada.screen("play-audio")
	ada.uploads(musicFile(t))
	ada.sees("Your microphone is muted. The audio continues.")
	awaitAudio(t, listener, 2, "the music", levelledMusic)
	ada.screen("playing")
	awaitAudio(t, listener, 3, "the music after the recording's announcement", levelledMusic) // nothing is recorded in its first two seconds
	host.Call("DELETE", room+"/recording", "", http.StatusOK, nil)
	heard := listener.Ogg()

	ada.press("Unmute")
	ada.sees("Playing in the room")
	voiceAbove := func(wanted bool) func(left, right []float32) error {
		return func(left, _ []float32) error {
			if level := slices.Max(toneLevels(left, adasVoice[0])); wanted && level < loud || !wanted && level > quiet {
				return fmt.Errorf("the voice has an amplitude of %.4f", level)
			}
			return nil
		}
	}
	awaitAudio(t, listener, 1, "Ada", voiceAbove(true))
	ada.press("Mute")
	awaitAudio(t, listener, 1, "only the music", voiceAbove(false))
	host.Call("POST", room+"/participants/"+host.User+"/mute", "{}", http.StatusOK, nil)
	ada.until("stops playing", `document.querySelector(".played") === null`, e2e.Patience)

	host.Call("POST", room+"/end", "{}", http.StatusOK, nil)
	var recorded []byte
	e2e.Until(t, "the recording has the music", func() bool {
		_, recorded = host.Ask("GET", room+"/recording.opus", "", "")
		left, right := decodeStereo(recorded)
		return len(left) > 2*pcm.Rate && levelledMusic(left[len(left)-2*pcm.Rate:], right[len(left)-2*pcm.Rate:]) == nil
	})
	for name, ogg := range map[string][]byte{"heard": heard, "recorded": recorded} {
		if err := voiceAbove(false)(decodeStereo(ogg)); err != nil {
			t.Errorf("the muted microphone was %s: %v", name, err)
		}
	}
}

// A full Chromium shares a real tab. The script can remove the audio, as a user does in the browser's dialog.
func TestPagePlaysATab(t *testing.T) {
	ada := openBrowser(t, "Ada", adasVoice.record(t), chromedp.ExecPath("chromium"), chromedp.Flag("mute-audio", false),
		chromedp.Flag("use-fake-ui-for-media-stream", false), chromedp.Flag("auto-accept-camera-and-microphone-capture", true),
		chromedp.Flag("auto-select-tab-capture-source-by-title", "Jukebox"), chromedp.Flag("autoplay-policy", "no-user-gesture-required"))
	ada.first(`if (navigator.mediaDevices) {
		const share = navigator.mediaDevices.getDisplayMedia.bind(navigator.mediaDevices);
		navigator.mediaDevices.getDisplayMedia = async (options) => (window.shared = await share({ ...options, audio: !!window.shared && options.audio }));
	}`)
	ctx, closeTab := chromedp.NewContext(ada.ctx)
	defer closeTab()
	tab := &page{t: t, who: "the tab", ctx: ctx}
	tab.open("file://" + strings.ReplaceAll(musicFile(t), " ", "%20"))
	tab.run(`(document.title = "Jukebox", true)`)
	_, link := ada.hostsShow(sharedNode(t).URLs[0])
	listener := e2e.StartListener(t, link)
	ada.menu("Play audio")
	ada.press("Share a tab")
	ada.sees("The tab was shared without audio")
	ada.press("Share a tab")
	awaitAudio(t, listener, 2, "the tab", levelledMusic)
	ada.run(`shared.getVideoTracks()[0].readyState === "ended"`)
	ada.press("Stop audio")
	ada.until("has released the tab", `!shared.active`, e2e.Patience)
}
