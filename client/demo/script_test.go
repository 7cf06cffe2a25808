package demo

import (
	"bytes"
	"io/fs"
	"testing"
	"time"
)

func TestSpeechIsSmall(t *testing.T) {
	files, err := speech.ReadDir("speech")
	if err != nil {
		t.Fatal(err)
	}
	var total int64
	for _, f := range files {
		info, err := f.Info()
		if err != nil {
			t.Fatal(err)
		}
		total += info.Size()
	}
	if total >= 300_000 {
		t.Errorf("the embedded speech has %d bytes, want less than 300 kB", total)
	}
}

// The captions come from the script, so each audio file must have been made from its line.
func TestSpeechMatchesScript(t *testing.T) {
	script, err := loadScript()
	if err != nil {
		t.Fatal(err)
	}
	if files, _ := fs.Glob(speech, "speech/*.opus"); len(files) != len(script) {
		t.Errorf("there are %d audio files for %d lines: run `go generate ./client/demo`", len(files), len(script))
	}
	for i, l := range script {
		if !bytes.Contains(l.audio, []byte("title="+speakerNames[l.speaker]+": "+l.text)) {
			t.Errorf("the audio of line %d was made from another text: run `go generate ./client/demo`", i+1)
		}
		if l.duration < time.Second || l.duration > 9*time.Second { // package source queues ten seconds of a pipe
			t.Errorf("line %d lasts %v, want 1 to 9 s", i+1, l.duration)
		}
	}
}
