package room

import (
	"slices"
	"time"

	"rotunda"
)

// outagesMax is the maximum length of Recording.Outages. The most recent ones are kept.
const outagesMax = 128

// An Outage is a time at which a recording of release 0.8.0 or earlier may lack audio. Those releases counted no runs.
type Outage struct {
	At          time.Time      `json:"at"`
	Since       time.Time      `json:"since"` // the start of the period, if Unmixed or Suspended is set
	Speakers    []rotunda.SSRC `json:"speakers"`
	Language    string         `json:"language,omitempty"`    // of interpreters
	Unmixed     bool           `json:"unmixed,omitempty"`     // the speakers were heard, but reached no recorder
	Suspended   bool           `json:"suspended,omitempty"`   // nothing was recorded
	Republished bool           `json:"republished,omitempty"` // a microphone returned, which was no outage unless Dropped is set
	Dropped     bool           `json:"dropped,omitempty"`
}

// unmixed holds the fields of an EventSettled with which release 0.8.0 or earlier reported speech that reached no recorder.
type unmixed struct {
	cause
	atNode
	period
	channel
	SSRC rotunda.SSRC `json:"ssrc,omitempty"`
	From time.Time    `json:"from,omitzero"`
}

// trackOutage adds an outage of the recorded speakers whose sessions are not counted. It must be called before the event changes the
// state. interrupts selects the speakers, and may edit its copy of them.
func (s *State) trackOutage(at time.Time, interrupts func(*Participant) bool) {
	if !s.Recording.On && !s.Recording.Suspended {
		return
	}
	o, stage := Outage{At: at}, s.Stage()
	for i := range stage {
		p := &stage[i]
		if interrupts(p) && !p.Counted && s.Records(*p) && s.Interprets(p.User) == "" {
			o.Speakers = append(o.Speakers, p.SSRC)
		}
	}
	if len(o.Speakers) > 0 {
		s.Recording.addOutage(o)
	}
}

// endSuspension adds an outage if recording is suspended and the room has no runs.
func (s *State) endSuspension(at time.Time) {
	if s.Recording.Suspended && len(s.Recording.Runs) == 0 {
		s.Recording.addOutage(Outage{At: at, Since: s.Recording.Since, Suspended: true})
	}
}

func (r *Recording) addOutage(o Outage) {
	r.Outages = append(slices.Clone(newest(r.Outages, outagesMax-1)), o)
}
