package api

import (
	"context"
	"fmt"

	"rotunda/control/report"
	"rotunda/control/room"
)

// Some core routes depend on what the node's features support.

// Offers lists the optional room settings that a feature has declared. Without a feature, the core refuses them.
type Offers struct {
	Recording  *RecordingOffer
	Attendance bool
	Evidence   EvidenceOffer
}

// RecordingOffer describes the node's recording to the core's routes.
type RecordingOffer struct {
	Allowed bool // hosts may record; earlier recordings may exist even if it is false
	Keep    room.Retention

	EncodesMP3 func(context.Context) bool // reports whether this node's podcast feeds have MP3 files; may be nil
}

// KeepsPublished reports whether owners can keep their published replays beyond the retention period. o may be nil.
func (o *RecordingOffer) KeepsPublished() bool {
	return o != nil && o.Keep.Keeps()
}

// OfferRecording declares that rooms can have recordings. Call it from Extension.Routes.
func (a *Router) OfferRecording(o RecordingOffer) { a.offers.Recording = &o }

// OfferAttendance declares that rooms can keep attendance. Call it from Extension.Routes.
func (a *Router) OfferAttendance() { a.offers.Attendance = true }

// Offers returns what the features have declared. It is complete once New has returned.
func (a *Router) Offers() Offers { return a.offers }

// CheckRecording returns an error if hosts may not record.
func (a *Router) CheckRecording() error {
	if o := a.offers.Recording; o == nil || !o.Allowed {
		return errRecording
	}
	return nil
}

// RecordingKeep returns how long recordings are retained, or zero if there are none.
func (o Offers) RecordingKeep() room.Retention {
	if o.Recording == nil {
		return room.Retention{}
	}
	return o.Recording.Keep
}

// CheckPolicy returns an error if e sets a quality that the operator does not allow.
func (a *Router) CheckPolicy(e room.PolicyEdit) error {
	if ceiling := a.cfg.Quality.Ceiling(); (room.Policy{}).With(e).Quality.Above(ceiling) {
		return fmt.Errorf("policy.quality: %w: the operator allows at most %s", room.ErrInvalid, ceiling)
	}
	return nil
}

// EvidenceOffer describes how the node keeps the evidence of reports.
type EvidenceOffer struct {
	Audio bool // the evidence includes the reported speaker's last minute
	// Keep is called after a report was stored. s is nil if the report concerns no room. audible says whether the report is about
	// speech that its reporter was allowed to hear.
	Keep func(ctx context.Context, s *room.State, r report.Report, audible bool)
}

// OfferEvidence declares that reports have evidence. Call it from Extension.Routes.
func (a *Router) OfferEvidence(o EvidenceOffer) { a.offers.Evidence = o }
