// Package mp4 remuxes Opus to MP4: files for players that do not support Ogg, and fragments for HLS. A file's sample table
// precedes the audio, so playback can start during the download.
package mp4

import (
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/pmp4"

	"rotunda"
	"rotunda/node/audio/opus"
)

// LengthMax is the length that fits a 32-bit duration. It also bounds the sample table, which Write builds in memory.
const LengthMax = 24*time.Hour + 51*time.Minute

// ErrTooLong reports that the audio exceeds LengthMax.
var ErrTooLong = errors.New("an MP4 file holds at most 24 h 51 min")

// Write copies the packets of the Ogg Opus file src to w as MP4. It reads src twice, first to build the sample table.
func Write(w io.Writer, src io.ReadSeeker) error {
	in, err := opus.NewReader(src)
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
	if _, err := src.Seek(0, io.SeekStart); err != nil {
		return err
	}
	if again, err = opus.NewReader(src); err != nil {
		return err
	}
	if err := (pmp4.Presentation{Tracks: []*pmp4.Track{track}}).Marshal(w); err != nil {
		return fmt.Errorf("mp4: %w", err)
	}
	return nil
}
