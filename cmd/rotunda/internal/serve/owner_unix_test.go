//go:build unix

package serve

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// The link and its directory belong to the test's user, who is root in CI.
func TestChownFollowsOnlyTrustedLinks(t *testing.T) {
	self := os.Geteuid()
	for _, c := range []struct {
		name string
		uid  int
		want bool
	}{{"avatars", self, true}, {"avatars", self + 1, false}, {"log", self + 1, self == 0}, {"recordings", self + 1, self == 0}} {
		link, changed := filepath.Join(t.TempDir(), c.name), false
		err := errors.Join(os.Symlink(t.TempDir(), link), chownLinked(link, c.uid, -1, func(*os.Root, int, int) error { changed = true; return nil }))
		if err != nil || changed != c.want {
			t.Errorf("%+v: changed is %t (%v)", c, changed, err)
		}
	}
}

// Only root outside a user namespace can give files away, so otherwise nothing may change.
func TestAdoptFollowsLinksToTheNodesDisks(t *testing.T) {
	root, self := t.TempDir(), os.Geteuid()
	user := map[bool]int{true: 990, false: self}[os.Chown(t.TempDir(), 990, -1) == nil]
	links := map[string]struct{ link, disk, want int }{"log": {user, user, user}, "recordings": {self, self, user}, "avatars": {user, self, self}}
	data := filepath.Join(root, "data")
	err := errors.Join(os.Mkdir(data, 0o700), os.Chown(data, user, -1))
	for name, owner := range links {
		disk, link := filepath.Join(root, name), filepath.Join(data, name)
		err = errors.Join(err, os.Mkdir(disk, 0o700), os.WriteFile(filepath.Join(disk, "file"), nil, 0o600), os.Symlink(disk, link),
			os.Chown(disk, owner.disk, -1), os.Lchown(link, owner.link, -1))
	}
	if err := errors.Join(err, adopt(data, false)); err != nil {
		t.Fatal(err)
	}
	for name, owner := range links {
		if info, err := os.Stat(filepath.Join(data, name, "file")); err != nil || int(info.Sys().(*syscall.Stat_t).Uid) != owner.want {
			t.Errorf("the file in %s does not belong to user %d: %v", name, owner.want, err)
		}
	}
}
