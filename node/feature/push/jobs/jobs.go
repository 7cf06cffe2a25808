// Package jobs holds the replicated state of push delivery: which node runs each job, how far it has got, and when each
// host's followers were last notified. It is pure, and a State is not safe for concurrent use.
package jobs

import (
	"errors"
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/lease"
)

// Limits on notifications to the followers of one host.
const (
	AnnounceEvery = 15 * time.Minute // minimum interval
	AnnounceMax   = 8                // in 24 hours
)

// Limits that keep a snapshot of the state below eventlog.SnapshotMax.
const (
	jobsMax      = 8000
	ownerJobsMax = 100
	hostsMax     = 8000
	// unownedJobsMax limits the jobs without an owner, which are purges, so that they leave space for notifications.
	unownedJobsMax = 1000
)

var (
	// ErrTaken means that a job is finished or belongs to another node.
	ErrTaken = errors.New("the job is finished or belongs to another node")
	// ErrFull means that there are too many recent jobs.
	ErrFull = errors.New("too many recent push jobs")
)

// Job is the progress of one task, such as notifying the subscribers of a room that has started.
type Job struct {
	Owner      string         `json:"owner,omitempty"` // whose quota the job uses; usually the pseudonym of the room's host
	Expires    time.Time      `json:"expires"`         // the job is abandoned and forgotten then
	Sender     rotunda.NodeID `json:"sender,omitempty"`
	ReportedAt time.Time      `json:"reported,omitzero"`
	Followers  bool           `json:"followers,omitempty"` // whether the host's followers are notified
	// Cursors holds the last table key that is completely processed, for each push service.
	Cursors map[string]string `json:"cursors,omitempty"`
	Done    bool              `json:"done,omitempty"`
}

// Runnable reports whether the node self may run the job.
func (j Job) Runnable(now time.Time, self rotunda.NodeID, up func(rotunda.NodeID) bool) bool {
	held := lease.Lease{Holder: j.Sender, Renewed: j.ReportedAt}
	return !j.Done && (j.Sender == self || held.Free(now, lease.DeliveryTimeout, func(n rotunda.NodeID) bool { return !up(n) }))
}

// Entry is one entry of the stream. It replaces the job with the given ID.
type Entry struct {
	At  time.Time `json:"at"`
	ID  string    `json:"id"`
	Job Job       `json:"job"`
}

// State is the result of applying all entries.
type State struct {
	Jobs map[string]Job `json:"jobs"`
	// Announced holds the Unix times of the last day's notifications to each owner's followers, oldest first.
	Announced map[string][]int64 `json:"announced"`
}

// NewState returns an empty State.
func NewState() *State { return &State{Jobs: map[string]Job{}, Announced: map[string][]int64{}} }

// Claim returns the entry that makes want.Sender the sender of a job. If the job is new, it is created from want, but
// without the followers if they were notified too recently. Errors: ErrTaken, ErrFull.
func (s *State) Claim(now time.Time, id string, want Job, up func(rotunda.NodeID) bool) (Entry, error) {
	if j, exists := s.Jobs[id]; exists {
		if !j.Runnable(now, want.Sender, up) {
			return Entry{}, ErrTaken
		}
		j.Sender = want.Sender
		return Entry{At: now, ID: id, Job: j}, nil
	}
	all, own := 0, 0
	for _, j := range s.Jobs {
		if j.Expires.After(now) {
			all++
			if j.Owner == want.Owner {
				own++
			}
		}
	}
	quota := ownerJobsMax
	if want.Owner == "" {
		quota = unownedJobsMax
	}
	if all >= jobsMax || own >= quota {
		return Entry{}, ErrFull
	}
	times := recent(s.Announced[want.Owner], now)
	if n := len(times); n >= AnnounceMax || n > 0 && now.Sub(time.Unix(times[n-1], 0)) < AnnounceEvery {
		want.Followers = false
	}
	return Entry{At: now, ID: id, Job: want}, nil
}

// recent returns the times that are less than a day old.
func recent(times []int64, now time.Time) []int64 {
	i, _ := slices.BinarySearch(times, now.Add(-24*time.Hour).Unix())
	return times[i:]
}

// Apply applies e and removes what has expired.
func (s *State) Apply(e Entry) {
	if _, exists := s.Jobs[e.ID]; !exists && e.Job.Followers {
		s.announce(e.Job.Owner, e.At)
	}
	e.Job.ReportedAt = e.At
	if e.Job.Done {
		e.Job = Job{Owner: e.Job.Owner, Expires: e.Job.Expires, Done: true}
	}
	s.Jobs[e.ID] = e.Job
	maps.DeleteFunc(s.Jobs, func(_ string, j Job) bool { return j.Expires.Before(e.At) })
}

// announce records a notification. If there are too many hosts, it forgets the one that has been quiet for longest.
func (s *State) announce(owner string, at time.Time) {
	s.Announced[owner] = append(recent(s.Announced[owner], at), at.Unix())
	oldest, oldestAt := owner, at.Unix()
	for name, times := range s.Announced {
		if times = recent(times, at); len(times) == 0 {
			delete(s.Announced, name)
		} else if last := times[len(times)-1]; last < oldestAt || last == oldestAt && name < oldest {
			oldest, oldestAt = name, last
		}
	}
	if len(s.Announced) > hostsMax {
		delete(s.Announced, oldest)
	}
}
