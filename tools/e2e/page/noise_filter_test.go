package page

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"rotunda/node/audio/pcm"
	"rotunda/tools/e2e"
)

const (
	// kitchenSpeech is a filter graph for one LibriVox sentence and a pause.
	kitchenSpeech = "amovie=/usr/share/pocketsphinx/test/data/librivox/sense_and_sensibility_01_austen_64kb-0880.wav," +
		"highpass=80,aresample=48000,apad=whole_dur=4"
	kitchenSeconds = 4
	typing         = "amovie=/usr/share/buckle/wav/10-1.wav,aresample=48000,apad,atrim=0:0.2,aloop=19:9600,volume=0.5"
	// The pause is at least this many dB below the speech, after each filter.
	browserDepth, modelDepth = 6, 30
)

// kitchen is a sentence with typing behind it.
type kitchen struct {
	file  string
	clean []float32 // the envelope of the sentence
}

func newKitchen(t *testing.T) kitchen {
	ogg, err := os.ReadFile(generate(t, "clean.opus", kitchenSpeech))
	if err != nil {
		t.Fatal(err)
	}
	clean, _ := decodeStereo(ogg)
	return kitchen{generate(t, "kitchen.wav", kitchenSpeech+"[s];"+typing+"[n];[s][n]amix=normalize=0"), envelopeOf(clean)}
}

func envelopeOf(samples []float32) (envelope []float32) {
	for frame := range slices.Chunk(samples, pcm.Rate/25) {
		envelope = append(envelope, float32(math.Sqrt(pcm.Power(frame))))
	}
	return envelope
}

// await waits until a listener hears the sentence, with the noise at least depth dB below it.
func (k kitchen) await(t *testing.T, l e2e.FileListener, when string, depth float64) {
	t.Helper()
	awaitAudio(t, l, kitchenSeconds, "the sentence "+when, func(left, _ []float32) error {
		heard := envelopeOf(left)
		twice := slices.Repeat(heard, 2)
		likeness, lag := pcm.Correlate(k.clean, twice, len(heard))
		pause := twice[lag:][len(heard)*80/100 : len(heard)*95/100]
		slices.Sort(heard)
		speech, noise := float64(heard[len(heard)*9/10]), math.Sqrt(pcm.Power(pause))
		got := 20 * math.Log10(speech/noise)
		t.Logf("%s: speech %.3f, likeness %.2f, noise %.0f dB below", when, speech, likeness, got)
		if speech < loud || likeness < .9 || got < depth {
			return fmt.Errorf("want speech of %g, a likeness of 0.9, and noise %g dB below", loud, depth)
		}
		return nil
	})
}

// watchCapture is a page script that exposes the newest microphone, and a function that blocks the graph's audio thread.
const watchCapture = `{
	const capture = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices);
	navigator.mediaDevices.getUserMedia = async (wanted) => (window.testStream = await capture(wanted));
	window.browserFilters = () => testStream.active && testStream.getTracks()[0].getSettings().noiseSuppression;
	window.AudioContext = new Proxy(AudioContext, { construct: (Context, args) => { const made = new Context(...args); window.testContext ??= made; return made; } });
	window.Worker = new Proxy(Worker, { construct: (Thread, args) => {
		if (location.search.includes("worklet")) throw new Error("no workers");
		return (window.testWorker = new Thread(...args));
	} });
	window.stall = (ms) => testContext.audioWorklet.addModule("data:text/javascript,for (const end = Date.now() + " + ms + "; Date.now() < end; );");
}`

func TestNoiseFilterNeverSilencesASpeaker(t *testing.T) {
	k := newKitchen(t)
	ada := openBrowser(t, "Ada", k.file, chromedp.Flag("disable-background-timer-throttling", false), chromedp.Flag("js-flags", ""))
	ada.first(watchCapture)
	node := e2e.StartMeshOf(t, e2e.BuiltBinary(t), e2e.Regions[:1]).URLs[0]
	ada.block([]*network.BlockPattern{{URLPattern: node + "/client/v1-noise.wasm", Block: true}})
	_, link := ada.hostsShow(node)
	listener := e2e.StartListener(t, link)
	ada.speaksUp()
	checkSpeed(t, "noise_fallback", ada.until("uses the browser's filter", `browserFilters()`, e2e.Patience), time.Second)
	k.await(t, listener, "without the model", browserDepth)
	ada.block(nil)
	ada.until("loads the model later", `!browserFilters()`, 2*e2e.Patience)
	k.await(t, listener, "with the model", modelDepth)
	k.checkSwitches(t, listener, ada.holds, func(name string) { ada.press(name) })

	ada.press("Microphone settings")
	ada.press("Mute myself and test")
	ada.press("Play without noise suppression")
	ada.screen("noise-suppression")
	ada.run(`(s => (s.selectedIndex = 2, s.dispatchEvent(new Event("change"))))(document.querySelector("dialog select"))`)
	ada.until("has another device", `testStream.getTracks()[0].label.endsWith("2")`, e2e.Patience)
	ada.closes()
	ada.press("Unmute")
	k.await(t, listener, "from another device", modelDepth)

	ada.menu("Play audio")
	ada.uploads(musicFile(t))
	awaitAudio(t, listener, 2, "the music below the voice", duckedMusic)
	ada.hide()
	awaitAudio(t, listener, 2, "the music from a hidden tab", duckedMusic)
	ada.run(`(document.querySelector('[aria-label="Stop audio"]').click(), true)`)
	k.await(t, listener, "from a hidden tab", modelDepth)
}

