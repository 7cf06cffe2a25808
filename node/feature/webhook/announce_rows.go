package webhook

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/budget"
	"rotunda/control/eventlog"
	"rotunda/control/logstate"
	"rotunda/internal/wait"
	"rotunda/node/feature/webhook/announce"
)

// AnnouncementTable is the table of the control log that holds the endpoints of announcements. Edges cannot read it.
const AnnouncementTable rotunda.RoomID = "_announcements"

const (
	userRows = "user/"
	// rowTimeout limits a read or an update of a row.
	rowTimeout = 3 * time.Second
	// sweepEvery is how often all rows are checked for deleted and banned owners. Recent deletions and bans are applied at once.
	sweepEvery = time.Hour
)

// connection is a row of the table. For an endpoint in the configuration, it has only Delivery and Reason.
type connection struct {
	announce.Endpoint `json:"endpoint,omitzero"`
	announce.Delivery
	Since  time.Time `json:"since,omitzero"`   // earlier events are not announced
	After  time.Time `json:"after,omitzero"`   // the owner's last deletion before Since
	Reason string    `json:"reason,omitempty"` // explains Failure to the operator
}

// wants reports whether the endpoint has yet to receive a.
func (c connection) wants(a announce.Announcement) bool {
	return slices.Contains(c.Kinds, a.Kind) && !a.At.Before(c.Since) && !c.Stopped() && c.Finished[a.ID()].IsZero()
}

func userKey(owner rotunda.UserID, format announce.Format) string {
	return userRows + string(owner) + "/" + string(format)
}

// rowKey returns the key of a configured endpoint. A new token gets a new row, so it resumes an endpoint that has stopped.
func (t *target) rowKey() string {
	return fmt.Sprintf("config/%s/%.6x", t.id, sha256.Sum256([]byte(t.Announce.Token)))
}

// decode returns the zero value if the row is missing or unreadable, or if its owner has been banned or deleted.
func (n *announcer) decode(row eventlog.Row) (c connection) {
	if json.Unmarshal(row.Value, &c) != nil {
		return connection{}
	}
	if rest, ok := strings.CutPrefix(row.Key, userRows); ok {
		owner := rotunda.UserID(rest[:strings.LastIndexByte(rest, '/')])
		if deleted, _ := n.people.Forgotten(owner); deleted.After(c.After) || n.people.Banned(owner) {
			return connection{}
		}
	}
	return c
}

// read returns the rows with the given keys.
func (n *announcer) read(ctx context.Context, keys ...string) (all []connection, err error) {
	err = logstate.RetryRows(ctx, n.cfg.Rooms.Timeout(rowTimeout), func(ctx context.Context) error {
		rows, err := n.table.Get(ctx, keys...)
		for _, row := range rows {
			all = append(all, n.decode(row))
		}
		return err
	})
	return all, err
}

// update applies change to a row, and returns the result. It writes nothing if change fails. A user's row without a URL is deleted.
func (n *announcer) update(ctx context.Context, key string, change func(*connection) error) (c connection, err error) {
	err = logstate.RetryRows(ctx, n.cfg.Rooms.Timeout(rowTimeout), func(ctx context.Context) error {
		rows, err := n.table.Get(ctx, key)
		if err != nil {
			return err
		}
		c = n.decode(rows[0])
		if err := change(&c); err != nil {
			return err
		}
		u := eventlog.Update{If: rows, Delete: []string{key}}
		if c.URL != "" || !strings.HasPrefix(key, userRows) {
			value, err := json.Marshal(c)
			if err != nil {
				return err
			}
			u.Put, u.Delete = []eventlog.Row{{Key: key, Value: value}}, nil
		}
		if err = n.table.Update(ctx, u); err == nil {
			budget.Stored(ctx, budget.RowBytes(u))
		}
		return err
	})
	return c, err
}

// sweep deletes the rows of banned and deleted owners until ctx ends. Readers already ignore those rows.
func (n *announcer) sweep(ctx context.Context) {
	var sweptAt time.Time
	swept := map[rotunda.UserID]time.Time{}
	for wait.Sleep(ctx, scanEvery) {
		now := n.cfg.Now()
		if !n.cfg.Rooms.Maintains(AnnouncementTable) {
			continue
		}
		if now.Sub(sweptAt) >= sweepEvery && n.sweepRows(ctx, userRows) == nil {
			sweptAt = now
		}
		removed := n.people.Removed(now.Add(-sweepEvery))
		for owner, at := range removed {
			if !swept[owner].Equal(at) && n.sweepRows(ctx, userKey(owner, "")) != nil {
				delete(removed, owner) // the next pass tries again
			}
		}
		swept = removed
	}
}

func (n *announcer) sweepRows(ctx context.Context, prefix string) error {
	if err := n.cfg.Rooms.ProbeError(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return eventlog.ScanAll(ctx, n.table, prefix, eventlog.ScanMax, func(rows []eventlog.Row) error {
		for _, row := range rows {
			if n.decode(row).URL != "" {
				continue
			}
			if err := n.table.Update(ctx, eventlog.Update{If: []eventlog.Row{row}, Delete: []string{row.Key}}); err != nil {
				return err
			}
		}
		return nil
	})
}
