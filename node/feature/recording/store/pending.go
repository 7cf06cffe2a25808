package store

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"sync"
	"time"

	"rotunda"
)

// deletion identifies the removal of a room's audio from the bucket or from this node's disk.
type deletion struct {
	room   rotunda.RoomID
	bucket bool
}

// pendingDeletions tracks the deletions that have not succeeded yet. The zero value is ready for concurrent use.
type pendingDeletions struct {
	mu    sync.Mutex             // guards since
	since map[deletion]time.Time // when each first failed; zero if it has not been tried
}

// add registers a deletion that has not been tried.
func (p *pendingDeletions) add(d deletion) { p.set(d, time.Time{}) }

// record notes the result of an attempt, and returns err.
func (p *pendingDeletions) record(d deletion, err error) error {
	if err != nil {
		p.set(d, time.Now())
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.since, d)
	return nil
}

func (p *pendingDeletions) set(d deletion, failed time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.since == nil {
		p.since = map[deletion]time.Time{}
	}
	if p.since[d].IsZero() {
		p.since[d] = failed
	}
}

// inBucket returns the rooms that have a pending deletion in the bucket.
func (p *pendingDeletions) inBucket() (all []rotunda.RoomID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for d := range p.since {
		if d.bucket {
			all = append(all, d.room)
		}
	}
	return all
}

// prune forgets the deletions on the disk whose rooms have no directory, for example because an operator has removed it.
func (p *pendingDeletions) prune(disk *disk) {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.since, func(d deletion, _ time.Time) bool {
		if d.bucket {
			return false
		}
		_, err := os.Lstat(disk.dir(d.room))
		return errors.Is(err, fs.ErrNotExist)
	})
}

// overdue returns how long the oldest deletion has been failing, or 0.
func (p *pendingDeletions) overdue(now time.Time) (longest time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, since := range p.since {
		if !since.IsZero() {
			longest = max(longest, now.Sub(since))
		}
	}
	return longest
}
