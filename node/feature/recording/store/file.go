package store

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/singleflight"

	"rotunda"
	"rotunda/control/room"
	"rotunda/internal/wait"
	"rotunda/node/audio/opus"
	"rotunda/node/feature/recording/segment"
)

// A cached file is named recording-KEY[-VARIANT][.part]=HASH, and a file derived from it has +NAME=HASH appended.
// VARIANT is empty for the floor, the language of a channel, or track_DIGEST for a speaker's track.
// KEY identifies the consents and edits, .part marks an incomplete recording, and HASH is the hash of the content.
const (
	filePrefix, tempPrefix   = "recording-", "making-"
	partSuffix, trackVariant = ".part", "track_"

	// If a file is incomplete because a read from a holder failed during its build, the store serves it for
	// rebuildPause before it tries to build it again.
	rebuildPause = 10 * time.Second
	// withholdFor limits how long unreadable segments block a download. After that, the rest is served as an incomplete file.
	withholdFor = time.Hour
	// stopWait is how long a build waits for holders that have not yet seen the end of the room.
	stopWait = 2 * time.Second
	// reportWait is how long after the end of a run a build waits for its report.
	reportWait = 5 * time.Second
)

var (
	errStopped = errors.New("the node is stopping")
	errChanged = fmt.Errorf("the recording changed while its file was being built: %w", ErrNone)
)

// builder builds the files and excerpts of recordings, and caches the files on the disk.
type builder struct {
	cfg      *Config
	disk     *disk
	catalog  *catalog
	surveyor *surveyor
	comparer *comparer

	// Each kind of file has its own queue, because a channel without premixes or an MP3 file takes minutes.
	replays   buildQueue // the floor, as Ogg and MP4
	channels  buildQueue // channels and tracks
	encodings buildQueue // MP3

	excerpts singleflight.Group
	stopped  chan struct{} // closed when Store.Run ends

	incomplete perRoom[map[string]incompleteFile] // by variant; the maps are never modified in place
}

// fileVersion is part of every cache key. Increment it when a code change alters the file for the same packets.
const fileVersion = 5

// cacheStem returns the path prefix that the room's current cached files share.
func (d *disk) cacheStem(id rotunda.RoomID, room Room) string {
	key := Digest(fileVersion, sortedKeys(room.Speakers), timesOf(room.Withdrawn), room.TrimStart.UnixMilli(), room.TrimEnd.UnixMilli(),
		slices.Sorted(slices.Values(room.Others)), room.Ended, room.Dropped)
	for _, cut := range room.Cuts {
		key = Digest(key, cut.From.UnixMilli(), cut.Until.UnixMilli())
	}
	if len(room.Runs)+len(room.Outages) > 0 { // they may be reported after the room has ended
		key = Digest(key, len(room.Runs), len(room.pendingRuns()), len(room.Outages))
	}
	return filepath.Join(d.dir(id), filePrefix+key)
}

func (r Room) pendingRuns() (pending []room.Run) {
	for _, run := range r.Runs {
		if run.Pending != 0 {
			pending = append(pending, run)
		}
	}
	return pending
}

func (r Room) awaitsReports() bool {
	return slices.ContainsFunc(r.pendingRuns(), func(run room.Run) bool { return time.Since(time.UnixMicro(run.Until)).Abs() < reportWait })
}

// fileStem returns the path prefix of the floor's file or of a variant.
func (d *disk) fileStem(id rotunda.RoomID, room Room, variant string) string {
	if variant == "" {
		return d.cacheStem(id, room)
	}
	return d.cacheStem(id, room) + "-" + variant
}

// Describe returns the unquoted entity tag of a file from File or MP4, and whether the file has the audio of
// all holders. The tag depends only on the content.
func Describe(f *os.File) (etag string, complete bool) {
	name := filepath.Base(f.Name())
	key, _, _ := strings.Cut(name, "=")
	return name[strings.LastIndexByte(name, '=')+1:], !strings.HasSuffix(key, partSuffix)
}

// IndexOf returns the index and the size of a file from File.
func IndexOf(f *os.File) (index Index, size int64, err error) {
	info, err := f.Stat()
	if err != nil {
		return index, 0, err
	}
	index, err = readIndex(f.Name())
	return index, info.Size(), err
}

// File returns the recording of an ended room as an Ogg Opus file, and builds it if it is not cached. The caller closes it.
// language is empty for the floor, or one of Index.Languages. Errors: ErrNone, ErrUnavailable, and those of Config.Room.
func (s *Store) File(ctx context.Context, id rotunda.RoomID, language string) (*os.File, error) {
	return s.builder.file(ctx, id, language)
}

