package api

import (
	"errors"
	"fmt"

	"rotunda/control/room"
)

// Some core routes depend on what the node's features support.

var errNoAttendance = errors.New("this node does not support attendance")

// offers lists the optional room settings that a feature has declared. Without a feature, the core refuses them.
type offers struct {
	recording  *RecordingOffer
	attendance bool
	evidence   EvidenceOffer
}

// RecordingOffer describes the node's recording to the core's routes.
type RecordingOffer struct {
	Allowed bool // hosts may record; earlier recordings may exist even if it is false
	Keep    room.Retention
}

// KeepsPublished reports whether owners can keep their published replays beyond the retention period. o may be nil.
func (o *RecordingOffer) KeepsPublished() bool {
	return o != nil && o.Keep.Keeps()
}

// OfferRecording declares that rooms can have recordings. Call it from Extension.Routes.
func (a *Router) OfferRecording(o RecordingOffer) { a.offers.recording = &o }

// OfferAttendance declares that rooms can keep attendance. Call it from Extension.Routes.
func (a *Router) OfferAttendance() { a.offers.attendance = true }

// CheckRecording returns an error if hosts may not record.
func (a *Router) CheckRecording() error {
	if o := a.offers.recording; o == nil || !o.Allowed {
		return errRecording
	}
	return nil
}

// recordingKeep returns how long recordings are retained, or zero if there are none.
func (o offers) recordingKeep() room.Retention {
	if o.recording == nil {
		return room.Retention{}
	}
	return o.recording.Keep
}

// checkOptions returns an error if a new room asks for something that this node cannot provide.
func (a *API) checkOptions(b createBody) error {
	if err := a.CheckRecording(); err != nil && b.Record {
		return err
	}
	if b.Attendance && !a.offers.attendance {
		return errNoAttendance
	}
	return a.checkPolicy(b.Policy.edit())
}

// checkPolicy returns an error if e sets a quality that the operator does not allow.
func (a *Router) checkPolicy(e room.PolicyEdit) error {
	if e.Quality != nil {
		if ceiling := a.cfg.Quality.Ceiling(); e.Quality.Above(ceiling) {
			return fmt.Errorf("policy.quality: %w: the operator allows at most %s", room.ErrInvalid, ceiling)
		}
	}
	return nil
}

// qualityEdit translates a request's quality into a policy's, where the default is the empty value.
func qualityEdit(q *room.Quality) *room.Quality {
	if q != nil && *q == "default" {
		return new(room.Quality)
	}
	return q
}
