// Package dependency tracks the outside services that a node relies on, and tells the operator why one fails and which
// configuration key to check.
//
// Code that uses a service passes each result to Board.Record. A Probe tries a service without a user's request, for
// "rotunda doctor" and for Board.Monitor.
//
// Invariant: a dependency is failing from a failed attempt until the next success, or until it has not been tried for a while.
package dependency

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"rotunda/internal/problem"
)

// Kind is a type of dependency. Its value is a metric label.
type Kind string

// The kinds.
const (
	Disk        Kind = "disk"
	Bucket      Kind = "bucket"
	Recognizer  Kind = "recognizer"
	Translation Kind = "translation"
	Push        Kind = "push"
	ACME        Kind = "acme"
	SignIn      Kind = "sign-in"
	Webhook     Kind = "webhook"
	Etcd        Kind = "etcd"
	CDN         Kind = "cdn"
	Port        Kind = "port"    // one of the node's own public ports
	Machine     Kind = "machine" // a limit of the operating system; only for probes
	Expiry      Kind = "expiry"  // a certificate or token that expires soon; only for probes
)

// staleAfter is the time after which a failure no longer counts if the service is not tried again.
const staleAfter = 10 * time.Minute

// Status is the state of one dependency on one node.
type Status struct {
	Kind         Kind      `json:"kind" example:"bucket" doc:"disk, bucket, recognizer, translation, push, acme, sign-in, webhook, etcd, cdn or port."`
	Name         string    `json:"name" example:"https://s3.example.org" doc:"Identifies the dependency among those of its kind."`
	LastSuccess  time.Time `json:"lastSuccess,omitzero" doc:"When it last worked. Omitted if it has not since the node started."`
	LastFailure  time.Time `json:"lastFailure,omitzero" doc:"When it last failed."`
	FailingSince time.Time `json:"failingSince,omitzero" doc:"When the current series of failures began. Omitted unless it is failing."`
	Diagnosis              // of the last failure

	expires time.Time // of FailingSince
}

// Failing reports whether the operator should look at the dependency.
func (s Status) Failing() bool { return !s.FailingSince.IsZero() }

// String describes the dependency's current failure, or its last results.
func (s Status) String() string {
	format := func(t time.Time) string { return t.UTC().Format(time.RFC3339) }
	what, success := strings.TrimSpace(string(s.Kind)+" "+s.Name), "no success yet"
	if !s.LastSuccess.IsZero() {
		success = "last success " + format(s.LastSuccess)
	}
	switch {
	case s.Failing():
		return fmt.Sprintf("%s has been failing since %s (%s): %s", what, format(s.FailingSince), success, s.Diagnosis.Explain())
	case !s.LastFailure.IsZero():
		return fmt.Sprintf("%s: %s, last error %s: %s", what, success, format(s.LastFailure), s.Diagnosis.Explain())
	}
	return what + ": " + success
}

// Board holds the status of a node's dependencies. It is safe for concurrent use. The zero value is empty, and a nil Board
// ignores all results.
type Board struct {
	mu  sync.Mutex // guards all
	all []Status   // sorted by kind and name
}

func (b *Board) find(kind Kind, name string) (int, bool) {
	return slices.BinarySearchFunc(b.all, Status{Kind: kind, Name: name}, func(x, y Status) int {
		return cmp.Or(cmp.Compare(x.Kind, y.Kind), cmp.Compare(x.Name, y.Name))
	})
}

// Record notes the result of one attempt to use a dependency. err should wrap a *Fault, and neither it nor name may contain
// a secret. Names must come from the configuration or an operator, so that their number is bounded. A canceled attempt is ignored.
func (b *Board) Record(kind Kind, name string, err error) {
	if b == nil || errors.Is(err, context.Canceled) {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	i, found := b.find(kind, name)
	if !found {
		b.all = slices.Insert(b.all, i, Status{Kind: kind, Name: name})
	}
	s, now := &b.all[i], time.Now()
	if err == nil {
		s.LastSuccess, s.FailingSince = now, time.Time{}
		return
	}
	if !s.Failing() || now.After(s.expires) {
		s.FailingSince = now
	}
	s.LastFailure, s.Diagnosis, s.expires = now, Diagnose(err), now.Add(retryAfter(err)+staleAfter)
}

// Forget removes a dependency that is no longer configured.
func (b *Board) Forget(kind Kind, name string) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if i, found := b.find(kind, name); found {
		b.all = slices.Delete(b.all, i, i+1)
	}
}

// All returns the status of every dependency that has been tried, sorted by kind and name.
func (b *Board) All() []Status {
	if b == nil {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	for i, s := range b.all {
		if now.After(s.expires) {
			b.all[i].FailingSince = time.Time{}
		}
	}
	return slices.Clone(b.all)
}

// Status returns the status of one dependency, or the zero value if it has not been tried.
func (b *Board) Status(kind Kind, name string) Status {
	for _, s := range b.All() {
		if s.Kind == kind && s.Name == name {
			return s
		}
	}
	return Status{}
}

// Warnings describes each failing dependency, except those of some kinds.
func (b *Board) Warnings(except ...Kind) (warnings []string) {
	for _, s := range b.All() {
		if s.Failing() && !slices.Contains(except, s.Kind) {
			warnings = append(warnings, s.String())
		}
	}
	return warnings
}

// ReportProblems registers the failing dependencies. Webhooks have their own kind, because all nodes share them.
func (b *Board) ReportProblems(l *problem.List) {
	l.Register(problem.Dependency, func() []string { return b.Warnings(Webhook) })
	l.Register(problem.Webhook, func() (texts []string) {
		for _, s := range b.All() {
			if s.Failing() && s.Kind == Webhook {
				texts = append(texts, s.String())
			}
		}
		return texts
	})
}
