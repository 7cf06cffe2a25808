package rooms

import (
	"context"
	"errors"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/room"
	"rotunda/internal/wait"
	"rotunda/node/media/ingest"
	"rotunda/node/rooms/desired"
)

const (
	// unmixedReportsMax limits a room's reports that wait for the log. Beyond it, a period stays open until one of them is written.
	unmixedReportsMax = 32
	// unmixedRetry is the pause between two attempts to write a report.
	unmixedRetry = time.Second
)

// unrecordedSpeech tracks the speakers whom this node plays unmixed. Only the home and the standby record, so only this node knows
// that the replay lacks what its listeners heard. While it has no log, it also tracks the speakers who are not being recorded,
// because it would miss their consent or a start of the recording. It is guarded by server.mu.
type unrecordedSpeech struct {
	since   map[rotunda.UserID]time.Time // on the room's timeline
	stopped time.Time                    // see room.ReportUnmixed; it applies to all open periods
	waiting int                          // reports
	noLog   bool                         // the log was unavailable at the last update
	lingers bool                         // listeners hear the speakers' own streams until the program arrives
}

// trackUnmixed starts and ends the periods of unrecorded speech. The caller holds r.mu.
func (r *server) trackUnmixed(view desired.Room) {
	u := &r.unrecorded
	if !view.Unmixed && !u.noLog && len(u.since) == 0 {
		return
	}
	now, audible := r.timeline.at(time.Now()), map[rotunda.UserID]time.Time{}
	recording, stopped := &r.state.Recording, time.Time{}
	if !recording.On && !recording.Suspended {
		stopped = recording.Since
	}
	for _, s := range view.Speakers {
		_, open := u.since[s.User]
		unrecorded := view.Unmixed || open && u.lingers || u.noLog && (!recording.On || !r.state.HasConsented(s.User))
		if unrecorded && view.Live && s.Node == r.cfg.Node && !s.Muted && s.Language == "" {
			audible[s.User] = now.Add(-ingest.LiveMax) // frames that a stall has delayed are played too
		}
	}
	for user, since := range u.since {
		if _, continues := audible[user]; continues && stopped.Equal(u.stopped) || u.waiting >= unmixedReportsMax {
			audible[user] = since
		} else {
			r.reportUnmixed(room.ReportUnmixed{User: user, Node: r.cfg.Node, From: since, Until: now, Stopped: u.stopped})
		}
	}
	u.since, u.stopped = audible, stopped
}

// reportUnmixed writes a period that has just ended to the log, as soon as that is available. The caller holds r.mu.
func (r *server) reportUnmixed(report room.ReportUnmixed) {
	r.unrecorded.waiting++
	ended, recorded := time.Now(), !r.state.Recording.Since.IsZero()
	certain := recorded && r.state.HasConsented(report.User) && report.Stopped.IsZero()
	write := func(ctx context.Context) error {
		report.Age = time.Since(ended)
		_, err := r.cfg.Control.Do(ctx, r.id, room.Actor{System: true}, report)
		return err
	}
	r.cfg.Tasks.Start(func(ctx context.Context) {
		defer r.Retain()()
		stored := certain && !r.cfg.Control.Available() && write(ctx) == nil // an offline decision survives a restart
		err := control.ErrUnavailable
		for {
			if r.cfg.Control.Available() { // only the log knows the consents, the starts and the time
				err = write(ctx)
			}
			if retry := errors.Is(err, control.ErrUnavailable) || errors.Is(err, control.ErrUnknownOutcome); !retry || !wait.Sleep(ctx, unmixedRetry) {
				break
			}
		}
		if err != nil && recorded && !stored {
			r.cfg.Logger.Warn("cannot report audio that the recording may lack", "room", r.id, "user", report.User, "error", err)
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.unrecorded.waiting--; !r.closed {
			r.trackUnmixed(r.view())
		}
	})
}
