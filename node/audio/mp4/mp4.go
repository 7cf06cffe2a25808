// Package mp4 writes sound for players that do not take Ogg: the same Opus packets in an MP4 file. Its table comes first, so that it plays while it is fetched.
package mp4

import (
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/pmp4"

	"rotunda"
	"rotunda/node/audio/opus"
)

// ErrTooLong says that there is more sound than such a file has room for: about a day.
var ErrTooLong = errors.New("too long for an MP4 file")

// Write writes what an Ogg Opus file has. It reads that twice: first for the table.
func Write(w io.Writer, sound io.ReadSeeker) error {
	in, err := opus.NewReader(sound)
	if err != nil {
		return err
	}
	track := &pmp4.Track{ID: 1, TimeScale: rotunda.ClockRate, TimeOffset: -int32(in.Head().PreSkip), Codec: &codecs.Opus{ChannelCount: 2}}
	var again *opus.Reader
	payload := func() ([]byte, error) {
		p, err := again.Next()
		return p.Payload, err
	}
	for ticks := int64(0); ; {
		p, err := in.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		if ticks += int64(p.Ticks); ticks > math.MaxUint32 {
			return ErrTooLong
		}
		track.Samples = append(track.Samples, &pmp4.Sample{Duration: uint32(p.Ticks), PayloadSize: uint32(len(p.Payload)), GetPayload: payload})
	}
	if _, err := sound.Seek(0, io.SeekStart); err != nil {
		return err
	}
	if again, err = opus.NewReader(sound); err != nil {
		return err
	}
	if err := (pmp4.Presentation{Tracks: []*pmp4.Track{track}}).Marshal(w); err != nil {
		return fmt.Errorf("mp4: %w", err)
	}
	return nil
}
