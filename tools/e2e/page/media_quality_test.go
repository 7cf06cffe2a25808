package page

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"rotunda"
	"rotunda/node/audio/pcm"
	"rotunda/tools/e2e"
)

// loopSteps is the length of the looped recording in 20 ms steps. captureSteps is the number of steps that are captured.
const loopSteps, captureSteps = 250, 450

// powerScript is a page script that measures what the page's audio elements play. It returns the start time in 20 ms
// steps, the ms for which the browser stalled or concealed late packets, and the power of each channel in each step. In a
// speaker's page, it measures only the direct connection.
const powerScript = `(async (steps) => {
	const context = new AudioContext({ sampleRate: 48000 });
	const listen = context.createScriptProcessor(1024, 2, 2);
	const direct = document.querySelectorAll("audio[data-direct]");
	for (const audio of direct.length ? direct : document.querySelectorAll("audio")) {
		if (audio.srcObject?.getAudioTracks().length) context.createMediaStreamSource(audio.srcObject).connect(listen);
	}
	const found = [], sum = [0, 0], concealed = await ` + concealedScript + `;
	let n = 0, began = 0;
	await new Promise((done) => {
		listen.onaudioprocess = ({ inputBuffer: heard }) => {
			began ||= Date.now() / 20;
			const left = heard.getChannelData(0), right = heard.getChannelData(1);
			for (let i = 0; i < heard.length; i++) {
				sum[0] += left[i] * left[i];
				sum[1] += right[i] * right[i];
				if (++n < 960) continue;
				found.push(sum[0] / n, sum[1] / n);
				sum[0] = sum[1] = n = 0;
			}
			if (found.length >= 2 * steps) done();
		};
		listen.connect(context.destination);
	});
	const stalled = Date.now() - 20 * (began + steps);
	await context.close();
	return [began, stalled + await ` + concealedScript + ` - concealed, ...found.slice(0, 2 * steps)];
})(%d)`

// saveMicrophoneScript is a page script that saves the page's microphone stream for the direct connection.
const saveMicrophoneScript = `(() => {
	const take = MediaDevices.prototype.getUserMedia;
	MediaDevices.prototype.getUserMedia = async function (what) { return (window.testSound = await take.call(this, what)); };
})()`

// receiverStatsScript is a page script that defines testReceived, which sums a value over the statistics of all received tracks.
const receiverStatsScript = `(() => {
	const connections = new Set(), set = RTCPeerConnection.prototype.setRemoteDescription;
	RTCPeerConnection.prototype.setRemoteDescription = function (d) { connections.add(this); return set.call(this, d); };
	window.testReceived = async (value) => (await Promise.all([...connections].map((c) => c.getStats())))
		.flatMap((stats) => [...stats.values()]).filter((r) => r.type === "inbound-rtp").reduce((sum, r) => sum + value(r), 0);
})()`

// concealedScript returns for how many ms the page has concealed late packets. Each concealment also changes the level of
// the 100 ms window in which it begins.
const concealedScript = `testReceived((r) => r.concealedSamples / 48 + 100 * r.concealmentEvents)`

// directConnectionScript is a page script that sends the page's microphone over a loopback peer connection and plays it, as a
// reference. Both paths share one capture: a second capture would play the file from a different offset, and would
// stall independently on a busy machine.
const directConnectionScript = `(async (stereo) => {
	const sound = new MediaStream([window.testSound.getAudioTracks()[0].clone()]);
	const from = new RTCPeerConnection(), to = new RTCPeerConnection();
	from.onicecandidate = (e) => e.candidate && to.addIceCandidate(e.candidate);
	to.onicecandidate = (e) => e.candidate && from.addIceCandidate(e.candidate);
	to.ontrack = (e) => { const a = new Audio(); a.dataset.direct = ""; a.srcObject = new MediaStream([e.track]); void a.play(); document.body.append(a); };
	from.addTrack(sound.getTracks()[0], sound);
	const as = ({ type, sdp }) => ({ type, sdp: sdp.replace(/useinbandfec=1/g, "useinbandfec=1;" + (stereo ? "stereo=1;maxaveragebitrate=128000" : "usedtx=1")) });
	const offer = await from.createOffer(); await from.setLocalDescription(as(offer)); await to.setRemoteDescription(as(offer));
	const answer = await to.createAnswer(); await to.setLocalDescription(as(answer)); await from.setRemoteDescription(as(answer));
	return true;
})(%t)`

