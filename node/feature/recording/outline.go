package recording

import (
	"context"
	"errors"
	"os"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/roomtable"
	"rotunda/node/feature"
	"rotunda/node/feature/recording/podcast"
	"rotunda/node/feature/recording/store"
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
	Audio    string        `json:"audio"` // Room.AudioVersion of the file
	Began    time.Time     `json:"began"`
	Length   time.Duration `json:"length"` // 0 if the recording has no audio
	Skips    []store.Skip  `json:"skips,omitempty"`
	Bytes    int64         `json:"bytes"` // of the Ogg file, without its comment header
	Complete bool          `json:"complete"`

	Speakers []rotunda.SSRC `json:"speakers,omitzero"` // nil if a release up to 0.9.0 stored the outline
}

// index returns the part of the file's index in which the outline can place chapters.
func (o outline) index() RecordedIndex {
	index := store.Index{Began: o.Began, Length: o.Length, Skips: o.Skips}
	if len(o.Skips) == outlineSkipsMax {
		index.Length = o.Skips[outlineSkipsMax-1].At
	}
	return RecordedIndex{Index: index}
}

// outlineOf describes a file from Store.File that was built for the room r.
func outlineOf(f *os.File, r store.Room) (outline, error) {
	index, size, err := store.IndexOf(f)
	if err != nil {
		return outline{}, err
	}
	head, replaces, err := podcast.Tags{}.OggHead(f)
	_, complete := store.Describe(f)
	return outline{
		Audio: r.AudioVersion(), Began: index.Began, Length: index.Length, Skips: index.Skips[:min(len(index.Skips), outlineSkipsMax)],
		Bytes: size - replaces + int64(len(head)-podcast.Tags{}.OggSize()), Complete: complete, Speakers: RecordedIndex{Index: index}.speakers(),
	}, err
}

// outlines reads and writes the outlines in the log.
type outlines struct {
	host  *feature.Host
	store *store.Store
}

func roomTable(h *feature.Host, id rotunda.RoomID) roomtable.Table {
	return roomtable.Table{Room: id, Rooms: h.Control, Rows: h.Log.Table(id)}
}

// get returns the outline of a room's current audio, if it is known. It builds nothing. If this node has cached a file and the log
// has no outline or a less complete one, get stores the file's outline.
func (o outlines) get(ctx context.Context, id rotunda.RoomID, r store.Room) (found outline, known bool, err error) {
	t := roomTable(o.host, id)
	row, err := t.Get(ctx, outlineKey)
	if err != nil {
		return found, false, err
	}
	known = row.Version != 0 && t.Decode(row, &found) == nil && found.Audio == r.AudioVersion() // a damaged row is replaced
	if known && found.Complete && found.Speakers != nil {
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
func (o outlines) cached(id rotunda.RoomID, r store.Room) (outline, bool) {
	f, err := o.store.Cached(id, r)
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
