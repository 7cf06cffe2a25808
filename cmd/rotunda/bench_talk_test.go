package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rotunda/node/audio/pcm"
)

func TestBenchRejectsBadTalkOptions(t *testing.T) {
	text := filepath.Join(t.TempDir(), "notes.txt")
	if err := os.WriteFile(text, []byte("this is not a WAV file"), 0o600); err != nil {
		t.Fatal(err)
	}
	for flags, want := range map[string]string{
		"--talk conversation":                         "require --rooms",
		"--rooms 1 --noise":                           "require --talk",
		"--rooms 1 --talk debate":                     "must be conversation or monologue",
		"--rooms 1 --talk Monologue --speakers 9":     "1 to 8",
		"--rooms 1 --talk monologue --speech " + text: text,
	} {
		status, _, stderr := call(t, append([]string{"bench", "http://127.0.0.1:1"}, strings.Fields(flags)...)...)
		if status == 0 || !strings.Contains(stderr, want) {
			t.Errorf("bench %s: got status %d and %q, want an error with %q", flags, status, stderr, want)
		}
	}
}

func TestSpeechFilesAreResampledAndJoined(t *testing.T) {
	var wav bytes.Buffer
	if err := pcm.WriteWAV(&wav, 16000, make([]float32, 1600)); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "speech.wav")
	if err := os.WriteFile(file, wav.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	if speech, err := readSpeech([]string{file, file}); err != nil || len(speech) != pcm.Rate/5 {
		t.Errorf("got %d samples and error %v, want %d samples", len(speech), err, pcm.Rate/5)
	}
}
