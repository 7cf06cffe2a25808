package node

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"rotunda/control/audit"
	"rotunda/control/eventlog"
	"rotunda/control/eventlog/etcd"
	"rotunda/control/residency"
	"rotunda/node/feature/push"
)

// The operator's verbs for the control log, on the admin address. A backup, a restore and a look at every chain take as long
// as the log is large; they end when the caller goes away.

// restoreMax bounds a backup that is sent in to be restored, in bytes: the size that the store may have.
const restoreMax = 8 << 30

// adminLog adds the verbs to mux.
func (n *Node) adminLog(mux *http.ServeMux) {
	for pattern, do := range map[string]func(http.ResponseWriter, *http.Request, *etcd.Log) error{
		"GET /v1/log/members":           n.listMembers,
		"POST /v1/log/members":          n.keptHere(n.addMember),
		"DELETE /v1/log/members/{name}": n.keptHere(n.removeMember),
		"GET /v1/log/verify":            verifyLog,
		"POST /v1/log/verify":           n.mendLog,
		"POST /v1/log/compact":          n.compactLog,
		"GET /v1/log/backup":            n.backUp,
		"POST /v1/log/restore":          n.restore,
	} {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, q *http.Request) {
			log := n.log.Load()
			if log == nil {
				fail(w, http.StatusServiceUnavailable, errors.New("the control log is not open yet"))
				return
			}
			switch err := do(w, q, log); {
			case err == nil:
			case errors.Is(err, etcd.ErrUnknownMember):
				fail(w, http.StatusNotFound, err)
			case errors.Is(err, etcd.ErrNotEmpty), errors.Is(err, etcd.ErrStandalone), errors.Is(err, etcd.ErrNotControlNode):
				fail(w, http.StatusConflict, err)
			case errors.Is(err, etcd.ErrBackup):
				fail(w, http.StatusUnprocessableEntity, err)
			case errors.Is(err, eventlog.ErrUnavailable):
				fail(w, http.StatusServiceUnavailable, err)
			default:
				fail(w, http.StatusInternalServerError, err)
			}
		})
	}
}

// keptHere refuses to change who keeps the log where that is the operator's own etcd.
func (n *Node) keptHere(do func(http.ResponseWriter, *http.Request, *etcd.Log) error) func(http.ResponseWriter, *http.Request, *etcd.Log) error {
	if len(n.cfg.Log.Endpoints) == 0 {
		return do
	}
	return func(w http.ResponseWriter, _ *http.Request, _ *etcd.Log) error {
		fail(w, http.StatusConflict, errors.New("the control log is in your own etcd cluster (log.endpoints): change its members with etcdctl"))
		return nil
	}
}

// fail answers an operator, who may know everything.
func fail(w http.ResponseWriter, status int, err error) {
	answer(w, status, map[string]string{"error": err.Error()})
}

// Compacted is how large a control node's file was and is, in bytes.
type Compacted struct {
	Before int64 `json:"before"`
	After  int64 `json:"after"`
	Most   int64 `json:"most"`
}

func (n *Node) compactLog(w http.ResponseWriter, q *http.Request, log *etcd.Log) error {
	before, after, err := log.Compact(q.Context())
	if err != nil {
		return err
	}
	n.auditAdmin(q, audit.Entry{Action: "compactLog", Target: string(n.cfg.ID)})
	_, most, _ := log.Space()
	answer(w, http.StatusOK, Compacted{before, after, most})
	return nil
}

func (n *Node) listMembers(w http.ResponseWriter, q *http.Request, log *etcd.Log) error {
	answer(w, http.StatusOK, n.logMembers(q.Context(), log))
	return nil
}