// file implements Store.File.
func (b *builder) file(ctx context.Context, id rotunda.RoomID, language string) (*os.File, error) {
	return b.open(ctx, id, language, func(ctx context.Context, room Room) (string, error) { return b.buildFile(ctx, id, room, language) })
}

// open opens the current file of a variant. If there is none, it calls build, which returns the file's path.
func (b *builder) open(ctx context.Context, id rotunda.RoomID, variant string, build func(context.Context, Room) (string, error)) (*os.File, error) {
	for {
		room, err := b.playable(ctx, id)
		if err != nil {
			return nil, err
		}
		if room.awaitsReports() && wait.Sleep(ctx, reportWait/100) {
			continue
		}
		b.disk.requested.update(id, func(set *bool) { *set = true })
		stem, indexed := b.disk.fileStem(id, room, variant), !strings.HasPrefix(variant, trackVariant)
		if f, err := b.disk.openCached(stem, indexed); !errors.Is(err, fs.ErrNotExist) {
			return f, err
		}
		if f, err := b.disk.openCached(stem+partSuffix, indexed); err == nil {
			if !b.improvable(ctx, id, room, variant) {
				return f, nil
			}
			f.Close()
		}
		j, _, err := b.queueOf(variant).submit(room.Owner, stem, func() (string, error) {
			ctx := context.WithoutCancel(ctx)
			if err := b.stillWanted(ctx, id, stem); err != nil {
				return "", err
			}
			return build(ctx, room)
		})
		if err != nil {
			return nil, err
		}
		f, err := j.open(ctx)
		if err == nil || ctx.Err() != nil {
			return f, err
		}
		// Try again only if an edit or a withdrawal has changed the recording meanwhile.
		if now, late := b.catalog.room(ctx, id); late != nil || b.disk.fileStem(id, now, variant) == stem {
			return nil, err
		}
	}
}

// playable returns the log's record of a room, or ErrNone if none of its audio may be played.
func (b *builder) playable(ctx context.Context, id rotunda.RoomID) (Room, error) {
	room, err := b.catalog.room(ctx, id)
	if err == nil && (len(room.Speakers) == 0 || room.Delete != "" || room.Expired) {
		err = ErrNone
	}
	return room, err
}

// queueOf returns the queue that builds a variant.
func (b *builder) queueOf(variant string) *buildQueue {
	if variant == "" {
		return &b.replays
	}
	return &b.channels
}

// stillWanted returns an error if the node has stopped or the recording has changed while the job for a path was queued.
func (b *builder) stillWanted(ctx context.Context, id rotunda.RoomID, path string) error {
	select {
	case <-b.stopped:
		return errStopped
	default:
	}
	room, err := b.playable(ctx, id)
	if err == nil && !strings.HasPrefix(path, b.disk.cacheStem(id, room)) {
		return errChanged
	}
	return err
}

// incompleteFile says when an incomplete file should be rebuilt.
type incompleteFile struct {
	missing []rotunda.NodeID // holders that were unreachable when it was built
	retry   time.Time        // if missing is empty, it is not rebuilt before this time
	unread  time.Time        // since when builds have failed to read a segment; zero if the latest read all
}

// withholds reports whether a room's incomplete files are likely to be complete after another build.
func (b *builder) withholds(id rotunda.RoomID) bool {
	for _, f := range b.incomplete.get(id) {
		if !f.unread.IsZero() && time.Since(f.unread) < withholdFor {
			return true
		}
	}
	return false
}

// improvable reports whether rebuilding an incomplete file may add audio.
func (b *builder) improvable(ctx context.Context, id rotunda.RoomID, room Room, variant string) bool {
	st := b.incomplete.get(id)[variant]
	if len(st.missing) == 0 {
		return !time.Now().Before(st.retry)
	}
	v, err := b.surveyor.survey(ctx, id, room, fastLimits)
	return err == nil && slices.ContainsFunc(st.missing, func(n rotunda.NodeID) bool { return !slices.Contains(v.missing, n) })
}

