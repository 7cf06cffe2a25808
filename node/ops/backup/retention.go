package backup

import (
	"cmp"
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

// kind is the end of a stored backup's name.
type kind string

const (
	regular kind = ""
	// update is a partial backup that the schedule writes between its whole ones.
	update kind = ".update"
	// beforeUpgrade is the last local backup of an earlier build, and lostLog is the last one with writes that the log has lost.
	beforeUpgrade kind = ".before-upgrade" + nameSuffix
	lostLog       kind = ".lost-log" + nameSuffix
)

// stored identifies a scheduled or local backup.
type stored struct {
	node       rotunda.NodeID
	at         time.Time
	kind       kind
	incomplete bool   // it can be restored, but lacks some data
	file       string // set only by neighbors
}

// name returns the name under which the backup is written, before it is known to be incomplete.
func (b stored) name() string {
	return cmp.Or(b.file, string(b.node)+"_"+b.at.UTC().Format(timeLayout)+cmp.Or(string(b.kind), nameSuffix))
}

// parseName is the inverse of stored.name. It also accepts incompleteSuffix.
func parseName(name string) (b stored, ok bool) {
	id, rest, _ := strings.Cut(name, "_")
	stamp, _, _ := strings.Cut(rest, ".")
	at, err := time.Parse(timeLayout, stamp)
	switch suffix := rest[len(stamp):]; kind(suffix) {
	case nameSuffix, incompleteSuffix:
		b.incomplete = suffix == incompleteSuffix
	case update, beforeUpgrade, lostLog:
		b.kind = kind(suffix)
	default:
		return b, false
	}
	b.node, b.at = rotunda.NodeID(id), at
	return b, err == nil && at.Format(timeLayout) == stamp
}

// history lists backups, the newest first.
type history []stored

// historyOf returns the backups for which include returns true.
func historyOf(all []stored, include func(stored) bool) history {
	h := slices.DeleteFunc(slices.Clone(all), func(b stored) bool { return !include(b) })
	slices.SortStableFunc(h, func(a, b stored) int { return b.at.Compare(a.at) })
	return h
}

func everything(stored) bool { return true }

// newest returns the zero value if h is empty.
func (h history) newest() stored { return cmp.Or(h...) }

func (h history) has(b stored) bool {
	return slices.ContainsFunc(h, func(other stored) bool { return other.name() == b.name() })
}

// lastComplete returns the newest complete backup, or the zero value.
func (h history) lastComplete() stored {
	return historyOf(h, func(b stored) bool { return !b.incomplete }).newest()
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

// of returns the backups of one kind.
func (h history) of(k kind) history { return historyOf(h, func(b stored) bool { return b.kind == k }) }

// daily returns the newest backup, and the first one of each day that is not older than dailyFor.
func (h history) daily(now time.Time) (kept history) {
	for i, b := range h {
		if first := i == len(h)-1 || !sameDay(b.at, h[i+1].at); i == 0 || first && now.Sub(b.at) < dailyFor {
			kept = append(kept, b)
		}
	}
	return kept
}

func sameDay(a, b time.Time) bool {
	return a.Truncate(24 * time.Hour).Equal(b.Truncate(24 * time.Hour))
}
