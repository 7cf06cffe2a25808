package avatar

import (
	"context"
	"time"

	"rotunda/internal/jobstatus"
	"rotunda/internal/wait"
)

const (
	// cleanEvery is the interval between rounds of checks, and checksMax is the number of avatars in a round.
	cleanEvery = 10 * time.Second
	checksMax  = 64
	// uploadGrace protects a new upload from deletion while its profile is being written.
	uploadGrace = 30 * time.Second
	// recheckEvery is how often every stored avatar is checked, in case this node has missed its removal.
	recheckEvery = 24 * time.Hour
	// unusedGrace is how long such a check must find an avatar unused before it is deleted. Without the report of a
	// removal, the cause may be a lost log that has not been restored yet.
	unusedGrace = 7 * 24 * time.Hour
)

// Recheck makes Run delete an avatar soon, unless a profile shows it. It does not block.
func (g *Store) Recheck(h Hash) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if k := g.kept[h]; k != nil {
		k.removed = true
	}
}

// Run deletes the avatars that no profile shows, until ctx ends.
func (g *Store) Run(ctx context.Context) error {
	for wait.Sleep(ctx, cleanEvery) {
		if due := g.dueForCheck(); len(due) > 0 {
			g.cfg.Jobs.Record(jobstatus.AvatarDeletion, "", g.clean(ctx, due))
		}
	}
	return nil
}

// dueForCheck returns up to checksMax avatars. It prefers those that a profile has stopped showing.
func (g *Store) dueForCheck() []Hash {
	g.mu.Lock()
	defer g.mu.Unlock()
	var removed, others []Hash
	now := g.cfg.Now()
	for h, k := range g.kept {
		switch {
		case now.Sub(k.uploadedAt) < uploadGrace:
		case k.removed:
			removed = append(removed, h)
		case now.Sub(k.checkedAt) >= recheckEvery && len(others) < checksMax:
			others = append(others, h)
		}
	}
	due := append(removed, others...)
	return due[:min(len(due), checksMax)]
}

func (g *Store) clean(ctx context.Context, due []Hash) error {
	for _, h := range due {
		removed := g.swapRemoved(h, false) // before the lookup, so that a removal during it leads to another check
		_, shown, err := g.cfg.Shown(ctx, h)
		if err == nil {
			err = g.checked(h, shown, removed)
		}
		if err != nil {
			if removed {
				g.swapRemoved(h, true)
			}
			return err
		}
	}
	return nil
}

func (g *Store) swapRemoved(h Hash, removed bool) (was bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if k := g.kept[h]; k != nil {
		was, k.removed = k.removed, removed
	}
	return was
}

// checked records the result of a check, and deletes the avatar if it is certainly unused.
func (g *Store) checked(h Hash, shown, removed bool) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	k, now := g.kept[h], g.cfg.Now()
	if k == nil || now.Sub(k.uploadedAt) < uploadGrace { // it was uploaded again during the lookup
		return nil
	}
	if k.checkedAt = now; shown {
		k.unusedSince = time.Time{}
		return nil
	}
	if k.unusedSince.IsZero() {
		k.unusedSince = now
	}
	if !removed && now.Sub(k.unusedSince) < unusedGrace {
		return nil
	}
	return g.remove(h)
}
