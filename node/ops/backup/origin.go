package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/node/bucket"
)

// Origin is a backup, and the directory or the bucket that holds it. The caller closes it.
type Origin struct {
	io.ReadCloser
	Name  string
	dir   string // of a file
	store store  // a bucket
}

// OpenFile opens a backup in a file. The restore also reads the later backups in its directory.
func OpenFile(path string) (o Origin, err error) {
	if target, err := filepath.EvalSymlinks(path); err == nil && isRegular(target) {
		o.dir = filepath.Dir(target)
	}
	o.Name = path
	o.ReadCloser, err = os.Open(path)
	return o, err
}

// OpenLocal opens the newest local backup that can be read with the content of a key file, which may be empty.
func OpenLocal(ctx context.Context, data, keys string) (Origin, error) {
	dir := localOf(data)
	all, err := dir.list(ctx)
	if err != nil {
		return Origin{}, fmt.Errorf("%w; run this command as root or as the node's user", err)
	}
	for _, b := range historyOf(all, everything) {
		_, unreadable := readStored(ctx, dir, b, keys, false)
		if err = cmp.Or(err, unreadable); unreadable == nil {
			return OpenFile(absolute(dir.pathOf(b)))
		}
	}
	return Origin{}, cmp.Or(err, fmt.Errorf("%s has no backup: name a file or a bucket, or the node's data directory with --data", dir.path))
}

// Choice selects among the backups in a bucket.
type Choice struct {
	Node     rotunda.NodeID // may be empty if only one node has backups there, or with AnyNode
	AnyNode  bool
	Complete bool // ignore incomplete backups
}

// OpenNewest opens the newest backup in a bucket that matches c.
func OpenNewest(ctx context.Context, b *bucket.Bucket, c Choice) (Origin, error) {
	place := inBucket{b}
	all, err := place.list(ctx)
	if err != nil {
		return Origin{}, err
	}
	h := historyOf(all, func(s stored) bool { return (c.Node == "" || s.node == c.Node) && (!c.Complete || !s.incomplete) }).of(regular)
	var nodes []string
	for i, s := range h {
		if !slices.ContainsFunc(h[:i], func(later stored) bool { return later.node == s.node }) {
			nodes = append(nodes, fmt.Sprintf("%q (%s)", s.node, s.at.Format(time.RFC3339)))
		}
	}
	if len(nodes) > 1 && !c.AnyNode {
		return Origin{}, fmt.Errorf("the bucket has backups of %s: choose with --node which of them this machine becomes", strings.Join(nodes, ", "))
	} else if len(h) == 0 {
		return Origin{}, errors.New("the bucket has no such backup")
	}
	in, err := place.open(ctx, h[0])
	return Origin{ReadCloser: in, Name: h[0].name(), store: place}, err
}
