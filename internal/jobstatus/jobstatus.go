// Package jobstatus collects the results of a node's maintenance jobs, so that operators learn of a job that keeps failing.
//
// Invariant: a failure is listed only if it has recurred, and only until the job succeeds or stops being attempted.
package jobstatus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// Job is a kind of maintenance work. Its value is a metric label.
type Job string

// The jobs.
const (
	RoomCompaction    Job = "room-compaction"
	RoomRetention     Job = "room-retention"
	RecurringRooms    Job = "recurring-rooms"
	StreamCompaction  Job = "stream-compaction"
	ProfileMigration  Job = "profile-migration"
	UserRetention     Job = "user-retention"
	AvatarDeletion    Job = "avatar-deletion"
	AudioDeletion     Job = "audio-deletion"
	StorageBudgets    Job = "storage-budgets"
	TranscriptStorage Job = "transcript-storage"
	LogScrub          Job = "log-scrub"
)

// Jobs lists every Job.
var Jobs = []Job{
	RoomCompaction, RoomRetention, RecurringRooms, StreamCompaction, ProfileMigration, UserRetention, AvatarDeletion, AudioDeletion, StorageBudgets,
	TranscriptStorage, LogScrub,
}

const (
	// persistence is how long a job must have been failing before it is listed.
	persistence = time.Minute
	// firstRetention is how long a single failure waits for the next one. It exceeds the interval of every job.
	firstRetention = 24 * time.Hour
	// retentionMin is the least time for which a repeated failure stays listed without another attempt.
	retentionMin = 10 * time.Minute
	// failuresMax limits the failures that are tracked for each job.
	failuresMax = 256
)

// Failure describes a job that keeps failing.
type Failure struct {
	Job     Job
	Subject string // the room or stream that the job fails for; may be empty
	Since   time.Time
	Err     error // of the last attempt
	Others  int   // the number of other subjects that the job fails for

	last, expires time.Time
}

// String returns a description for operators.
func (f Failure) String() string {
	what := string(f.Job)
	if f.Subject != "" {
		what += " of " + f.Subject
	}
	if f.Others > 0 {
		what += fmt.Sprintf(" and %d more", f.Others)
	}
	return fmt.Sprintf("the maintenance job %s has been failing since %s: %v", what, f.Since.UTC().Format(time.RFC3339), f.Err)
}

// Board holds the current failures. It is safe for concurrent use, and a nil Board ignores all results.
type Board struct {
	available func() bool

	mu       sync.Mutex                 // guards failures
	failures map[Job]map[string]Failure // by subject
}

// New returns a Board. It ignores failures while logAvailable returns false, because that outage has its own alert.
func New(logAvailable func() bool) *Board {
	return &Board{available: logAvailable, failures: map[Job]map[string]Failure{}}
}

// Record notes the result of one attempt.
func (b *Board) Record(job Job, subject string, err error) {
	if b == nil || err != nil && (errors.Is(err, context.Canceled) || !b.available()) {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if err == nil {
		delete(b.failures[job], subject)
		return
	}
	now := time.Now()
	f, repeated := b.failures[job][subject]
	switch {
	case repeated:
		f.expires = now.Add(max(retentionMin, 3*now.Sub(f.last))) // another node may take the job over and succeed
	case len(b.failures[job]) == failuresMax:
		return
	default:
		f = Failure{Job: job, Subject: subject, Since: now, expires: now.Add(firstRetention)}
	}
	f.last, f.Err = now, err
	if b.failures[job] == nil {
		b.failures[job] = map[string]Failure{}
	}
	b.failures[job][subject] = f
}

// Failing returns the oldest failure of each job that keeps failing, in the order of Jobs.
func (b *Board) Failing() (all []Failure) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	for _, job := range Jobs {
		maps.DeleteFunc(b.failures[job], func(_ string, f Failure) bool { return now.After(f.expires) })
		listed := slices.DeleteFunc(slices.Collect(maps.Values(b.failures[job])), func(f Failure) bool { return f.last.Sub(f.Since) < persistence })
		if len(listed) == 0 {
			continue
		}
		oldest := slices.MinFunc(listed, func(a, b Failure) int { return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Subject, b.Subject)) })
		oldest.Others = len(listed) - 1
		all = append(all, oldest)
	}
	return all
}
