package transcript

import (
	"bytes"
	"cmp"
	"compress/flate"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/control/roomtable"
	"rotunda/internal/jobstatus"
	"rotunda/internal/wait"
	"rotunda/node/feature"
)

// After a room has ended, its lines move from the pages to the recording's attachment. A later correction is appended to a
// new page, where it replaces the attached line at once. It is merged into a new version of the attachment soon afterwards.

const (
	// attachedFormat is the first byte of an attachment's content. The rest is a deflated JSON array of lines.
	attachedFormat = 1
	// moveDelay lets the last lines of a room, or a series of corrections, share one version.
	moveDelay = 20 * time.Second
	// moveRetry is the pause after a failure, and moveTimeout limits one attempt.
	moveRetry, moveTimeout = 2 * time.Minute, time.Minute
	// movesMax limits the rooms that wait to be moved. The periodic pass over all rooms finds any others.
	movesMax = 4096
)

// attached describes the current version of the attachment.
type attached struct {
	Version int64 `json:"version"`
	// FirstPage is the first page whose lines the version lacks. Earlier pages are obsolete.
	FirstPage int `json:"firstPage"`
	// Consents lists the consents that its lines depend on, so that a withdrawal is noticed without reading them.
	Consents map[rotunda.UserID]int64 `json:"consents,omitempty"`
	// Clean means that the obsolete pages and versions have been deleted.
	Clean bool `json:"clean,omitempty"`
}

func encodeAttached(lines []Line) ([]byte, error) {
	b := bytes.NewBuffer([]byte{attachedFormat})
	w, err := flate.NewWriter(b, flate.DefaultCompression)
	if err != nil {
		return nil, err
	}
	err = errors.Join(json.NewEncoder(w).Encode(lines), w.Close())
	return b.Bytes(), err
}

func decodeAttached(data []byte) (lines []Line, err error) {
	if len(data) == 0 || data[0] != attachedFormat {
		return nil, errors.New("unknown format")
	}
	err = json.NewDecoder(io.LimitReader(flate.NewReader(bytes.NewReader(data[1:])), 8*SizeMax)).Decode(&lines)
	return lines, err
}

// readAttached returns the lines of the latest version that is not older than atLeast. There are none if atLeast is 0 and the
// recording has no attachment.
func (s *Service) readAttached(ctx context.Context, id rotunda.RoomID, atLeast int64) (lines []Line, version int64, err error) {
	store := s.cfg.Attachments()
	if store == nil {
		return nil, 0, fmt.Errorf("%w: this node does not serve recordings", control.ErrUnavailable)
	}
	a, err := store.Attachment(ctx, id, atLeast)
	if err != nil {
		return nil, 0, fmt.Errorf("read the transcript from the recording's storage: %w: %w", control.ErrUnavailable, err)
	}
	if a.Version == 0 {
		return nil, 0, nil
	}
	data, err := s.cfg.Rooms.OpenRow(id, a.Data)
	if err == nil {
		lines, err = decodeAttached(data)
	}
	if err != nil {
		return nil, 0, fmt.Errorf("room %s: version %d of the transcript: %w", id, a.Version, err)
	}
	return lines, a.Version, nil
}

// scheduleMove makes runMoves look at an ended room after a delay.
func (s *Service) scheduleMove(id rotunda.RoomID, delay time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, scheduled := s.moves[id]; !scheduled && len(s.moves) < movesMax {
		s.moves[id] = s.cfg.Now().Add(delay)
	}
}

func (s *Service) takeDueMoves() (due []rotunda.RoomID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, at := range s.moves {
		if !s.cfg.Now().Before(at) {
			due = append(due, id)
			delete(s.moves, id)
		}
	}
	return due
}

// runMoves moves the scheduled transcripts until ctx ends. Several nodes may move the same one.
func (s *Service) runMoves(ctx context.Context) {
	for wait.Sleep(ctx, moveDelay/4) {
		store := s.cfg.Attachments()
		if store == nil {
			continue
		}
		for _, id := range s.takeDueMoves() {
			err := s.move(ctx, store, id)
			switch {
			case ctx.Err() != nil:
				return
			case errors.Is(err, eventlog.ErrConflict):
				s.scheduleMove(id, moveDelay)
				continue
			case err != nil:
				s.cfg.Logger.Warn("failed to move a transcript to the recording's storage; will retry", "room", id, "error", err)
				s.scheduleMove(id, moveRetry)
			}
			s.cfg.Jobs.Record(jobstatus.TranscriptStorage, string(id), err)
		}
	}
}

