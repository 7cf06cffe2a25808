// Package problem holds the list of a node's health problems. Each part of the node registers a source. The health checks,
// `rotunda members`, `rotunda top`, the console and the metric rotunda_problems all read this list.
//
// A List is safe for concurrent use.
package problem

import (
	"slices"
	"sync"
)

// Kind classifies a problem. The values appear in JSON and in a metric's label, so they must not change.
type Kind string

// The kinds of problems. docs/runbooks/RotundaProblem.md describes them.
const (
	Stalled        Kind = "stalled"
	Unhealthy      Kind = "unhealthy"
	Audio          Kind = "audio"
	Isolated       Kind = "isolated"
	LogSplit       Kind = "log_split"
	LogUnavailable Kind = "log_unavailable"
	LogStorage     Kind = "log_storage"
	LogAtRisk      Kind = "log_at_risk"
	DNS            Kind = "dns"
	LinkDown       Kind = "link_down"
	Full           Kind = "full"
	Capacity       Kind = "capacity"
	LinkImpaired   Kind = "link_impaired"
	Settings       Kind = "settings"
	HTTPS          Kind = "https"
	Certificate    Kind = "certificate"
	Expiry         Kind = "expiry"
	Clock          Kind = "clock"
	Gossip         Kind = "gossip"
	Dependency     Kind = "dependency"
	Webhook        Kind = "webhook"
	Recording      Kind = "recording"
	Maintenance    Kind = "maintenance"
	Budget         Kind = "budget"
	Backup         Kind = "backup"
	OneMachine     Kind = "one_machine"
)

// Kinds lists the kinds that a node reports, beginning with what users experience.
var Kinds = []Kind{
	Stalled, Unhealthy, Audio, Isolated, LogSplit, LogUnavailable, LogStorage, LogAtRisk, DNS, LinkDown, Full, Capacity, LinkImpaired,
	Settings, HTTPS, Certificate, Expiry, Clock, Gossip, Dependency, Webhook, Recording, Maintenance, Budget, Backup, OneMachine,
}

// Problem is something that an operator should fix.
type Problem struct {
	Kind Kind   `json:"kind" example:"clock" doc:"A stable identifier, as in the metric rotunda_problems."`
	Text string `json:"text" example:"this node's clock is 3s behind the other nodes" doc:"The problem in English."`
}

// Texts returns the text of each problem.
func Texts(problems []Problem) (texts []string) {
	for _, p := range problems {
		texts = append(texts, p.Text)
	}
	return texts
}

// List collects problems from their sources. The zero value is ready to use.
type List struct {
	mu      sync.Mutex    // guards the rest
	sources []source      // only appended to
	last    map[Kind]Past // set by Observe
}

type source struct {
	kind  Kind
	texts func() []string
}

// Register adds a source. texts returns its current problems, each as a lowercase clause without a period. It is called
// concurrently and often, so it must not do I/O.
func (l *List) Register(kind Kind, texts func() []string) {
	if !slices.Contains(Kinds, kind) {
		panic("problem: Kinds does not list " + kind)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sources = append(l.sources, source{kind, texts})
}

// RegisterOne is like Register, for a source that returns one problem or "".
func (l *List) RegisterOne(kind Kind, text func() string) {
	l.Register(kind, func() []string { return []string{text()} })
}

// All returns the current problems in the order of Kinds. A stalled node reports nothing else, because the other sources may
// need locks of the media path.
func (l *List) All() (all []Problem) {
	l.mu.Lock()
	sources := l.sources
	l.mu.Unlock()
	for _, kind := range Kinds {
		for _, s := range sources {
			if s.kind != kind {
				continue
			}
			for _, text := range s.texts() {
				if text != "" {
					all = append(all, Problem{kind, text})
				}
			}
		}
		if kind == Stalled && len(all) > 0 {
			break
		}
	}
	return all
}
