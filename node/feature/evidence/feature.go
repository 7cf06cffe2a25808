// Package evidence keeps what an operator needs to judge a report: the reported user's profile and picture, the room's text and
// moderation events and, with reports.audio, the reported speaker's last minute.
//
// Evidence is stored in the data directories of two core nodes in the room's regions, and never in the control log. For a live
// room, they are its home and its standby, which buffer the audio. Operators' requests search all core nodes.
//
// Invariant: only expiry removes the evidence of an open report. If its user deletes their profile, it is deleted once the report is answered.
package evidence

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"time"

	"rotunda/control/api"
	"rotunda/control/report"
	"rotunda/internal/jobstatus"
	"rotunda/internal/wait"
	"rotunda/node/feature"
)

const (
	// sweepEvery is the interval at which erasures are applied. Expiry, which reads all reports, runs every expireEvery.
	sweepEvery, expireEvery = 20 * time.Second, time.Hour
	// freeMin is the free disk space that evidence leaves to the control log and to recordings.
	freeMin = 256 << 20
)

// Feature stores the evidence of reports, and serves it to operators.
func Feature() feature.Definition {
	return feature.Definition{Name: "evidence", Routes: func(r *api.Router) { new(service).register(r) }, Open: open}
}

// service is safe for concurrent use. Router is set when the API is created.
type service struct {
	*api.Router
	host  *feature.Host
	store *store

	repeats   *api.Limiter  // of the captures for one report, into which a crowd's reports are merged
	captures  chan struct{} // limits the captures that this node waits for
	urgent    chan struct{} // like captures, for reports of danger
	snapshots chan struct{} // limits the snapshots that this node takes at once, because each reads a room's log
}

func open(h *feature.Host) (feature.Feature, error) {
	hasSpace := func() bool {
		free, total := h.Env.Disks.Space(h.Config.Data)
		return total == 0 || free >= freeMin
	}
	st, err := openStore(filepath.Join(h.Config.Data, "evidence"), h.Env.Files, hasSpace)
	if err != nil {
		h.Logger.Error("cannot read some evidence of reports", "error", err)
	}
	if h.Config.Reports.Audio {
		h.Rooms.BufferLastWords()
	}
	s := &service{
		host: h, store: st, repeats: api.NewLimiter(api.Rate{PerSecond: 0.2, Burst: 2}),
		captures: make(chan struct{}, 16), urgent: make(chan struct{}, 16), snapshots: make(chan struct{}, 4),
	}
	routes := func(r *api.Router) {
		s.register(r)
		r.OfferEvidence(api.EvidenceOffer{Audio: h.Config.Reports.Audio, Keep: s.keep})
	}
	problems := []api.ProblemType{{
		Err: errUnreachable, Status: http.StatusServiceUnavailable, Type: "evidence-unavailable", Title: "A node that may have the evidence is unreachable",
	}}
	return feature.Feature{
		API: api.Extension{Routes: routes, Problems: problems}, Calls: evidenceCall.Serve(s.answer), Health: s.health, Run: s.run,
	}, nil
}

func (s *service) health() []feature.Problem {
	if s.store.used.Load() < audioBytesMax {
		return nil
	}
	text := fmt.Sprintf("The evidence of reports fills %d MiB on %s, so only reports of danger may still keep audio there.",
		s.store.used.Load()>>20, s.host.Config.ID)
	return []feature.Problem{{Kind: "evidence-full", Text: text}}
}

func (s *service) run(ctx context.Context) error {
	var expired time.Time
	for wait.Sleep(ctx, sweepEvery) {
		s.host.Rooms.ExpireLastWords()
		pending, err := s.noteErasures()
		if (pending || time.Since(expired) >= expireEvery) && s.host.Control.Available() {
			if err = errors.Join(err, s.expire(ctx)); err == nil {
				expired = time.Now()
			}
		}
		s.host.Jobs.Record(jobstatus.UserRetention, "evidence", err)
	}
	return nil
}

// withErasure returns r with the time at which its user last deleted their profile.
func (s *service) withErasure(r record) record {
	if at, _ := s.host.People.Forgotten(r.User); at.After(r.Erasure) {
		r.Erasure = at
	}
	return r
}

// noteErasures stores the deletions of profiles in the records, and reports whether any evidence awaits erasure.
func (s *service) noteErasures() (pending bool, err error) {
	err = s.store.sweep(func(r record) (record, bool) {
		r = s.withErasure(r)
		pending = pending || !r.Erasure.IsZero() && !r.equal(r.erased())
		return r, true
	})
	return pending, err
}

// expire deletes expired evidence, and applies erasures to that of answered reports.
func (s *service) expire(ctx context.Context) error {
	if s.store.used.Load() == 0 {
		return nil
	}
	now := s.host.Expiry.Now()
	reports, err := s.host.People.Reports.All(ctx)
	if err != nil {
		return err
	}
	byID := map[string]*report.Report{}
	for _, r := range reports {
		byID[r.ID] = r
	}
	horizon := s.host.Expiry.Horizon()
	return s.store.sweep(func(r record) (record, bool) {
		r = r.unexpired(horizon.Time)
		if report, ok := byID[r.Report]; ok {
			r.Orphaned = time.Time{}
			if !report.Open() {
				r = r.erased()
			}
			return r, !horizon.Passed(report.Expires())
		}
		if r.Orphaned.IsZero() { // the report was deleted, or the log was lost and may still be restored
			r.Orphaned = now
		}
		return r, !horizon.Passed(r.Orphaned)
	})
}
