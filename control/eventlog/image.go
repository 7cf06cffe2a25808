package eventlog

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"rotunda"
)

// Clock is a vector clock. It maps the name of a log to one of its revisions. A restored log has a new name.
type Clock map[string]int64

// Covers reports whether c includes all revisions of other.
func (c Clock) Covers(other Clock) bool {
	for log, revision := range other {
		if own, ok := c[log]; !ok || own < revision {
			return false
		}
	}
	return true
}

// Join returns the later revision of each log.
func (c Clock) Join(other Clock) Clock {
	all := union(c, nil)
	for log, revision := range other {
		all[log] = max(all[log], revision)
	}
	return all
}

// Related reports whether two clocks belong to descendants of the same log.
func (c Clock) Related(other Clock) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(c)), func(log string) bool { return log != "" && other.Covers(Clock{log: 0}) })
}

// Lineage records which writes a log has received from restores. The log stores it, and its backups include it.
type Lineage struct {
	Seen     Clock      `json:"seen,omitempty"`   // a row that was written within this clock and is absent has been deleted
	Undone   Clock      `json:"undone,omitempty"` // the writes that a rollback has discarded
	Restores []Restored `json:"restores,omitempty"`
}

// Restored lists the revisions in which a restore copied writes from other logs, as inclusive ranges.
type Restored struct {
	From      Clock      `json:"from"`
	Revisions [][2]int64 `json:"revisions"`
}

// Add appends a revision, which must be later than the others.
func (r *Restored) Add(revision int64) {
	if n := len(r.Revisions); n > 0 && r.Revisions[n-1][1] == revision-1 {
		r.Revisions[n-1][1] = revision
	} else {
		r.Revisions = append(r.Revisions, [2]int64{revision, revision})
	}
}

// Image is a copy of a whole log. It is not modified after it has been built, and is not safe for concurrent use.
type Image struct {
	Lineage
	Log     string
	Taken   time.Time
	Streams map[rotunda.RoomID]Stream
	// Undated marks a backup of an earlier release, which has no revisions.
	Undated bool
	// Live marks the image of a log that nodes are using. A merge only extends its histories.
	Live bool
	// Damaged and Forked list the streams of which a merge has dropped events, because they were damaged or conflicted with another history.
	Damaged, Forked []rotunda.RoomID
}

// Stream is a stream and its table in an Image.
type Stream struct {
	History *History // nil if there are only rows
	Rows    map[string]Value
}

// History is the entries, segments and snapshots of a stream.
type History struct {
	Reader  Reader
	Head    Position
	Version Version // of the head

	verified, broken bool
}

// Value is the content of a row.
type Value struct {
	Data    []byte
	Version Version
}

// Version identifies a write.
type Version struct {
	log      string
	Revision int64
	from     Clock // if a restore has copied the write, the original is within this clock
}

func (v Version) within(c Clock) bool {
	revision, ok := c[v.log]
	return ok && revision >= v.Revision || v.from != nil && c.Covers(v.from)
}

// NewImage returns an image of a log at a revision, without streams.
func NewImage(log string, revision int64, lineage Lineage, taken time.Time) *Image {
	lineage.Seen = lineage.Seen.Join(nil)
	lineage.Seen[log] = revision
	return &Image{Lineage: lineage, Log: log, Taken: taken, Streams: map[rotunda.RoomID]Stream{}}
}

func (im *Image) versionAt(revision int64) Version {
	for _, r := range im.Restores {
		i, _ := slices.BinarySearchFunc(r.Revisions, revision, func(span [2]int64, at int64) int { return int(span[1] - at) })
		if i < len(r.Revisions) && r.Revisions[i][0] <= revision {
			return Version{im.Log, revision, r.From}
		}
	}
	return Version{log: im.Log, Revision: revision}
}

// AddHistory adds the history of a stream, whose head was written at a revision.
func (im *Image) AddHistory(id rotunda.RoomID, r Reader, head Position, revision int64) {
	im.Streams[id] = Stream{&History{Reader: r, Head: head, Version: im.versionAt(revision)}, im.Streams[id].Rows}
}

// AddRow adds a row. Its Version is the revision at which it was written.
func (im *Image) AddRow(id rotunda.RoomID, r Row) {
	s := im.Streams[id]
	if s.Rows == nil {
		s.Rows = map[string]Value{}
		im.Streams[id] = s
	}
	s.Rows[r.Key] = Value{r.Value, im.versionAt(r.Version)}
}

// Change is a difference between two images in one stream.
type Change struct {
	ID       rotunda.RoomID
	From, To Stream
	Rows     []string // the sorted keys that are added, changed or deleted
}

// ChangesTo returns the streams that differ in another image, sorted by ID.
func (im *Image) ChangesTo(to *Image) (all []Change) {
	for _, id := range slices.Sorted(maps.Keys(union(im.Streams, to.Streams))) {
		c := Change{ID: id, From: im.Streams[id], To: to.Streams[id]}
		for key := range union(c.From.Rows, c.To.Rows) {
			old, had := c.From.Rows[key]
			if next, has := c.To.Rows[key]; had != has || !bytes.Equal(old.Data, next.Data) {
				c.Rows = append(c.Rows, key)
			}
		}
		if slices.Sort(c.Rows); len(c.Rows) > 0 || c.Moves() {
			all = append(all, c)
		}
	}
	return all
}

// Moves reports whether the change replaces the stream's history.
func (c Change) Moves() bool {
	return c.From.End() != c.To.End() || c.From.History == nil && c.To.History != nil
}

// End returns the end of the stream.
func (s Stream) End() Position {
	if s.History == nil {
		return Position{}
	}
	return s.History.Head
}

// After returns the lineage that the log of im has after a restore has changed it to merged in the given revisions.
func (im *Image) After(merged *Image, written Restored) Lineage {
	next := Lineage{Seen: merged.Seen.Join(nil), Undone: merged.Undone, Restores: im.Restores}
	if delete(next.Seen, im.Log); len(next.Seen) > 0 && len(written.Revisions) > 0 {
		next.Restores = append(slices.Clip(next.Restores), Restored{next.Seen, written.Revisions})
	}
	return next
}

func union[K comparable, V any](a, b map[K]V) map[K]V {
	all := make(map[K]V, max(len(a), len(b)))
	maps.Copy(all, a)
	maps.Copy(all, b)
	return all
}
