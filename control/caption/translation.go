package caption

import (
	"slices"
	"time"

	"rotunda/internal/instant"
)

const (
	// TranslationsMax is how many languages a host may choose for machine translation.
	TranslationsMax = 10
	// TranslateWithin is the age after which a line is no longer translated.
	TranslateWithin = 10 * time.Second
	// parallelFor is the time after a parallel captioner's line in which their language gets no fallback.
	parallelFor = time.Minute
)

// Original is the line from which a machine translation was made.
type Original struct {
	Language string `json:"lang" doc:"A BCP 47 tag." example:"es"`
	Text     string `json:"text" doc:"Plain text." example:"Buenas noches."`
	Machine  bool   `json:"machine" doc:"Whether a machine produced the original." example:"false"`
}

// IsFor reports whether the readers of a language receive l.
func (l Line) IsFor(language string) bool {
	return l.Language == language || slices.Contains(l.Fallback, language)
}

// Route returns e, which was posted, with the subset of languages whose readers need it as a fallback.
//
// Only the first line for a piece of speech is a fallback, and only such lines are translated. A later line in another language
// repeats that speech if it has the same ID, or the same speaker at the same time. In the second case, its language has a
// captioner who works in parallel, and needs no fallback while they continue.
func (h History) Route(e Entry, languages []string) Entry {
	var previous *Entry // the version that e replaces
	var sameID, parallel []string
	for _, other := range h.entries {
		switch line := &other.Line; {
		case line.Original != nil:
		case line.Language == e.Line.Language:
			if line.ID == e.Line.ID {
				previous = other
			}
		case line.ID == e.Line.ID:
			sameID = append(sameID, line.Language)
		case other.Parallel && e.Line.Seq-line.Seq < uint64(parallelFor.Microseconds()):
			parallel = append(parallel, line.Language)
		case len(line.Fallback) > 0 && simultaneous(line, &e.Line):
			e.Parallel = true
		}
	}
	covered := append(parallel, e.Line.Language)
	switch {
	case previous != nil: // a correction or a removal goes to the readers of the earlier version
		languages, covered, e.Parallel = previous.Line.Fallback, sameID, previous.Parallel
	case len(sameID) > 0:
		languages, e.Parallel = nil, false
	case e.Parallel:
		languages = nil
	}
	for _, language := range languages {
		if !slices.Contains(covered, language) {
			e.Line.Fallback = append(e.Line.Fallback, language)
		}
	}
	return e
}

// simultaneous reports whether two lines have the same known speaker, and overlap for more than half of the shorter one.
func simultaneous(a, b *Line) bool {
	start := instant.Later(a.Start, b.Start)
	overlap := min(a.End.Sub(start), b.End.Sub(start))
	return a.Speaker != "" && a.Speaker == b.Speaker && 2*overlap > min(a.End.Sub(a.Start), b.End.Sub(b.Start))
}

// Job is the translation of one version of a line into one language.
type Job struct {
	Line   *Line // identifies the version; must not be modified
	Target string
}

// Untranslated returns the translations into targets that the recent lines lack at time now.
func (h History) Untranslated(targets []string, now time.Time) (jobs []Job) {
	type key struct{ id, language string }
	later := map[key]bool{}
	for _, e := range slices.Backward(h.After(uint64(now.Add(-TranslateWithin).UnixMicro()))) {
		line := &e.Line
		later[key{line.ID, line.Language}] = true
		if !line.Final || line.Text == "" {
			continue
		}
		for _, target := range slices.Backward(line.Fallback) {
			if slices.Contains(targets, target) && !later[key{line.ID, target}] && !SameLanguage(line.Language, target) {
				jobs = append(jobs, Job{line, target})
			}
		}
	}
	slices.Reverse(jobs)
	return jobs
}

// Translation returns the line for the result of a job that arrives at time now. It does not add the line.
func (h History) Translation(job Job, text string, now time.Time) Line {
	l := *job.Line
	l.Original = &Original{Language: l.Language, Text: l.Text, Machine: l.Machine}
	l.Seq, l.Language, l.Text, l.Machine, l.Fallback = h.nextSeq(now), job.Target, text, true, nil
	return l
}
