package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/lease"
	"rotunda/internal/wait"
	"rotunda/metrics"
	"rotunda/node/config"
)

const (
	// Stream names the table with one lease for each destination of backups. The stream itself has no entries.
	Stream rotunda.RoomID = "_backups"
	// renewEvery is how often a lease is read and renewed. It expires after leaseTime without a change, which outlasts a restart.
	renewEvery, leaseTime = 15 * time.Second, 2 * time.Minute
	leaseTimeout          = 10 * time.Second
	// TakeoverMax is the longest time until another node replaces a writer that has died, while the log is available.
	TakeoverMax = leaseTime + 2*renewEvery
)

// status is the state of the backups at one destination.
type status struct {
	Since   time.Time `json:"since"`           // when the schedule began
	Last    time.Time `json:"last,omitzero"`   // of the newest complete backup
	Cutoff  time.Time `json:"cutoff,omitzero"` // see history.cutoff
	Problem string    `json:"problem,omitempty"`
	Failed  bool      `json:"failed,omitempty"` // the last attempt failed, so another node may take over
}

// leaseRow is the value of a row of Stream.
type leaseRow struct {
	Holder rotunda.NodeID   `json:"holder"`
	Nodes  []rotunda.NodeID `json:"nodes"` // all that have had this destination
	status
}

func leaseKey(cfg config.Config) string {
	to := absolute(cfg.Backup.To)
	if cfg.Backup.To == config.BackupToBucket {
		to = cfg.Recording.Store
	}
	return fmt.Sprintf("lease/%x", sha256.Sum256([]byte(to)))
}

// Holders returns the nodes whose disks may have the only complete scheduled backup: the current writer, and the earlier ones while it
// reports a problem. table is that of Stream.
func Holders(ctx context.Context, table eventlog.Table, cfg config.Config) ([]rotunda.NodeID, error) {
	if cfg.Backup.To == "" || cfg.Backup.To == config.BackupToBucket {
		return nil, nil
	}
	rows, err := table.Get(ctx, leaseKey(cfg))
	if err != nil || rows[0].Version == 0 {
		return nil, err
	}
	var l leaseRow
	if err := json.Unmarshal(rows[0].Value, &l); err != nil || l.Problem == "" {
		return []rotunda.NodeID{l.Holder}, err
	}
	return l.Nodes, nil
}

// duty runs the schedule with one version of the settings.
type duty struct {
	*Service
	report func(problems []string)
	cfg    config.Config
	nodes  atomic.Pointer[[]rotunda.NodeID] // leaseRow.Nodes; nil without Service.Duty

	// The rest is owned by follow.
	status status
	lease  lease.Lease
	failed time.Time // when a backup last failed on this node
	pruned time.Time // the last cutoff that this node has applied
}

// follow follows the lease, runs the writer while this node holds it, and reports the status until ctx ends.
func (d *duty) follow(ctx context.Context) {
	d.status.Since = time.Now().UTC()
	updates, tick := make(chan status), time.NewTicker(renewEvery) // updates is never closed
	defer tick.Stop()
	var stopWriter func() // nil while this node is off duty
	for ctx.Err() == nil {
		switch holds := d.Duty == nil || d.renew(ctx, stopWriter != nil); {
		case holds && stopWriter == nil:
			d.Logger.Info("this node writes the scheduled backups", "to", d.cfg.Backup.To)
			initial := d.status
			stopWriter = start(ctx, func(ctx context.Context) {
				d.run(ctx, d.destination(initial, func(s status) { wait.Send(ctx, updates, s) }))
			})
		case !holds && stopWriter != nil:
			stopWriter()
			stopWriter = nil
		case !holds:
			d.pruneOwn(ctx)
		}
		d.publish()
		select {
		case <-ctx.Done():
		case <-tick.C:
		case d.status = <-updates:
			if d.status.Failed {
				d.failed = time.Now()
			}
		}
	}
	if stopWriter != nil {
		stopWriter()
	}
}

func (d *duty) publish() {
	last := 0.0
	if !d.status.Last.IsZero() {
		last = metrics.Unix(d.status.Last)
	}
	d.Metrics.BackupSucceeded.Set(last)
	d.Metrics.BackupInterval.Set(d.cfg.Backup.Interval().Seconds())
	var problems []string
	if d.status.Problem != "" {
		problems = append(problems, d.status.Problem)
	}
	if since := cmp.Or(d.status.Last, d.status.Since); time.Since(since) > 2*d.cfg.Backup.Interval() {
		problems = append(problems, "the backup is overdue: there has been no complete one since "+since.UTC().Format(time.RFC3339))
	}
	d.report(problems)
}

// renew reads the lease, renews or takes it if it may, and reports whether this node holds it. The holder continues while the log is
// unavailable, because a second backup does less harm than none.
func (d *duty) renew(ctx context.Context, held bool) bool {
	ctx, cancel := context.WithTimeout(ctx, leaseTimeout)
	defer cancel()
	key, self := leaseKey(d.cfg), d.cfg.ID
	rows, err := d.Duty.Get(ctx, key)
	if err != nil {
		d.lease = lease.Lease{} // the holder may be unable to renew it
		return held
	}
	var l leaseRow
	if json.Unmarshal(rows[0].Value, &l) != nil {
		l = leaseRow{status: d.status}
	}
	d.lease = d.lease.Observe(time.Now(), l.Holder, rows[0].Version)
	held = held && l.Holder == self
	if held {
		l.status = d.status
	} else if d.lease.Free(time.Now(), leaseTime, d.Removed) || l.Failed && time.Since(d.failed) >= retryAfter {
		l.Holder = self
		l.Failed = false
	}
	d.status = l.status
	listed := slices.Contains(l.Nodes, self)
	if !listed {
		l.Nodes = append(l.Nodes, self)
	}
	d.nodes.Store(&l.Nodes)
	if listed && l.Holder != self {
		return false
	}
	value, err := json.Marshal(l)
	if err == nil {
		err = d.Duty.Update(ctx, eventlog.Update{If: rows, Put: []eventlog.Row{{Key: key, Value: value}}})
	}
	return held || err == nil && l.Holder == self
}

// covers reports whether a backup belongs to this schedule. A bucket belongs to one mesh, so an unknown node there is a former member.
// A directory may also hold the backups of other meshes.
func (d *duty) covers(b stored) bool {
	switch nodes := d.nodes.Load(); {
	case time.Until(b.at) > futureMax:
		return false
	case nodes == nil:
		return b.node == d.cfg.ID
	case slices.Contains(*nodes, b.node):
		return true
	}
	return d.cfg.Backup.To == config.BackupToBucket &&
		!slices.ContainsFunc(d.Members(), func(m rotunda.Member) bool { return m.ID == b.node && m.State != rotunda.Left })
}

// pruneOwn deletes the backups that this node wrote to its own disk while it was on duty, once the new writer has replaced them.
func (d *duty) pruneOwn(ctx context.Context) {
	if d.cfg.Backup.To == config.BackupToBucket || d.status.Cutoff.Equal(d.pruned) {
		return
	}
	d.pruned = d.status.Cutoff
	err := directory{path: d.cfg.Backup.To}.prune(ctx, func(b stored) bool { return b.node == d.cfg.ID && b.at.Before(d.pruned) })
	if err != nil {
		d.Logger.Warn("cannot delete old backups", "error", err)
	}
}
