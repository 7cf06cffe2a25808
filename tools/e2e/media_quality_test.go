package e2e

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
)

// lineLength is how many steps of 20 ms a recording has, which is played again and again, and lineSteps how many are listened to.
const lineLength, lineSteps = 250, 450

// powers is page script: when it began and ended to listen, in steps of 20 ms, and then the power of each channel of all that audio elements play, step by
// step, without a gap between them. In a speaker's page it is the direct line alone.
const powers = `(async (steps) => {
	const context = new AudioContext({ sampleRate: 48000 });
	const listen = context.createScriptProcessor(1024, 2, 2);
	const direct = document.querySelectorAll("audio[data-direct]");
	for (const audio of direct.length ? direct : document.querySelectorAll("audio")) {
		if (audio.srcObject?.getAudioTracks().length) context.createMediaStreamSource(audio.srcObject).connect(listen);
	}
	const found = [], sum = [0, 0];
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
	const ended = Date.now() / 20;
	await context.close();
	return [began, ended, ...found.slice(0, 2 * steps)];
})(%d)`

// remembers is page script: the microphone that the page takes is there for direct, too.
const remembers = `(() => {
	const take = MediaDevices.prototype.getUserMedia;
	MediaDevices.prototype.getUserMedia = async function (what) { return (window.testSound = await take.call(this, what)); };
})()`

// direct is page script: the page's microphone goes to a second connection in the same page, and is played there. Both ways begin at one capture:
// another one would play the file from another place on, and stand still by itself on a busy machine.
const direct = `(async (stereo) => {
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

// recording writes a WAV file of samples for both ears; the second may be nil.
func recording(t *testing.T, left, right []float32) string {
	t.Helper()
	var b bytes.Buffer
	if err := pcm.WriteWAV(&b, sampleRate, left); err != nil {
		t.Fatal(err)
	}
	wav := b.Bytes()
	if right != nil {
		wav = inStereo(wav, left, right)
	}
	file := filepath.Join(t.TempDir(), "sound.wav")
	if err := os.WriteFile(file, wav, 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}

// inStereo makes a WAV file of 16 bits of two channels.
func inStereo(mono []byte, left, right []float32) []byte {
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

// sounds are what people's microphones hear, one or two of them: what a room does to each must not be heard.
func sounds() map[string][][2][]float32 {
	const seconds = lineLength * 20 / 1000
	random := rand.New(rand.NewPCG(1, 1))
	silent := func() []float32 { return make([]float32, seconds*sampleRate) }
	// talks is speech from one second to another, with a room behind it. Two voices keep to pitches of their own: where two have the same, how loud
	// they are together depends on a millisecond. The rooms behind them are as loud as the one behind a lone voice.
	talks := func(seed uint64, from, to, low, high, room float64) [2][]float32 {
		said, speech := silent(), between(pcm.Speech(seed, seconds*sampleRate), low, high)
		for i := range said {
			said[i] = float32(room * (random.Float64() - .5))
			if at := float64(i) / sampleRate; at >= from && at < to {
				said[i] += speech[i]
			}
		}
		return [2][]float32{said}
	}
	string_, left, right := silent(), silent(), silent()
	for i := range string_ {
		at := float64(i) / sampleRate
		string_[i] = float32(.5 * math.Sin(2*math.Pi*440*at) * math.Exp(-at/.75))
		left[i] = float32(.3 * math.Sin(2*math.Pi*330*at) * (.6 + .4*math.Sin(2*math.Pi*2*at)))
		right[i] = float32(.1 * math.Sin(2*math.Pi*550*at) * (.6 + .4*math.Sin(2*math.Pi*3*at)))
	}
	return map[string][][2][]float32{
		"pauses": {talks(4, 0, 2.5, 0, sampleRate/2, .012)}, "string": {{string_}}, "music": {{left, right}},
		"two": {talks(4, 0, 3, 0, 800, .012), talks(9, 1.5, 4.5, 1400, 6000, .012)},
	}
}

// between is what a sound has between two pitches, in Hz, as loud as speech.
func between(sound []float32, low, high float64) []float32 {
	const reach = 240 // samples on each side, for an edge of 400 Hz
	var taps [2*reach + 1]float32
	for i := range taps {
		at := float64(i - reach)
		below := func(hertz float64) float64 { // the response of a filter that keeps what is lower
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

// TestItSoundsLikeADirectLine: the same recording goes directly from one connection to another, and from one node's page to another's through a
// room. In steps of 100 ms they are as loud as each other: in speech, in pauses with a quiet room behind them, in a note that fades, in music for
// both ears, and where two talk at once.
func TestItSoundsLikeADirectLine(t *testing.T) {
	mesh := startMesh(t)
	for name, voices := range sounds() {
		t.Run(name, func(t *testing.T) {
			trials(t, func(t *testing.T, r *trial) { mesh.soundsDirect(t, r, name, voices) })
		})
	}
}

// soundsDirect plays sounds both ways at once. So much of them may be louder or softer as packets come late on a machine that is well.
func (m *mesh) soundsDirect(t *testing.T, r *trial, name string, voices [][2][]float32) {
	const lateMost = 200 * time.Millisecond
	var speakers []*page
	for i, voice := range voices {
		speakers = append(speakers, openBrowser(t, []string{"Ada", "Cyd"}[i], recording(t, voice[0], voice[1])))
		speakers[i].first(remembers)
	}
	ada, bob := speakers[0], openBrowser(t, "Bob", recording(t, voices[0][0], nil))
	ada.opensRoom(m.urls[0], "A line for "+name)
	if voices[0][1] != nil {
		ada.press("Microphone settings")
		ada.clickOn(`//label[contains(., "Music")]//input`)
		ada.press("Done")
	}
	ada.speaksUp()
	link := strings.TrimPrefix(ada.location(), m.urls[0])
	for _, cyd := range speakers[1:] {
		cyd.open(m.urls[0] + link + "?raw")
		cyd.fill("Your name", "Cyd")
		cyd.press("Start listening")
		cyd.press("Ask to speak")
		ada.press("Let Cyd speak")
		cyd.speaksUp()
	}
	bob.open(m.urls[1] + link)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.until("hears something", phase("live"), patience)
	for i, speaks := range speakers { // now that their page stays
		speaks.promises(fmt.Sprintf(direct, voices[i][1] != nil))
	}
	heard := settled(t, append([]*page{bob}, speakers...))
	for _, l := range heard {
		r.starved = max(r.starved, l.lagged)
	}
	for ear, side := range []string{"left", "right"} {
		unlike, want := lineLength, []float64(nil)
		for shift := -unsure; shift <= unsure; shift++ {
			direct := together(heard[1:], ear, shift)
			if n := apart(direct, heard[0].ears[ear]); n < unlike {
				unlike, want = n, direct
			}
		}
		took := time.Duration(unlike) * perStep * rotunda.FrameDuration
		r.within(fmt.Sprintf("line_%s_%s_apart", name, side), took, lateMost)
		if took > lateMost {
			r.miss(0, "directly and through the room\n%.0f\n%.0f", steps(want), steps(heard[0].ears[ear]))
		}
	}
}

