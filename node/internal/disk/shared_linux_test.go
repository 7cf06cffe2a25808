package disk

import "testing"

// equalDisks has file systems of one size, with the given free space.
type equalDisks map[string]int64

func (d equalDisks) Space(dir string) (free, total int64) { return d[dir], 1 << 40 }
func (equalDisks) TryWrite(string) error                  { return nil }

func TestDisksOfOneSize(t *testing.T) {
	data := t.TempDir()
	for _, c := range []struct {
		other  string
		free   int64
		shared bool
	}{{data + "/backups", 1 << 30, true}, {"/proc", 1 << 30, false}, {"/proc", 4096, true}} {
		if got := Shared(equalDisks{c.other: c.free}, data, c.other); got != c.shared {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