// An app on another origin gets the model if its Content Security Policy allows WebAssembly.
func TestNoiseFilterInAnApp(t *testing.T) {
	k, node := newKitchen(t), e2e.StartMeshOf(t, e2e.BuiltBinary(t), e2e.Regions[:1]).URLs[0]
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", "script-src 'unsafe-inline' data: blob: "+node+" "+r.FormValue("allow"))
		fmt.Fprintf(w, `<!doctype html><body><script type="module">
			import { connect } from "%s/client/v1.js";
			const onclick = async () => { const room = connect(location.hash.slice(1)); await room.listen(); await room.speak(); };
			document.body.append(Object.assign(document.createElement("button"), { textContent: "Speak", onclick }));
		</script>`, node)
	}))
	t.Cleanup(site.Close)
	ada := openBrowser(t, "Ada", k.file, chromedp.Flag("js-flags", ""))
	ada.first(watchCapture)
	speak := func(allow string) e2e.FileListener {
		host := e2e.NewCaller(t, node, "Ada")
		link := node + "/r/" + host.Room("From an app")
		ada.open(site.URL + "/?allow=" + allow + "#" + link + "?token=" + host.Token)
		ada.press("Speak")
		return e2e.StartListener(t, link)
	}
	k.await(t, speak(""), "without WebAssembly", browserDepth)
	ada.run(`browserFilters()`)

	for thread, stall := range map[string]string{"worker": "testWorker.terminate()", "worklet": "stall(12_000)"} {
		listener := speak("'wasm-unsafe-eval'&" + thread)
		k.await(t, listener, "from a "+thread, modelDepth)
		ada.run("!browserFilters() && (" + stall + ", true)")
		checkSpeed(t, "noise_stall", ada.until("uses the browser's filter", `browserFilters()`, e2e.Patience), time.Second)
		k.await(t, listener, "while the "+thread+" stalls", browserDepth)
	}
}

// hide minimizes the page's window.
func (p *page) hide() {
	p.t.Helper()
	err := chromedp.Do(p.ctx, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		window, err := chromedp.Call(ctx, browser.GetWindowForTarget, browser.GetWindowForTargetParams{})
		if err == nil {
			bounds := &browser.Bounds{WindowState: browser.WindowStateMinimized}
			_, err = chromedp.Call(ctx, browser.SetWindowBounds, browser.SetWindowBoundsParams{WindowID: window.WindowID, Bounds: bounds})
		}
		return err
	}))
	if err != nil {
		p.t.Fatalf("%s: minimize the window: %v", p.who, err)
	}
	p.until("is hidden", `document.hidden`, e2e.Patience)
}

func TestKitchenShowInFirefox(t *testing.T) {
	k, node, card := newKitchen(t), e2e.StartMeshOf(t, e2e.BuiltBinary(t), e2e.Regions[:1]).URLs[0], startSoundCard(t)
	card.take(1) // the script needs the recorder to be connected
	microphone := exec.CommandContext(t.Context(), "sh", "-ec", `pactl load-module module-null-sink sink_name=voice rate=48000 norewinds=1
		pactl load-module module-remap-source master=voice.monitor source_name=microphone; pactl set-default-source microphone
		pactl move-source-output 0 card.monitor # the recorder has followed the default source
		exec paplay -d voice "$0"`, generate(t, "loop.wav", "amovie="+k.file+",aloop=60:192000"))
	microphone.Env, microphone.Stderr = append(os.Environ(), card.env), os.Stderr
	if err := microphone.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = microphone.Wait() })
	host := e2e.NewCaller(t, node, "Fay")
	link := node + "/r/" + host.Room("From the kitchen")
	fay := startFirefox(t, link+"#token="+host.Token, card.env, "PULSE_SOURCE=microphone")
	listener := e2e.StartListener(t, link)
	steps := func(list string) {
		for step := range strings.SplitSeq(list, "; ") {
			fay.do(step)
		}
	}
	steps("visit; press Go on stage; press Turn on microphone; press Unmute; prioritize")
	k.await(t, listener, "with the model", modelDepth)
	k.checkSwitches(t, listener, func(expression string) { fay.do("holds " + expression) }, func(name string) { fay.do("press " + name) })
	steps("press More; press Play audio; upload " + musicFile(t))
	awaitAudio(t, listener, 2, "the music below the voice", duckedMusic)
	steps("press Mute")
	awaitAudio(t, listener, 2, "the music alone", levelledMusic)
	if level := slices.Max(toneLevels(card.take(pcm.Rate), leftTone)); level < loud {
		t.Errorf("Fay hears the music with an amplitude of %g, want at least %g", level, loud)
	}
	steps("press Stop audio; press Unmute")
	k.await(t, listener, "after the music", modelDepth)
}
