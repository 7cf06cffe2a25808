package statistics

import (
	"context"
	"hash/maphash"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"rotunda"
	"rotunda/internal/wait"
)

const (
	// flushEvery is how often a node adds its new followers to the table. stopTimeout limits the last attempt when it stops.
	flushEvery, stopTimeout = 10 * time.Second, time.Second
	// countedMax is the number of follows that a node remembers, so that a user who follows again does not count again.
	countedMax = 50_000
)

// followerCounter counts new followers. It stores only totals: followers are hashed with a random seed, and stay in memory.
type followerCounter struct {
	store *store
	seed  maphash.Seed

	mu      sync.Mutex // guards the rest
	counted *simplelru.LRU[uint64, struct{}]
	pending map[rotunda.UserID]int // by owner; not yet in the table
}

func newFollowerCounter(st *store) *followerCounter {
	counted, _ := simplelru.NewLRU[uint64, struct{}](countedMax, nil) // fails only for a size below 1
	return &followerCounter{store: st, seed: maphash.MakeSeed(), counted: counted, pending: map[rotunda.UserID]int{}}
}

// CountFollower implements feature.FollowerCounter.
func (c *followerCounter) CountFollower(owner, follower rotunda.UserID) {
	key := maphash.Comparable(c.seed, [2]rotunda.UserID{owner, follower})
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.counted.Contains(key) {
		c.counted.Add(key, struct{}{})
		c.pending[owner]++
	}
}

// run writes the pending followers until ctx ends.
func (c *followerCounter) run(ctx context.Context) error {
	for wait.Sleep(ctx, flushEvery) {
		c.flush(func(owner rotunda.UserID, n int) error {
			if err := c.store.saveRecent(ctx, owner); err != nil {
				return err
			}
			return c.store.addFollowers(ctx, owner, n)
		})
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	c.flush(func(owner rotunda.UserID, n int) error { return c.store.addFollowers(ctx, owner, n) }) // rooms can no longer be loaded
	return nil
}

// flush saves the pending followers. After a failure, such as a conflict with another node, they stay pending.
func (c *followerCounter) flush(save func(owner rotunda.UserID, n int) error) {
	c.mu.Lock()
	due := c.pending
	c.pending = map[rotunda.UserID]int{}
	c.mu.Unlock()
	for owner, n := range due {
		if err := save(owner, n); err != nil {
			c.store.host.Logger.Debug("cannot store new followers yet", "error", err)
			c.mu.Lock()
			c.pending[owner] += n
			c.mu.Unlock()
		}
	}
}
