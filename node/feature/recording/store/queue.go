package store

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync"

	"rotunda"
)

const (
	// queueSlots is the number of concurrent jobs in a queue. It is small, to leave CPU time for live rooms.
	queueSlots = 2
	// A queue holds up to hostJobsMax jobs of one host, and queueJobsMax in total. Both include the running jobs.
	hostJobsMax, queueJobsMax = 16, 256
)

var errQueueFull = fmt.Errorf("too many files are waiting to be built: %w", ErrUnavailable)

// buildQueue runs the jobs that build cached files. A host uses at most one slot, and hosts that wait for a slot take turns.
// The zero value is ready for concurrent use.
type buildQueue struct {
	mu      sync.Mutex                // guards the rest
	jobs    map[string]*job           // by key
	byHost  map[rotunda.UserID][]*job // oldest first; a host that is not in waiting is running its first job
	waiting []rotunda.UserID          // the hosts that wait for a slot, in order
}

// job builds one cached file.
type job struct {
	key   string
	build func() (path string, err error)
	done  chan struct{} // closed when path and err are set
	path  string
	err   error
}

// submit adds a job, and reports whether it did. If the queue already has a job with the key, submit returns that job instead.
// An added job always runs, even if no caller waits for it. The only error is errQueueFull.
func (q *buildQueue) submit(host rotunda.UserID, key string, build func() (path string, err error)) (j *job, added bool, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if j := q.jobs[key]; j != nil {
		return j, false, nil
	}
	if len(q.byHost[host]) >= hostJobsMax || len(q.jobs) >= queueJobsMax {
		return nil, false, errQueueFull
	}
	if q.jobs == nil {
		q.jobs, q.byHost = map[string]*job{}, map[rotunda.UserID][]*job{}
	}
	j = &job{key: key, build: build, done: make(chan struct{})}
	q.jobs[key], q.byHost[host] = j, append(q.byHost[host], j)
	if len(q.byHost[host]) == 1 {
		q.waiting = append(q.waiting, host)
		q.dispatch()
	}
	return j, true, nil
}

// dispatch gives the free slots to waiting hosts. The caller holds q.mu.
func (q *buildQueue) dispatch() {
	for len(q.waiting) > 0 && len(q.byHost)-len(q.waiting) < queueSlots {
		host := q.waiting[0]
		q.waiting = slices.Delete(q.waiting, 0, 1)
		go q.run(host, q.byHost[host][0])
	}
}

// run runs a host's first job, and then moves the host behind the others that wait.
func (q *buildQueue) run(host rotunda.UserID, j *job) {
	j.path, j.err = j.build()
	q.mu.Lock()
	defer q.mu.Unlock()
	close(j.done)
	delete(q.jobs, j.key)
	if rest := slices.Delete(q.byHost[host], 0, 1); len(rest) > 0 {
		q.byHost[host], q.waiting = rest, append(q.waiting, host)
	} else {
		delete(q.byHost, host)
	}
	q.dispatch()
}

// open waits for the job and opens its file.
func (j *job) open(ctx context.Context) (*os.File, error) {
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-j.done:
	}
	if j.err != nil {
		return nil, j.err
	}
	return os.Open(j.path)
}
