package store

import (
	"context"
	"slices"
	"time"

	"rotunda"
	"rotunda/node/feature/recording/segment"
)

const (
	// speechLevel is the level, in -dBov, of the quietest packet that counts as speech.
	speechLevel = 50
	// placementSlack allows for the difference between a packet's time and its position in the replay.
	placementSlack = 100 * time.Millisecond
)

// CutOut returns those of the speakers who have no speech left after the recording's edits. It returns none while a part of the
// recording is unavailable.
func (s *Store) CutOut(ctx context.Context, id rotunda.RoomID, speakers []rotunda.SSRC) ([]rotunda.SSRC, error) {
	r, err := s.catalog.room(ctx, id)
	if err != nil || !r.Ended {
		return nil, err
	}
	v, err := s.builder.settledView(ctx, id, r)
	if err != nil {
		return nil, err
	}
	v.keep(func(p segmentInfo) bool { return slices.Contains(speakers, p.SSRC) })
	silent := slices.Clone(speakers)
	for _, source := range r.withoutDropped(s.surveyor.allSources(ctx, id, v, slowLimits)) {
		if i := slices.Index(silent, source.SSRC); i >= 0 && r.plays(source) {
			packets, _ := source.Read() // a failure marks the view as incomplete
			if slices.ContainsFunc(packets, r.playsSpeech) {
				silent = slices.Delete(silent, i, i+1)
			}
		}
	}
	if v.incomplete() {
		return nil, nil
	}
	return silent, nil
}

// playsSpeech reports whether a packet has speech that is neither cut nor trimmed.
func (r Room) playsSpeech(p segment.Packet) bool {
	at := time.UnixMicro(p.Origin)
	from, until := at.Add(-placementSlack), at.Add(placementSlack)
	return p.Level <= speechLevel && !r.Cuts.Overlap(from, until) && from.After(r.TrimStart) && (r.TrimEnd.IsZero() || until.Before(r.TrimEnd))
}
