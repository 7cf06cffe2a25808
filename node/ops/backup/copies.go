package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"rotunda/control/eventlog"
	"rotunda/internal/english"
)

// Copies merges the copies of a log that a restore finds.
type Copies struct {
	Log    *eventlog.Image // the newest intact version of everything; nil before the first copy
	Unread []string        // the copies that could not be read, with the reasons
	keys   string          // content of the key file
	names  []string        // of the copies in Log
}

func (c *Copies) add(ctx context.Context, name string, im *eventlog.Image) {
	if c.names = append(c.names, name); c.Log != nil {
		im = eventlog.Merge(ctx, c.Log, im)
	}
	c.Log = im
}

// addStored merges the backups in a place that are later than a time and that accept agrees to. Of a node's backups elsewhere, which may be
// large, it merges only the newest intact one.
func (c *Copies) addStored(ctx context.Context, place store, after time.Time, accept func(contents) bool) {
	all, err := place.list(ctx)
	if err != nil {
		c.Unread = append(c.Unread, err.Error())
	}
	var read history
	local := after.IsZero()
	for _, b := range historyOf(all, func(b stored) bool { return b.at.After(after) && !slices.Contains(c.names, b.name()) }) {
		if !local && (time.Until(b.at) > futureMax || slices.ContainsFunc(read, func(other stored) bool { return b.node != "" && other.node == b.node })) {
			continue
		}
		if found, err := readStored(ctx, place, b, c.keys, local); err != nil {
			c.Unread = append(c.Unread, fmt.Sprintf("%s: %v", b.name(), err))
		} else if accept(found) {
			read = append(read, b)
			c.add(ctx, b.name(), found.log)
		}
	}
}

// AddLocal merges the local backups in a data directory, except those that a log with the clock has already includes.
func (c *Copies) AddLocal(ctx context.Context, data string, has eventlog.Clock) {
	c.addStored(ctx, localOf(data), time.Time{}, func(found contents) bool { return !has.Covers(found.log.Seen) })
}

func logDir(data string) string { return filepath.Join(data, "log") }

// Notes describes the merge for the operator.
func (c *Copies) Notes() (all []string) {
	if len(c.names) > 0 {
		all = append(all, fmt.Sprintf("The log has the newest data of %s.", english.List(c.names)))
	}
	for _, text := range slices.Compact(slices.Sorted(slices.Values(c.Unread))) {
		all = append(all, "Could not read "+text)
	}
	if c.Log != nil && len(c.Log.Damaged) > 0 {
		all = append(all, fmt.Sprintf("The newest events of %s are damaged, and were dropped.", english.List(c.Log.Damaged)))
	}
	if c.Log != nil && len(c.Log.Forked) > 0 {
		all = append(all, fmt.Sprintf("The copies have different histories for %s, of which only one was kept.", english.List(c.Log.Forked)))
	}
	return all
}

// RollBack replaces Log by an earlier image. It returns what that undoes in each stream: the events by their type, and the rows.
func (c *Copies) RollBack(ctx context.Context, to *eventlog.Image) (undone []string) {
	for _, change := range to.ChangesTo(c.Log) {
		counts := map[string]int{"row": len(change.Rows)}
		for at := change.From.End(); at.Seq < change.To.End().Seq; {
			entries, _, err := change.To.History.Reader.Read(ctx, change.ID, at, 1)
			if err != nil || len(entries) == 0 { // they have been compacted
				counts["compacted event"] += int(change.To.End().Seq - at.Seq)
				break
			}
			var event struct{ Type, Action string } // an audit entry has an action
			data := entries[0].Data
			data = data[max(0, bytes.IndexByte(data, '{')):] // the events of a private room have a prefix
			if json.Unmarshal(data, &event) != nil && !json.Valid(data) {
				event.Type = "encrypted"
			}
			counts[strings.TrimSpace(cmp.Or(event.Type, event.Action)+" event")]++
			at = eventlog.Position{Seq: entries[0].Seq, Hash: entries[0].Hash(change.ID)}
		}
		var parts []string
		for _, what := range slices.Sorted(maps.Keys(counts)) {
			if counts[what] > 0 {
				parts = append(parts, english.Count(counts[what], what))
			}
		}
		if len(parts) > 0 {
			undone = append(undone, fmt.Sprintf("Rolled back in %s: %s.", change.ID, english.List(parts)))
		}
	}
	c.Log, c.names = to.RolledBack(c.Log), nil
	return undone
}
