package recording

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/roomtable"
	"rotunda/node/feature"
	"rotunda/node/feature/recording/podcast"
)

const (
	// outlineKey is the row of a room's table that holds its outline.
	outlineKey = rowPrefix + "outline"
	// outlineSkipsMax keeps a row below the table's limit of 100 kB. Chapters after the last stored skip are not in the feed.
	outlineSkipsMax = 1000
)

// outline is what a podcast feed needs to know about a recording's file. It is stored in the log, so that any node can write a feed
// without building a file.
type outline struct {
	Audio    string        `json:"audio"` // Room.audioVersion of the file
	Began    time.Time     `json:"began"`
	Length   time.Duration `json:"length"` // 0 if the recording has no audio
	Skips    []Skip        `json:"skips,omitempty"`
	Bytes    int64         `json:"bytes"` // of the Ogg file, without its comment header
	Complete bool          `json:"complete"`
}

// audioVersion identifies the edits and withdrawals that determine a recording's audio. It is empty if there are none. It is part
// of episode URLs, so it must not change between releases.
func (r Room) audioVersion() string {
	if len(r.Withdrawn)+len(r.Dropped)+len(r.Cuts) == 0 && r.TrimStart.IsZero() && r.TrimEnd.IsZero() {
		return ""
	}
	version := digest(timesOf(r.Withdrawn), r.TrimStart.UnixMilli(), r.TrimEnd.UnixMilli(), r.Dropped)
	for _, cut := range r.Cuts {
		version = digest(version, cut.From.UnixMilli(), cut.Until.UnixMilli())
	}
	return version
}

// index returns the part of the file's index in which the outline can place chapters.
func (o outline) index() RecordedIndex {
	index := Index{Began: o.Began, Length: o.Length, Skips: o.Skips}
	if len(o.Skips) == outlineSkipsMax {
		index.Length = o.Skips[outlineSkipsMax-1].At
	}
	return RecordedIndex{Index: index}
}

// outlineOf describes a file from Store.File that was built for the room r.
func outlineOf(f *os.File, r Room) (outline, error) {
	index, size, err := IndexOf(f)
	if err != nil {
		return outline{}, err
	}
	head, replaces, err := podcast.Tags{}.OggHead(f)
	_, complete := Describe(f)
	return outline{
		Audio: r.audioVersion(), Began: index.Began, Length: index.Length, Skips: index.Skips[:min(len(index.Skips), outlineSkipsMax)],
		Bytes: size - replaces + int64(len(head)-podcast.Tags{}.OggSize()), Complete: complete,
	}, err
}

// outlines reads and writes the outlines in the log.
type outlines struct {
	host  *feature.Host
	store *Store
}

func roomTable(h *feature.Host, id rotunda.RoomID) roomtable.Table {
	return roomtable.Table{Room: id, Rooms: h.Control, Rows: h.Log.Table(id)}
}

// get returns the outline of a room's current audio, if it is known. It builds nothing. If this node has cached a file and the log
// has no outline or a less complete one, get stores the file's outline.
func (o outlines) get(ctx context.Context, id rotunda.RoomID, r Room) (found outline, known bool, err error) {
	t := roomTable(o.host, id)
	row, err := t.Get(ctx, outlineKey)
	if err != nil {
		return found, false, err
	}
	known = row.Version != 0 && t.Decode(row, &found) == nil && found.Audio == r.audioVersion() // a damaged row is replaced
	if known && found.Complete {
		return found, true, nil
	}
	cached, ok := o.cached(id, r)
	if !ok || known && found.Length > 0 && !cached.Complete {
		return found, known, nil
	}
	if err := o.put(ctx, id, cached, row); err != nil && !errors.Is(err, eventlog.ErrConflict) {
		o.host.Logger.Debug("cannot store a recording's outline yet", "room", id, "error", err)
	}
	return cached, true, nil
}

// cached returns the outline of the file in this node's cache.
func (o outlines) cached(id rotunda.RoomID, r Room) (outline, bool) {
	stem := o.store.disk.cacheStem(id, r)
	f, err := openCached(stem)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = openCached(stem + partSuffix)
	}
	if err != nil {
		return outline{}, false
	}
	defer f.Close()
	found, err := outlineOf(f, r)
	return found, err == nil
}

// put stores an outline, provided that the given rows have not changed.
func (o outlines) put(ctx context.Context, id rotunda.RoomID, value outline, unchanged ...eventlog.Row) error {
	t := roomTable(o.host, id)
	row, err := t.Encode(outlineKey, value)
	if err != nil {
		return err
	}
	return t.Update(ctx, eventlog.Update{If: unchanged, Put: []eventlog.Row{row}})
}
