package recording

import (
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"rotunda/control/api"
	"rotunda/control/room"
	"rotunda/node/feature/recording/podcast"
	"rotunda/node/feature/recording/store"
	"rotunda/node/webserver/preview"
)

// The layout of the frames that encodeMP3 writes: MPEG-1 Layer III, mono, 48 kHz, 96 kbit/s, without a checksum.
const (
	mp3FrameSize, mp3HeaderSize, mp3SideInfoSize = 288, 4, 17
	mp3FrameDuration                             = 24 * time.Millisecond
	// A frame's data can start up to 511 bytes before the frame. mp3ReservoirFrames covers that distance.
	mp3ReservoirFrames = 2
)

var errNoPassage = fmt.Errorf("%w: the passage is not in the recording", api.ErrNothingKept)

// sendPassage responds with a passage of a recording's MP3 file. It copies the frames, so a passage needs neither an encoder nor
// space in the cache.
func (a *routes) sendPassage(w http.ResponseWriter, r *http.Request, s *room.State, channel string, f RecordedFile, disposition, name string,
	p preview.Passage,
) error {
	index, err := a.files.Index(r.Context(), s.ID, channel)
	if err != nil {
		return a.recordingError(s, err)
	}
	frames, err := f.File.Stat()
	if err != nil {
		return fmt.Errorf("recording: %w", err)
	}
	from, tags := index.Position(p.Start), podcast.Tags{Title: s.ReplayTitle(), Date: s.EndedAt.UTC(), Length: passageLength(index.Index, p)}
	_, tags.Author = s.RecordingOwner()
	content, err := mp3Passage(f.File, frames.Size(), from, tags)
	if err != nil {
		return err
	}
	f.ETag = store.Digest(f.ETag, from, tags.Length)
	name = fmt.Sprintf("%s-%v%s", strings.TrimSuffix(name, string(FormatMP3)), from.Truncate(time.Second), FormatMP3)
	a.sendContent(w, r, f, content, FormatMP3, disposition, name)
	return nil
}

// mp3Passage returns an MP3 file with the given tags, and with tags.Length of the frames in file from the position from.
func mp3Passage(file io.ReaderAt, size int64, from time.Duration, tags podcast.Tags) (io.ReadSeeker, error) {
	// The end is rounded up, and the codec's delay adds a frame.
	first, end := int64(from/mp3FrameDuration), min(int64((from+tags.Length)/mp3FrameDuration)+2, size/mp3FrameSize)
	if tags.Length <= 0 || first >= end {
		return nil, errNoPassage
	}
	start := first * mp3FrameSize
	reservoir := make([]byte, min(first, mp3ReservoirFrames)*mp3FrameSize)
	if _, err := file.ReadAt(reservoir, start-int64(len(reservoir))); err != nil {
		return nil, fmt.Errorf("recording: %w", err)
	}
	// Without side information, these frames are silent. Their main_data_begin makes a decoder keep all of their data.
	var kept uint16
	for frame := range slices.Chunk(reservoir, mp3FrameSize) {
		clear(frame[mp3HeaderSize:][:mp3SideInfoSize])
		binary.BigEndian.PutUint16(frame[mp3HeaderSize:], kept<<7)
		kept += mp3FrameSize - mp3HeaderSize - mp3SideInfoSize
	}
	return spliced(io.NewSectionReader(file, start, (end-first)*mp3FrameSize), podcast.Splice{Data: append(tags.ID3(), reservoir...)}), nil
}
