package push

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/control/delivery"
	"rotunda/internal/rendezvous"
	"rotunda/internal/wait"
	"rotunda/node/feature/push/jobs"
)

const (
	// scanEvery is how often a node looks for tasks.
	scanEvery = 500 * time.Millisecond
	// standbyWait is how long the other nodes leave a new task to its preferred node.
	standbyWait = 10 * time.Second
	// retryEvery is the interval between a node's attempts at one task.
	retryEvery = 2 * time.Second
	// standbyRetryEvery replaces retryEvery for an unclaimed task on nodes other than the preferred one.
	standbyRetryEvery = 2 * time.Minute
	// fullRetryEvery replaces retryEvery after the job table had no space for a task.
	fullRetryEvery = 30 * time.Second
	// runningMax is the maximum number of jobs that a node runs concurrently.
	runningMax = 128
)

// attempt is this node's state for a task.
type attempt struct {
	seen, tried time.Time   // owned by supervise
	recheck     bool        // task.recheck; owned by supervise
	running     atomic.Bool // a goroutine is working on the task
	idle        atomic.Bool // the task has no work
	full        atomic.Bool // the job table had no space at the last claim
}

// supervise starts a goroutine for each task that this node should try, until ctx ends.
func (n *Notifier) supervise(ctx context.Context, running *sync.WaitGroup) {
	attempts, slots := map[string]*attempt{}, make(chan struct{}, runningMax)
	for {
		now, due := n.cfg.Now(), map[string]bool{}
		members := sync.OnceValue(func() []rotunda.Member {
			if n.cfg.Members == nil {
				return nil
			}
			return n.cfg.Members()
		})
		skip := func(id string) bool {
			due[id] = true
			return attempts[id] != nil && n.settled(now, id, attempts[id])
		}
		for _, t := range n.tasks(now, skip) {
			if attempts[t.id] == nil {
				attempts[t.id] = &attempt{seen: now, recheck: t.recheck}
			}
			a := attempts[t.id]
			due[t.id] = true
			if len(slots) == runningMax || !n.shouldTry(now, t, a, members) {
				continue
			}
			slots <- struct{}{}
			a.tried = now
			a.running.Store(true)
			running.Go(func() {
				defer func() { a.running.Store(false); <-slots }()
				if err := n.try(ctx, t, a); err != nil && ctx.Err() == nil && !errors.Is(err, jobs.ErrTaken) && n.cfg.Rooms.Available() {
					n.cfg.Logger.Warn("push: a job failed; will retry", "job", t.id, "error", err)
				}
			})
		}
		maps.DeleteFunc(attempts, func(id string, a *attempt) bool { return !due[id] && !a.running.Load() })
		n.cfg.Metrics.Push.Jobs.Set(float64(len(slots)))
		if !wait.Tick(ctx, scanEvery) {
			return
		}
	}
}

// job returns a job from this node's replica.
func (n *Notifier) job(id string) (j jobs.Job, exists bool) {
	n.store.View(func(s *jobs.State) { j, exists = s.Jobs[id] })
	return j, exists
}

// settled reports whether a task needs nothing from this node: it has no work, is finished, or another node runs it.
func (n *Notifier) settled(now time.Time, id string, a *attempt) bool {
	if j, exists := n.job(id); exists {
		return !j.Runnable(now, n.cfg.Node, n.peers.Up)
	}
	return a.idle.Load() && !a.recheck
}

// shouldTry reports whether this node should try to claim a task now.
func (n *Notifier) shouldTry(now time.Time, t task, a *attempt, members func() []rotunda.Member) bool {
	if a.running.Load() || now.Sub(a.tried) < retryEvery || n.settled(now, t.id, a) {
		return false
	}
	if _, exists := n.job(t.id); exists {
		return true
	}
	if a.full.Load() && now.Sub(a.tried) < fullRetryEvery {
		return false
	}
	first := preferred(t, members())
	return first == "" || first == n.cfg.Node || now.Sub(a.seen) >= standbyWait && now.Sub(a.tried) >= standbyRetryEvery
}

// preferred returns the node that tries a new task first: the room's home, or else an eligible node that is chosen by
// rendezvous hashing. It returns "" if there is none.
func preferred(t task, members []rotunda.Member) (best rotunda.NodeID) {
	var highest uint64
	for _, m := range members {
		if m.State != rotunda.Alive || len(t.regions) > 0 && !slices.Contains(t.regions, m.Region) {
			continue
		}
		if m.ID == t.home {
			return m.ID
		}
		if w := rendezvous.Weight(t.id, m.ID); w >= highest {
			best, highest = m.ID, w
		}
	}
	return best
}

// try claims a task if it has any work, and runs it.
func (n *Notifier) try(ctx context.Context, t task, a *attempt) error {
	if _, exists := n.job(t.id); !exists {
		rctx, cancel := context.WithTimeout(ctx, tableTimeout)
		needed, err := t.needed(rctx)
		cancel()
		if a.idle.Store(err == nil && !needed); !needed {
			return err
		}
	}
	p := new(progress)
	t.job.Sender = n.cfg.Node
	err := n.store.Write(ctx, func(s *jobs.State, now time.Time) (jobs.Entry, error) {
		e, err := s.Claim(now, t.id, t.job, n.peers.Up)
		p.job = e.Job
		return e, err
	})
	if full := errors.Is(err, jobs.ErrFull); a.full.Swap(full) && full {
		return nil // the first refusal has been logged
	}
	if err != nil {
		return err
	}
	return n.runJob(ctx, t, p)
}

// runJob runs a job that this node has claimed, and saves its progress until it ends or another node takes it over.
func (n *Notifier) runJob(ctx context.Context, t task, p *progress) error {
	jctx, stop := context.WithCancel(ctx)
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- t.run(jctx, p) }()
	tick := time.NewTicker(delivery.CheckpointEvery)
	defer tick.Stop()
	saved, savedAt := p.snapshot(), n.cfg.Now()
	for {
		select {
		case err := <-ended:
			j := p.snapshot()
			j.Done, j.Sender = err == nil, "" // another node can resume an unfinished job immediately
			return errors.Join(err, n.checkpoint(context.WithoutCancel(ctx), t.id, j))
		case <-tick.C:
		}
		if owner, _ := n.job(t.id); owner.Sender != n.cfg.Node {
			stop()
			<-ended
			return jobs.ErrTaken
		}
		j := p.snapshot()
		if maps.Equal(j.Cursors, saved.Cursors) && n.cfg.Now().Sub(savedAt) < delivery.Heartbeat {
			continue
		}
		if n.checkpoint(ctx, t.id, j) == nil { // after an error, the next checkpoint includes this progress
			saved, savedAt = j, n.cfg.Now()
		}
	}
}

func (n *Notifier) checkpoint(ctx context.Context, id string, j jobs.Job) error {
	return n.store.Write(ctx, func(s *jobs.State, _ time.Time) (jobs.Entry, error) {
		if s.Jobs[id].Sender != n.cfg.Node {
			return jobs.Entry{}, jobs.ErrTaken
		}
		return jobs.Entry{ID: id, Job: j}, nil
	})
}

// progress is the state of a running job.
type progress struct {
	mu  sync.Mutex // guards job
	job jobs.Job   // its map is replaced, never modified
}

func (p *progress) snapshot() jobs.Job {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.job
}

func (p *progress) cursor(name string) string { return p.snapshot().Cursors[name] }

func (p *progress) advance(name, key string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	cursors := map[string]string{}
	maps.Copy(cursors, p.job.Cursors)
	cursors[name] = key
	p.job.Cursors = cursors
}