// writeWAV writes a WAV file from the samples of two channels. The second may be nil.
func writeWAV(t *testing.T, left, right []float32) string {
	t.Helper()
	var b bytes.Buffer
	if err := pcm.WriteWAV(&b, sampleRate, left); err != nil {
		t.Fatal(err)
	}
	wav := b.Bytes()
	if right != nil {
		wav = stereoWAV(wav, left, right)
	}
	file := filepath.Join(t.TempDir(), "sound.wav")
	if err := os.WriteFile(file, wav, 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}

// stereoWAV builds a 16-bit WAV file from two channels.
func stereoWAV(mono []byte, left, right []float32) []byte {
	var b bytes.Buffer
	put := func(n int, v uint32) {
		for range n {
			b.WriteByte(byte(v))
			v >>= 8
		}
	}
	size := uint32(4 * len(left))
	b.Write(mono[:4])
	put(4, 36+size)
	b.WriteString("WAVEfmt ")
	put(4, 16)
	put(2, 1)
	put(2, 2)
	put(4, sampleRate)
	put(4, 4*sampleRate)
	put(2, 4)
	put(2, 16)
	b.WriteString("data")
	put(4, size)
	for i := range left {
		put(2, uint32(uint16(int16(left[i]*32767))))
		put(2, uint32(uint16(int16(right[i]*32767))))
	}
	return b.Bytes()
}

// testSignals returns the test inputs by name, each for one or two microphones. A room must not change any of them audibly.
func testSignals() map[string][][2][]float32 {
	const seconds = loopSteps * 20 / 1000
	random := rand.New(rand.NewPCG(1, 1))
	silent := func() []float32 { return make([]float32, seconds*sampleRate) }
	// talks returns speech between two times in seconds, over background noise. Two speakers use separate frequency bands, because in a
	// shared band their combined level depends on a millisecond of offset. Their background noise is as loud as that of a single
	// speaker.
	talks := func(seed uint64, from, to, low, high, room float64) [2][]float32 {
		said, speech := silent(), bandPass(pcm.Speech(seed, seconds*sampleRate), low, high)
		for i := range said {
			said[i] = float32(room * (random.Float64() - .5))
			if at := float64(i) / sampleRate; at >= from && at < to {
				said[i] += speech[i]
			}
		}
		return [2][]float32{said}
	}
	note, left, right := silent(), silent(), silent()
	for i := range note {
		at := float64(i) / sampleRate
		note[i] = float32(.5 * math.Sin(2*math.Pi*440*at) * math.Exp(-at/.75))
		left[i] = float32(.3 * math.Sin(2*math.Pi*330*at) * (.6 + .4*math.Sin(2*math.Pi*2*at)))
		right[i] = float32(.1 * math.Sin(2*math.Pi*550*at) * (.6 + .4*math.Sin(2*math.Pi*3*at)))
	}
	return map[string][][2][]float32{
		"pauses": {talks(4, 0, 2.5, 0, sampleRate/2, .012)}, "string": {{note}}, "music": {{left, right}},
		"two": {talks(4, 0, 3, 0, 800, .012), talks(9, 1.5, 4.5, 1400, 6000, .012)},
	}
}

// bandPass band-pass filters audio between two frequencies in Hz, and scales it to the level of speech.
func bandPass(sound []float32, low, high float64) []float32 {
	const reach = 240 // samples on each side, for a transition band of 400 Hz
	var taps [2*reach + 1]float32
	for i := range taps {
		at := float64(i - reach)
		below := func(hertz float64) float64 { // the response of a low-pass filter
			if at == 0 {
				return 2 * hertz / sampleRate
			}
			return math.Sin(2*math.Pi*hertz*at/sampleRate) / (math.Pi * at)
		}
		taps[i] = float32((below(high) - below(low)) * (1 + math.Cos(math.Pi*at/reach)) / 2)
	}
	out, peak := make([]float32, len(sound)), float32(1e-9)
	for i := range out {
		for j := max(0, reach-i); j < min(len(taps), len(sound)+reach-i); j++ {
			out[i] += taps[j] * sound[i+j-reach]
		}
		peak = max(peak, out[i], -out[i])
	}
	for i := range out {
		out[i] *= .5 / peak
	}
	return out
}

// TestPageAudioMatchesDirectCall sends the same recording over a direct connection and through a room. The
// levels must match in 100 ms steps for speech, pauses with background noise, a fading note, stereo music and two simultaneous
// speakers.
func TestPageAudioMatchesDirectCall(t *testing.T) {
	mesh := sharedNode(t)
	for name, voices := range testSignals() {
		t.Run(name, func(t *testing.T) {
			compareWithDirect(t, mesh, name, voices)
		})
	}
}

// compareWithDirect plays audio over the direct connection and through a room at the same time, and compares the levels. No packet
// may be lost. A difference that late packets explain is a matter of speed.
func compareWithDirect(t *testing.T, m *e2e.Mesh, name string, voices [][2][]float32) {
	const maxDiffering = 200 * time.Millisecond
	var speakers []*page
	for i, voice := range voices {
		speakers = append(speakers, openBrowser(t, []string{"Ada", "Cyd"}[i], writeWAV(t, voice[0], voice[1])))
		speakers[i].first(saveMicrophoneScript)
		speakers[i].first(receiverStatsScript)
	}
	ada, bob := speakers[0], openBrowser(t, "Bob", bobsVoice.record(t))
	bob.first(receiverStatsScript)
	ada.opensRoom(m.URLs[0], "A line for "+name)
	if voices[0][1] != nil {
		ada.press("Microphone settings")
		ada.clickOn(`//label[contains(., "Music")]//input`)
		ada.press("Done")
	}
	ada.speaksUp()
	link := strings.TrimPrefix(ada.location(), m.URLs[0])
	for _, cyd := range speakers[1:] {
		cyd.open(m.URLs[0] + link + "?raw")
		cyd.fill("Your name", "Cyd")
		cyd.press("Start listening")
		cyd.press("Ask to speak")
		ada.press("Approve Cyd")
		cyd.speaksUp()
	}
	bob.open(m.URLs[0] + link)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.until("hears something", phase("live"), e2e.Patience)
	for i, speaks := range speakers { // wait until now, because navigation would close the direct connection
		speaks.await(fmt.Sprintf(directConnectionScript, voices[i][1] != nil))
	}
	heard := captureSettled(t, append([]*page{bob}, speakers...))
	var disturbed time.Duration
	for _, c := range heard {
		disturbed += c.disturbed
	}
	if lost := evalNumber(bob, `testReceived((r) => r.packetsLost)`); lost > 0 {
		t.Errorf("the listener lost %v packets, want 0", lost)
	}
	for channel, side := range []string{"left", "right"} {
		if slices.Max(heard[0].channels[channel]) < quiet*quiet {
			t.Errorf("the listener's %s channel is silent", side)
		}
		differing, want := loopSteps, []float64(nil)
		for shift := -maxShift; shift <= maxShift; shift++ {
			direct := sumPower(heard[1:], channel, shift)
			if n := countDifferences(direct, heard[0].channels[channel]); n < differing {
				differing, want = n, direct
			}
		}
		took := time.Duration(differing) * stepsPerWindow * rotunda.FrameDuration
		checkSpeed(t, fmt.Sprintf("line_%s_%s_apart", name, side), took, maxDiffering)
		if took > maxDiffering+disturbed {
			t.Errorf("the %s channel differs for %v, of which late audio explains %v; levels in dB, direct and through the room:\n%.0f\n%.0f",
				side, took, disturbed, windowLevels(want), windowLevels(heard[0].channels[channel]))
		}
	}
}

// await evaluates a script that returns a promise. The test fails unless the promise resolves to true.
func (p *page) await(script string) {
	p.t.Helper()
	if ok, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](script, chromedp.EvalAwaitPromise)); err != nil || !ok {
		p.t.Fatalf("%s: %v", p.who, err)
	}
}

