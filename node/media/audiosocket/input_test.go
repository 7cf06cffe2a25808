package audiosocket

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"net/url"
	"slices"
	"strings"
	"testing"

	"rotunda/node/audio/pcm"
)

func wav(rate int, samples []float32) []byte {
	var b bytes.Buffer
	_ = pcm.WriteWAV(&b, rate, samples) // a bytes.Buffer cannot fail
	return b.Bytes()
}

func TestParseOptions(t *testing.T) {
	pcm24, muLaw, opus := Format{PCM16, 24000}, Format{MuLaw, 8000}, Format{Opus, 48000}
	for query, want := range map[string]Options{
		"bitrate=32000&generate=1":             {Format: pcm24, Send: pcm24, Receive: ReceiveMix},
		"token=x":                              {Format: pcm24, Send: pcm24, Receive: ReceiveMix},
		"rate=16000&send_rate=22050&speak":     {Format: Format{PCM16, 16000}, Send: Format{PCM16, 22050}, Receive: ReceiveMix, Speak: true},
		"encoding=audio/x-mulaw&binary=True":   {Format: muLaw, Send: muLaw, Receive: ReceiveMix, Binary: true},
		"encoding=OPUS&receive=speakers":       {Format: opus, Send: opus, Receive: ReceiveSpeakers},
		"sendEncoding=opus&receive=none":       {Format: pcm24, Send: opus, Receive: ReceiveNone},
		"encoding=opus&sendEncoding=pcm16":     {Format: opus, Send: Format{PCM16, 48000}, Receive: ReceiveMix},
		"encoding=mulaw&rate=8000&speak=false": {Format: muLaw, Send: muLaw, Receive: ReceiveMix},
	} {
		values, _ := url.ParseQuery(query)
		if got, err := ParseOptions(values); got != want || err != nil {
			t.Errorf("ParseOptions(%s) = %+v, %v; want %+v", query, got, err, want)
		}
	}
	for query, want := range map[string]string{
		"rate=16k": "want 8000 to 48000", "sendRate=96000": "sendRate is", "encoding=mp3": "want pcm16, mulaw or opus",
		"encoding=mulaw&rate=16000": "always has 8000", "receive=all": "want mix", "speak=maybe": "want true or false",
		"sampleRate=16000": `"sampleRate"; use rate`, "sample_rate_hertz=16000": "use rate", "sampling-rate=8000": "use rate",
		"sr=16000": "use rate", "rate=16000&sendSampleRate=22050": "or sendRate", "inputRate=16000": "or sendRate",
	} {
		values, _ := url.ParseQuery(query)
		if _, err := ParseOptions(values); !errors.Is(err, ErrOptions) || !strings.Contains(err.Error(), want) {
			t.Errorf("ParseOptions(%s) = %v, want an error with %q", query, err, want)
		}
	}
}

func TestDecodeBase64(t *testing.T) {
	for _, s := range []string{"+/+/AQ==", "-_-_AQ==", "+/+/AQ", "+/+/\r\nAQ==\n", " +/+/ AQ", "+w==/78B"} {
		if got, err := decodeBase64(s); err != nil || !bytes.Equal(got, []byte{0xfb, 0xff, 0xbf, 1}) {
			t.Errorf("decodeBase64(%q) = %x, %v", s, got, err)
		}
	}
}

// decodeAll returns the number of samples at each rate, and their smallest value.
func decodeAll(d *decoder, chunks ...[]byte) (counts map[int]int, least float32, err error) {
	counts, least = map[int]int{}, 1
	for _, b := range chunks {
		err = errors.Join(err, d.decode(b, func(x []float32, rate int) error {
			for _, v := range x {
				counts[rate]++
				least = min(least, v)
			}
			return nil
		}))
	}
	return counts, least, err
}

func TestDecoderFollowsWAVHeaders(t *testing.T) {
	half := slices.Repeat([]float32{.5}, 100)
	file, raw := wav(22050, half), bytes.Repeat([]byte{0, 0x40}, 30)
	streamed, stereo := slices.Clone(file), slices.Clone(file)
	binary.LittleEndian.PutUint32(streamed[40:], 0x7ffff000) // espeak-ng's placeholder for the size
	stereo[22] = 2
	for name, c := range map[string]struct {
		chunks   [][]byte
		wav, raw int
	}{
		"split sample":           {[][]byte{raw[:1], raw[1:8], raw[8:]}, 0, 30},
		"file, then raw":         {[][]byte{file, raw}, 100, 30},
		"split header":           {slices.Collect(slices.Chunk(file, 13)), 100, 0},
		"trailing metadata":      {[][]byte{slices.Concat(file, []byte("LIST\x04\x00\x00\x00INFO"))}, 100, 0},
		"unknown size":           {[][]byte{streamed, raw}, 130, 0},
		"concatenated files":     {[][]byte{slices.Concat(streamed, streamed, file, file)}, 400, 0},
		"odd byte before a file": {[][]byte{raw[:3], file, raw}, 100, 31},
		"stereo":                 {[][]byte{stereo[:47], stereo[47:]}, 50, 0},
	} {
		counts, least, err := decodeAll(&decoder{format: Format{PCM16, 16000}}, c.chunks...)
		if err != nil || counts[22050] != c.wav || counts[16000] != c.raw || least < .499 {
			t.Errorf("%s: got %v samples of at least %g, error %v; want %d and %d of 0.5", name, counts, least, err, c.wav, c.raw)
		}
	}
}

