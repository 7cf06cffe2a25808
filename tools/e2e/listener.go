package e2e

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"rotunda/node/audio/opus"
)

// FileListener is a `rotunda listen` that writes a file. A test can therefore wait for a number of packets instead of a
// length of time, at whichever node the listener is.
type FileListener struct {
	*Command
	file string
}

func StartListener(t *testing.T, link string) FileListener {
	t.Helper()
	file := filepath.Join(t.TempDir(), "heard.opus")
	return FileListener{Terminal(t, "listen", link, "--json", "--out", file), file}
}

// AwaitPackets waits until the listener has written n more packets with audio.
func (l FileListener) AwaitPackets(n int) {
	l.T.Helper()
	want := CountAudioPackets(l.file) + n
	Until(l.T, fmt.Sprintf("the listener has received %d more packets", n), func() bool {
		if len(l.Ended) > 0 {
			l.T.Fatalf("the listener has exited:\n%s", l.Stderr.Tail(2000))
		}
		return CountAudioPackets(l.file) >= want
	})
}

// Ogg returns what the listener has written so far.
func (l FileListener) Ogg() []byte {
	b, _ := os.ReadFile(l.file) // it may not exist yet
	return b
}

// CountAudioPackets counts the packets in an Ogg Opus file that is still being written, except for those of silence.
func CountAudioPackets(file string) (n int) {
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

// WantComplete checks that the stream had at least the given number of packets, and that all arrived, however late.
func (h Listened) WantComplete(t *testing.T, when string, least int) {
	t.Helper()
	if h.Missing > 0 || h.Expected < least {
		t.Errorf("%s: %d of %d packets are missing in %d sessions, want 0 of at least %d", when, h.Missing, h.Expected, h.Sessions, least)
	}
}

// SizeOf returns a file's size, or 0 if it has just been deleted.
func SizeOf(path string) int64 {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return info.Size()
}
