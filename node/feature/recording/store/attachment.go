package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"rotunda"
)

// A recording can have one attachment, an opaque file that is stored, replicated and deleted with its audio. It holds the
// transcript. Each version is immutable. The caller decides in the control log which version is current, and commits it. The
// commit is recorded in the state file, so it reaches every holder like a withdrawal, and deletes the earlier versions.

const (
	attachmentPrefix = "attachment-"
	// These files are named like receipts, so that they are deleted with their version. An empty one has the digest in its name.
	sumInfix, damagedSuffix = receiptInfix + "sum-", receiptInfix + "damaged"
)

func attachmentName(version int64) string { return attachmentPrefix + strconv.FormatInt(version, 10) }

func attachmentKey(id rotunda.RoomID, version int64) string {
	return string(id) + "/" + attachmentName(version)
}

// supersedes reports whether name is a version of the attachment, or its receipt, that precedes the committed one.
func (st state) supersedes(name string) bool {
	rest, ok := strings.CutPrefix(name, attachmentPrefix)
	digits, _, _ := strings.Cut(rest, receiptInfix)
	version, err := strconv.ParseInt(digits, 10, 64)
	return ok && err == nil && version < st.Attachment
}

func (d *disk) attachmentPath(id rotunda.RoomID, version int64) string {
	return filepath.Join(d.dir(id), attachmentName(version))
}

func (d *disk) attachmentReceipt(id rotunda.RoomID, version int64) string {
	return d.attachmentPath(id, version) + receiptInfix + d.cfg.bucketID()
}

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

// heldAttachment returns the committed version if it is on the disk, and otherwise 0.
func (d *disk) heldAttachment(id rotunda.RoomID, held state) int64 {
	if held.Attachment != 0 && exists(d.attachmentPath(id, held.Attachment)) {
		return held.Attachment
	}
	return 0
}

// attachmentNeedsUpload reports whether the disk has the committed version and the bucket may lack it.
func (d *disk) attachmentNeedsUpload(id rotunda.RoomID, held state) bool {
	return d.heldAttachment(id, held) != 0 && !exists(d.attachmentReceipt(id, held.Attachment))
}

// storeAttachment writes a version, unless a later one is committed.
func (d *disk) storeAttachment(id rotunda.RoomID, version int64, data []byte) error {
	if d.shortage(1) > 0 {
		return errDiskLow
	}
	d.changing.Lock()
	defer d.changing.Unlock()
	held, err := d.readState(id)
	file := d.attachmentPath(id, version)
	if err != nil || version < held.Attachment {
		return err
	}
	if _, err := d.readAttachment(id, version); err == nil {
		return d.files.SyncDir(d.dir(id)) // an earlier attempt may have failed at this step
	}
	if err := d.files.Replace(file+sumInfix+Digest(string(data)), nil); err != nil {
		return err
	}
	if err = d.files.Replace(file, data); err == nil {
		d.used.Add(int64(len(data))) // it may exceed Config.Max, because deleting a line needs a new version
	}
	return err
}

// readAttachment reads a version from the disk. It sets a damaged one aside, so that another holder's copy replaces it.
func (d *disk) readAttachment(id rotunda.RoomID, version int64) ([]byte, error) {
	file := d.attachmentPath(id, version)
	data, err := os.ReadFile(file)
	sums := names(d.dir(id), attachmentName(version)+sumInfix) // earlier Rotunda versions wrote none
	if err != nil || len(data) > 0 && (len(sums) == 0 || slices.Contains(sums, attachmentName(version)+sumInfix+Digest(string(data)))) {
		return data, err
	}
	d.cfg.Logger.Warn("a recording's transcript is damaged", "file", file)
	_ = os.Rename(file, file+damagedSuffix) // after an error, the next read fails in the same way
	return nil, fs.ErrNotExist
}

