package api

import (
	"errors"
	"fmt"
	"time"

	"rotunda"
	"rotunda/control/room"
)

// Some core routes depend on what the node's features and the other nodes of the mesh support.

var (
	errUpgrading               = errors.New("private rooms need every node of the mesh to run a version that supports them")
	errAttendanceUpgrading     = errors.New("attendance needs every node of the mesh to run a version that supports it")
	errSeriesUpgrading         = errors.New("recurring rooms need every node of the mesh to run a version that supports them")
	errInterpretationUpgrading = errors.New("some nodes do not support interpretation")

	// ErrQuestionsUpgrading means that a node does not support written questions, polls or policy.participation.
	ErrQuestionsUpgrading = errors.New("some nodes do not support questions and polls")
)

// offers lists the optional room settings that a feature has declared. Without a feature, the core refuses them.
type offers struct {
	recording  *RecordingOffer
	attendance bool
}

// RecordingOffer describes the node's recording to the core's routes.
type RecordingOffer struct {
	Allowed bool          // hosts may record; earlier recordings may exist even if it is false
	Keep    time.Duration // how long a recording is retained after its room ends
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

// recordingKeep returns how long recordings are retained, or 0 if there are none.
func (o offers) recordingKeep() time.Duration {
	if o.recording == nil {
		return 0
	}
	return o.recording.Keep
}

// require returns err if a live node lacks a capability.
func (a *Router) require(c rotunda.Capability, err error) error {
	if a.cfg.Supports != nil && !a.cfg.Supports(c) {
		return err
	}
	return nil
}

// checkOptions returns an error if a new room asks for something that this node or the mesh cannot provide.
func (a *API) checkOptions(b createBody) error {
	if err := a.CheckRecording(); err != nil && b.Record {
		return err
	}
	if b.Attendance && (!a.offers.attendance || a.require(rotunda.CapabilityAttendance, errAttendanceUpgrading) != nil) {
		return errAttendanceUpgrading
	}
	if err := a.checkPolicy(b.Policy.edit()); err != nil {
		return err
	}
	if b.Repeat != nil {
		return a.checkSeries()
	}
	return nil
}

// errQualityUpgrading means that a node would ignore policy.quality.
var errQualityUpgrading = errors.New("a node does not support policy.quality")

// checkPolicy returns an error if e sets a field that an older node would ignore, or a quality that the operator does not allow.
func (a *Router) checkPolicy(e room.PolicyEdit) error {
	if e.Quality != nil {
		if ceiling := a.cfg.Quality.Ceiling(); e.Quality.Above(ceiling) {
			return fmt.Errorf("policy.quality: %w: the operator allows at most %s", room.ErrInvalid, ceiling)
		}
		if err := a.require(rotunda.CapabilityQuality, errQualityUpgrading); err != nil {
			return err
		}
	}
	if e.Questions == nil && e.Participation == nil && e.NewGuestMinutes == nil {
		return nil
	}
	return a.require(rotunda.CapabilityQuestions, ErrQuestionsUpgrading)
}

// qualityEdit translates a request's quality into a policy's, where the default is the empty value.
func qualityEdit(q *room.Quality) *room.Quality {
	if q != nil && *q == "default" {
		return new(room.Quality)
	}
	return q
}