// needsMove reports whether the log has lines of an ended room, or the attachment has lines that must be deleted.
func (s *Service) needsMove(h head, state *room.State) bool {
	a := h.Attached
	return h.version != 0 && (a == nil || h.Changed || !a.Clean || Line{Consents: a.Consents}.withdrawn(state, s.cfg.Forgotten))
}

// move writes the valid lines of an ended room to a new version of the attachment, and deletes all other copies.
func (s *Service) move(ctx context.Context, store feature.Attachments, id rotunda.RoomID) error {
	ctx, cancel := context.WithTimeout(ctx, moveTimeout)
	defer cancel()
	state, err := s.cfg.Rooms.Sync(ctx, id)
	if err != nil || s.obsolete(state) {
		return err
	}
	t := s.table(id)
	h, err := readHead(ctx, t)
	if err != nil || !s.needsMove(h, state) {
		return err
	}
	lines, version, err := s.readAttached(ctx, id, h.attachedVersion()) // after a restore, it can be newer than the head
	if err != nil {
		return err
	}
	if lines, err = withPages(ctx, t, h, lines); err != nil {
		return err
	}
	lines = slices.DeleteFunc(lines, func(l Line) bool { return l.withdrawn(state, s.cfg.Forgotten) })
	h.attach(max(version+1, s.cfg.Now().UnixMicro()), lines)
	// If another node has moved the transcript meanwhile, lines may lack the corrections in the pages that it deleted. Storing them
	// would leave deleted text in a version that is newer than the committed one, and is therefore not removed.
	if latest, err := readHead(ctx, t); err != nil || latest.version != h.version {
		return cmp.Or(err, eventlog.ErrConflict)
	}
	data, err := encodeAttached(lines)
	if err == nil {
		data, err = s.cfg.Rooms.SealRow(id, data)
	}
	if err == nil {
		err = store.PutAttachment(ctx, id, h.Attached.Version, data)
	}
	if err == nil {
		err = writeHead(ctx, t, h)
	}
	if err != nil {
		return err
	}
	return s.deleteObsolete(ctx, store, t, *h.Attached)
}

// attach updates the head for a version of the attachment that has the given lines.
func (h *head) attach(version int64, lines []Line) {
	h.Page, h.Changed, h.Languages = h.Page+1, false, map[string]int{}
	h.Attached = &attached{Version: version, FirstPage: h.Page, Consents: map[rotunda.UserID]int64{}}
	for _, l := range lines {
		h.Languages[l.Language]++
		maps.Copy(h.Attached.Consents, l.Consents)
	}
}

// deleteObsolete deletes the pages and versions that a replaces.
func (s *Service) deleteObsolete(ctx context.Context, store feature.Attachments, t roomtable.Table, a attached) error {
	var obsolete []string
	err := t.Scan(ctx, pagePrefix, func(row eventlog.Row) error {
		if row.Key < pageKey(a.FirstPage) {
			obsolete = append(obsolete, row.Key)
		}
		return nil
	})
	for keys := range slices.Chunk(obsolete, eventlog.RowsMax) {
		err = errors.Join(err, t.Update(ctx, eventlog.Update{Delete: keys}))
	}
	if err := errors.Join(err, store.CommitAttachment(ctx, t.Room, a.Version)); err != nil {
		return err
	}
	return withHead(ctx, t, func(h head) error {
		if h.attachedVersion() != a.Version {
			return nil
		}
		h.Attached.Clean = true
		return writeHead(ctx, t, h)
	})
}

// correctAttached appends a correction of an attached line.
func (s *Service) correctAttached(ctx context.Context, t roomtable.Table, match func(Line) bool, change func(Line) Line) error {
	defer s.scheduleMove(t.Room, moveDelay)
	return withHead(ctx, t, func(h head) error {
		lines, err := s.linesAt(ctx, t, h)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(lines, match)
		if i < 0 {
			return ErrUnknownLine
		}
		correction := Line{ID: lines[i].ID}
		if change != nil {
			correction = change(lines[i])
		}
		before, err := lastPage(ctx, t, &h)
		if err != nil {
			return err
		}
		return commit(ctx, t, h, pageKey(h.Page), before, append(slices.Clone(before), correction))
	})
}
