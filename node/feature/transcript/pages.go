package transcript

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/control/roomtable"
)

const (
	keyPrefix  = "transcript/"
	headKey    = keyPrefix + "head"
	pagePrefix = keyPrefix + "page"
	// pageSize is the size at which a page is full. Appending rewrites the last page, so pages are small.
	pageSize = 16 << 10
	// attemptsMax is how often an update is attempted while other writers change the head.
	attemptsMax = 5
	// spacePercentMax is the share of the log's quota above which transcripts stop growing.
	spacePercentMax = 75
)

// head describes the pages. The package comment gives the meaning of its fields.
type head struct {
	Page      int            `json:"page"`
	Bytes     int            `json:"bytes"`
	Languages map[string]int `json:"languages"`
	Truncated bool           `json:"truncated,omitempty"`
	Attached  *attached      `json:"attached,omitempty"`
	Changed   bool           `json:"changed,omitempty"`

	version int64 // of its row; 0 if there is no transcript
}

func (h head) attachedVersion() int64 {
	if h.Attached == nil {
		return 0
	}
	return h.Attached.Version
}

func pageKey(n int) string { return fmt.Sprintf("%s%05d", pagePrefix, n) }

func (l Line) size() int {
	b, _ := json.Marshal(l) // a Line always has an encoding
	return len(b) + 1
}

// batchLen returns how many of the lines fill a page.
func batchLen(lines []Line) (n int) {
	for size := 0; n < len(lines) && size < pageSize; n++ {
		size += lines[n].size()
	}
	return n
}

func readHead(ctx context.Context, t roomtable.Table) (head, error) {
	row, err := t.Get(ctx, headKey)
	h := head{Languages: map[string]int{}, version: row.Version}
	if err == nil && row.Version != 0 {
		err = t.Decode(row, &h)
	}
	return h, err
}

// writeHead replaces the head, provided that it has not changed since h was read.
func writeHead(ctx context.Context, t roomtable.Table, h head) error {
	row, err := t.Encode(headKey, h)
	if err != nil {
		return err
	}
	return t.Update(ctx, eventlog.Update{If: []eventlog.Row{{Key: headKey, Version: h.version}}, Put: []eventlog.Row{row}})
}

// lastPage returns the lines of the page to append to. If the last page is full, it advances h to a new one.
func lastPage(ctx context.Context, t roomtable.Table, h *head) ([]Line, error) {
	lines, size, err := readPage(ctx, t, pageKey(h.Page))
	if size >= pageSize {
		h.Page, lines = h.Page+1, nil
	}
	return lines, err
}

// withPages returns the latest version of each line, given the attached lines and the pages that follow them.
func withPages(ctx context.Context, t roomtable.Table, h head, lines []Line) ([]Line, error) {
	if h.Attached != nil && !h.Changed {
		return lines, nil
	}
	err := scanPages(ctx, t, func(key string, page []Line) error {
		if h.Attached == nil || key >= pageKey(h.Attached.FirstPage) {
			lines = append(lines, page...)
		}
		return nil
	})
	return latest(lines), err
}

// readPage returns the lines of a page and the size of its row. A missing page is empty.
func readPage(ctx context.Context, t roomtable.Table, key string) (lines []Line, size int, err error) {
	row, err := t.Get(ctx, key)
	if err == nil && row.Version != 0 {
		err = t.Decode(row, &lines)
	}
	return lines, len(row.Value), err
}

// scanPages calls visit with each page.
func scanPages(ctx context.Context, t roomtable.Table, visit func(key string, lines []Line) error) error {
	return t.Scan(ctx, pagePrefix, func(row eventlog.Row) error {
		var lines []Line
		if err := t.Decode(row, &lines); err != nil {
			return err
		}
		return visit(row.Key, lines)
	})
}