// promises waits for a promise, which must become true.
func (p *page) promises(script string) {
	p.t.Helper()
	if ok, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](script, chromedp.EvalAwaitPromise)); err != nil || !ok {
		p.t.Fatalf("%s: %v", p.who, err)
	}
}

// line is what was heard on one.
type line struct {
	began  int           // in steps of 20 ms
	lagged time.Duration // how much longer the page took to listen than the sound lasts: its browser stood still
	ears   [2][]float64
}

// settled is what each of them hears at the same time, from the second time on that a recording is played. In the first one a player's buffer and
// its idea of the noise in pauses still change: a direct line differs from itself by up to 13 dB there, and by less than 2 dB afterwards.
func settled(t *testing.T, pages []*page) []line {
	t.Helper()
	heard, failed := make([]line, len(pages)), make([]error, len(pages))
	var all sync.WaitGroup
	for i, p := range pages {
		all.Go(func() {
			if _, failed[i] = p.powers(lineLength); failed[i] == nil {
				heard[i], failed[i] = p.powers(lineSteps)
			}
		})
	}
	all.Wait()
	if err := errors.Join(failed...); err != nil {
		t.Fatal(err)
	}
	return heard
}

// powers listens for so many steps of 20 ms, and returns what each ear heard.
func (p *page) powers(steps int) (heard line, err error) {
	found, err := chromedp.Run(p.ctx, chromedp.Evaluate[[]float64](fmt.Sprintf(powers, steps), chromedp.EvalAwaitPromise))
	if err != nil || len(found) != 2+2*steps {
		return heard, fmt.Errorf("%s: %d steps were heard: %w", p.who, len(found)/2, err)
	}
	heard.began = int(found[0])
	heard.lagged = time.Duration(int(found[1]-found[0])-steps) * rotunda.FrameDuration
	for i, v := range found[2:] {
		heard.ears[i%2] = append(heard.ears[i%2], v)
	}
	return heard, nil
}

