package transcript

import (
	"bytes"
	"os/exec"
	"testing"
	"time"
)

// ffmpeg shows only the speech, and a Hebrew cue that begins with a Latin word runs from right to left.
func TestWebVTTInFFmpeg(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), "ffmpeg", "-v", "error", "-f", "webvtt", "-i", "-", "-f", "srt", "-")
	cmd.Stdin = bytes.NewReader(WebVTT([]Cue{{Language: "he", Text: "BBC & שלום", Name: "Tom & <Jerry> Ltd", Until: time.Second}}))
	got, err := cmd.Output()
	if want := "1\n00:00:00,000 --> 00:00:01,000\n\u200fBBC & שלום\n\n"; err != nil || string(got) != want {
		t.Errorf("ffmpeg wrote %+q (%v), want %+q", got, err, want)
	}
}
