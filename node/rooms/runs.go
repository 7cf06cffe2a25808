package rooms

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/room"
	"rotunda/internal/wait"
	"rotunda/node/audio/gaps"
)

// inFlightMax is how many frames a speaker may send while a decision and their audio travel between this node and a recorder.
const inFlightMax = rotunda.Seq(time.Second / rotunda.FrameDuration)

// runCounter counts the frames that a microphone sends for the recording. mic.mu guards the tally, and server.mu the rest.
type runCounter struct {
	gaps.Tally
	report room.ReportRun
}

// countable reports whether the frames of m must be counted now. The caller holds r.mu.
func (r *server) countable(m *mic) bool {
	p, _ := r.state.Participant(m.user)
	return p.Node == r.cfg.Node && p.Epoch == m.epoch && (r.state.Records(p) || r.lacksLog && r.state.Phase == room.Live && p.Live && !p.Muted)
}

// inFlight returns how many frames may be on their way to a recorder. The caller holds r.mu.
func (r *server) inFlight() rotunda.Seq {
	if r.home != nil && r.cfg.recorder != nil {
		return 0
	}
	return inFlightMax
}

// beginRuns starts to count the microphones that have become countable. The caller holds r.mu, and has applied the state.
func (r *server) beginRuns() {
	now, recording := time.Now(), &r.state.Recording
	from := r.announced.update(recording.Announced.Add(RecordAfter), r.cfg.Mesh.Correct(now), r.timeline.at(now))
	for _, m := range r.mics {
		m.mu.Lock()
		if m.run == nil && r.countable(m) {
			run := room.Run{Epoch: m.epoch, Node: r.cfg.Node, Language: r.state.Interprets(m.user), From: from.UnixMicro(), Early: r.inFlight()}
			m.run = &runCounter{gaps.Tally{Run: run}, room.ReportRun{User: m.user, Stopped: recording.Since, Withdrawn: recording.Withdrawn[r.state.SSRC(m.user)]}}
		}
		if c := m.run; c != nil {
			if c.report.Unsure = c.report.Unsure || r.lacksLog; recording.On || recording.Suspended {
				c.report.Stopped = time.Time{}
			}
		}
		m.mu.Unlock()
	}
}

// endRuns reports the runs that the state has ended. The caller holds r.mu, and has not applied the state yet.
func (r *server) endRuns() {
	for _, m := range slices.AppendSeq(slices.Clone(r.oldMics), maps.Values(r.mics)) {
		if m.run != nil && (!r.countable(m) || m.run.Run.Language != r.state.Interprets(m.user)) {
			r.endRun(m, false)
		}
	}
}

// endRun reports the current run of m, if it has one. closed is set if the session has ended. The caller holds r.mu.
func (r *server) endRun(m *mic, closed bool) {
	m.mu.Lock()
	c, silent, stalled := m.run, time.Since(m.last), m.stalledFor(time.Now()) >= gaps.OutageMin
	m.run = nil
	m.mu.Unlock()
	if c == nil {
		return
	}
	replaced := r.state.MicEpoch(m.user) != m.epoch
	sending := m.lease != nil && silent < stallInPause // an audio socket or a pipe may send nothing in a pause
	c.Run.Broken = (closed || replaced) && stalled || replaced && sending || r.state.DroppedMic(m.user, r.cfg.Node, m.epoch)
	if !stalled {
		silent = 0
	}
	c.report.Run, c.report.Position = c.Finish(r.timeline.at(time.Now()), silent, r.inFlight()), r.state.Seq
	r.reportRun(c.report)
}

// closeRuns reports that an unpublished session has no further runs. The log may have opened one that ended before this node saw it.
func (r *server) closeRuns(m *mic) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.state.Recording.Since.IsZero() {
		r.reportRun(room.ReportRun{User: m.user, Run: room.Run{Epoch: m.epoch, Node: r.cfg.Node}, Position: math.MaxUint64})
	}
}

// reportRun writes a report to the log in the background, after all earlier ones. The caller holds r.mu.
func (r *server) reportRun(report room.ReportRun) {
	previous, done := r.reported, make(chan struct{})
	if r.cfg.Tasks.Start(func(ctx context.Context) {
		defer close(done)
		defer r.Retain()()
		if previous != nil {
			<-previous
		}
		for retry := (wait.Backoff{Min: 100 * time.Millisecond, Max: time.Second}); ; {
			_, err := r.cfg.Control.Do(ctx, r.id, room.Actor{System: true}, report)
			if !errors.Is(err, control.ErrUnavailable) && !errors.Is(err, control.ErrUnknownOutcome) || !retry.Sleep(ctx) {
				return // if the report is not in the log, the run stays pending, which is a gap
			}
		}
	}) {
		r.reported = done
	}
}