// unsure is by how many steps the clocks of two pages and the delays of their players may be apart.
const unsure = 5

// together is how loud one or two lines are where both are heard, the second so many steps later than its clock says.
func together(lines []line, ear, shift int) []float64 {
	sum := slices.Clone(lines[0].ears[ear])
	for _, l := range lines[1:] {
		for i := range sum { // what is played again and again goes on before and after what was listened to
			at := (lines[0].began + i - l.began + shift) % lineLength
			sum[i] += l.ears[ear][(at+lineLength)%lineLength]
		}
	}
	return sum
}

const perStep = 5 // of 20 ms in 100

// loudness is the level of 100 ms from a step of 20 ms on, in dB. Nobody hears what is far below -55 dB.
func loudness(of []float64, from int) float64 {
	sum := 0.
	for _, v := range of[from : from+perStep] {
		sum += v
	}
	return 10 * math.Log10(sum/perStep+3e-6)
}

func steps(of []float64) (out []float64) {
	for at := 0; at+perStep <= len(of); at += perStep {
		out = append(out, loudness(of, at))
	}
	return out
}

// apart is how many steps of 100 ms of a recording differ by more than 3 dB. A player's delay changes a little all the time, and by a lot after the
// machine stood still: then the step in which it does so counts, and not all that follow.
func apart(want, got []float64) int {
	const jumpMost = 25                               // steps of 20 ms
	bad := make([]int, len(got)-lineSteps+lineLength) // up to here, by how much later the one is
	for at := 2; at+perStep+2 < lineSteps-lineLength; at += perStep {
		before := slices.Clone(bad)
		for lag := range bad {
			near := func(by int) int { return slices.Min(before[max(0, lag-by):min(len(bad), lag+by+1)]) }
			bad[lag] = min(near(1), 1+near(jumpMost))
			if !alike(want, got, at, lag) {
				bad[lag]++
			}
		}
	}
	return slices.Min(bad)
}

// alike reports whether a step is as loud as another one so much later, give or take 40 ms.
func alike(want, got []float64, at, lag int) bool {
	for off := -2; off <= 2; off++ {
		if math.Abs(loudness(want, at)-loudness(got, at+lag+off)) <= 3 {
			return true
		}
	}
	return false
}

// TestApart: what is louder, softer or missing counts, and what is later does not.
func TestApart(t *testing.T) {
	random := rand.New(rand.NewPCG(2, 2))
	sound := make([]float64, lineSteps)
	for i := range sound {
		switch {
		case i >= lineLength:
			sound[i] = sound[i-lineLength]
		case i%8 == 0:
			sound[i] = math.Pow(10, -2-2*random.Float64())
		default:
			sound[i] = sound[i-1]
		}
	}
	changed := func(by float64) []float64 {
		out := slices.Clone(sound)
		for i := range out {
			if i%lineLength >= 50 && i%lineLength < 100 {
				out[i] *= by
			}
		}
		return out
	}
	late := slices.Concat(sound[:75], make([]float64, 25), sound[75:lineSteps-25])
	for _, c := range []struct {
		what     string
		got      []float64
		from, to int
	}{
		{"the same", sound, 0, 0}, {"later", slices.Concat(sound[30:lineLength], sound[:lineSteps-lineLength+30]), 0, 0}, {"louder by 2 dB", changed(1.6), 0, 0},
		{"a second louder by 9 dB", changed(8), 3, 11}, {"a second missing", changed(0), 3, 11}, {"half a second missing, and what follows later", late, 0, 7},
	} {
		if n := apart(sound, c.got); n < c.from || n > c.to {
			t.Errorf("%s: %d steps differ, want %d to %d", c.what, n, c.from, c.to)
		}
	}
}