// cache calls write to fill a temporary file, and renames the file to the path that place returns for the hash of its
// content. If any step fails, it removes the file.
func (b *builder) cache(id rotunda.RoomID, write func(io.Writer) error, place func(hash string) (string, error)) (string, error) {
	if err := b.disk.files.MakeDir(b.disk.dir(id)); err != nil {
		return "", err
	}
	temp, err := os.CreateTemp(b.disk.dir(id), tempPrefix)
	if err != nil {
		return "", err
	}
	defer os.Remove(temp.Name())
	defer temp.Close()
	hash := sha256.New()
	out := bufio.NewWriterSize(io.MultiWriter(reserveGuard{b.disk}, temp, hash), 1<<16)
	if err := write(out); err != nil {
		return "", err
	}
	if err := errors.Join(out.Flush(), b.disk.files.Sync(temp), temp.Close()); err != nil {
		return "", err
	}
	path, err := place(hashName(hash))
	if err != nil {
		return "", err
	}
	// Make the next Compare check the room, in case a withdrawal was applied while the file was being written.
	defer b.comparer.recheck(id)
	if err := b.disk.install(temp.Name(), path); err != nil {
		return "", err
	}
	return path, nil
}

// reserveGuard is a writer that fails when less than half of the disk space reserved for the control log is free.
// Recording already stops when free space falls below the whole reserve. The lower limit here lets the store still
// build files for playback after that.
type reserveGuard struct{ disk *disk }

func (g reserveGuard) Write(b []byte) (int, error) {
	if free, total := g.disk.diskSpace(g.disk.cfg.Dir); free < reserveOf(total)/2 {
		return 0, fmt.Errorf("%w: %w", ErrUnavailable, errDiskLow)
	}
	return len(b), nil
}

// settledView lists the segments of the room's holders. If the room has ended but a holder is still recording, it waits
// up to stopWait for that holder to finish. If the holder does not, the returned view is marked as incomplete.
func (b *builder) settledView(ctx context.Context, id rotunda.RoomID, room Room) (*view, error) {
	for deadline := time.Now().Add(stopWait); ; {
		v, err := b.surveyor.survey(ctx, id, room, slowLimits)
		if err != nil {
			return nil, err
		}
		if v.open = room.Ended && v.recording(); !v.open || time.Now().After(deadline) {
			return v, nil
		}
		select {
		case <-b.stopped:
			return nil, errStopped
		case <-time.After(stopWait / 20):
		}
	}
}

// buildFile builds the room's file and its index, and returns the file's path.
func (b *builder) buildFile(ctx context.Context, id rotunda.RoomID, room Room, language string) (string, error) {
	v, err := b.settledView(ctx, id, room)
	if err != nil {
		return "", err
	}
	p := fileWriter{begins: room.TrimStart, ends: room.TrimEnd, cuts: room.Cuts, last: map[rotunda.SSRC]int{}}
	sources := b.surveyor.allSources(ctx, id, v, slowLimits)
	p.Languages = languages(sources, room)
	uploads, count := findUploads(room, sources), countFrames(sources, language)
	from := newProgram(room.withoutDropped(sources), language, room.Speakers, b.cfg.Codecs)
	from.tracks = withoutCutInterpretation(from.tracks, room.Cuts)
	write := func(w io.Writer) error {
		played := b.play(w, id, from, &p)
		if ignoreError(ErrNone, played) != nil {
			return played
		}
		stored := count()
		if _, err := b.surveyor.review(ctx, id, room, v); err != nil {
			return err
		}
		if room.HadAudio && !hasFrames(stored) {
			return errLost
		}
		gaps := room.gaps(language, stored, v.known.Losses)
		if len(gaps) == 0 || v.incomplete() && p.writer == nil {
			return played
		}
		b.cfg.Logger.Warn("a recording has gaps", "room", id, "gaps", len(gaps), "first", gaps[0].From)
		if p.Gaps = gaps; p.writer != nil {
			return played
		}
		// All audio is lost. A silent frame gives the gaps a file (see Index.OnlyGaps).
		if err := p.frame(w, segment.TicksOf(gaps[0].From.UnixMicro()), &rotunda.Frame{Payload: opus.Silence()}); err != nil || p.writer == nil {
			return ErrNone
		}
		return p.writer.Close()
	}
	path, err := "", ErrNone
	if len(from.tracks)+len(v.known.Losses)+len(room.Runs)+len(room.Outages) > 0 || room.HadAudio {
		path, err = b.cache(id, write, func(hash string) (string, error) {
			p.Uploads = uploads()
			path, err := b.place(ctx, id, room, language, hash, v)
			if err != nil {
				return "", err
			}
			return path, b.disk.writeIndex(path, &p)
		})
	}
	return b.noteIncomplete(id, language, v, path, err)
}

