package sink

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"rotunda/node/audio/opus"
)

// A recording changes no file before the first packet, and overwrites one only with Overwrite.
func TestRecording(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, "talk.opus")
	var out bytes.Buffer
	record := func(overwrite bool, packets ...[]byte) error {
		t.Helper()
		r, err := newRecording(Options{File: name, Stdout: &out, Overwrite: overwrite})
		if err != nil {
			return err
		}
		for i, p := range packets {
			if err := r.write(uint32(i*opus.FrameSamples), p); err != nil {
				t.Fatal(err)
			}
		}
		return r.close()
	}
	size := func() int64 {
		info, err := os.Stat(name)
		if errors.Is(err, fs.ErrNotExist) {
			return -1
		}
		if err != nil {
			t.Fatal(err)
		}
		return info.Size()
	}
	if err := record(false); err != nil || size() != -1 {
		t.Errorf("no audio was received: %v, a file of %d bytes", err, size())
	}
	packet := []byte{15 << 3, 1, 2, 3}
	if err := record(false, packet, packet, packet); err != nil || size() < 100 {
		t.Fatalf("three packets: %v, a file of %d bytes", err, size())
	}
	first := size()
	if err := record(false, packet); !errors.Is(err, ErrExists) || size() != first {
		t.Errorf("existing file: %v, a file of %d bytes, want %d", err, size(), first)
	}
	if err := record(true); err != nil || size() != first {
		t.Errorf("existing file, no audio received: %v, a file of %d bytes, want %d", err, size(), first)
	}
	if err := record(true, packet); err != nil || size() >= first || size() < 100 {
		t.Errorf("overwritten: %v, a file of %d bytes, want fewer than %d", err, size(), first)
	}
	if name = "-"; record(false, packet) != nil || !bytes.HasPrefix(out.Bytes(), []byte("OggS")) {
		t.Errorf("to stdout: %q", out.Bytes())
	}
	if name = filepath.Join(dir, "none", "talk.opus"); record(false) == nil {
		t.Error("no error for a missing directory")
	}
}
