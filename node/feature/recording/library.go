package recording

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/feature/recording/podcast"
	"rotunda/node/feature/recording/store"
)

// errUnfinished means that a recording was requested before its room has ended.
var errUnfinished = errors.New("the room has not ended")

// files gives the routes access to recordings. The language of a channel is one of Index.Languages, or empty for the floor.
// Errors wrap ErrNone if there is no recording, and ErrUnavailable if no copy of it is reachable.
type files interface {
	// Export returns the recording of an ended room as an audio file with metadata tags, and a name for the file. The
	// error wraps errors.ErrUnsupported if this node cannot produce the format.
	Export(ctx context.Context, s *room.State, language string, format AudioFormat) (f RecordedFile, name string, err error)
	// HasMP3 reports whether Export would return the MP3 file without encoding it.
	HasMP3(ctx context.Context, s *room.State, language string) bool
	// Index describes the recording's content.
	Index(ctx context.Context, id rotunda.RoomID, language string) (RecordedIndex, error)
	// Speakers returns the speakers who have a separate track. An interpreter maps to a language, and others to "".
	Speakers(ctx context.Context, id rotunda.RoomID) (map[rotunda.SSRC]string, error)
	// Track returns a speaker's separate track and a name for the file. The error wraps ErrNoTrack if the user has none.
	Track(ctx context.Context, s *room.State, user rotunda.UserID) (f RecordedFile, name string, err error)
}

// library implements files with a Store.
type library struct{ store *store.Store }

// AudioFormat is a file format of recordings. Its value is the file name extension.
type AudioFormat string

// The supported audio formats.
const (
	FormatOpus AudioFormat = ".opus" // Opus in Ogg
	FormatM4A  AudioFormat = ".m4a"  // Opus in MP4
	FormatMP3  AudioFormat = ".mp3"  // only where ffmpeg is installed
)

// RecordedFile is an open recording. The caller closes File.
type RecordedFile struct {
	store.CachedFile

	tags []podcast.Splice // in order
}

// withTags returns the file with the changes that add its tags.
func withTags(f store.CachedFile, tags ...podcast.Splice) RecordedFile {
	inputs := []any{f.ETag}
	for _, s := range tags {
		inputs = append(inputs, string(s.Data))
	}
	f.ETag = store.Digest(f.ETag) + store.Digest(inputs...)
	return RecordedFile{f, tags}
}

// content returns the bytes that a client receives.
func (f RecordedFile) content() (*io.SectionReader, error) {
	info, err := f.File.Stat()
	if err != nil {
		return nil, err
	}
	return spliced(io.NewSectionReader(f.File, 0, info.Size()), f.tags...), nil
}

// Size returns the length of the content in bytes.
func (f RecordedFile) Size() (int64, error) {
	content, err := f.content()
	if err != nil {
		return 0, err
	}
	return content.Size(), nil
}

// quoteLead is how long a host may take to start talking about a question or a link after showing it.
const quoteLead = 5 * time.Second

// quoteCut reports whether the start of a question or a link that was shown at the given time was cut.
func quoteCut(edit room.RecordingEdit, at time.Time) bool {
	return edit.Cuts.Cover(at, at.Add(time.Millisecond)) || edit.Cuts.Cover(at.Add(quoteLead), at.Add(2*quoteLead))
}

// publicChapters returns a room's chapters, except those that quote a question or a pinned link whose start was cut or trimmed.
func publicChapters(s *room.State) []room.Chapter {
	quotes := map[int64]bool{} // by time, because an owner who edits the chapters keeps their times
	for _, q := range s.Questions.Answered {
		quotes[q.At.UnixMilli()] = true
	}
	pins, _ := s.Pins()
	for _, p := range pins {
		quotes[p.At.UnixMilli()] = true
	}
	edit, all := s.Recording.Edit, slices.Clone(s.Chapters())
	first := 0
	if edit.Chapters == nil {
		first = min(1, len(all)) // the room's title
	}
	rest := slices.DeleteFunc(all[first:], func(c room.Chapter) bool {
		return quotes[c.At.UnixMilli()] && (quoteCut(edit, c.At) || c.At.Add(quoteLead).Before(edit.Begins))
	})
	return all[:first+len(rest)]
}

// RecordedChapter is a chapter and its position in the file.
type RecordedChapter struct {
	From time.Duration
	room.Chapter
}

// Position converts a wall-clock time to a position in the file. A time within a removed silence maps to the point of
// removal, and a time before the start of the file maps to 0.
func (i RecordedIndex) Position(t time.Time) time.Duration { return i.Positions()(t) }

// Positions returns Position as a function that is fast for many times.
func (i RecordedIndex) Positions() func(time.Time) time.Duration {
	starts, removed := make([]time.Duration, len(i.Skips)), time.Duration(0) // when each silence began, counted from Began
	for n, skip := range i.Skips {
		starts[n] = skip.At + removed
		removed += skip.Length
	}
	return func(t time.Time) time.Duration {
		elapsed := max(0, t.Sub(i.Began))
		n, _ := slices.BinarySearch(starts, elapsed)
		if n == 0 {
			return elapsed
		}
		skip := i.Skips[n-1]
		return skip.At + max(0, elapsed-starts[n-1]-skip.Length)
	}
}

// Chapters returns the chapters that start before the end of the file, with their positions. Of the chapters that start
// before the file begins, only the last is kept, and it is moved to position 0.
func (i RecordedIndex) Chapters(all []room.Chapter) (in []RecordedChapter) {
	for _, c := range all {
		from := i.Position(c.At)
		if from >= i.Length {
			break
		}
		if from == 0 {
			in, c.At = in[:0], i.Began
		}
		if n := len(in); n > 0 && in[n-1].From == from { // both chapters start in the same removed silence; keep the later one
			in = in[:n-1]
		}
		in = append(in, RecordedChapter{from, c})
	}
	return in
}

// RecordedIndex describes the content of a recording file.
type RecordedIndex struct {
	store.Index
	Complete bool // as in RecordedFile
}

// Speakers implements files.
func (l library) Speakers(ctx context.Context, id rotunda.RoomID) (map[rotunda.SSRC]string, error) {
	return l.store.Speakers(ctx, id)
}

// Track implements files.
func (l library) Track(ctx context.Context, s *room.State, user rotunda.UserID) (RecordedFile, string, error) {
	consent, ok := s.Consents()[user]
	if !ok || s.SSRC(user) == 0 {
		return RecordedFile{}, "", store.ErrNoTrack
	}
	tags := podcast.Tags{Title: s.ReplayTitle(), Author: cmp.Or(consent.Name, string(user)), Date: s.EndedAt.UTC()}
	name := tags.TrackName(s.ID)
	for other, c := range s.Consents() {
		namesake := podcast.Tags{Title: tags.Title, Author: cmp.Or(c.Name, string(other)), Date: tags.Date}
		if other != user && namesake.TrackName(s.ID) == name {
			name = fmt.Sprint(name, "-", s.SSRC(user))
			break
		}
	}
	f, err := l.store.Track(ctx, s.ID, s.SSRC(user), tags)
	return RecordedFile{CachedFile: f}, name + string(FormatOpus), err
}

// Index implements files.
func (l library) Index(ctx context.Context, id rotunda.RoomID, language string) (RecordedIndex, error) {
	index, complete, err := l.store.Index(ctx, id, language)
	return RecordedIndex{index, complete}, err
}
