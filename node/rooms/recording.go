package rooms

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/room"
	"rotunda/node/feature/recording"
)

// recordAfter is the delay between announcing the recording and recording the first packet.
const recordAfter = 2 * time.Second

// recorderLateAfter is how long after the announcement a recorder may start without counting as having missed speech.
const recorderLateAfter = 5 * time.Second

// consentRecent is how long after a consent interpreters may still be repeating words from before it.
const consentRecent = 2 * time.Minute

// record starts or stops this node's recorder. The home and the standby record while recording is on. The caller holds
// r.mu.
func (r *server) record() {
	store := r.cfg.Recordings
	if store == nil {
		return
	}
	s := r.state
	if r.home == nil || !s.Recording.On || s.Phase != room.Live {
		if r.home != nil {
			r.home.record(nil)
		}
		store.Stop(r.id)
		return
	}
	recorder, stage := store.Recorder(r.id), recordingStage(r.cfg.Mesh.Now(), s)
	recorder.SetStage(stage)
	r.home.record(&recordingTarget{recorder, s.Recording.Since.Add(recordAfter), stage.Consenting})
	store.Observe(r.id, s.Recording.Withdrawn)
}

// recordingStage describes a room that is being recorded to its recorder.
func recordingStage(now time.Time, s *room.State) recording.Stage {
	stage := recording.Stage{
		Consenting: recordable(s), Withdrawn: s.Recording.Withdrawn,
		Interpreted: len(s.Interpretation.Languages) > 0,
	}
	for _, p := range s.Stage() {
		if p.Epoch != 0 && s.Interprets(p.User) == "" {
			stage.Speakers = append(stage.Speakers, p.SSRC)
		}
	}
	if now.Sub(s.Recording.Since) <= recorderLateAfter {
		return stage
	}
	if !stage.Interpreted { // this runs for every event, so spare ordinary rooms the list below
		stage.Uncertain = true
		return stage
	}
	for _, u := range s.FloorSpeakers() {
		stage.Missed = append(stage.Missed, s.SSRC(u))
		c, consents := s.Consents()[u]
		stage.Uncertain = stage.Uncertain || !consents || c.At.After(s.Recording.Since.Add(recordAfter)) && now.Sub(c.At) < consentRecent
	}
	return stage
}

// recordable returns the SSRCs of the users who consent to recording. A user who has never been on stage has no SSRC.
func recordable(s *room.State) map[rotunda.SSRC]bool {
	voices := map[rotunda.SSRC]bool{}
	for u := range s.Consents() {
		if ssrc := s.SSRC(u); ssrc != 0 {
			voices[ssrc] = true
		}
	}
	return voices
}

// Recordable returns the log's record of a room's recording, and when the room ended. If the log does not contain the
// room, Recordable marks it as unknown rather than deleted, so that the store keeps its audio. The log may merely be
// empty, or restored from an older backup.
func (rs *Rooms) Recordable(ctx context.Context, id rotunda.RoomID) (r recording.Room, ended time.Time, err error) {
	s, err := rs.cfg.Control.Get(ctx, id)
	switch {
	case errors.Is(err, control.ErrUnknownRoom):
		return recording.Room{Unknown: true}, ended, nil
	case err != nil:
		return r, ended, err
	case !s.Erased.At.IsZero():
		return recording.Room{Delete: recording.Erased}, s.EndedAt, nil
	case !s.Recording.DeletedAt.IsZero():
		return recording.Room{Delete: recording.Dropped}, s.EndedAt, nil
	case s.Recording.Since.IsZero():
		return recording.Room{Unknown: true}, s.EndedAt, nil
	}
	r.Speakers, r.ConsentedAt, r.Withdrawn = recordable(s), map[rotunda.SSRC]time.Time{}, map[rotunda.SSRC]time.Time{}
	maps.Copy(r.Withdrawn, s.Recording.Withdrawn)
	for u, agreement := range s.Consents() {
		ssrc := s.SSRC(u)
		r.ConsentedAt[ssrc] = agreement.At
		// A user who deleted their profile after consenting has thereby withdrawn consent.
		if at, _ := rs.cfg.Forgotten(u); at.After(agreement.At) {
			if delete(r.Speakers, ssrc); ssrc != 0 {
				r.Withdrawn[ssrc] = at
			}
			rs.submitWithdrawal(id, u)
		}
	}
	r.TrimStart, r.TrimEnd = s.Recording.Edit.Begins, s.Recording.Edit.Ends
	r.Residency, r.Premix, r.Ended = s.Fence, s.Phase == room.Live && s.Home == rs.cfg.Node, s.Phase == room.Ended
	r.Others = slices.DeleteFunc(slices.Clone(s.Recording.Nodes), func(n rotunda.NodeID) bool { return n == rs.cfg.Node })
	r.Unlisted = len(r.Others) == len(s.Recording.Nodes)
	if s.Phase == room.Live && s.Recording.On {
		r.Recorders = []rotunda.NodeID{s.Home, s.Standby.Node}
	}
	return r, s.EndedAt, nil
}

// submitWithdrawal writes a user's withdrawal to the log in the background.
func (rs *Rooms) submitWithdrawal(id rotunda.RoomID, u rotunda.UserID) {
	rs.cfg.Tasks.Start(func(ctx context.Context) {
		if _, err := rs.cfg.Control.Do(ctx, id, room.Actor{System: true}, room.WithdrawConsent{User: u}); err != nil {
			rs.cfg.Logger.Warn("cannot write a withdrawal to the log yet", "room", id, "error", err)
		}
	})
}

// Withdraw writes a speaker's withdrawal of consent to the log again, after a restore from backup has undone it.
func (rs *Rooms) Withdraw(ctx context.Context, id rotunda.RoomID, voice rotunda.SSRC) {
	s, err := rs.cfg.Control.Get(ctx, id)
	if err != nil {
		return // the recording store calls Withdraw again later
	}
	for u := range s.Consents() {
		if s.SSRC(u) == voice {
			rs.submitWithdrawal(id, u)
		}
	}
}

// StopRecording switches recording off in the log because this node cannot record.
func (rs *Rooms) StopRecording(id rotunda.RoomID) {
	rs.cfg.Tasks.Start(func(ctx context.Context) {
		if _, err := rs.cfg.Control.Do(ctx, id, room.Actor{System: true}, room.StopRecording{}); err != nil {
			rs.cfg.Logger.Warn("cannot write the end of a recording to the log", "room", id, "error", err)
		}
	})
}