// commit replaces the lines before of a page with after, provided that the head has not changed since h was read.
func commit(ctx context.Context, t roomtable.Table, h head, key string, before, after []Line) error {
	for _, l := range before {
		h.Languages[l.Language]--
	}
	for _, l := range after {
		h.Languages[l.Language]++
	}
	maps.DeleteFunc(h.Languages, func(tag string, n int) bool { return n <= 0 || tag == "" }) // removals have no language
	h.Changed = h.Attached != nil
	headRow, err1 := t.Encode(headKey, h)
	pageRow, err2 := t.Encode(key, after)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	u := eventlog.Update{If: []eventlog.Row{{Key: headKey, Version: h.version}}, Put: []eventlog.Row{headRow, pageRow}}
	if len(after) == 0 {
		u.Put, u.Delete = u.Put[:1], []string{key}
	}
	return t.Update(ctx, u)
}

// withHead calls update with the current head, and again if another writer was faster.
func withHead(ctx context.Context, t roomtable.Table, update func(head) error) error {
	for attempt := 1; ; attempt++ {
		h, err := readHead(ctx, t)
		if err == nil {
			err = update(h)
		}
		if !errors.Is(err, eventlog.ErrConflict) || attempt == attemptsMax {
			return err
		}
	}
}

// logNearlyFull reports whether the rest of the log's quota must be left to the rooms' events.
func (s *Service) logNearlyFull() bool {
	return s.cfg.Space != nil && s.cfg.Space().Above(spacePercentMax)
}

// appendLines appends lines to the last page, or to a new one if that is full. It truncates the transcript at SizeMax, or
// if the log is nearly full.
func (s *Service) appendLines(ctx context.Context, w *writer, lines []Line) error {
	if len(lines) == 0 {
		return nil
	}
	id, t := w.room, s.table(w.room)
	return withHead(ctx, t, func(h head) (err error) {
		if h.version == 0 && w.last != nil { // the log was lost: leave the earlier pages' keys free for the restore
			h.Page, h.Bytes, h.Languages = w.last.Page+1, w.last.Bytes, maps.Clone(w.last.Languages)
		}
		defer func() {
			if err == nil {
				w.last = &h
			}
		}()
		if h.Truncated {
			return nil
		}
		before, err := lastPage(ctx, t, &h)
		if err != nil {
			return err
		}
		if h.Truncated = s.logNearlyFull(); h.Truncated {
			s.cfg.Logger.Warn("a transcript was truncated because the control log is nearly full", "room", id)
			return commit(ctx, t, h, pageKey(h.Page), before, before)
		}
		after := slices.Clone(before)
		for _, l := range lines {
			if h.Truncated = h.Bytes+l.size() > SizeMax; h.Truncated {
				s.cfg.Logger.Warn("a transcript has reached its size limit", "room", id, "bytes", SizeMax)
				break
			}
			h.Bytes += l.size()
			after = append(after, l)
		}
		return commit(ctx, t, h, pageKey(h.Page), before, after)
	})
}

var errAttached = errors.New("the transcript has moved to the recording's storage")

// rewrite replaces each line for which match returns true with the result of change, or deletes it if change is nil. It
// reports whether any line matched. It returns errAttached if the transcript has moved meanwhile.
func rewrite(ctx context.Context, t roomtable.Table, match func(Line) bool, change func(Line) Line) (found bool, err error) {
	err = scanPages(ctx, t, func(key string, lines []Line) error {
		if !slices.ContainsFunc(lines, match) {
			return nil
		}
		found = true
		return withHead(ctx, t, func(h head) error {
			if h.Attached != nil {
				return errAttached
			}
			before, _, err := readPage(ctx, t, key) // again, because the page must not be older than the head
			if err != nil || len(before) == 0 {
				return err
			}
			var after []Line
			for _, l := range before {
				if !match(l) {
					after = append(after, l)
				} else if change != nil {
					after = append(after, change(l))
				}
			}
			return commit(ctx, t, h, key, before, after)
		})
	})
	return found, err
}

// kept reports whether the room has a recording that is neither deleted nor expired.
func (s *Service) kept(state *room.State) bool {
	return !state.Recording.Since.IsZero() && !state.RecordingExpired(s.cfg.Now(), s.cfg.Keep)
}

// obsolete reports whether the room has no recording, or one whose grace after its expiry has ended.
func (s *Service) obsolete(state *room.State) bool {
	return state.Recording.Since.IsZero() || s.cfg.Horizon().RecordingExpired(state)
}

