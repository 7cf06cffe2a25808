package recording

import (
	"context"
	"crypto/rand"
	"os"
	"time"

	"rotunda"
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

// premixLoop premixes the spans of live rooms in which speakers overlap, so that a recording is ready soon after its
// room ends.
func (s *Store) premixLoop(ctx context.Context) {
	progress := map[rotunda.RoomID]segment.Ticks{} // for each room, the time from which spans still need mixing
	tick := time.NewTicker(premixEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		next := map[rotunda.RoomID]segment.Ticks{}
		for _, t := range s.allRecorders() {
			room, err := s.room(ctx, t.id)
			if now, ok := t.now(time.Now()); ok && err == nil && room.Premix {
				next[t.id] = s.premixRoom(ctx, now, t.id, room, progress[t.id])
			}
		}
		progress = next
	}
}

// premixRoom premixes the finished spans of a room and returns the start of the first unfinished cell (see
// segment.SpanCell). from is the result of the previous call, or 0 if this node has just become the home. now is a time
// on the clock that stamped the room's packets.
func (s *Store) premixRoom(ctx context.Context, now time.Time, id rotunda.RoomID, room Room, from segment.Ticks) segment.Ticks {
	last := lastFinishedCell(now)
	if from == 0 {
		from = segment.TicksOf(now.Add(-remixWindow).UnixMicro()).Cell()
	}
	if from > last {
		return from
	}
	own, _, err := s.sources(ctx, id, nil, slowLimits)
	if err != nil {
		return from
	}
	next := last.Add(segment.SpanCell)
	for _, language := range append([]string{""}, languages(own, Room{Speakers: room.Speakers})...) {
		next = min(next, s.premixProgram(ctx, id, room, own, language, from, last))
	}
	return next
}

// remix replaces the premixes of channels that withdrawals have deleted. Unlike the floor, a channel has overlapping
// speech throughout, so its next listener would otherwise wait for all of it to be mixed.
func (s *Store) remix(ctx context.Context, now time.Time) {
	for _, id := range s.stored() {
		if !s.update(id, nil).remix {
			continue
		}
		s.update(id, func(st *status) { st.remix = false })
		room, err1 := s.room(ctx, id)
		own, _, err2 := s.sources(ctx, id, nil, slowLimits)
		if err1 != nil || err2 != nil {
			s.update(id, func(st *status) { st.remix = true })
			continue
		}
		for _, language := range languages(own, room) {
			s.premixProgram(ctx, id, room, own, language, 0, lastFinishedCell(now))
		}
	}
}

// lastFinishedCell returns the latest cell whose span has all its packets on the disk.
func lastFinishedCell(now time.Time) segment.Ticks {
	return segment.TicksOf(now.Add(-flushDelayMax - segment.SpanReach).UnixMicro()).Cell()
}

// premixProgram premixes the floor or a channel for the cells in [first, last], and returns the first cell that it
// did not finish.
func (s *Store) premixProgram(ctx context.Context, id rotunda.RoomID, room Room, own []segment.Source, language string, first, last segment.Ticks) segment.Ticks {
	p := newProgram(own, language, room.Speakers, s.cfg.Codecs)
	spans := segment.NewSpans(p.tracks, first)
	for span, ok := spans.Next(); ok && span.Cell <= last; span, ok = spans.Next() {
		if len(span.Speakers()) < 2 || span.Language() != language { // without an interpreter, a channel uses the floor's premix
			continue
		}
		if !span.Complete() {
			span = s.completeSpan(ctx, id, room, span)
		}
		if len(p.premixed[premixName(span)]) > 0 {
			continue
		}
		frames, overlap, err := s.mixSpan(ctx, span)
		if err != nil {
			return span.Cell
		}
		if !overlap && language == "" { // in a channel, even one voice is usually encoded again
			continue
		}
		if err := s.storePremix(ctx, id, room, span, frames); err != nil {
			s.cfg.Logger.Warn("cannot store a premixed span; the recording will take longer to be ready", "room", id, "error", err)
		}
	}
	return last.Add(segment.SpanCell)
}

// completeSpan returns the span with the other holders' packets added. They may have received packets that this node
// lost.
func (s *Store) completeSpan(ctx context.Context, id rotunda.RoomID, room Room, span segment.Span) segment.Span {
	if len(room.Others) == 0 {
		return span
	}
	all, _, err := s.sources(ctx, id, room.Others, fastLimits)
	if err != nil {
		return span
	}
	if complete, ok := segment.NewSpans(newProgram(all, span.Language(), room.Speakers, s.cfg.Codecs).tracks, span.Cell).Next(); ok && complete.Cell == span.Cell {
		return complete
	}
	return span
}

// mixSpan mixes a span at low priority, and reports whether speakers overlap in it.
func (s *Store) mixSpan(ctx context.Context, span segment.Span) (frames []*segment.Packet, overlap bool, err error) {
	pause := time.NewTimer(0)
	defer pause.Stop()
	err = span.Mix(s.cfg.Codecs, func(at segment.Ticks, f *rotunda.Frame) error {
		overlap = overlap || f.Sources.Len() > 1
		frames = append(frames, segment.PackFrame(at, f))
		if len(frames)%50 != 0 {
			return nil
		}
		pause.Reset(premixPause)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-pause.C:
			return nil
		}
	})
	return append(frames, segment.PackEnd(span.Until)), overlap, err
}

// storePremix stores a mixed span. before is the room's record from before the span was mixed. If one of the span's
// speakers has withdrawn consent since then, nothing is stored. storePremix also makes sure that each of those speakers
// has a directory with a key on this node.
func (s *Store) storePremix(ctx context.Context, id rotunda.RoomID, before Room, span segment.Span, frames []*segment.Packet) error {
	s.changing.Lock()
	defer s.changing.Unlock()
	room, err := s.room(ctx, id)
	if err != nil {
		return err
	}
	for _, ssrc := range span.Speakers() {
		if !room.Speakers[ssrc] || !room.Withdrawn[ssrc].Equal(before.Withdrawn[ssrc]) {
			return nil
		}
		if _, err := s.makeKey(s.speakerDir(id, ssrc)); err != nil {
			return err
		}
	}
	key, err := s.makeKey(s.speakerDir(id, premixSSRC))
	if err != nil {
		return err
	}
	// The label lists a premix's speakers, so only their withdrawals delete it. Any withdrawal deletes a premix
	// without a label.
	name := premixName(span)
	name.Label, _ = segment.NewLabel(span.Language(), span.Speakers())
	if _, err := os.Stat(s.path(id, name)); err == nil { // premixLoop and remix can mix the same span
		return nil
	}
	return s.seal(id, name, key, frames)
}

// seal encrypts the packets and writes them as a complete segment.
func (s *Store) seal(id rotunda.RoomID, p segmentInfo, key [segment.KeySize]byte, packets []*segment.Packet) error {
	var salt [segment.SaltSize]byte
	rand.Read(salt[:])
	w := segment.NewWriter(key, salt, p.Track)
	var sealed []byte
	for len(packets) > 0 {
		var b segment.Block
		for len(packets) > 0 && b.Size() < blockSize {
			b.Add(packets[0])
			packets = packets[1:]
		}
		sealed = w.Seal(sealed, &b)
	}
	if s.used.Add(int64(len(sealed))) > s.cfg.Max {
		s.used.Add(-int64(len(sealed)))
		return ErrFull
	}
	return s.disk.Replace(s.path(id, p), sealed)
}