// removeSuperseded deletes the versions that known supersedes. The caller holds d.changing.
func (d *disk) removeSuperseded(id rotunda.RoomID, known state) error {
	for _, name := range names(d.dir(id), attachmentPrefix) {
		if known.supersedes(name) {
			if err := d.remove(filepath.Join(d.dir(id), name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// attachmentRequest is a request to another node about a version of a room's attachment. Without From and Commit, the
// response is that version. Otherwise it is "true" on success.
type attachmentRequest struct {
	Version int64          `json:"version"`
	From    rotunda.NodeID `json:"from,omitempty"`   // fetch the version from this node, and store it
	Commit  bool           `json:"commit,omitempty"` // delete the earlier versions
}

// Attachment is one version of a recording's attachment.
type Attachment struct {
	Version int64
	Data    []byte
}

// attachments stores the attachments of recordings.
type attachments struct {
	cfg      *Config
	disk     *disk
	catalog  *catalog
	surveyor *surveyor
	eraser   *eraser
	uploader *uploader

	offered sync.Map // the versions that holders are about to fetch from this node, by attachmentKey
}

// keptRoom returns the log's record of a room whose recording is kept.
func (a *attachments) keptRoom(ctx context.Context, id rotunda.RoomID) (Room, error) {
	room, err := a.catalog.room(ctx, id)
	if err == nil && (room.Unknown || room.Delete != "") {
		err = ErrNone
	}
	return room, err
}

// PutAttachment stores a version on two nodes or in the bucket. It has no effect until it is committed.
func (a *attachments) PutAttachment(ctx context.Context, id rotunda.RoomID, version int64, data []byte) error {
	room, err := a.keptRoom(ctx, id)
	if err != nil {
		return err
	}
	key := attachmentKey(id, version)
	a.offered.Store(key, data)
	defer a.offered.Delete(key)
	holders := room.withoutBucket().Others
	errs := a.askAll(ctx, id, holders, attachmentRequest{Version: version, From: a.cfg.Node})
	if !room.Unlisted {
		holders, errs = append(holders, a.cfg.Node), append(errs, a.disk.storeAttachment(id, version, data))
	}
	stored := map[rotunda.NodeID]listing{}
	for i, node := range holders {
		if errs[i] == nil {
			stored[node] = listing{Attachment: version}
		}
	}
	if a.cfg.usesBucket(room) {
		if errs = append(errs, a.cfg.Bucket.Put(ctx, key, data)); errs[len(errs)-1] == nil {
			stored[bucketHolder] = listing{Attachment: version}
		}
	}
	wanted := max(1, min(2, len(holders)))
	if !room.Unlisted && len(a.cfg.Peers(id, room)) == 0 { // the mesh has no other node that could hold a second copy
		wanted = 1
	}
	if assess(holdings{reachable: stored}).redundant(wanted) {
		return nil
	}
	return errors.Join(append(errs, fmt.Errorf("stored %d of %d copies", len(stored), wanted))...)
}

// CommitAttachment makes a stored version the current one, and deletes all lower versions.
func (a *attachments) CommitAttachment(ctx context.Context, id rotunda.RoomID, version int64) error {
	room, err := a.keptRoom(ctx, id)
	if err != nil {
		return err
	}
	// A holder that misses the request learns of the commit from the others.
	a.askAll(ctx, id, room.withoutBucket().Others, attachmentRequest{Version: version, Commit: true})
	err = a.commit(id, room, version)
	if a.cfg.usesBucket(room) {
		known := state{Attachment: version}
		_, deleteErr := a.cfg.Bucket.Delete(ctx, string(id)+"/"+attachmentPrefix, func(key string) bool { return known.supersedes(path.Base(key)) })
		err = errors.Join(err, deleteErr)
	}
	return err
}

func (a *attachments) commit(id rotunda.RoomID, room Room, version int64) error {
	known := room.withdrawals()
	known.Attachment = version
	defer a.uploader.recheck(id)
	return a.eraser.adopt(id, room, known)
}

func (a *attachments) askAll(ctx context.Context, id rotunda.RoomID, nodes []rotunda.NodeID, q attachmentRequest) []error {
	errs := make([]error, len(nodes))
	var requests sync.WaitGroup
	for i, node := range nodes {
		requests.Go(func() {
			done, err := a.surveyor.call[bool](ctx, node, request{Room: id, Attachment: &q})
			if !done {
				errs[i] = errors.Join(fmt.Errorf("node %s did not store the attachment", node), err)
			}
		})
	}
	requests.Wait()
	return errs
}

// Attachment returns the version atLeast, or a higher one that is committed. It returns the zero value if there is neither.
func (a *attachments) Attachment(ctx context.Context, id rotunda.RoomID, atLeast int64) (Attachment, error) {
	room, err := a.keptRoom(ctx, id)
	if err != nil {
		return Attachment{}, err
	}
	v, err := a.surveyor.survey(ctx, id, room, fastLimits)
	if err != nil {
		return Attachment{}, err
	}
	version := max(atLeast, v.known.Attachment)
	if version == 0 {
		return Attachment{}, nil
	}
	data, err := a.surveyor.loadAttachment(ctx, id, version, append(sortedKeys(v.peers), room.Others...))
	return Attachment{Version: version, Data: data}, err
}

// loadAttachment reads a version from the disk, or else from the first of the holders that has it.
func (sv *surveyor) loadAttachment(ctx context.Context, id rotunda.RoomID, version int64, holders []rotunda.NodeID) ([]byte, error) {
	data, err := sv.disk.readAttachment(id, version)
	for i, node := range holders {
		switch {
		case err == nil && len(data) > 0:
			return data, nil
		case slices.Contains(holders[:i], node):
		case node == bucketHolder:
			data, err = sv.cfg.Bucket.Get(ctx, attachmentKey(id, version))
		default:
			data, err = sv.call[[]byte](ctx, node, request{Room: id, Attachment: &attachmentRequest{Version: version}})
		}
	}
	if err != nil || len(data) == 0 {
		return nil, errors.Join(ErrUnavailable, ignoreError(fs.ErrNotExist, err))
	}
	return data, nil
}

// copyAttachment stores the committed version if this node lacks it and one of the peers in v has it.
func (sv *surveyor) copyAttachment(ctx context.Context, id rotunda.RoomID, v *view) error {
	version := v.known.Attachment
	holders := slices.DeleteFunc(sortedKeys(v.peers), func(n rotunda.NodeID) bool { return v.peers[n].Attachment != version })
	if v.own.Attachment == version || len(holders) == 0 {
		return nil
	}
	data, err := sv.loadAttachment(ctx, id, version, holders)
	if err != nil {
		return err
	}
	return sv.disk.storeAttachment(id, version, data)
}

// serve answers another node's request.
func (a *attachments) serve(ctx context.Context, id rotunda.RoomID, q attachmentRequest) (any, error) {
	if q.From == "" && !q.Commit {
		data, offered := a.offered.Load(attachmentKey(id, q.Version))
		if offered {
			return data, nil
		}
		stored, err := a.disk.readAttachment(id, q.Version)
		return stored, ignoreError(fs.ErrNotExist, err) // an empty response means that this node lacks it
	}
	room, err := a.keptRoom(ctx, id)
	var data []byte
	switch {
	case err != nil:
	case q.Commit:
		err = a.commit(id, room, q.Version)
	default:
		data, err = a.surveyor.loadAttachment(ctx, id, q.Version, []rotunda.NodeID{q.From})
		if err == nil {
			err = a.disk.storeAttachment(id, q.Version, data)
		}
	}
	if err != nil {
		a.cfg.Logger.Warn("cannot store a recording's transcript", "room", id, "error", err)
	}
	return true, err
}

// uploadAttachment uploads the committed version if the bucket may lack it.
func (u *uploader) uploadAttachment(ctx context.Context, id rotunda.RoomID, held state) error {
	if !u.disk.attachmentNeedsUpload(id, held) {
		return nil
	}
	data, err := u.disk.readAttachment(id, held.Attachment)
	if err == nil {
		err = u.cfg.Bucket.Put(ctx, attachmentKey(id, held.Attachment), data)
	}
	if err == nil {
		err = os.WriteFile(u.disk.attachmentReceipt(id, held.Attachment), nil, 0o600)
	}
	return ignoreError(fs.ErrNotExist, err) // a later commit has deleted the version meanwhile
}