// Correct replaces the text of a line, or deletes the line if text is empty. The caller has sanitized text. The error wraps
// ErrUnknownLine or control.ErrUnavailable, unless a row is damaged.
func (s *Service) Correct(ctx context.Context, state *room.State, id, text string) error {
	change := func(l Line) Line {
		l.Text, l.Edited = text, true
		return l
	}
	if text == "" {
		change = nil
	}
	match := func(l Line) bool {
		return l.ID == id && l.Text != "" && s.kept(state) && !l.withdrawn(state, s.cfg.Forgotten)
	}
	t := s.table(state.ID)
	h, err := readHead(ctx, t)
	found := false
	if err == nil && h.Attached == nil {
		if found, err = rewrite(ctx, t, match, change); err == nil {
			h, err = readHead(ctx, t) // a move may have deleted the pages before they were read
		}
	}
	switch {
	case err != nil && !errors.Is(err, errAttached):
		return err
	case err == nil && found:
		return nil
	case err == nil && h.Attached == nil:
		return ErrUnknownLine
	}
	return s.correctAttached(ctx, t, match, change)
}

// Prune deletes what a room may no longer keep: the whole transcript if the recording was deleted, erased or has expired,
// and otherwise the lines that were removed or whose consent has ended.
// Read omits such lines even before they are deleted. For an ended room, Prune also schedules the move to the recording's storage.
func (s *Service) Prune(ctx context.Context, state *room.State) error {
	recorded := !state.Recording.Since.IsZero() || !state.Recording.DeletedAt.IsZero()
	if state.Erased.At.IsZero() && (!recorded || !state.Captions.InUse()) {
		return nil
	}
	t := s.table(state.ID)
	if s.obsolete(state) {
		return s.deleteTranscript(ctx, t, state)
	}
	h, err := readHead(ctx, t)
	if err != nil || h.version == 0 {
		return err
	}
	if state, err = s.cfg.Rooms.Sync(ctx, state.ID); err != nil { // an outdated state could lack a consent
		return err
	}
	if state.Phase == room.Ended && s.needsMove(h, state) {
		s.scheduleMove(state.ID, moveDelay)
	}
	if h.Attached != nil { // the move deletes the lines, because the pages must keep their removals until then
		return nil
	}
	doomed, err := prunable(ctx, t, func(l Line) bool { return l.Text == "" || l.withdrawn(state, s.cfg.Forgotten) })
	if err != nil || len(doomed) == 0 {
		return err
	}
	// Pages are rewritten in order, so a failure cannot leave an earlier version as the latest one.
	_, err = rewrite(ctx, t, func(l Line) bool { return doomed[l.fingerprint()] }, nil)
	if errors.Is(err, errAttached) {
		return nil
	}
	return err
}

// deleteTranscript deletes the rows of a recording that no longer exists. It confirms an expiry with the log, because the replay
// may have been kept since state was read.
func (s *Service) deleteTranscript(ctx context.Context, t roomtable.Table, state *room.State) error {
	if h, err := readHead(ctx, t); !state.Recording.Since.IsZero() && (err != nil || h.version != 0) {
		if state, err = s.cfg.Rooms.Sync(ctx, state.ID); err != nil || !s.obsolete(state) {
			return err
		}
	}
	return t.DeleteAll(ctx, keyPrefix)
}

// fingerprint identifies one version of a line.
func (l Line) fingerprint() [sha256.Size]byte {
	l.Text, l.Edited = strconv.FormatBool(l.Text == ""), false // Correct may change these during a Prune
	b, _ := json.Marshal(l)                                    // a Line always has an encoding
	return sha256.Sum256(b)
}

// prunable returns the fingerprints of the stored versions that are invalid, and of all versions of each line whose latest
// version is invalid.
func prunable(ctx context.Context, t roomtable.Table, invalid func(Line) bool) (map[[sha256.Size]byte]bool, error) {
	var all []Line
	if err := scanPages(ctx, t, func(_ string, page []Line) error { all = append(all, page...); return nil }); err != nil {
		return nil, err
	}
	removed := map[string]bool{}
	for _, l := range all {
		removed[l.ID] = invalid(l)
	}
	doomed := map[[sha256.Size]byte]bool{}
	for _, l := range all {
		if removed[l.ID] || invalid(l) {
			doomed[l.fingerprint()] = true
		}
	}
	return doomed, nil
}