// capture is the audio captured from one path.
type capture struct {
	start     int           // start time, in 20 ms steps
	disturbed time.Duration // how long the browser stalled or concealed late packets
	channels  [2][]float64
}

// captureSettled captures the audio of all pages at the same time, starting with the second loop of the recording. During the
// first loop, a player's jitter buffer and comfort noise estimate are still adapting: two direct connections differ by
// up to 13 dB then, and by less than 2 dB afterwards.
func captureSettled(t *testing.T, pages []*page) []capture {
	t.Helper()
	heard, failed := make([]capture, len(pages)), make([]error, len(pages))
	var all sync.WaitGroup
	for i, p := range pages {
		all.Go(func() {
			if _, failed[i] = p.capturePower(loopSteps); failed[i] == nil {
				heard[i], failed[i] = p.capturePower(captureSteps)
			}
		})
	}
	all.Wait()
	if err := errors.Join(failed...); err != nil {
		t.Fatal(err)
	}
	return heard
}

// capturePower captures the given number of 20 ms steps and returns the result for each channel.
func (p *page) capturePower(steps int) (heard capture, err error) {
	found, err := chromedp.Run(p.ctx, chromedp.Evaluate[[]float64](fmt.Sprintf(powerScript, steps), chromedp.EvalAwaitPromise))
	if err != nil || len(found) != 2+2*steps {
		return heard, fmt.Errorf("%s: captured only %d steps: %w", p.who, len(found)/2, err)
	}
	heard.start = int(found[0])
	heard.disturbed = time.Duration(max(0, found[1])) * time.Millisecond
	for i, v := range found[2:] {
		heard.channels[i%2] = append(heard.channels[i%2], v)
	}
	return heard, nil
}

