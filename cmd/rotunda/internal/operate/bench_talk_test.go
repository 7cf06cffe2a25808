package operate

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"rotunda/node/audio/pcm"
)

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