func (n *Node) addMember(w http.ResponseWriter, q *http.Request, log *etcd.Log) error {
	var member struct {
		Peer string `json:"peer"`
	}
	if err := json.NewDecoder(io.LimitReader(q.Body, 4096)).Decode(&member); err != nil {
		fail(w, http.StatusBadRequest, err)
		return nil
	}
	if err := log.AddMember(q.Context(), member.Peer); err != nil {
		return err
	}
	n.auditAdmin(q, audit.Entry{Action: "addLogMember", Target: member.Peer})
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func (n *Node) removeMember(w http.ResponseWriter, q *http.Request, log *etcd.Log) error {
	if err := log.RemoveMember(q.Context(), q.PathValue("name")); err != nil {
		return err
	}
	n.auditAdmin(q, audit.Entry{Action: "removeLogMember", Target: q.PathValue("name")})
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// Verdict is what `rotunda verify` is told of one room.
type Verdict struct {
	Room      string `json:"room"`
	Seq       uint64 `json:"seq"`
	Hash      string `json:"hash"`
	Folded    uint64 `json:"folded"`
	Kept      int    `json:"kept"`
	Snapshots int    `json:"snapshots"`
	Error     string `json:"error,omitempty"`

	Mended []string `json:"mended,omitempty"` // what was damaged, and has been put right for this answer
}

// VerdictOf is the report of one room's chain, as it is printed.
func VerdictOf(r eventlog.Report) Verdict {
	v := Verdict{Room: string(r.Room), Seq: r.End.Seq, Hash: r.End.Hash.String(), Folded: r.Compacted, Kept: r.Kept, Snapshots: r.Snapshots}
	if r.Err != nil {
		v.Error = r.Err.Error()
	}
	return v
}

// verifyLog answers with a line of JSON for each room, as they are looked at; the connection is cut where the log cannot be
// read to its end.
func verifyLog(w http.ResponseWriter, q *http.Request, log *etcd.Log) error {
	return verify(w, q, log, VerdictOf)
}

// mendLog is verifyLog, and puts right what is damaged in the rooms that this node has a copy of.
func (n *Node) mendLog(w http.ResponseWriter, q *http.Request, log *etcd.Log) error {
	c := n.control.Load()
	if c == nil {
		fail(w, http.StatusServiceUnavailable, errors.New("this node has not loaded its rooms yet"))
		return nil
	}
	return verify(w, q, log, func(r eventlog.Report) Verdict {
		if r.Err == nil {
			return VerdictOf(r)
		}
		names, err := c.Repair(q.Context(), r.Room)
		again, unread := eventlog.Verify(q.Context(), log, r.Room)
		if unread != nil {
			again = r
		}
		v := VerdictOf(again)
		if v.Mended = names; len(names) > 0 {
			n.auditAdmin(q, audit.Entry{Action: "repairLog", Target: string(r.Room), Detail: strings.Join(names, ", ")})
		}
		if err != nil && v.Error != "" {
			v.Error += "; repair failed: " + err.Error()
		}
		return v
	})
}

// verifyMax is how long the log may take for one room.
const verifyMax = 15 * time.Second

func verify(w http.ResponseWriter, q *http.Request, log *etcd.Log, judge func(eventlog.Report) Verdict) error {
	ctx, stop := context.WithCancel(q.Context())
	defer stop()
	late := time.AfterFunc(verifyMax, stop)
	defer late.Stop()
	w.Header().Set("Content-Type", "application/x-ndjson")
	out, rooms := json.NewEncoder(w), 0
	err := eventlog.VerifyAll(ctx, log, func(r eventlog.Report) error {
		late.Reset(verifyMax)
		rooms++
		return out.Encode(judge(r))
	})
	switch {
	case err == nil, errors.Is(err, eventlog.ErrBroken):
		return nil
	case rooms == 0:
		return err
	}
	panic(http.ErrAbortHandler)
}

// backupTries is how often a backup begins anew because the log was compacted while it was read.
const backupTries = 3

// backUp writes the whole backup to the disk before it sends any of it: whoever reads slowly would else still be reading when the log has
// dropped the moment that the backup is of.
func (n *Node) backUp(w http.ResponseWriter, q *http.Request, log *etcd.Log) error {
	file, remove, err := n.spool()
	if err != nil {
		return err
	}
	defer remove()
	for try := 1; ; try++ {
		if _, err := file.Seek(0, io.SeekStart); err != nil {
			return err
		}
		if err := file.Truncate(0); err != nil {
			return err
		}
		err := log.Backup(q.Context(), file)
		if err == nil {
			break
		}
		if errors.Is(err, syscall.ENOSPC) { // a full disk is when a backup is wanted most
			if log.Backup(q.Context(), w) != nil {
				panic(http.ErrAbortHandler)
			}
			return nil
		}
		if !errors.Is(err, etcd.ErrCompacted) || try == backupTries {
			return err
		}
	}
	size, err := file.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
	if _, err := io.Copy(w, file); err != nil {
		panic(http.ErrAbortHandler) // half a backup must not look like a whole one
	}
	return nil
}

// restoreWait is how long a log that is to be restored to may take to answer.
const restoreWait = 5 * time.Second

// restore reads the whole backup before anything is written: it is checked first.
func (n *Node) restore(w http.ResponseWriter, q *http.Request, log *etcd.Log) error {
	ctx, cancel := context.WithTimeout(q.Context(), restoreWait)
	defer cancel()
	if _, err := log.Ping(ctx); err != nil {
		return err
	}
	file, remove, err := n.spool()
	if err != nil {
		return err
	}
	defer remove()
	if _, err := io.Copy(file, http.MaxBytesReader(w, q.Body, restoreMax)); err != nil {
		return err
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	switch err := log.Restore(q.Context(), file, residency.Chain, audit.Stream, push.KeyStream, push.JobStream); {
	case errors.Is(err, etcd.ErrNothingMissing): // nodes were faster, which know the rooms
		_, err = io.WriteString(w, err.Error())
		return err
	case err != nil:
		return err
	}
	n.auditAdmin(q, audit.Entry{Action: "restoreLog"})
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// spool opens a file for a whole backup, in the data folder, which has room for it where the system's folder for such files may be in memory.
// The file goes with the process, if not before.
func (n *Node) spool() (file *os.File, remove func(), err error) {
	if err := os.MkdirAll(n.cfg.Data, 0o700); err != nil {
		return nil, nil, err
	}
	if file, err = os.CreateTemp(n.cfg.Data, "backup-"); err != nil {
		return nil, nil, err
	}
	_ = os.Remove(file.Name()) // some systems do not let go of it while it is open
	return file, func() {
		file.Close()
		_ = os.Remove(file.Name())
	}, nil
}
