package recording

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/audio/mp4"
	"rotunda/node/audio/opus"
	"rotunda/node/feature/recording/podcast"
	"rotunda/node/feature/recording/store"
)

const (
	// exportVersion is part of the cache key of exported files. Increment it when a code change alters the output for
	// the same input.
	exportVersion = 1
	// encodeTimeout limits the encoding of one MP3 file. probeTimeout limits the check for ffmpeg.
	encodeTimeout = time.Hour
	probeTimeout  = 30 * time.Second
)

// Export implements files. The store caches the files.
func (l library) Export(ctx context.Context, s *room.State, language string, format AudioFormat) (f RecordedFile, name string, err error) {
	tags, err := l.tags(ctx, s, language)
	if err != nil {
		return f, "", err
	}
	f, err = l.export(ctx, s, language, tags, format)
	if name = tags.FileName(s.ID); language != "" {
		name += "-" + language
	}
	return f, name + string(format), err
}

// tags returns the metadata of a room's recording. It depends only on the log and the audio, so it is the same on every
// node.
func (l library) tags(ctx context.Context, s *room.State, language string) (podcast.Tags, error) {
	index, err := l.Index(ctx, s.ID, language)
	if err != nil {
		return podcast.Tags{}, err
	}
	return tagsOf(s, index), nil
}

func tagsOf(s *room.State, index RecordedIndex) podcast.Tags {
	tags := podcast.Tags{Title: s.ReplayTitle(), Date: s.EndedAt.UTC(), Length: index.Length}
	_, tags.Author = s.RecordingOwner()
	for _, c := range index.Chapters(publicChapters(s)) {
		tags.Chapters = append(tags.Chapters, podcast.Chapter{From: c.From, Title: c.Title})
	}
	return tags
}

// export returns a file with tags. Files are cached without their tags, so that a rename builds nothing.
func (l library) export(ctx context.Context, s *room.State, language string, tags podcast.Tags, format AudioFormat) (RecordedFile, error) {
	switch {
	case format == FormatOpus:
		f, err := l.store.Download(ctx, s.ID, language)
		if err != nil {
			return RecordedFile{}, err
		}
		head, replaces, err := tags.OggHead(f.File)
		if err != nil {
			return RecordedFile{}, errors.Join(err, f.File.Close())
		}
		return withTags(f, podcast.Splice{Length: replaces, Data: head}), nil
	case format == FormatM4A && tags.Length > mp4.LengthMax:
		return RecordedFile{}, mp4.ErrTooLong
	case format == FormatM4A:
		remux := func(_ context.Context, dst io.Writer, src *os.File) error { return mp4.Write(dst, src) }
		f, err := l.store.Derived(ctx, s.ID, language, store.Derivation{Name: fmt.Sprint(exportVersion, " m4a"), Write: remux})
		if err != nil {
			return RecordedFile{}, err
		}
		var splices []podcast.Splice
		untagged, err := RecordedFile{CachedFile: f}.content()
		if err == nil {
			splices, err = tags.MP4Splices(untagged)
		}
		if err != nil {
			return RecordedFile{}, errors.Join(err, f.File.Close())
		}
		return withTags(f, splices...), nil
	case format == FormatMP3 && mp3Encoder(ctx) != "":
		f, err := l.store.Derived(ctx, s.ID, language, mp3(ctx))
		return withTags(f, podcast.Splice{Data: tags.ID3()}), err
	}
	return RecordedFile{}, errors.ErrUnsupported
}

// mp3 describes a recording's MP3 frames.
func mp3(ctx context.Context) store.Derivation {
	encode := func(ctx context.Context, dst io.Writer, src *os.File) error {
		ctx, cancel := context.WithTimeout(ctx, encodeTimeout)
		defer cancel()
		return encodeMP3(ctx, dst, src)
	}
	return store.Derivation{Name: fmt.Sprintf("%d mp3 normalized %q", exportVersion, mp3Encoder(ctx)), Slow: true, Write: encode}
}

// HasMP3 implements files.
func (l library) HasMP3(ctx context.Context, s *room.State, language string) bool {
	return l.store.HasDerived(ctx, s.ID, language, mp3(ctx))
}

// prepareMP3 queues the encoding of a room's MP3 file, if this node can make one and has not cached it.
func (l library) prepareMP3(ctx context.Context, id rotunda.RoomID) error {
	if mp3Encoder(ctx) == "" {
		return nil
	}
	return l.store.Prepare(ctx, id, mp3(ctx))
}

// mp3Size returns the size of the frames that encodeMP3 writes for audio of the given length.
func mp3Size(length time.Duration) int64 {
	length -= rotunda.DurationOf(opus.Lookahead)                                // the Opus decoder discards these samples
	return int64((length+mp3FrameDuration-1)/mp3FrameDuration+1) * mp3FrameSize // the codec's delay adds a frame
}

// ffmpegProbe caches mp3Encoder's result for the process.
var ffmpegProbe struct {
	once    sync.Once
	version string
}

// mp3Encoder returns the version of the ffmpeg in PATH, or "" if ffmpeg is missing or cannot encode MP3. The output may
// differ between versions, so the version is part of the cache key.
func mp3Encoder(ctx context.Context) string {
	ffmpegProbe.once.Do(func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeTimeout)
		defer cancel()
		if out, err := exec.CommandContext(ctx, "ffmpeg", "-version").Output(); err == nil && bytes.Contains(out, []byte("libmp3lame")) {
			ffmpegProbe.version = string(out)
		}
	})
	return ffmpegProbe.version
}
