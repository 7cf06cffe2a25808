package node

import (
	"context"
	"errors"
	"io/fs"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/web/preview"
)

const (
	// replayPreviewTimeout is how long a page waits for the length of its replay. The file is still built afterwards.
	replayPreviewTimeout = time.Second
	// replayPreviewsMax is the maximum number of cached results.
	replayPreviewsMax = 1024
)

// replayPreviews adds a replay's length to the link previews of ended rooms.
type replayPreviews struct {
	node *Node

	mu    sync.Mutex // guards cache
	cache map[rotunda.RoomID]cachedReplay
}

type cachedReplay struct {
	seq uint64 // of the room; every edit and withdrawal increases it
	preview.Replay
}

// lookup returns a function like Node.cardOf. It stops loading replays when ctx ends.
func (p *replayPreviews) lookup(ctx context.Context) func(rotunda.RoomID) (preview.Preview, bool) {
	return func(id rotunda.RoomID) (preview.Preview, bool) { return p.look(ctx, id) }
}

func (p *replayPreviews) look(ctx context.Context, id rotunda.RoomID) (preview.Preview, bool) {
	c, ok := p.node.cardOf(id)
	s, _ := p.node.control.Load().Room(id)
	if !ok || !s.Recorded && !s.Replay || s.EndedAt == nil || time.Since(*s.EndedAt) > p.node.cfg.Recording.Retention() {
		return c, ok
	}
	p.mu.Lock()
	known, cached := p.cache[id]
	p.mu.Unlock()
	if cached && known.seq == s.Seq {
		c.Replay = known.Replay
		return c, true
	}
	var final bool
	if c.Replay, final = p.load(ctx, id); final {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.cache == nil || len(p.cache) >= replayPreviewsMax {
			p.cache = map[rotunda.RoomID]cachedReplay{}
		}
		p.cache[id] = cachedReplay{s.Seq, c.Replay}
	}
	return c, true
}

// load describes a room's replay. final is false if a later call may return more.
func (p *replayPreviews) load(ctx context.Context, id rotunda.RoomID) (r preview.Replay, final bool) {
	ctx, cancel := context.WithTimeout(ctx, replayPreviewTimeout)
	defer cancel()
	s, err := p.node.control.Load().Get(ctx, id)
	if err != nil || s.Recording.Edit.Access == room.AccessPrivate {
		return r, err == nil
	}
	index, err := recordingService{Store: p.node.recordings.Load()}.Index(ctx, id)
	if errors.Is(err, fs.ErrNotExist) {
		return r, false // no audio; the last segments may still be on their way
	}
	return preview.Replay{Playable: true, Length: index.Length}, err == nil && index.Complete
}
