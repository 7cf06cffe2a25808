package e2e

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"rotunda/node/audio/opus"
)

// fileListener is a `rotunda listen` that writes a file. A test can therefore wait for a number of packets instead of a
// length of time, at whichever node the listener is.
type fileListener struct {
	*command
	file string
}

func startListener(t *testing.T, link string) fileListener {
	t.Helper()
	file := filepath.Join(t.TempDir(), "heard.opus")
	return fileListener{terminal(t, "listen", link, "--json", "--out", file), file}
}

// awaitPackets waits until the listener has written n more packets with audio.
func (l fileListener) awaitPackets(n int) {
	l.t.Helper()
	want := countAudioPackets(l.file) + n
	until(l.t, fmt.Sprintf("the listener has received %d more packets", n), func() bool {
		if len(l.ended) > 0 {
			l.t.Fatalf("the listener has exited:\n%s", l.stderr.tail(2000))
		}
		return countAudioPackets(l.file) >= want
	})
}

// countAudioPackets counts the packets in an Ogg Opus file that is still being written, except for those of silence.
func countAudioPackets(file string) (n int) {
	const silenceMax = 16     // bytes
	b, _ := os.ReadFile(file) // it may not exist yet
	r, err := opus.NewReader(bytes.NewReader(b))
	for err == nil {
		var p opus.FilePacket
		if p, err = r.Next(); err == nil && len(p.Payload) > silenceMax {
			n++
		}
	}
	return n
}

// wantComplete checks that the stream had at least the given number of packets, and that all arrived, however late.
func (h listened) wantComplete(t *testing.T, when string, least int) {
	t.Helper()
	if h.Missing > 0 || h.Expected < least {
		t.Errorf("%s: %d of %d packets are missing in %d sessions, want 0 of at least %d", when, h.Missing, h.Expected, h.Sessions, least)
	}
}
