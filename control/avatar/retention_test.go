package avatar

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"rotunda/control/logstate"

	"pgregory.net/rapid"
)

// An avatar that was uploaded to this node and is still in use is never deleted, even if the cache is full or the node
// restarts with an empty log.
func TestUploadsAreKept(t *testing.T) {
	parent := t.TempDir()
	rapid.Check(t, func(t *rapid.T) {
		folder, err := os.MkdirTemp(parent, "")
		if err != nil {
			t.Fatal(err)
		}
		log, known := shown{}, shown{}
		var g *Store
		open := func() {
			if g, err = Open(Config{Folder: folder, Self: "here", Shown: known.Shown}); err != nil {
				t.Fatal(err)
			}
			g.bytesMax = 3
		}
		known = log
		open()
		for i, step := range rapid.SliceOfN(rapid.SampledFrom([]string{"here", "there", "restart"}), 1, 12).Draw(t, "steps") {
			if step == "restart" {
				for _, known = range []shown{{}, log} { // before and after the log is restored
					g.Close()
					open()
					for h := range log {
						g.Get(t.Context(), h)
					}
				}
				continue
			}
			picture := []byte{byte(i)}
			if log[HashOf(picture)] = "there"; step == "here" {
				log[HashOf(picture)] = "here"
			}
			if err := g.keep(t.Context(), HashOf(picture), picture, false); err != nil {
				t.Fatal(err)
			}
		}
		defer g.Close()
		for h, origin := range log {
			if _, err := g.Here(h); origin == "here" && err != nil {
				t.Fatalf("an upload was deleted: %v", err)
			}
		}
	})
}

func TestUnreadableAndForeignFilesAreKept(t *testing.T) {
	folder := t.TempDir()
	foreign := filepath.Join(folder, "lost+found")
	if err := os.Mkdir(foreign, 0o700); err != nil {
		t.Fatal(err)
	}
	g, picture := openStore(t, folder, shown{}), []byte("picture")
	if _, err := os.Stat(foreign); err != nil {
		t.Errorf("a foreign entry was deleted: %v", err)
	}
	if err := g.keep(t.Context(), HashOf(picture), picture, false); err != nil {
		t.Fatal(err)
	}
	root := g.root
	closed, err := os.OpenRoot(folder)
	if err = errors.Join(err, closed.Close()); err != nil {
		t.Fatal(err)
	}
	g.root = closed // every read fails, as if file descriptors were exhausted
	if _, err := g.Here(HashOf(picture)); !errors.Is(err, logstate.ErrUnavailable) {
		t.Errorf("while reads fail: %v, want logstate.ErrUnavailable", err)
	}
	g.root = root
	if _, err := g.Here(HashOf(picture)); err != nil {
		t.Errorf("after reads recover: %v", err)
	}
}
