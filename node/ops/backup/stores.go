package backup

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"rotunda/node/bucket"
)

// store holds scheduled backups.
type store interface {
	// put stores all that write writes, or nothing.
	put(ctx context.Context, name string, write func(io.Writer) (incomplete bool, err error)) error
	// list returns the finished backups.
	list(ctx context.Context) ([]stored, error)
	// open returns the content of a finished backup.
	open(ctx context.Context, b stored) (io.ReadCloser, error)
	// prune deletes the backups, finished or not, for which doomed returns true.
	prune(ctx context.Context, doomed func(stored) bool) error
	Close()
}

// directory stores each backup as a file.
type directory struct {
	path       string
	checkSpace func(size int64) error // reports whether that many more bytes may be written
}

const partialSuffix = ".partial"

func (d directory) put(_ context.Context, name string, write func(io.Writer) (bool, error)) error {
	if err := files.MakeDir(d.path); err != nil {
		return err
	}
	path := filepath.Join(d.path, name)
	return writeAndRename(path+partialSuffix, func(out io.Writer) (string, error) {
		incomplete, err := write(writerFunc(func(b []byte) error {
			err := d.checkSpace(int64(len(b)))
			if err == nil {
				_, err = out.Write(b)
			}
			return err
		}))
		if incomplete {
			return strings.TrimSuffix(path, nameSuffix) + incompleteSuffix, err
		}
		return path, err
	})
}

// WriteFile creates a private file with all that write writes. An error or a crash never leaves a partial file of that name.
func WriteFile(path string, write func(io.Writer) error) error {
	return writeAndRename(path+partialSuffix, func(out io.Writer) (string, error) { return path, write(out) })
}

// writeAndRename writes a temporary file, and renames it to the path that write returns.
func writeAndRename(temporary string, write func(io.Writer) (path string, err error)) error {
	return files.ReplaceFunc(temporary, func(f *os.File) (string, error) {
		out := bufio.NewWriter(f)
		path, err := write(out)
		return path, cmp.Or(err, out.Flush())
	})
}

// readDir treats a missing directory as empty.
func readDir(path string) ([]fs.DirEntry, error) {
	entries, err := os.ReadDir(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return entries, err
}

func (d directory) list(context.Context) (all []stored, err error) {
	entries, err := readDir(d.path)
	for _, e := range entries {
		if b, ok := parseName(e.Name()); ok {
			all = append(all, b)
		}
	}
	return all, err
}

func (d directory) pathOf(b stored) string {
	if b.incomplete {
		return filepath.Join(d.path, strings.TrimSuffix(b.name(), nameSuffix)+incompleteSuffix)
	}
	return filepath.Join(d.path, b.name())
}

// stat returns the size of a backup, and when it was written or renamed. If the file cannot be examined, it counts as new and empty.
func (d directory) stat(b stored) (size int64, modified time.Time) {
	if info, err := os.Stat(d.pathOf(b)); err == nil {
		return info.Size(), info.ModTime()
	}
	return 0, time.Now()
}

// rename changes the kind of a backup, and its modification time.
func (d directory) rename(b stored, to kind) (stored, error) {
	from := d.pathOf(b)
	b.kind = to
	return b, cmp.Or(os.Chtimes(from, time.Now(), time.Now()), files.Move(from, d.pathOf(b)))
}

func (directory) Close() {}

func (d directory) open(_ context.Context, b stored) (io.ReadCloser, error) {
	return os.Open(d.pathOf(b))
}

func (d directory) prune(_ context.Context, doomed func(stored) bool) error {
	entries, err := readDir(d.path)
	for _, e := range entries {
		if b, ok := parseName(strings.TrimSuffix(e.Name(), partialSuffix)); ok && doomed(b) {
			err = errors.Join(err, os.Remove(filepath.Join(d.path, e.Name())))
		}
	}
	return err
}

// inBucket stores each backup as the objects .backups/NAME/000001, .backups/NAME/000002 and so on, followed by .backups/NAME/complete
// or .backups/NAME/incomplete. The prefix is not a valid room ID, so the recordings ignore it.
type inBucket struct{ *bucket.Bucket }

const (
	bucketPrefix, completeName, incompleteName = ".backups/", "complete", "incomplete"
	partSize                                   = 8 << 20
)

func (b inBucket) put(ctx context.Context, name string, write func(io.Writer) (bool, error)) error {
	count := 0
	put := func(part string, data []byte) error { return b.Put(ctx, bucketPrefix+name+"/"+part, data) }
	parts := bufio.NewWriterSize(writerFunc(func(data []byte) error { count++; return put(partName(count), bytes.Clone(data)) }), partSize)
	incomplete, err := write(parts)
	if err == nil {
		err = parts.Flush()
	}
	if err != nil {
		return errors.Join(err, b.prune(ctx, func(s stored) bool { return s.name() == name }))
	}
	return put(map[bool]string{true: incompleteName, false: completeName}[incomplete], fmt.Appendln(nil, count))
}

func partName(n int) string { return fmt.Sprintf("%06d", n) }

// parseKey returns the backup that an object belongs to, and the name of the part.
func parseKey(key string) (s stored, part string, ok bool) {
	name, part, _ := strings.Cut(strings.TrimPrefix(key, bucketPrefix), "/")
	s, ok = parseName(name)
	s.incomplete = part == incompleteName
	return s, part, ok
}

func (b inBucket) list(ctx context.Context) (all []stored, err error) {
	objects, err := b.List(ctx, bucketPrefix)
	for _, o := range objects {
		if s, part, ok := parseKey(o.Key); ok && (part == completeName || part == incompleteName) {
			all = append(all, s)
		}
	}
	return all, err
}

func (b inBucket) open(ctx context.Context, s stored) (io.ReadCloser, error) {
	return io.NopCloser(&partReader{get: func(part string) ([]byte, error) { return b.Get(ctx, bucketPrefix+s.name()+"/"+part) }}), nil
}

func (b inBucket) prune(ctx context.Context, doomed func(stored) bool) error {
	_, err := b.Delete(ctx, bucketPrefix, func(key string) bool {
		s, _, ok := parseKey(key)
		return ok && doomed(s)
	})
	return err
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
