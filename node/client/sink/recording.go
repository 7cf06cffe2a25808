package sink

import (
	"errors"
	"fmt"
	"io"
	"os"

	"rotunda/node/audio/opus"
)

// ErrExists says that the file to write has something in it already.
var ErrExists = errors.New("the file is there already")

// recording writes what is heard. It leaves an old file as it was until the first sound comes, so a mistyped link costs nothing.
type recording struct {
	out     io.Writer
	file    *os.File // nil: out belongs to the caller
	regular bool
	made    bool // the file was not there before
	ogg     *opus.Writer
}

// newRecording opens the file of o.
func newRecording(o Options) (*recording, error) {
	if o.File == "-" {
		return &recording{out: o.Stdout}, nil
	}
	_, missing := os.Stat(o.File)
	f, err := os.OpenFile(o.File, os.O_RDWR|os.O_CREATE, 0o666)
	if err != nil {
		return nil, err
	}
	r := &recording{out: f, file: f, made: errors.Is(missing, os.ErrNotExist)}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	r.regular = info.Mode().IsRegular()
	if r.regular && info.Size() > 0 && !o.Overwrite {
		return nil, errors.Join(ErrExists, f.Close())
	}
	return r, nil
}

// write appends a packet. timestamp is that of its first sample.
func (r *recording) write(timestamp uint32, packet []byte) error {
	if r.ogg == nil {
		if r.regular {
			if err := r.file.Truncate(0); err != nil {
				return err
			}
		}
		var err error
		if r.ogg, err = opus.NewWriter(r.out); err != nil {
			return err
		}
	}
	if err := r.ogg.Write(timestamp, packet); err != nil && !errors.Is(err, opus.ErrCorrupt) {
		return fmt.Errorf("write what was heard: %w", err)
	}
	return nil
}

// close ends the recording. If nothing was heard, it removes the file that it made.
func (r *recording) close() (err error) {
	if r.ogg != nil {
		err = r.ogg.Close()
	}
	if r.file == nil {
		return err
	}
	err = errors.Join(err, r.file.Close())
	if r.ogg == nil && r.made {
		err = errors.Join(err, os.Remove(r.file.Name()))
	}
	return err
}
