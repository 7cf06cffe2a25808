package recording

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/recording/segment"
)

const (
	// excerptMin is how much of a recording is given at once to who hears a live room from its beginning: it ends with the next pause, and after excerptMax at the latest.
	excerptMin, excerptMax = time.Minute, 90 * time.Second
	// excerptPauseMax is what is left of a pause.
	excerptPauseMax = time.Second
	// excerptBudget is how long it is made, at most, where several talk at once and it is not mixed yet: somebody waits. It has excerptRushedMin then, or more.
	excerptBudget, excerptRushedMin = time.Second, 5 * time.Second
)

// Excerpt is a part of a recording.
type Excerpt struct {
	Ogg         []byte
	From, Until time.Time // Until is where the next one begins
}

// Since is what was recorded from a time on, a minute or so of it, also while the room is live; the zero time is the beginning. Longer pauses are cut short. Errors: ErrNone,
// and those of Config.Room.
func (s *Store) Since(ctx context.Context, id rotunda.RoomID, since time.Time) (Excerpt, error) {
	e, err, _ := s.builds.Do(fmt.Sprintf("%s since %d", id, since.UnixMicro()), func() (any, error) { // many who come at once begin alike
		return s.since(context.WithoutCancel(ctx), id, since)
	})
	if err != nil {
		return Excerpt{}, err
	}
	return e.(Excerpt), nil
}

func (s *Store) since(ctx context.Context, id rotunda.RoomID, since time.Time) (Excerpt, error) {
	room, err := s.room(ctx, id)
	if err != nil {
		return Excerpt{}, err
	}
	sources, _, err := s.sources(ctx, id, room.Others, fastLimits)
	if err != nil {
		return Excerpt{}, err
	}
	if since.Before(room.Begins) {
		since = room.Begins
	}
	e := excerptWriter{ends: room.Ends, began: time.Now()}
	from := segment.Ticks(0)
	if !since.IsZero() {
		from = segment.TicksOf(since.UnixMicro())
	}
	if _, err := newProgram(sources, room.Voices, s.cfg.Codecs).frames(from, from, e.frame); err != nil && !errors.Is(err, errEndReached) {
		return Excerpt{}, err
	}
	if e.writer == nil {
		return Excerpt{}, ErrNone
	}
	err = e.writer.Close()
	return Excerpt{e.out.Bytes(), e.from.Time(), e.until.Time()}, err
}

// excerptWriter writes one. It begins with a word, so that a decoder needs nothing before it.
type excerptWriter struct {
	ends       time.Time // of what may be heard; zero: all of it
	began      time.Time // when the making did
	out        bytes.Buffer
	writer     *opus.Writer
	from       segment.Ticks
	until      segment.Ticks
	lastSpeech segment.Ticks // when somebody was heard last
	removed    segment.Ticks // how much was left out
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
	return ignoreError(opus.ErrCorrupt, e.writer.Write(uint32(at-e.removed), f.Payload)) // the rest is heard
}

// ignoreError is err, and nil where that is the one that does not matter.
func ignoreError(none, err error) error {
	if errors.Is(err, none) {
		return nil
	}
	return err
}
