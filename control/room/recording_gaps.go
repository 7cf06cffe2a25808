package room

import (
	"fmt"
	"slices"
	"time"

	"rotunda"
)

// recoveriesMax and breaksMax are the maximum lengths of Recording.Recoveries and Recording.Breaks.
const recoveriesMax, breaksMax = 32, 32

// reconnectWindow is how soon a microphone must return after a timeout for the time in between to count as an outage.
const reconnectWindow = time.Minute

// subscribeMax is how long a new home may take to receive the speakers.
const subscribeMax = time.Second

// A Recovery marks a time before which speakers may have been live while no node recorded them. Only the recorded
// packets show whether audio is missing.
type Recovery struct {
	At       time.Time      `json:"at"`
	Since    time.Time      `json:"since"`    // when recording had last started, or was suspended
	Speakers []rotunda.SSRC `json:"speakers"` // those who were unmuted and had consented
	// Republished is set if a microphone returned at the same node, or replaced a live one at another. Otherwise the room's home changed or restarted.
	Republished bool `json:"republished,omitempty"`
	// Dropped is set if the speakers' audio was interrupted: their node has failed, their connection was lost, or the home has restarted.
	Dropped bool `json:"dropped,omitempty"`
	// Suspended is set if recording was suspended from Since until At. Such an entry has no speakers.
	Suspended bool `json:"suspended,omitempty"`
	// Suspending is set if a suspension began at At. The speakers' audio may have stopped reaching the recorders before that.
	Suspending bool `json:"suspending,omitempty"`
	// Unmixed is set if listeners may have heard the speakers from Since until At, while no node recorded them.
	Unmixed bool `json:"unmixed,omitempty"`
	// Language is the speakers' interpretation channel, or empty for the floor. Only an Unmixed entry has one.
	Language string `json:"language,omitempty"`
}

// A Break is a period in which the host had not started recording, or had stopped it. A suspension is not a break.
type Break struct {
	From  time.Time `json:"from,omitzero"`  // zero before the first start
	Until time.Time `json:"until,omitzero"` // zero if recording has not restarted
}

// trackBreaks updates Recording.Breaks. It is called before e is applied. A full list loses its oldest entry.
func (s *State) trackBreaks(e Event) {
	r := &s.Recording
	var b Break
	switch {
	case e.Type == EventRecordingStopped && e.Reason != ReasonStorage:
		b = Break{From: e.At}
	case e.Type == EventRecording && !r.On && !r.Suspended:
		b = Break{From: r.Since, Until: e.At}
	default:
		return
	}
	all := append(slices.DeleteFunc(slices.Clone(r.Breaks), func(b Break) bool { return b.Until.IsZero() }), b)
	r.Breaks = all[max(0, len(all)-breaksMax):]
}

// SettledUnmixed is the reason of the EventSettled that records a ReportUnmixed. Earlier releases ignore that event.
const SettledUnmixed = "unmixed"

// reportDelayMax is how long a ReportUnmixed may take to reach the log. A longer delay is treated as a step of the clock.
const reportDelayMax = 2 * time.Second

// reportLanguageMax bounds the language in a ReportUnmixed, whose channel may have been removed since.
const reportLanguageMax = 64

// ReportUnmixed reports that a speaker at a node that was cut off may have been heard without being recorded.
type ReportUnmixed struct {
	User        rotunda.UserID
	Language    string `json:",omitzero"` // of an interpreter
	Node        rotunda.NodeID
	From, Until time.Time
	// Age is the monotonic time since Until. It extends the period if the log's clock was stepped forward and the node missed the step.
	Age time.Duration `json:",omitzero"`
	// Stopped is the time at which recording was stopped in the reporting node's state, or zero. The report is discarded if recording
	// has not started since that time.
	Stopped time.Time `json:",omitzero"`
}

// Name implements Command.
func (ReportUnmixed) Name() string                           { return "report_unmixed" }
func (c ReportUnmixed) subject(*State, Actor) rotunda.UserID { return c.User }

func (c ReportUnmixed) decide(d *draft) error {
	if err := c.Node.Valid(); err != nil {
		return fmt.Errorf("node: %w: %v", ErrInvalid, err)
	}
	if len(c.Language) > reportLanguageMax {
		return fmt.Errorf("language: %w", ErrInvalid)
	}
	e := Event{Type: EventSettled, Reason: SettledUnmixed, Node: c.Node, SSRC: d.SSRC(c.User), Language: c.Language, From: c.From, Until: c.Until}
	until := d.now.Add(-c.Age).UTC()
	for _, b := range d.Recording.Breaks {
		if b.Until.Sub(d.now) > reportDelayMax { // recording started while the clock was ahead, and the room's timeline is still ahead
			until = slices.MaxFunc([]time.Time{until, b.Until.Add(c.Until.Sub(c.From))}, time.Time.Compare)
		}
	}
	if until.Sub(c.Until) > reportDelayMax {
		e.Until = until
	}
	if !d.Recording.Since.Equal(c.Stopped) && d.HasConsented(c.User) && d.lacksUnmixed(e) {
		d.emit(e)
	}
	return nil
}

// A report follows a partition, so the log is often unavailable. As an offline decision, it survives a restart.
func init() {
	declareRestriction[ReportUnmixed](restriction{event: EventSettled, applies: func(s *State, e Event, out *Event) bool {
		out.Node, out.SSRC, out.Language, out.From, out.Until = e.Node, e.SSRC, e.Language, e.From, e.Until
		return e.Reason == SettledUnmixed && s.lacksUnmixed(e)
	}})
}

