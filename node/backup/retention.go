package backup

import (
	"slices"
	"strings"
	"time"

	"rotunda"
)

const (
	nameSuffix, incompleteSuffix = ".backup", ".incomplete.backup"
	timeLayout                   = "20060102T150405Z"
	// retryAfter is the delay after a failed backup, and after the first of several incomplete ones.
	retryAfter = 10 * time.Minute
)

// stored identifies a scheduled backup.
type stored struct {
	node       rotunda.NodeID
	at         time.Time
	incomplete bool // it can be restored, but lacks some data
}

// name returns the name under which the backup is written, before it is known to be incomplete.
func (b stored) name() string {
	return string(b.node) + "_" + b.at.UTC().Format(timeLayout) + nameSuffix
}

// parseName is the inverse of stored.name. It also accepts incompleteSuffix.
func parseName(name string) (b stored, ok bool) {
	stem, incomplete := strings.CutSuffix(name, incompleteSuffix)
	if !incomplete {
		stem, ok = strings.CutSuffix(name, nameSuffix)
	}
	id, stamp, _ := strings.Cut(stem, "_")
	at, err := time.Parse(timeLayout, stamp)
	return stored{rotunda.NodeID(id), at, incomplete}, err == nil && at.Format(timeLayout) == stamp && (ok || incomplete)
}

// history lists backups, the newest first.
type history []stored

// historyOf returns the backups for which include returns true.
func historyOf(all []stored, include func(stored) bool) history {
	h := slices.DeleteFunc(slices.Clone(all), func(b stored) bool { return !include(b) })
	slices.SortStableFunc(h, func(a, b stored) int { return b.at.Compare(a.at) })
	return h
}

func (h history) has(b stored) bool {
	return slices.ContainsFunc(h, func(other stored) bool { return other.name() == b.name() })
}

// lastComplete returns the newest complete backup, or the zero value.
func (h history) lastComplete() stored {
	if i := slices.IndexFunc(h, func(b stored) bool { return !b.incomplete }); i >= 0 {
		return h[i]
	}
	return stored{}
}

// due returns when the next backup is due. An incomplete one is repeated once, because a node may only have been restarting.
func (h history) due(every time.Duration, keep int) time.Time {
	switch {
	case len(h) == 0:
		return time.Time{}
	case h[0].incomplete && (len(h) == 1 && keep > 1 || len(h) > 1 && !h[1].incomplete && h[0].at.Sub(h[1].at) < every+retryAfter):
		return h[0].at.Add(retryAfter)
	}
	return h[0].at.Add(every)
}

// kept returns the newest count backups, and the newest complete one.
func (h history) kept(count int) history {
	kept := slices.Clone(h[:min(count, len(h))])
	if last := h.lastComplete(); !last.at.IsZero() && !kept.has(last) {
		kept = append(kept, last)
	}
	return kept
}

// cutoff returns the time before which backups on other disks are no longer needed. It is zero until h has enough backups by itself.
func (h history) cutoff(count int) time.Time {
	if len(h) < count || h.lastComplete().at.IsZero() {
		return time.Time{}
	}
	kept := h.kept(count)
	return kept[len(kept)-1].at
}
