package features_test

import (
	"encoding/binary"
	"fmt"
	"math"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/control/caption"
	"rotunda/control/room"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/feature/captions"
	"rotunda/node/feature/recording"
	"rotunda/node/feature/transcript"
	"rotunda/node/meshtest"
)

// slipHertz is the tone that stands for the words to cut, and for their interpretation.
const slipHertz = 2500

// toneWithSlip returns 20 s of a tone, of which one second is the slip.
func toneWithSlip(t *testing.T, hertz float64, second int) meshtest.Tone {
	tone, err := meshtest.ToneOf(hertz)
	noError(t, err)
	slip, err := meshtest.ToneOf(slipHertz)
	noError(t, err)
	tone.Packets = slices.Repeat(tone.Packets, 20)
	copy(tone.Packets[second*50:], append(slices.Clone(slip.Packets), opus.Silence()))
	return tone
}

// decodeSlip decodes a file with ffmpeg. It returns the length in seconds, and whether any 20 ms have the slip.
func decodeSlip(t *testing.T, file string) (seconds float64, found bool) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "audio")
	noError(t, os.WriteFile(path, []byte(file), 0o600))
	raw, err := exec.Command("ffmpeg", "-i", path, "-ac", "1", "-f", "f32le", "-").Output()
	noError(t, err)
	audio := make([]float32, len(raw)/4)
	_, err = binary.Decode(raw, binary.LittleEndian, audio)
	noError(t, err)
	for rest := audio; len(rest) >= opus.FrameSamples; rest = rest[opus.FrameSamples:] {
		found = found || pcm.ToneAmplitude(rest[:opus.FrameSamples], slipHertz) > 0.008
	}
	return float64(len(audio)) / pcm.Rate, found
}

// recordSlip records a room in which Ada makes a slip, and Ivy interprets it two seconds later. It returns a cut around Ada's slip.
func recordSlip(t *testing.T, ada, ivy *meshtest.User) (id string, cut room.Cut) {
	id = ada.CreateTitledRoom("Tides")
	path := "/rooms/" + id
	ada.Do("PUT", path+"/languages/es", nil, nil, http.StatusOK)
	ada.Do("POST", path+"/recording", nil, nil, http.StatusOK)
	ada.Do("PUT", path+"/interpreters/"+ivy.ID(), map[string]any{"language": "es"}, nil, http.StatusOK)
	ivy.Do("POST", path+"/invitations/"+ivy.ID()+"/accept", nil, nil, http.StatusOK)
	ivy.Do("PUT", path+"/recording/agreement", nil, nil, http.StatusOK)
	ada.SayEncoded(id, toneWithSlip(t, 440, 5))
	began := time.Now()
	ivy.SayEncoded(id, toneWithSlip(t, 700, 7))
	for _, u := range []*meshtest.User{ada, ivy} {
		u.Do("DELETE", path+"/participants/"+u.ID()+"/mute", nil, nil, http.StatusOK)
	}
	for i, text := range []string{"Welcome", "Blunder", "Goodbye"} {
		time.Sleep(time.Until(began.Add(time.Duration(4+2*i) * time.Second)))
		ada.PostLines(id, http.StatusNoContent, caption.Post{Language: "en", Speaker: ada.User, Text: text, DurationMs: 1000})
	}
	time.Sleep(5 * time.Second)
	ada.Do("POST", path+"/end", nil, nil, http.StatusOK)
	cut = room.Cut{From: began.Add(4800 * time.Millisecond), Until: began.Add(6300 * time.Millisecond)}
	chapters := []room.Chapter{{At: began, Title: "Welcome"}, {At: began.Add(5 * time.Second), Title: "Blunder"}, {At: cut.Until, Title: "Goodbye"}}
	ada.Do("PATCH", path+"/recording", map[string]any{"access": "public", "chapters": chapters}, nil, http.StatusOK)
	return id, cut
}

// The host cuts a slip and renames the replay at one node, after another has cached every output.
func TestCutIsInNoOutput(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodesWith(t, 2, meshtest.AllowRecording, recording.Feature(), captions.Feature(), transcript.Feature())
		ada, ivy := m.Nth(0).Guest("Ada"), m.Nth(0).Guest("Ivy")
		id, cut := recordSlip(t, ada, ivy)
		far, root, feed := ada.AtNth(1), "/v1/rooms/"+id+"/recording", "/feeds/"+ada.ID()+".xml"
		get := func(path string) string { return far.Expect(http.StatusOK, "GET", path, "") }
		await := func(path, pattern string) (match string) {
			m.Await(path+" has "+pattern, func() bool { match = regexp.MustCompile(pattern).FindString(get(path)); return match != "" })
			return match
		}
		edit := func(body map[string]any) { ada.Do("PATCH", "/rooms/"+id+"/recording", body, nil, http.StatusOK) }
		passage := func(from, until int64) string { return fmt.Sprintf("%s/files/a.mp3?t=%d&end=%d", root, from, until) }
		files := []string{
			root + ".opus", root + ".m4a", root + ".opus?lang=es", root + "/tracks/" + ada.ID(), root + "/tracks/" + ivy.ID(),
			await(feed, `/v1/[^"]+\.mp3`), passage(cut.From.Unix()-1, cut.Until.Unix()+2),
		}
		texts := []string{root + "/transcript", root + "/transcript.vtt", root + "/transcript.txt", root + ".opus", feed}
		for _, path := range texts {
			await(path, "Blunder")
		}
		uncut := map[string]string{}
		for _, path := range files {
			uncut[path] = get(path)
		}

		edit(map[string]any{"addCuts": []room.Cut{cut}, "title": "Spring floods", "description": "With Ivy"})
		edit(map[string]any{"whole": true}) // as an older client undoes a trim
		for _, path := range files {
			file := get(path)
			before, had := decodeSlip(t, uncut[path])
			if after, has := decodeSlip(t, file); !had || has || math.Abs(before-after-1.5) > .05 {
				t.Errorf("%s: %.2f s (slip: %t) became %.2f s (slip: %t), want 1.5 s less and no slip", path, before, had, after, has)
			}
			meshtest.WantText(t, path, file, true, "Spring floods")
		}
		for _, path := range []string{feed, "/v1/rooms?state=ended", "/r/" + id} {
			await(path, "Spring floods")
		}
		await(feed, "With Ivy")
		for _, path := range texts {
			meshtest.WantText(t, path, get(path), false, "Blunder")
			meshtest.WantText(t, path, get(path), true, "Welcome", "Goodbye")
		}
		if ada.Expect(http.StatusOK, "GET", files[0], "") != get(files[0]) {
			t.Error("two nodes serve different files")
		}
		if tones := recordedTones(ada, "/rooms/"+id+"/recording.opus?lang=es"); !slices.Equal(tones, []float64{440, 700}) {
			t.Errorf("the channel has the tones %v, want both speakers", tones)
		}
		far.Expect(http.StatusNotFound, "GET", passage(1, 2), "")

		edit(map[string]any{"removeCuts": []room.Cut{cut}, "title": ""})
		for _, path := range files {
			if get(path) != uncut[path] {
				t.Errorf("%s: undoing the cut did not restore the file", path)
			}
		}
		await(texts[0], "Blunder")
	})
}
