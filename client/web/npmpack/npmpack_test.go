package npmpack

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"testing"
	"testing/fstest"
	"time"
)

// pack packs a client with the given v1.js. It returns the package and the version in its manifest.
func pack(t *testing.T, script []byte) (packed []byte, version string) {
	t.Helper()
	client := fstest.MapFS{"v1.js": {Data: script, ModTime: time.Now(), Mode: 0o700}, "v1.d.ts": {}, ".DS_Store": {Data: []byte(time.Now().String())}}
	packed, err := Pack(client, "0.6.0")
	if err != nil {
		t.Fatal(err)
	}
	z, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	var manifest struct{ Version string }
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if err == io.EOF {
			if _, err := io.Copy(io.Discard, z); err != nil { // it verifies the checksum
				t.Fatal(err)
			}
			return packed, manifest.Version
		}
		if err == nil && h.Name == "package/package.json" {
			err = json.NewDecoder(r).Decode(&manifest)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// If this hash changes, so does the package of an unchanged client, and the lock files of apps no longer match it.
func TestPackIsStable(t *testing.T) {
	packed, _ := pack(t, bytes.Repeat([]byte("export {};\n"), 20_000)) // several deflate blocks
	if got, want := fmt.Sprintf("%x", sha256.Sum256(packed)), "f66e361b0497ea12323973f9b76d2482c3c64503101e3249446aaaeaf88935b3"; got != want {
		t.Errorf("SHA-256 = %s, want %s", got, want)
	}
}

func TestVersionFollowsContent(t *testing.T) {
	_, a := pack(t, []byte("a"))
	_, b := pack(t, []byte("b"))
	if a == b {
		t.Errorf("two different clients have the version %q", a)
	}
}

func TestPackWithoutClient(t *testing.T) {
	if _, err := Pack(fstest.MapFS{}, "0.6.0"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("Pack = %v, want fs.ErrNotExist", err)
	}
}

func TestLicenseIsCurrent(t *testing.T) {
	if want, err := os.ReadFile("../../../LICENSE"); err != nil || !bytes.Equal(license, want) {
		t.Errorf("LICENSE differs from the repository's (%v)", err)
	}
}
