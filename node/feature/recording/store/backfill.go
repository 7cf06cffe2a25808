package store

import (
	"context"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/audio/ceiling"
	"rotunda/node/audio/opus/packet"
	"rotunda/node/feature/recording/segment"
)

// backfillRequest asks a recorder which of a speaker's audio is missing, after it has stored those of the packets that were.
type backfillRequest struct {
	SSRC    rotunda.SSRC     `json:"ssrc"`
	Packets []UploadedPacket `json:"packets,omitempty"`
}

// BackfillResponse says how many packets a recorder has stored, and which audio is still missing.
type BackfillResponse struct {
	Recording bool     `json:"isRecording"` // false if the node does not record the room
	Stored    int      `json:"stored"`
	Missing   []Period `json:"missing"`
}

// UploadedPacket is 20 ms of audio that did not arrive live.
type UploadedPacket struct {
	At    int64  `json:"at" minimum:"0" maximum:"9000000000000" example:"1795435262020" doc:"When it was spoken, in milliseconds since 1970 by the node's clock."`
	Level uint8  `json:"level" maximum:"127" example:"28" doc:"The audio level in -dBov."`
	Data  []byte `json:"data" maxLength:"540" example:"+P/+" doc:"An Opus packet of 20 ms, in base64."`
}

// SetAudible records which speakers may be heard and recorded from a time on. timeline converts local times to the room's timeline.
func (t *Recorder) SetAudible(timeline func(time.Time) time.Time, from time.Time, s *room.State) {
	now := timeline(time.Now())
	t.mu.Lock()
	defer t.mu.Unlock()
	t.timeline = timeline
	for ssrc, c := range t.coverage {
		p, onStage := s.Participant(c.user)
		removal, removed := s.Removed(c.user)
		if !s.HasConsented(c.user) || !s.Recording.Withdrawn[ssrc].Equal(c.withdrawn) || removed && !removal.At.Equal(c.removed) {
			delete(t.coverage, ssrc)
		} else if !onStage || !mayBackfill(s, p) {
			c.setAllowed(now.UnixMicro(), false)
		}
	}
	for _, p := range s.Stage() {
		if !mayBackfill(s, p) {
			continue
		}
		c := t.coverage[p.SSRC]
		if c == nil {
			removal, _ := s.Removed(p.User)
			c = &speakerCoverage{user: p.User, withdrawn: s.Recording.Withdrawn[p.SSRC], removed: removal.At}
			t.coverage[p.SSRC] = c
		}
		if c.session = 0; p.Live {
			c.session = p.Epoch
		}
		if c.loudness = 0; s.HasCeiling(p.User) {
			c.loudness = ceiling.Unmeasured
		}
		c.setAllowed(from.UnixMicro(), true)
	}
}

// mayBackfill reports whether p is an unmuted floor speaker whose consent covers audio that did not arrive live.
func mayBackfill(s *room.State, p room.Participant) bool {
	return s.Consents()[p.User].TextVersion >= room.ConsentToBackfill && p.Epoch != 0 && !p.Muted && s.CanSpeak(p.User) && s.Interprets(p.User) == ""
}

// speakerCoverage is a speaker's coverage since their last withdrawal or removal.
type speakerCoverage struct {
	coverage
	user               rotunda.UserID
	withdrawn, removed time.Time
	loudness           uint8 // of the uploaded packets
}

// backfill answers a request. The packets that it accepts become segments of their own.
func (t *Recorder) backfill(now time.Time, q backfillRequest) BackfillResponse {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := BackfillResponse{Recording: t.failed == nil}
	c, roomNow := t.coverage[q.SSRC], t.timeline(now).UnixMicro()
	if c == nil || !r.Recording {
		return r
	}
	const frame = int64(rotunda.FrameDuration / time.Microsecond)
	missing, last := c.missing(roomNow), int64(0)
	var v *openSegment
	for _, p := range q.Packets {
		// The numbers follow from the time, so that all recorders store identical packets.
		slot := (p.At*1000 + frame/2) / frame
		origin := slot * frame
		info, err := packet.Parse(p.Data)
		if err != nil || info.Ticks() != rotunda.FrameTicks || slot <= last || !slices.ContainsFunc(missing, func(m Period) bool { return m.contains(origin) }) {
			continue
		}
		if last = slot; v == nil || !v.fits(origin) {
			v = &openSegment{SSRC: q.SSRC, Epoch: segment.Backfill, Begun: origin, since: now, last: now}
			t.closing = append(t.closing, v)
		}
		v.block.Add(&segment.Packet{
			Seq: rotunda.Seq(slot), Timestamp: uint32(slot) * rotunda.FrameTicks, Origin: origin, Level: p.Level, Loudness: c.loudness, Payload: p.Data,
		})
		v.newest = origin
		c.upload(Period{origin, origin + frame})
		r.Stored++
	}
	r.Missing = c.missing(roomNow)
	return r
}

// backfill answers a request about a room, after the accepted packets are synced.
func (rs *recorderSet) backfill(id rotunda.RoomID, q backfillRequest) BackfillResponse {
	t, active := rs.get(id)
	if !active {
		return BackfillResponse{}
	}
	r := t.backfill(time.Now(), q)
	if r.Stored > 0 { // the client discards its packets after the response
		t.write(time.Now(), false)
		r.Recording = !t.troubled()
	}
	return r
}

// Backfill sends a speaker's packets to the room's home and its standby. It returns the home's response, or the standby's if the
// home does not record.
func (s *Store) Backfill(ctx context.Context, state *room.State, ssrc rotunda.SSRC, packets []UploadedPacket) BackfillResponse {
	q := backfillRequest{SSRC: ssrc, Packets: packets}
	var responses [2]BackfillResponse
	var calls sync.WaitGroup
	for i, node := range []rotunda.NodeID{state.Home, state.Standby.Node} {
		if node == s.cfg.Node {
			responses[i] = s.recorders.backfill(state.ID, q)
		} else if node != "" {
			// After an error, the response says that the node does not record.
			calls.Go(func() {
				responses[i], _ = s.surveyor.call[BackfillResponse](ctx, node, request{Room: state.ID, Backfill: &q})
			})
		}
	}
	calls.Wait()
	if responses[0].Recording {
		return responses[0]
	}
	return responses[1]
}
