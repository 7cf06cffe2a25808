package store

import (
	"context"
	"os"
	"time"

	"rotunda"
	"rotunda/internal/wait"
	"rotunda/node/feature/recording/segment"
)

const (
	// premixEvery is how often live rooms are checked for spans to mix.
	premixEvery = 5 * time.Second
	// flushDelayMax is the longest time that a packet takes to reach the disk.
	flushDelayMax = 5 * time.Second
	// premixPause is the pause after each second of mixed audio, which leaves CPU time for live rooms.
	premixPause = 20 * time.Millisecond
	// remixWindow is how far back in time a new home starts premixing. The previous home has premixed the earlier
	// spans.
	remixWindow = time.Minute
)

// premixer mixes parts of live rooms in advance, which makes building their files faster.
type premixer struct {
	cfg       *Config
	disk      *disk
	catalog   *catalog
	recorders *recorderSet
	eraser    *eraser
	surveyor  *surveyor
}

// run premixes the spans of live rooms in which speakers overlap, so that a recording is ready soon after its
// room ends.
func (m *premixer) run(ctx context.Context) {
	progress := map[rotunda.RoomID]segment.Ticks{} // for each room, the time from which spans still need mixing
	tick := time.NewTicker(premixEvery)
	defer tick.Stop()
	for wait.Receive(ctx, tick.C) {
		next := map[rotunda.RoomID]segment.Ticks{}
		for _, t := range m.recorders.all() {
			room, err := m.catalog.room(ctx, t.id)
			if now, ok := t.now(time.Now()); ok && err == nil && room.Premix {
				next[t.id] = m.premixRoom(ctx, now, t.id, room, progress[t.id])
			}
		}
		progress = next
	}
}

// premixRoom premixes the finished spans of a room and returns the start of the first unfinished cell (see
// segment.SpanCell). from is the result of the previous call, or 0 if this node has just become the home. now is a time
// on the clock that stamped the room's packets.
func (m *premixer) premixRoom(ctx context.Context, now time.Time, id rotunda.RoomID, room Room, from segment.Ticks) segment.Ticks {
	last := lastFinishedCell(now)
	if from == 0 {
		from = segment.TicksOf(now.Add(-remixWindow).UnixMicro()).Cell()
	}
	if from > last {
		return from
	}
	own, _, err := m.surveyor.sources(ctx, id, nil, slowLimits)
	if err != nil {
		return from
	}
	next := last.Add(segment.SpanCell)
	for _, language := range append([]string{""}, languages(own, Room{Speakers: room.Speakers})...) {
		next = min(next, m.premixProgram(ctx, id, room, own, language, from, last))
	}
	return next
}

// remix replaces the premixes of channels that withdrawals have deleted. Unlike the floor, a channel has overlapping
// speech throughout, so its next listener would otherwise wait for all of it to be mixed.
func (m *premixer) remix(ctx context.Context, now time.Time) {
	for _, id := range m.disk.stored() {
		if !m.eraser.remixDue.get(id) {
			continue
		}
		m.eraser.remixDue.update(id, func(due *bool) { *due = false })
		room, err1 := m.catalog.room(ctx, id)
		own, _, err2 := m.surveyor.sources(ctx, id, nil, slowLimits)
		if err1 != nil || err2 != nil {
			m.eraser.remixDue.update(id, func(due *bool) { *due = true })
			continue
		}
		for _, language := range languages(own, room) {
			m.premixProgram(ctx, id, room, own, language, 0, lastFinishedCell(now))
		}
	}
}

// lastFinishedCell returns the latest cell whose span has all its packets on the disk.
func lastFinishedCell(now time.Time) segment.Ticks {
	return segment.TicksOf(now.Add(-flushDelayMax - segment.SpanReach).UnixMicro()).Cell()
}

// premixProgram premixes the floor or a channel for the cells in [first, last], and returns the first cell that it
// did not finish.
func (m *premixer) premixProgram(ctx context.Context, id rotunda.RoomID, room Room, own []segment.Source, language string, first, last segment.Ticks) segment.Ticks {
	p := newProgram(own, language, room.Speakers, m.cfg.Codecs)
	spans := segment.NewSpans(p.tracks, first)
	for span, ok := spans.Next(); ok && span.Cell <= last; span, ok = spans.Next() {
		if len(span.Speakers()) < 2 || span.Language() != language { // without an interpreter, a channel uses the floor's premix
			continue
		}
		if !span.Complete() {
			span = m.completeSpan(ctx, id, room, span)
		}
		if len(p.premixed[premixName(span)]) > 0 {
			continue
		}
		frames, overlap, err := m.mixSpan(ctx, span)
		if err != nil {
			return span.Cell
		}
		if !overlap && language == "" { // in a channel, even one voice is usually encoded again
			continue
		}
		if err := m.storePremix(ctx, id, room, span, frames); err != nil {
			m.cfg.Logger.Warn("cannot store a premixed span; the recording will take longer to be ready", "room", id, "error", err)
		}
	}
	return last.Add(segment.SpanCell)
}

// completeSpan returns the span with the other holders' packets added. They may have received packets that this node
// lost.
func (m *premixer) completeSpan(ctx context.Context, id rotunda.RoomID, room Room, span segment.Span) segment.Span {
	if len(room.Others) == 0 {
		return span
	}
	all, _, err := m.surveyor.sources(ctx, id, room.Others, fastLimits)
	if err != nil {
		return span
	}
	if complete, ok := segment.NewSpans(newProgram(all, span.Language(), room.Speakers, m.cfg.Codecs).tracks, span.Cell).Next(); ok && complete.Cell == span.Cell {
		return complete
	}
	return span
}

// mixSpan mixes a span at low priority, and reports whether speakers overlap in it.
func (m *premixer) mixSpan(ctx context.Context, span segment.Span) (frames []*segment.Packet, overlap bool, err error) {
	err = span.Mix(m.cfg.Codecs, func(at segment.Ticks, f *rotunda.Frame) error {
		overlap = overlap || f.Sources.Len() > 1
		frames = append(frames, segment.PackFrame(at, f))
		if len(frames)%50 != 0 {
			return nil
		}
		wait.Sleep(ctx, premixPause)
		return ctx.Err()
	})
	return append(frames, segment.PackEnd(span.Until)), overlap, err
}

// storePremix stores a mixed span. before is the room's record from before the span was mixed. If one of the span's
// speakers has withdrawn consent since then, nothing is stored. storePremix also makes sure that each of those speakers
// has a directory with a key on this node.
func (m *premixer) storePremix(ctx context.Context, id rotunda.RoomID, before Room, span segment.Span, frames []*segment.Packet) error {
	m.disk.changing.Lock()
	defer m.disk.changing.Unlock()
	room, err := m.catalog.room(ctx, id)
	if err != nil {
		return err
	}
	for _, ssrc := range span.Speakers() {
		if !room.Speakers[ssrc] || !room.Withdrawn[ssrc].Equal(before.Withdrawn[ssrc]) {
			return nil
		}
		if _, err := m.disk.makeKey(m.disk.speakerDir(id, ssrc)); err != nil {
			return err
		}
	}
	key, err := m.disk.makeKey(m.disk.speakerDir(id, premixSSRC))
	if err != nil {
		return err
	}
	// The label lists a premix's speakers, so only their withdrawals delete it. Any withdrawal deletes a premix
	// without a label.
	name := premixName(span)
	name.Label, _ = segment.NewLabel(span.Language(), span.Speakers())
	if _, err := os.Stat(m.disk.path(id, name)); err == nil { // run and remix can mix the same span
		return nil
	}
	return m.disk.seal(id, name, key, frames)
}
