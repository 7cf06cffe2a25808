package push

import (
	"context"
	"fmt"
	"time"

	"rotunda"
	"rotunda/control/delivery"
	"rotunda/control/eventlog"
)

// Followers are counted from the index. A stored counter would make all who follow a host at the same time conflict.
const (
	countScansMax = 5                // scans per request
	countTTL      = 10 * time.Minute // how long a count that needs several scans is reused
	countsCached  = 1024
)

// Followers is a user's number of followers.
type Followers struct {
	Count      int  `json:"count" example:"42" doc:"The number of followers. A count of 1,000 or more can be ten minutes old."`
	Incomplete bool `json:"incomplete,omitempty" example:"false" doc:"Whether count is only a lower bound. Repeat the request to continue counting."`
}

// followerCount is the progress of a count.
type followerCount struct {
	Followers
	cursor string
	began  time.Time
}

// Followers counts the followers of u.
func (n *Notifier) Followers(ctx context.Context, u rotunda.UserID) (Followers, error) {
	ctx, cancel := context.WithTimeout(ctx, countScansMax*tableTimeout)
	defer cancel()
	c, _ := n.counts.Get(u)
	if now := n.cfg.Now(); now.Sub(c.began) >= countTTL {
		c = followerCount{Incomplete: true, began: now}
	}
	for i := 0; i < countScansMax && c.Incomplete; i++ {
		rows, err := n.cfg.Table.Scan(ctx, followerPrefix(u), c.cursor, eventlog.ScanMax)
		if err != nil {
			return Followers{}, fmt.Errorf("%w: %w", delivery.ErrUnavailable, err)
		}
		c.Count += len(rows)
		if c.Incomplete = len(rows) == eventlog.ScanMax; c.Incomplete {
			c.cursor = rows[len(rows)-1].Key
		}
	}
	if c.cursor != "" {
		n.counts.Add(u, c)
	}
	return c.Followers, nil
}