func hasFrames(stored map[voice]sessions) bool {
	for _, s := range stored {
		for _, spans := range s {
			if len(spans) > 0 {
				return true
			}
		}
	}
	return false
}

// noteIncomplete returns the result of a build from the view v. If v is incomplete, it records when to build again.
func (b *builder) noteIncomplete(id rotunda.RoomID, variant string, v *view, path string, err error) (string, error) {
	if !v.incomplete() {
		b.incomplete.update(id, func(files *map[string]incompleteFile) {
			*files = maps.Clone(*files)
			delete(*files, variant)
		})
		return path, err
	}
	if errors.Is(err, ErrNone) {
		return "", ErrUnavailable
	}
	b.cfg.Logger.Warn("a recording is incomplete", "room", id, "unreachable", v.missing, "read_failed", v.unread(), "still_recording", v.open)
	file := incompleteFile{missing: v.missing, retry: time.Now().Add(rebuildPause)}
	if v.unread() {
		file.unread = cmp.Or(b.incomplete.get(id)[variant].unread, time.Now())
	}
	if v.open || v.unread() {
		file.missing = nil
	}
	b.incomplete.update(id, func(old *map[string]incompleteFile) {
		files := map[string]incompleteFile{}
		maps.Copy(files, *old)
		files[variant], *old = file, files
	})
	return path, err
}

// place returns the path for a file that was built from the view v, and removes earlier incomplete builds. It fails if the
// recording has changed meanwhile.
func (b *builder) place(ctx context.Context, id rotunda.RoomID, room Room, variant, hash string, v *view) (string, error) {
	d, stem := b.disk, b.disk.fileStem(id, room, variant)
	if now, err := b.catalog.room(ctx, id); err != nil || d.fileStem(id, now, variant) != stem {
		return "", cmp.Or(err, errChanged)
	}
	path := stem + "=" + hash
	if v.incomplete() {
		path = stem + partSuffix + "=" + hash
	}
	d.changing.Lock()
	defer d.changing.Unlock()
	for _, name := range names(d.dir(id), filepath.Base(stem)+partSuffix) {
		if old := filepath.Join(d.dir(id), name); !strings.HasPrefix(old, path) {
			if err := d.remove(old); err != nil {
				return "", err
			}
		}
	}
	return path, nil
}

// writeIndex writes the index of the file at path.
func (d *disk) writeIndex(path string, p *fileWriter) error {
	d.changing.Lock()
	defer d.changing.Unlock()
	// The same content may be cached already. Its index is replaced, because another holder may have added languages.
	_, replaced, _ := measure(path + indexSuffix)
	index, err := p.encodeIndex()
	if err == nil {
		err = d.files.Replace(path+indexSuffix, withSum(index))
	}
	_, n, _ := measure(path + indexSuffix)
	d.cached.Add(n - replaced)
	return err
}

// play writes the edited program to out.
func (b *builder) play(out io.Writer, id rotunda.RoomID, from *program, p *fileWriter) error {
	write := newCutter(p.cuts).frames(func(at segment.Ticks, f *rotunda.Frame) error { return p.frame(out, at, f) })
	var uncut timeline
	unread, err := from.play(p.first(), func(at segment.Ticks, f *rotunda.Frame) error {
		select {
		case <-b.stopped:
			return errStopped
		default:
		}
		uncut.addFrame(at)
		return write(at, f)
	})
	if err != nil && !errors.Is(err, errEndReached) {
		return err
	}
	if unread > 0 {
		b.cfg.Logger.Warn("cannot read some segments of a recording", "room", id, "segments", unread)
	}
	if p.writer == nil || p.Length <= 0 {
		return ErrNone
	}
	p.Cuts = cutLengths(uncut, p.cuts, p.begins, p.ends)
	return p.writer.Close()
}

// AudioVersion identifies the edits and withdrawals that determine a recording's audio. It is empty if there are none. It is part
// of episode URLs, so it must not change between releases.
func (r Room) AudioVersion() string {
	if len(r.Withdrawn)+len(r.Dropped)+len(r.Cuts) == 0 && r.TrimStart.IsZero() && r.TrimEnd.IsZero() {
		return ""
	}
	version := Digest(timesOf(r.Withdrawn), r.TrimStart.UnixMilli(), r.TrimEnd.UnixMilli(), r.Dropped)
	for _, cut := range r.Cuts {
		version = Digest(version, cut.From.UnixMilli(), cut.Until.UnixMilli())
	}
	return version
}