// lacksUnmixed reports whether e has a valid period that no earlier report covers.
func (s *State) lacksUnmixed(e Event) bool {
	return e.SSRC != 0 && e.From.Before(e.Until) && !slices.ContainsFunc(s.Recording.Recoveries, func(r Recovery) bool {
		return r.Unmixed && r.Language == e.Language && slices.Contains(r.Speakers, e.SSRC) && !r.Since.After(e.From) && !r.At.Before(e.Until)
	})
}

// trackRecoveries adds to Recording.Recoveries. It is called before e is applied.
func (s *State) trackRecoveries(e Event) {
	if s.Recording.Suspended && (e.Type == EventRecording || e.Type == EventRecordingStopped || e.Type == EventEnded) {
		s.Recording.addRecovery(Recovery{At: e.At, Since: s.Recording.Since, Suspended: true})
	}
	if e.Type == EventSettled && e.Reason == SettledUnmixed {
		s.Recording.addRecovery(Recovery{At: e.Until, Since: e.From, Speakers: []rotunda.SSRC{e.SSRC}, Unmixed: true, Language: e.Language})
	}
	if s.Recording.On && s.Phase == Live && s.Edges.Has(s.Home) && (e.Type == EventHomed || e.Type == EventEnded) {
		s.trackEdgeHome(e.At)
	}
	suspending := s.Recording.On && e.Type == EventRecordingStopped && e.Reason == ReasonStorage
	recovers := e.Type == EventHomed || e.Type == EventPublished || e.Type == EventGone
	if !s.Recording.On && !s.Recording.Suspended || s.Phase != Live || !recovers && !suspending {
		return
	}
	r := Recovery{At: e.At, Since: s.Recording.Since, Republished: e.Type == EventPublished, Dropped: e.Type == EventGone, Suspending: suspending}
	r.Dropped = r.Dropped || e.Type == EventHomed && e.Node == s.Home // the home has restarted, or has lost its standby
	for u, p := range s.stage {
		affected := p.Live && (e.Type != EventGone || p.Node == e.Node)
		if r.Republished {
			timedOut := !p.Lost.IsZero() && e.At.Sub(p.Lost) < reconnectWindow
			affected = u == e.User && (p.Live && p.Node != e.Node || p.Node == e.Node && s.voices[u].device == e.Device)
			r.Dropped = r.Dropped || affected && (p.Live || timedOut)
		}
		if affected && !p.Muted && s.HasConsented(u) && s.Interprets(u) == "" {
			r.Speakers = append(r.Speakers, p.SSRC)
		}
	}
	if len(r.Speakers) > 0 {
		slices.Sort(r.Speakers)
		s.Recording.addRecovery(r)
	}
}

// trackEdgeHome adds the time for which the home was an edge, which does not record. That happens only while the room has no standby.
func (s *State) trackEdgeHome(until time.Time) {
	since := slices.MaxFunc([]time.Time{s.Edges.HomeSince, s.Recording.Since}, time.Time.Compare)
	r := Recovery{At: until.Add(subscribeMax), Since: since, Unmixed: true}
	for u, p := range s.stage {
		if p.Live && !p.Muted && s.HasConsented(u) && s.Interprets(u) == "" {
			r.Speakers = append(r.Speakers, p.SSRC)
		}
	}
	if slices.Sort(r.Speakers); len(r.Speakers) > 0 && until.After(since) {
		s.Recording.addRecovery(r)
	}
}

// addRecovery appends to r.Recoveries. When the list is full, it first drops the entries whose gaps a recorder notices too.
// Only the log records unmixed speech and suspensions, so those entries are merged instead of dropped.
func (r *Recording) addRecovery(added Recovery) {
	all := append(slices.Clone(r.Recoveries), added)
	if len(all) > recoveriesMax {
		i := slices.IndexFunc(all, func(r Recovery) bool { return !r.Suspended && !r.Unmixed })
		if i < 0 {
			i = mergeNearest(all)
		}
		all = slices.Delete(all, i, i+1)
	}
	r.Recoveries = all
}

// mergeNearest extends an entry to cover an earlier one of the same kind, and returns the earlier entry's index. A mute between the two
// may then count as a gap. The preferred pair is unmixed speech of the same speakers, then of different speakers, then two suspensions;
// the distance in time breaks ties. If no two entries have the same kind, mergeNearest returns 0, so that the oldest is dropped.
func mergeNearest(all []Recovery) int {
	var from, into int
	var least []time.Duration
	for j, b := range all {
		for i, a := range all[:j] {
			cost := []time.Duration{0, max(b.Since.Sub(a.At), a.Since.Sub(b.At))}
			switch {
			case a.Unmixed != b.Unmixed || a.Language != b.Language:
				continue
			case !a.Unmixed:
				cost = []time.Duration{2} // the first two suspensions; a clock step makes their times incomparable
			case !slices.Equal(a.Speakers, b.Speakers):
				cost[0] = 1
			}
			if least == nil || slices.Compare(cost, least) < 0 {
				from, into, least = i, j, cost
			}
		}
	}
	a, b := all[from], &all[into]
	if !a.Unmixed || a.Since.Before(b.Since) {
		b.Since = a.Since
	}
	if a.Unmixed && a.At.After(b.At) {
		b.At = a.At
	}
	b.Speakers = slices.Compact(slices.Sorted(slices.Values(slices.Concat(a.Speakers, b.Speakers))))
	return from
}