func TestConverter(t *testing.T) {
	for _, f := range []Format{{MuLaw, 8000}, {PCM16, 8000}, {PCM16, 16000}, {PCM16, 22050}, {PCM16, 44100}, {PCM16, 48000}} {
		// The second tone is above the Nyquist frequency of the lower rates, and must not alias.
		in := make([]float32, pcm.Rate/2)
		for i := range in {
			in[i] = float32(.4*math.Sin(2*math.Pi*1000*float64(i)/pcm.Rate) + .4*math.Sin(2*math.Pi*14000*float64(i)/pcm.Rate))
		}
		c, d := NewConverter(f), decoder{format: f}
		var out []float32
		for frame := range slices.Chunk(in, 960) {
			before := len(out)
			err := d.decode(c.Convert(frame), func(x []float32, _ int) error { out = append(out, x...); return nil })
			if n := len(out) - before; err != nil || n != f.Rate/50 {
				t.Fatalf("%v: a chunk has %d samples, want %d; error %v", f, n, f.Rate/50, err)
			}
		}
		want := .08
		if f.Rate > 28000 {
			want = .16
		}
		out = pcm.Resample(out, f.Rate, pcm.Rate)[960 : 24*960]
		if tone, power := pcm.ToneAmplitude(out, 1000), pcm.Power(out); math.Abs(tone-.4) > .01 || math.Abs(power-want) > .003 {
			t.Errorf("%v: amplitude = %.3f and power = %.4f, want 0.4 and %g", f, tone, power, want)
		}
	}
}

func TestMuLawRoundTrip(t *testing.T) {
	for code := range 256 {
		sample := pcm.NewMuLawDecoder(8000).Decode(nil, []byte{byte(code)})[0]
		if got := pcm.ToMuLaw(pcm.ToInt16(sample)); got != byte(code) && code != 0x7f { // 0x7f is negative zero
			t.Errorf("code %#x became %#x", code, got)
		}
	}
	if low, high := pcm.ToMuLaw(pcm.ToInt16(-2)), pcm.ToMuLaw(pcm.ToInt16(2)); low != 0 || high != 0x80 {
		t.Errorf("clipped samples became %#x and %#x, want 0 and 0x80", low, high)
	}
}

func FuzzRequest(f *testing.F) {
	for _, seed := range []string{mediaMessage([]byte("audio")), `{"event":"mark","mark":{"name":"a"}}`, `{"event":"ping","id":{"a":[1]}}`, `{"event":"media","media":{"payload":"-_ =A"}}`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := parseRequest(b)
		if err != nil {
			return
		}
		if r.event == "" || len(r.audio) > len(b) || len(r.name) > nameMax {
			t.Fatalf("parseRequest = %+v", r)
		}
		pong, err := appendEvent(nil, message{event: "pong", body: r.id})
		if pong = append(pong, '}'); err != nil || !isJSON(pong) || !bytes.Equal(pong, bytes.ToValidUTF8(pong, nil)) {
			t.Fatalf("the answer to id %q is %q, %v", r.id, pong, err)
		}
	})
}

func FuzzAudio(f *testing.F) {
	f.Add(wav(22050, make([]float32, 20)), uint8(13))
	f.Add(slices.Concat([]byte{8, 1, 2}, wav(8000, make([]float32, 3)), wav(44100, nil)), uint8(200))
	f.Fuzz(func(t *testing.T, b []byte, size uint8) {
		_ = checkOpus(b)
		d := decoder{format: Format{PCM16, 16000}}
		counts, least, _ := decodeAll(&d, slices.Collect(slices.Chunk(b, int(size)+1))...)
		for rate, n := range counts {
			if !slices.Contains(wavRates, rate) || n > 48*len(b) || math.IsNaN(float64(least)) {
				t.Fatalf("%d bytes became %d samples at %d Hz, the least of them %g", len(b), n, rate, least)
			}
		}
	})
}
