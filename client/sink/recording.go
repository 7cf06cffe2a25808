package sink

import (
	"errors"
	"fmt"
	"io"
	"os"

	"rotunda/node/audio/opus"
)

// ErrExists means that the output file exists and is not empty.
var ErrExists = errors.New("the file already exists")

// recording writes the received audio. It leaves an existing file untouched until the first packet arrives, so a
// mistyped link destroys nothing.
type recording struct {
	out     io.Writer
	file    *os.File // nil: out belongs to the caller
	regular bool
	created bool // the file did not exist before
	ogg     *opus.Writer
}

// newRecording opens o.File.
func newRecording(o Options) (*recording, error) {
	if o.File == "-" {
		return &recording{out: o.Stdout}, nil
	}
	_, missing := os.Stat(o.File)
	f, err := os.OpenFile(o.File, os.O_RDWR|os.O_CREATE, 0o666)
	if err != nil {
		return nil, err
	}
	r := &recording{out: f, file: f, created: errors.Is(missing, os.ErrNotExist)}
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
		return fmt.Errorf("write the audio file: %w", err)
	}
	return nil
}

// close ends the recording. If no audio was written, it removes a file that it created.
func (r *recording) close() (err error) {
	if r.ogg != nil {
		err = r.ogg.Close()
	}
	if r.file == nil {
		return err
	}
	err = errors.Join(err, r.file.Close())
	if r.ogg == nil && r.created {
		err = errors.Join(err, os.Remove(r.file.Name()))
	}
	return err
}