// maxShift is the maximum offset, in steps, between two pages' clocks and player delays.
const maxShift = 5

// sumPower returns the summed power of one channel of one or two captures. It aligns the second capture by its start
// time plus shift steps.
func sumPower(lines []capture, channel, shift int) []float64 {
	sum := slices.Clone(lines[0].channels[channel])
	for _, l := range lines[1:] {
		for i := range sum { // the recording loops, so it continues before and after the capture
			at := (lines[0].start + i - l.start + shift) % loopSteps
			sum[i] += l.channels[channel][(at+loopSteps)%loopSteps]
		}
	}
	return sum
}

const stepsPerWindow = 5 // number of 20 ms steps in 100 ms

// loudness returns the level in dB of the 100 ms that start at a 20 ms step. Levels far below -55 dB are inaudible.
func loudness(of []float64, from int) float64 {
	sum := 0.
	for _, v := range of[from : from+stepsPerWindow] {
		sum += v
	}
	return 10 * math.Log10(sum/stepsPerWindow+3e-6)
}

func windowLevels(of []float64) (out []float64) {
	for at := 0; at+stepsPerWindow <= len(of); at += stepsPerWindow {
		out = append(out, loudness(of, at))
	}
	return out
}

// countDifferences counts the 100 ms windows in which the levels of want and got differ by more than 3 dB. A player's delay drifts
// constantly, and jumps after a machine stall. Only the window with the jump counts, not the windows after it.
func countDifferences(want, got []float64) int {
	const maxJump = 25                                  // steps of 20 ms
	bad := make([]int, len(got)-captureSteps+loopSteps) // count so far, indexed by delay
	for at := 2; at+stepsPerWindow+2 < captureSteps-loopSteps; at += stepsPerWindow {
		before := slices.Clone(bad)
		for lag := range bad {
			near := func(by int) int { return slices.Min(before[max(0, lag-by):min(len(bad), lag+by+1)]) }
			bad[lag] = min(near(1), 1+near(maxJump))
			if !levelsMatch(want, got, at, lag) {
				bad[lag]++
			}
		}
	}
	return slices.Min(bad)
}

// levelsMatch reports whether the window of want that starts at step at is within 3 dB of got, delayed by lag steps ± 40 ms.
func levelsMatch(want, got []float64, at, lag int) bool {
	for off := -2; off <= 2; off++ {
		if math.Abs(loudness(want, at)-loudness(got, at+lag+off)) <= 3 {
			return true
		}
	}
	return false
}

// TestCountDifferences checks that louder, softer or missing audio counts as a difference, and delayed audio does not.
func TestCountDifferences(t *testing.T) {
	random := rand.New(rand.NewPCG(2, 2))
	sound := make([]float64, captureSteps)
	for i := range sound {
		switch {
		case i >= loopSteps:
			sound[i] = sound[i-loopSteps]
		case i%8 == 0:
			sound[i] = math.Pow(10, -2-2*random.Float64())
		default:
			sound[i] = sound[i-1]
		}
	}
	changed := func(by float64) []float64 {
		out := slices.Clone(sound)
		for i := range out {
			if i%loopSteps >= 50 && i%loopSteps < 100 {
				out[i] *= by
			}
		}
		return out
	}
	late := slices.Concat(sound[:75], make([]float64, 25), sound[75:captureSteps-25])
	for _, c := range []struct {
		what     string
		got      []float64
		from, to int
	}{
		{"the same", sound, 0, 0}, {"later", slices.Concat(sound[30:loopSteps], sound[:captureSteps-loopSteps+30]), 0, 0}, {"louder by 2 dB", changed(1.6), 0, 0},
		{"a second louder by 9 dB", changed(8), 3, 11}, {"a second missing", changed(0), 3, 11}, {"half a second missing, and what follows later", late, 0, 7},
	} {
		if n := countDifferences(sound, c.got); n < c.from || n > c.to {
			t.Errorf("%s: %d steps differ, want %d to %d", c.what, n, c.from, c.to)
		}
	}
}
