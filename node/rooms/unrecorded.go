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
	// muteSkew is how much earlier or later than this node a recorder may apply a mute or an unmute.
	muteSkew = 300 * time.Millisecond
)

// unrecordedSpeech tracks this node's speakers while it reaches neither the home nor the standby. Only those nodes record, but listeners
// at any node on this side may hear the speakers unmixed. While the log is unavailable, it also tracks the speakers who are not being
// recorded, because this node would miss their consent or a start of the recording. It is guarded by server.mu.
type unrecordedSpeech struct {
	open    map[channelSpeaker]openPeriod
	blocked bool      // outage.recorders at the previous update
	stopped time.Time // see room.ReportUnmixed; it applies to all open periods
	waiting int       // reports
	outage  outage    // at the last update
	lingers bool      // listeners hear the speakers' own streams until the program arrives
}

// channelSpeaker is a speaker on the floor or in an interpretation channel.
type channelSpeaker struct {
	user     rotunda.UserID
	language string
}

// openPeriod is a period of speech that has not been reported yet.
type openPeriod struct {
	since   time.Time // on the room's timeline
	relayed bool      // other nodes may have relayed all of it to a recorder, so the period excludes muteSkew at each end
}

// outage records whether the recorders and the log are unreachable.
type outage struct{ recorders, log bool }

func outageOf(side desired.Side, s *room.State) outage {
	return outage{recorders: side.LacksRecorders(desiredRoom(s)), log: !side.Log}
}

// trackUnmixed starts and ends the periods of unrecorded speech. The caller holds r.mu.
func (r *server) trackUnmixed(view desired.Room) {
	u := &r.unrecorded
	wasBlocked := u.blocked
	if u.blocked = u.outage.recorders; u.outage == (outage{}) && len(u.open) == 0 {
		return
	}
	now, audible := r.timeline.at(time.Now()), map[channelSpeaker]openPeriod{}
	recording, stopped := &r.state.Recording, time.Time{}
	if !recording.On && !recording.Suspended {
		stopped = recording.Since
	}
	for _, s := range view.Speakers {
		speaker := channelSpeaker{s.User, s.Language}
		_, open := u.open[speaker]
		lost := view.Unmixed || open && u.lingers || u.outage.log && (!recording.On || !r.state.HasConsented(s.User))
		switch {
		case !view.Live || s.Node != r.cfg.Node || s.Muted:
		case lost || u.blocked && !wasBlocked:
			audible[speaker] = openPeriod{now.Add(-ingest.LiveMax), !lost} // frames that a stall has delayed are played too
		case u.blocked:
			audible[speaker] = openPeriod{now.Add(muteSkew), true}
		}
	}
	for s, p := range u.open {
		next, continues := audible[s]
		if continues && stopped.Equal(u.stopped) || u.waiting >= unmixedReportsMax {
			audible[s] = openPeriod{p.since, p.relayed && (next.relayed || !continues)}
			continue
		}
		until := now
		if p.relayed && u.blocked {
			until = now.Add(-muteSkew)
		}
		r.reportUnmixed(room.ReportUnmixed{User: s.user, Language: s.language, Node: r.cfg.Node, From: p.since, Until: until, Stopped: u.stopped})
	}
	u.open, u.stopped = audible, stopped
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
			if r.cfg.Control.Available() { // the local state may lack a consent, a start or a clock step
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
