package recording

import (
	"context"
	"errors"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/feature"
	"rotunda/node/feature/recording/store"
	"rotunda/node/webserver/preview"
)

const (
	// previewTimeout is how long a page waits for the length of its replay. The file is still built afterwards.
	previewTimeout = time.Second
	// previewsMax is the maximum number of cached results.
	previewsMax = 1024
)

// previews describes replays in link previews and embeds. It implements webserver.Replays.
type previews struct {
	host  *feature.Host
	files files
	cache *lru.Cache[rotunda.RoomID, cachedReplay]
}

type cachedReplay struct {
	seq      uint64      // of the room; every edit and withdrawal increases it
	final    bool        // false if a later load may return more
	timeline store.Index // only Began, Length and Skips; zero until the file is built
	preview.Replay
}

func newPreviews(h *feature.Host, files files) *previews {
	cache, _ := lru.New[rotunda.RoomID, cachedReplay](previewsMax) // fails only for a size below 1
	return &previews{host: h, files: files, cache: cache}
}

// Describe implements webserver.Replays.
func (p *previews) Describe(ctx context.Context, s room.Summary) preview.Replay {
	if !s.Recorded && !s.Replay || s.EndedAt == nil || s.RecordingExpired(time.Now(), p.host.Retention()) {
		return preview.Replay{}
	}
	if known, ok := p.cache.Get(s.ID); ok && known.final && known.seq == s.Seq {
		return known.Replay
	}
	loaded := p.load(ctx, s.ID)
	loaded.seq = s.Seq
	p.cache.Add(s.ID, loaded)
	return loaded.Replay
}

// Measure implements webserver.Replays. It reads only what Describe has cached.
func (p *previews) Measure(id rotunda.RoomID, passage preview.Passage) (time.Duration, bool) {
	known, _ := p.cache.Get(id)
	if known.timeline.Length == 0 {
		return 0, true
	}
	length := passageLength(known.timeline, passage)
	return length, length > 0
}

// passageLength returns the playing time of a passage, which excludes removed silence and anything outside the file.
func passageLength(index store.Index, passage preview.Passage) time.Duration {
	file := RecordedIndex{Index: index}
	return max(0, min(file.Position(passage.End), file.Length)-file.Position(passage.Start))
}

// load describes a room's replay.
func (p *previews) load(ctx context.Context, id rotunda.RoomID) cachedReplay {
	ctx, cancel := context.WithTimeout(ctx, previewTimeout)
	defer cancel()
	s, err := p.host.Control.Get(ctx, id)
	if err != nil || s.Recording.Edit.Access == room.AccessPrivate {
		return cachedReplay{final: err == nil}
	}
	index, err := p.files.Index(ctx, id, "")
	if errors.Is(err, store.ErrNone) {
		return cachedReplay{} // no audio; the last segments may still be on their way
	}
	return cachedReplay{
		final: err == nil && index.Complete, timeline: store.Index{Began: index.Began, Length: index.Length, Skips: index.Skips},
		Playable: true, Length: index.Length,
	}
}

// Embeddable implements webserver.Replays.
func (p *previews) Embeddable(s *room.State) bool {
	return s.Phase == room.Ended && !s.Cancelled() && !s.Recording.Since.IsZero() && s.Recording.Edit.Access != room.AccessPrivate &&
		!s.RecordingExpired(time.Now(), p.host.Retention())
}
