package store

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/audio/opus"
	"rotunda/node/feature/recording/podcast"
	"rotunda/node/feature/recording/segment"
)

// trackVersion is part of the cache key of a speaker's track. Increment it when a code change alters the output for the
// same input.
const trackVersion = 2

// ErrNoTrack means that a recording has no audio of a user.
var ErrNoTrack = errors.New("the recording has no track of this user")

// interval is a period of wall-clock time.
type interval struct{ from, until segment.Ticks }

// timeline lists the periods that a file contains, in order. The file plays them without gaps.
type timeline []interval

// timelineOf returns the periods that any of the indexed files contains.
func timelineOf(indexes ...Index) (merged timeline) {
	var all timeline
	for _, index := range indexes {
		zero, played := segment.TicksOf(index.Began.UnixMicro()), segment.Ticks(0) // zero is the time of position 0 if nothing more is skipped
		for _, skip := range append(slices.Clone(index.Skips), Skip{At: index.Length}) {
			if at := segment.TicksOf(skip.At.Microseconds()); at > played {
				all, played = append(all, interval{zero + played, zero + at}), at
			}
			zero += segment.TicksOf(skip.Length.Microseconds())
		}
	}
	slices.SortFunc(all, func(a, b interval) int { return cmp.Compare(a.from, b.from) })
	for _, next := range all {
		if n := len(merged) - 1; n >= 0 && next.from <= merged[n].until {
			merged[n].until = max(merged[n].until, next.until)
		} else {
			merged = append(merged, next)
		}
	}
	return merged
}

func (t timeline) length() (sum segment.Ticks) {
	for _, period := range t {
		sum += period.until - period.from
	}
	return sum
}

// writeTrack writes one speaker's packets to out as an Ogg Opus file with this timeline, which must not be empty. It returns
// the number of unreadable sources. It gives up when stopped is closed.
func (t timeline) writeTrack(out io.Writer, sources []segment.Source, cuts room.Cuts, stopped <-chan struct{}) (unread int, err error) {
	w := opus.NewPaddedWriter(out, int64(t.length()))
	var played segment.Ticks // length of the periods before t[0]
	unread, err = segment.Align(withoutCutInterpretation(sources, cuts), newCutter(cuts).packets(func(p segment.Placed) error {
		select {
		case <-stopped:
			return errStopped
		default:
		}
		for len(t) > 1 && p.Until > t[0].until {
			played, t = played+t[0].until-t[0].from, t[1:]
		}
		switch {
		case p.At >= t[0].until:
			return errEndReached
		case p.Until <= t[0].from && played > 0: // before the first period, the writer keeps the decoder's pre-roll
			return nil
		}
		return w.Write(int64(played+p.At-t[0].from), p.Payload)
	}))
	if err = ignoreError(errEndReached, err); err != nil {
		return unread, err
	}
	return unread, w.Close()
}

// Speakers returns the consenting speakers who have recorded audio. Each maps to the language that they interpreted last, or
// to "". Like Index.Languages, it ignores segments that must lie outside the trim points. Its errors are those of File.
func (s *Store) Speakers(ctx context.Context, id rotunda.RoomID) (map[rotunda.SSRC]string, error) {
	room, err := s.builder.playable(ctx, id)
	if err != nil {
		return nil, err
	}
	v, err := s.builder.settledView(ctx, id, room)
	if err != nil {
		return nil, err
	}
	sources := s.surveyor.allSources(ctx, id, v, slowLimits)
	slices.SortFunc(sources, func(a, b segment.Source) int {
		return cmp.Or(cmp.Compare(a.Begun, b.Begun), cmp.Compare(a.Label, b.Label))
	})
	speakers := map[rotunda.SSRC]string{}
	for _, source := range sources {
		if room.plays(source) {
			speakers[source.SSRC] = cmp.Or(source.Label.Language(), speakers[source.SSRC])
		}
	}
	switch {
	case len(speakers) > 0:
		return speakers, nil
	case v.incomplete():
		return nil, ErrUnavailable
	case room.HadAudio && !v.hasSpeech():
		return nil, errLost
	}
	return nil, ErrNone
}

// Track returns one speaker's own packets as an Ogg Opus file, and builds it if it is not cached. All tracks of a recording have
// the same timeline: that of File, extended by the periods that only a channel contains. The caller closes the file.
// Errors: ErrNoTrack, and those of File.
func (s *Store) Track(ctx context.Context, id rotunda.RoomID, ssrc rotunda.SSRC, tags podcast.Tags) (CachedFile, error) {
	indexes, complete := []Index{}, true
	for languages := []string{""}; len(indexes) < len(languages); {
		index, whole, err := s.Index(ctx, id, languages[len(indexes)])
		if err != nil {
			return CachedFile{}, err
		}
		if len(indexes) == 0 {
			languages = append(languages, index.Languages...)
		}
		indexes, complete = append(indexes, index), complete && whole
	}
	b, t := s.builder, timelineOf(indexes...)
	if len(t) == 0 {
		return CachedFile{}, ErrNone
	}
	variant := trackVariant + Digest(trackVersion, ssrc, t, tags)
	opened, err := b.open(ctx, id, variant, func(ctx context.Context, room Room) (string, error) {
		return b.buildTrack(ctx, id, room, variant, ssrc, t, tags)
	})
	f, err := b.download(id, opened, err)
	f.Complete = f.Complete && complete
	return f, err
}

// buildTrack builds a speaker's track, and returns the file's path.
func (b *builder) buildTrack(ctx context.Context, id rotunda.RoomID, room Room, variant string, ssrc rotunda.SSRC, t timeline, tags podcast.Tags) (string, error) {
	v, err := b.settledView(ctx, id, room)
	if err != nil {
		return "", err
	}
	// Peers send segments in batches, and those that are never read would stay in memory.
	v.keep(func(p segmentInfo) bool { return p.SSRC == ssrc && p.consented(room.Speakers) })
	sources := b.surveyor.allSources(ctx, id, v, slowLimits)
	if !slices.ContainsFunc(sources, room.plays) {
		if v.incomplete() {
			return "", ErrUnavailable
		}
		return "", ErrNoTrack
	}
	path, err := b.cache(id, func(w io.Writer) error {
		unread, err := t.writeTrack(tags.NewOggTagger(w), room.withoutDropped(sources), room.Cuts, b.stopped)
		if unread > 0 {
			b.cfg.Logger.Warn("cannot read some segments of a recording", "room", id, "segments", unread)
		}
		if err == nil {
			_, err = b.surveyor.review(ctx, id, room, v)
		}
		return err
	}, func(hash string) (string, error) { return b.place(ctx, id, room, variant, hash, v) })
	return b.noteIncomplete(id, variant, v, path, err)
}
