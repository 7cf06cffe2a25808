package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/feature/recording/segment"
)

const (
	// An excerpt ends at the first quiet frame after excerptMin, and after excerptMax at the latest.
	excerptMin, excerptMax = time.Minute, 90 * time.Second
	// excerptPauseMax is the length to which longer pauses are shortened.
	excerptPauseMax = time.Second
	// excerptBudget limits the time spent on building an excerpt, because a listener is waiting and overlapping speech
	// may still need mixing. If a build takes longer, it stops as soon as the excerpt has excerptRushedMin of audio.
	excerptBudget, excerptRushedMin = time.Second, 5 * time.Second
)

// Excerpt is a part of a recording.
type Excerpt struct {
	Ogg         []byte
	From, Until time.Time // Until is the start of the next excerpt
}

// Since returns about a minute of the recording, starting at since; the zero time means the beginning. It also works
// while the room is live. Long pauses are shortened. language selects a channel, as in File.
// Errors: ErrNone, and those of Config.Room.
func (s *Store) Since(ctx context.Context, id rotunda.RoomID, language string, since time.Time) (Excerpt, error) {
	// Concurrent requests share one build, because listeners who join together request the same excerpt.
	e, err, _ := s.builder.excerpts.Do(fmt.Sprintf("%s %s since %d", id, language, since.UnixMicro()), func() (any, error) {
		return s.builder.since(context.WithoutCancel(ctx), id, language, since)
	})
	if err != nil {
		return Excerpt{}, err
	}
	return e.(Excerpt), nil
}

func (b *builder) since(ctx context.Context, id rotunda.RoomID, language string, since time.Time) (Excerpt, error) {
	room, err := b.catalog.room(ctx, id)
	if err != nil {
		return Excerpt{}, err
	}
	sources, _, err := b.surveyor.sources(ctx, id, room.Others, fastLimits)
	if err != nil {
		return Excerpt{}, err
	}
	sources = room.withoutDropped(sources)
	if since.Before(room.TrimStart) {
		since = room.TrimStart
	}
	e := excerptWriter{ends: room.TrimEnd, began: time.Now()}
	from := segment.Ticks(0)
	if !since.IsZero() {
		from = segment.TicksOf(since.UnixMicro())
	}
	if _, err := newProgram(sources, language, room.Speakers, b.cfg.Codecs).frames(from, from, e.frame); err != nil && !errors.Is(err, errEndReached) {
		return Excerpt{}, err
	}
	if e.writer == nil {
		return Excerpt{}, ErrNone
	}
	err = e.writer.Close()
	return Excerpt{e.out.Bytes(), e.from.Time(), e.until.Time()}, err
}

// excerptWriter writes an Excerpt. The excerpt begins with a frame of speech, so that a decoder needs no earlier
// packets.
type excerptWriter struct {
	ends       time.Time // the trim point; zero: not trimmed
	began      time.Time // when the build started
	out        bytes.Buffer
	writer     *opus.Writer
	from       segment.Ticks
	until      segment.Ticks
	lastSpeech segment.Ticks // position of the last frame with an active speaker
	removed    segment.Ticks // total length of the removed silence
}

func (e *excerptWriter) frame(at segment.Ticks, f *rotunda.Frame) (err error) {
	if !e.ends.IsZero() && !at.Time().Before(e.ends) {
		return errEndReached
	}
	if f.Sources.Len() > 0 {
		e.lastSpeech = at
	}
	if e.writer == nil {
		if e.lastSpeech == 0 {
			return nil
		}
		e.from, e.until = at, at
		if e.writer, err = opus.NewWriter(&e.out); err != nil {
			return err
		}
	}
	long, late := at-e.removed, time.Since(e.began) > excerptBudget
	if long >= e.from.Add(excerptMin) && segment.Quiet(f) || long >= e.from.Add(excerptMax) || late && long >= e.from.Add(excerptRushedMin) {
		e.until = at
		return errEndReached
	}
	if at > e.lastSpeech.Add(excerptPauseMax) {
		return nil
	}
	e.removed += max(0, at-e.until.Add(excerptPauseMax))
	e.until = at.Add(rotunda.FrameDuration)
	return ignoreError(opus.ErrCorrupt, e.writer.Write(uint32(at-e.removed), f.Payload)) // a corrupt packet is skipped
}

// ignoreError returns nil if err matches ignored, and err otherwise.
func ignoreError(ignored, err error) error {
	if errors.Is(err, ignored) {
		return nil
	}
	return err
}
