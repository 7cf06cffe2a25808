package backup

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/node/bucket"
)

// directory stores each backup as a file.
type directory string

const partialSuffix = ".partial"

func (d directory) put(_ context.Context, name string, write func(io.Writer) error) error {
	if err := os.MkdirAll(string(d), 0o700); err != nil {
		return err
	}
	return WriteFile(filepath.Join(string(d), name), write)
}

// WriteFile creates a private file with all that write writes. After an error or a crash, there is no file of that name.
func WriteFile(path string, write func(io.Writer) error) error {
	f, err := os.OpenFile(path+partialSuffix, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	out := bufio.NewWriter(f)
	if err := errors.Join(write(out), out.Flush(), f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}

func (d directory) list(context.Context) (names []string, err error) {
	entries, err := os.ReadDir(string(d))
	for _, e := range entries {
		names = append(names, e.Name())
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return names, err
}

func (d directory) prune(ctx context.Context, doomed func(string) bool) error {
	names, err := d.list(ctx)
	for _, name := range names {
		if doomed(strings.TrimSuffix(name, partialSuffix)) {
			err = errors.Join(err, os.Remove(filepath.Join(string(d), name)))
		}
	}
	return err
}

// inBucket stores each backup as the objects .backups/NAME/000001, .backups/NAME/000002 and so on, followed by .backups/NAME/complete.
// The prefix is not a valid room ID, so the recordings ignore it.
type inBucket struct{ *bucket.Bucket }

const (
	bucketPrefix, completeName = ".backups/", "complete"
	partSize                   = 8 << 20
)

func (b inBucket) put(ctx context.Context, name string, write func(io.Writer) error) error {
	p := &parts{put: func(part string, data []byte) error { return b.Put(ctx, bucketPrefix+name+"/"+part, data) }}
	if err := errors.Join(write(p), p.flush()); err != nil {
		return errors.Join(err, b.prune(ctx, func(n string) bool { return n == name }))
	}
	return p.put(completeName, fmt.Appendln(nil, p.count))
}

// parts cuts a stream into objects.
type parts struct {
	put    func(name string, data []byte) error
	buffer []byte
	count  int
}

func (p *parts) Write(b []byte) (int, error) {
	if p.buffer = append(p.buffer, b...); len(p.buffer) < partSize {
		return len(b), nil
	}
	return len(b), p.flush()
}

func (p *parts) flush() error {
	if len(p.buffer) == 0 {
		return nil
	}
	data := p.buffer
	p.buffer, p.count = nil, p.count+1
	return p.put(partName(p.count), data)
}

func partName(n int) string { return fmt.Sprintf("%06d", n) }

func (b inBucket) list(ctx context.Context) (names []string, err error) {
	objects, err := b.List(ctx, bucketPrefix)
	for _, o := range objects {
		if name, ok := strings.CutSuffix(strings.TrimPrefix(o.Key, bucketPrefix), "/"+completeName); ok {
			names = append(names, name)
		}
	}
	return names, err
}

func (b inBucket) prune(ctx context.Context, doomed func(string) bool) error {
	_, err := b.Delete(ctx, bucketPrefix, func(key string) bool {
		name, _, _ := strings.Cut(strings.TrimPrefix(key, bucketPrefix), "/")
		return doomed(name)
	})
	return err
}

// Newest returns the name and the content of a node's newest backup in a bucket. node may be empty if only one node writes backups there.
func Newest(ctx context.Context, b *bucket.Bucket, node rotunda.NodeID) (name string, _ io.Reader, err error) {
	names, err := inBucket{b}.list(ctx)
	if err != nil {
		return "", nil, err
	}
	var nodes []rotunda.NodeID
	var newest time.Time
	for _, n := range names {
		if of, at, ok := parseName(n); ok && (node == "" || of == node) {
			if nodes = append(nodes, of); at.After(newest) {
				name, newest = n, at
			}
		}
	}
	if slices.Sort(nodes); len(slices.Compact(nodes)) > 1 {
		return "", nil, errors.New("the bucket has backups of several nodes: choose one with --node")
	} else if name == "" {
		return "", nil, errors.New("the bucket has no such backup")
	}
	return name, &partReader{get: func(part string) ([]byte, error) { return b.Get(ctx, bucketPrefix+name+"/"+part) }}, nil
}

// partReader joins objects. It ends at the first one that is missing; the archive detects if that is too early.
type partReader struct {
	get     func(name string) ([]byte, error)
	current bytes.Reader
	count   int
}

func (r *partReader) Read(b []byte) (int, error) {
	if r.current.Len() == 0 {
		data, err := r.get(partName(r.count + 1))
		if errors.Is(err, fs.ErrNotExist) {
			return 0, io.EOF
		} else if err != nil {
			return 0, err
		}
		r.count++
		r.current.Reset(data)
	}
	return r.current.Read(b)
}
