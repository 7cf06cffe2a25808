package control

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/atomicfile"
	"rotunda/control/eventlog"
)

const (
	// checkpointsMax is how many rooms have a checkpoint. The least recently updated are evicted.
	checkpointsMax = 10_000
	// checkpointEvery is how often the file is written and synced. A power failure loses only the latest checkpoints.
	checkpointEvery = time.Second
	// checkpointBytesMax bounds the file: a line has at most 20 + 64 + 64 bytes and 3 more.
	checkpointBytesMax = (checkpointsMax + 3) * 151
	// logIDMax is the longest id of a log.
	logIDMax = 64
)

// checkpoints records the last position that this node has seen of each room, across restarts. A log with the same ID
// that lacks such a position has lost data. Without a path, checkpoints are kept in memory only.
//
// The file has the log's id, a line for each room, the latest last, and a sum over the lines before. Files of the first release
// have no id:
//
//	log <id>
//	<seq> <hash, 64 hex digits> <room>
//	sha256 <64 hex digits>
type checkpoints struct {
	disk    *atomicfile.Disk
	path    string
	logger  *slog.Logger
	loading sync.Once

	mu    sync.Mutex // guards the rest
	log   string     // the log's id; empty: not known yet
	logs  int        // how often the log was replaced
	seen  map[rotunda.RoomID]seen
	count uint64 // of notes
	dirty bool
}

type seen struct {
	at   eventlog.Position
	note uint64 // grows with every note: the oldest are forgotten first
}

func newCheckpoints(d *atomicfile.Disk, path string, logger *slog.Logger) *checkpoints {
	return &checkpoints{disk: d, path: path, logger: logger, seen: map[rotunda.RoomID]seen{}}
}

// note remembers a position, unless a later one is known.
func (w *checkpoints) note(id rotunda.RoomID, at eventlog.Position) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if at.Seq <= w.seen[id].at.Seq {
		return
	}
	w.count++
	w.seen[id] = seen{at, w.count}
	w.dirty = true
	if len(w.seen) > checkpointsMax {
		lines := w.sorted()
		for _, l := range lines[:checkpointsMax/10] { // several at once: sorting takes a while
			delete(w.seen, l.room)
		}
	}
}

// meet records the log's ID and reports whether it replaces another. If so, all checkpoints are discarded.
func (w *checkpoints) meet(log string) (another bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if log == w.log || log == "" || len(log) > logIDMax {
		return false
	}
	another = w.log != ""
	w.log, w.dirty = log, true
	if another {
		w.logs++
		clear(w.seen)
	}
	return another
}

// met returns how often the log was replaced.
func (w *checkpoints) met() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.logs
}

// position is the last position known of a room.
func (w *checkpoints) position(id rotunda.RoomID) (eventlog.Position, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s, ok := w.seen[id]
	return s.at, ok
}

type checkpointLine struct {
	room rotunda.RoomID
	seen
}

// sorted lists what is known, the oldest notes first. The caller holds w.mu.
func (w *checkpoints) sorted() []checkpointLine {
	lines := make([]checkpointLine, 0, len(w.seen))
	for id, s := range w.seen {
		lines = append(lines, checkpointLine{id, s})
	}
	slices.SortFunc(lines, func(a, b checkpointLine) int { return cmp.Compare(a.note, b.note) })
	return lines
}

// LogReplaced reports whether this node has used another log than the one with the given id, since it started or just before.
func (c *Control) LogReplaced(log string) bool {
	w := c.checkpoints
	w.load()
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.logs > 0 || w.log != "" && w.log != log
}

// load reads the file once. A damaged file is renamed and reported.
func (w *checkpoints) load() { w.loading.Do(w.read) }

func (w *checkpoints) read() {
	if w.path == "" {
		return
	}
	b, err := os.ReadFile(w.path)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err == nil {
		err = w.parse(b)
	}
	if err != nil {
		w.logger.Error("cannot read the checkpoint file; moving it aside", "file", w.path, "error", err)
		if err := os.Rename(w.path, w.path+".damaged"); err != nil {
			w.logger.Error("failed to move the checkpoint file aside", "error", err)
		}
	}
}

