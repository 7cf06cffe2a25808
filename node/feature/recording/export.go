package recording

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"time"

	"rotunda/control/room"
	"rotunda/node/audio/mp4"
	"rotunda/node/feature/recording/podcast"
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
	tags := podcast.Tags{Title: s.ReplayTitle(), Date: s.EndedAt.UTC(), Length: index.Length}
	_, tags.Author = s.RecordingOwner()
	for _, c := range index.Chapters(s.Chapters()) {
		tags.Chapters = append(tags.Chapters, podcast.Chapter{From: c.From, Title: c.Title})
	}
	return tags, nil
}

func (l library) export(ctx context.Context, s *room.State, language string, tags podcast.Tags, format AudioFormat) (RecordedFile, error) {
	var encoder string
	var write func(dst io.Writer, src *os.File) error
	switch format {
	case FormatOpus:
		write = func(dst io.Writer, src *os.File) error { return tags.WriteOgg(dst, src) }
	case FormatM4A:
		write = func(dst io.Writer, src *os.File) error {
			tagged := podcast.NewMP4Tagger(dst, tags)
			return errors.Join(mp4.Write(tagged, src), tagged.Close())
		}
	case FormatMP3:
		encoder = mp3Encoder(ctx)
		write = func(dst io.Writer, src *os.File) error {
			if _, err := dst.Write(tags.ID3()); err != nil {
				return err
			}
			// Keep encoding if the request is canceled, so that the store can cache the file for the next request.
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), encodeTimeout)
			defer cancel()
			return encodeMP3(ctx, dst, src)
		}
	}
	if write == nil || format == FormatMP3 && encoder == "" {
		return RecordedFile{}, errors.ErrUnsupported
	}
	f, err := l.store.Derived(ctx, s.ID, language, exportName(encoder, tags, format), write)
	return l.store.builder.download(s.ID, f, err)
}

// HasMP3 implements files.
func (l library) HasMP3(ctx context.Context, s *room.State, language string) bool {
	tags, err := l.tags(ctx, s, language)
	return err == nil && l.store.builder.hasDerived(ctx, s.ID, language, exportName(mp3Encoder(ctx), tags, FormatMP3))
}

// exportName returns the name under which an exported file is cached.
func exportName(encoder string, tags podcast.Tags, format AudioFormat) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %q %q", exportVersion, encoder, tags))
	return fmt.Sprintf("%x%s", sum[:8], format)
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

// encodeMP3 transcodes Ogg Opus to mono MP3. The bit rate is constant, so that players can seek without an index. No
// user-supplied text is passed to ffmpeg. mp3Passage depends on the size of the frames.
func encodeMP3(ctx context.Context, dst io.Writer, src io.Reader) error {
	cmd := exec.CommandContext(ctx, "ffmpeg", "-v", "error", "-cpuflags", "0", "-f", "ogg", "-i", "pipe:0", "-map_metadata", "-1",
		"-ac", "1", "-c:a", "libmp3lame", "-b:a", "96k", "-bitexact", "-id3v2_version", "0", "-write_xing", "0", "-f", "mp3", "pipe:1")
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = src, dst, &stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("ffmpeg: %w: %.200s", err, stderr.Bytes())
	}
	return nil
}
