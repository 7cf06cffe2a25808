package room

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"rotunda"
)

const (
	// RecordAfter is the delay between announcing the recording and recording the first packet.
	RecordAfter = 2 * time.Second
	// runsMax is the maximum length of Recording.Runs. A full list loses its shortest reported run.
	runsMax = 2000
	// runLanguageMax bounds the language of a run, whose channel may have been removed since.
	runLanguageMax = 64
)

// A Run is a series of frames that one microphone session has sent while it was to be recorded. The log opens a pending run when that
// time begins, and the speaker's node replaces it with the count when it ends.
type Run struct {
	SSRC     rotunda.SSRC   `json:"ssrc"`
	Epoch    rotunda.Epoch  `json:"epoch"`
	Node     rotunda.NodeID `json:"node"`
	Language string         `json:"language,omitempty"` // of an interpreter
	From     int64          `json:"from"`               // like Frame.Origin
	Until    int64          `json:"until,omitempty"`    // 0 while a pending run lasts
	Pending  uint64         `json:"pending,omitempty"`  // the event that opened the run, until it is reported; First is then its session's base

	First   rotunda.Seq `json:"first,omitempty"`
	End     rotunda.Seq `json:"end,omitempty"`     // the number after the last frame
	Lost    rotunda.Seq `json:"lost,omitempty"`    // how many numbers have no frame, because of ordinary loss on the uplink
	Longest rotunda.Seq `json:"longest,omitempty"` // the most consecutive ones
	Early   rotunda.Seq `json:"early,omitempty"`   // how many of the first frames may have reached the recorders before the decision that began the run
	Late    rotunda.Seq `json:"late,omitempty"`    // how many of the last ones may have reached them after the decision that ended it
	Broken  bool        `json:"broken,omitempty"`  // the connection failed or was replaced, so the speaker may have continued
}

// ReportRun reports what a session has sent. It replaces the session's runs that have been pending since Position or earlier.
type ReportRun struct {
	User     rotunda.UserID
	Run      Run // without frames if End is 0
	Position uint64
	// A node without the log counts every speaker, because it may miss a consent or a start. It then sets Unsure, and sets Stopped to
	// Recording.Since if recording was off. Otherwise Withdrawn is the speaker's latest withdrawal before the run.
	Unsure             bool
	Stopped, Withdrawn time.Time
}

// Name implements Command.
func (ReportRun) Name() string                           { return "report_run" }
func (c ReportRun) subject(*State, Actor) rotunda.UserID { return c.User }

func (c ReportRun) decide(d *draft) error {
	run, r := c.Run, &d.Recording
	dated := run.End == 0 || min(run.From, run.Until) > 0 && time.UnixMicro(max(run.From, run.Until)).Year() < 9999
	if run.Node.Valid() != nil || len(run.Language) > runLanguageMax || run.End < run.First || !dated {
		return fmt.Errorf("run: %w", ErrInvalid)
	}
	run.SSRC, run.Pending = d.SSRC(c.User), 0
	withdrawn := !d.HasConsented(c.User) || !c.Unsure && !r.Withdrawn[run.SSRC].Equal(c.Withdrawn)
	if withdrawn || r.Since.IsZero() || r.Since.Equal(c.Stopped) || slices.Contains(r.Runs, run) {
		run = Run{SSRC: run.SSRC, Epoch: run.Epoch, Node: run.Node}
	}
	e := EventSettled{Run: &run, Position: min(c.Position, d.Seq)}
	if run.End != 0 || slices.ContainsFunc(r.Runs, e.replaces) {
		d.emit(e)
	}
	return nil
}

func (e EventSettled) replaces(r Run) bool {
	return e.Run != nil && r.SSRC == e.Run.SSRC && r.Epoch == e.Run.Epoch && r.Node == e.Run.Node && r.Pending != 0 && r.Pending <= e.Position
}

// Records reports whether p's audio belongs in the recording now, even if that is suspended.
func (s *State) Records(p Participant) bool {
	return (s.Recording.On || s.Recording.Suspended) && s.Phase == Live && p.Live && !p.Muted && s.HasConsented(p.User)
}

// currentRuns returns the session and the language of each speaker whose audio belongs in the recording now, and whose node counts it.
func (s *State) currentRuns() (runs []Run) {
	for u, p := range s.stage {
		if p.Counted && s.Records(p) {
			runs = append(runs, Run{SSRC: p.SSRC, Epoch: p.Epoch, Node: p.Node, Language: s.Interprets(u), First: p.Session.Base()})
		}
	}
	slices.SortFunc(runs, func(a, b Run) int { return cmp.Compare(a.SSRC, b.SSRC) })
	return runs
}

// trackRuns updates Recording.Runs after e was applied. before is the earlier result of currentRuns.
func (s *State) trackRuns(e Event, before []Run) {
	now := s.currentRuns()
	report, _ := e.Body.(EventSettled)
	refusal, refused := e.Body.(EventRecordRefused)
	if report.Run == nil && !refused && slices.Equal(before, now) {
		return
	}
	runs := slices.DeleteFunc(slices.Clone(s.Recording.Runs), func(r Run) bool {
		return report.replaces(r) || refused && r.SSRC == s.SSRC(refusal.User)
	})
	for i, r := range runs {
		if r.Until == 0 && !slices.Contains(now, Run{SSRC: r.SSRC, Epoch: r.Epoch, Node: r.Node, Language: r.Language, First: r.First}) {
			runs[i].Until = e.At.UnixMicro()
		}
	}
	for _, r := range now {
		if !slices.Contains(before, r) {
			r.Pending, r.From = e.Seq, max(e.At.UnixMicro(), s.Recording.Announced.Add(RecordAfter).UnixMicro())
			runs = append(runs, r)
		}
	}
	if report.Run != nil && report.Run.End != 0 {
		runs = append(runs, *report.Run)
	}
	for len(runs) > runsMax {
		i := slices.Index(runs, slices.MinFunc(runs, func(a, b Run) int {
			return cmp.Or(cmp.Compare(a.Pending, b.Pending), cmp.Compare(a.End-a.First, b.End-b.First))
		}))
		runs = slices.Delete(runs, i, i+1)
	}
	s.Recording.Runs = slices.Concat(runs) // nil if it is empty, as in a decoded snapshot
}