var errCheckpointFile = errors.New("damaged")

// parse loads the file's content. On error it changes nothing.
func (w *checkpoints) parse(b []byte) error {
	body := bytes.LastIndexByte(bytes.TrimSuffix(b, []byte("\n")), '\n') + 1
	if len(b) > checkpointBytesMax || string(b[body:]) != checkpointSum(b[:body]) {
		return errCheckpointFile
	}
	known, count, log := map[rotunda.RoomID]seen{}, uint64(0), ""
	lines := b[:body]
	if rest, ok := bytes.CutPrefix(lines, []byte("log ")); ok {
		id, rest, _ := bytes.Cut(rest, []byte("\n"))
		log, lines = string(id), rest
	}
	for line := range bytes.Lines(lines) {
		var s seen
		var hash []byte
		var id rotunda.RoomID
		if n, err := fmt.Sscanf(string(line), "%d %x %s\n", &s.at.Seq, &hash, &id); n != 3 || err != nil || len(hash) != len(s.at.Hash) || id.Valid() != nil {
			return errCheckpointFile
		}
		copy(s.at.Hash[:], hash)
		count++
		s.note = count
		known[id] = s
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.log, w.seen, w.count = log, known, count
	return nil
}

func checkpointSum(body []byte) string {
	sum := sha256.Sum256(body)
	return "sha256 " + hex.EncodeToString(sum[:]) + "\n"
}

// run saves changes periodically, and once more when ctx ends.
func (w *checkpoints) run(ctx context.Context) error {
	tick := time.NewTicker(checkpointEvery)
	defer tick.Stop()
	for failing := false; ; {
		var ended error
		select {
		case <-ctx.Done():
			ended = ctx.Err()
		case <-tick.C:
		}
		err := w.save()
		if err != nil && !failing { // log a persistent failure only once
			w.logger.Error("failed to write the checkpoint file", "file", w.path, "error", err)
		}
		failing = err != nil
		if ended != nil {
			return ended
		}
	}
}

// save atomically replaces the file if anything changed.
func (w *checkpoints) save() error {
	w.mu.Lock()
	if w.path == "" || !w.dirty {
		w.mu.Unlock()
		return nil
	}
	w.dirty = false
	log, lines := w.log, w.sorted()
	w.mu.Unlock()
	var b bytes.Buffer
	if log != "" {
		fmt.Fprintf(&b, "log %s\n", log)
	}
	for _, l := range lines {
		fmt.Fprintf(&b, "%d %x %s\n", l.at.Seq, l.at.Hash[:], l.room)
	}
	b.WriteString(checkpointSum(b.Bytes()))
	err := w.disk.Replace(w.path, b.Bytes())
	if err != nil {
		w.mu.Lock()
		w.dirty = true
		w.mu.Unlock()
	}
	return err
}

// verifyCheckpoints compares the saved checkpoints with the log, so that a rollback is reported at startup. It only
// reports; affected rooms are refused when they are loaded.
func (fs *followers) verifyCheckpoints(ctx context.Context, before []checkpointLine) error {
	broken, logs := 0, fs.c.checkpoints.met()
	for _, l := range before {
		for {
			rctx, cancel := context.WithTimeout(ctx, commandMax)
			_, _, err := fs.cfg.Log.Read(rctx, l.room, l.at, 1)
			cancel()
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if errors.Is(err, eventlog.ErrUnavailable) {
				select {
				case <-ctx.Done():
					return ctx.Err()
				case <-time.After(brokenWait):
				}
				continue
			}
			if errors.Is(err, eventlog.ErrBroken) {
				if fs.replaced(ctx, logs) {
					return nil
				}
				broken++
				fs.cfg.Metrics.LogDamaged.Inc()
				fs.cfg.Logger.Error("room's log does not match this node's checkpoint", "room", l.room, "error", err)
			}
			break
		}
	}
	if broken > 0 {
		fs.cfg.Logger.Error("the log was rolled back or is damaged; refusing to serve the affected rooms", "rooms", broken, "of", len(before))
	}
	return nil
}
