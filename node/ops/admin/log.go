package admin

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"

	"rotunda/control/audit"
	"rotunda/control/eventlog"
	"rotunda/control/eventlog/etcd"
	"rotunda/node/ops/logadmin"
)

// restoreMax limits a backup that is uploaded for a restore, in bytes. It allows for a full database and millions of avatars.
const restoreMax = 64 << 30

// backUp serves "rotunda backup". The response has no keys, because the admin port has no TLS. The command reads them itself.
func (c *Core) backUp(w http.ResponseWriter, r *http.Request) error {
	if !c.Node.BackUp(w, r) {
		return errLogClosed
	}
	return nil
}

// etcdLog serves the routes that exist only if the control log is etcd.
type etcdLog struct {
	*logadmin.Admin
	audit Audit
}

func logStatus(err error) int {
	switch {
	case errors.Is(err, etcd.ErrUnknownMember):
		return http.StatusNotFound
	case errors.Is(err, etcd.ErrNotEmpty), errors.Is(err, etcd.ErrStandalone), errors.Is(err, etcd.ErrNotControlNode):
		return http.StatusConflict
	case errors.Is(err, etcd.ErrBackup), errors.Is(err, logadmin.ErrNoCriteria):
		return http.StatusUnprocessableEntity
	case errors.Is(err, eventlog.ErrUnavailable):
		return http.StatusServiceUnavailable
	}
	return http.StatusInternalServerError
}

// embedded returns an error if the log is the operator's own etcd cluster.
func (l etcdLog) embedded() error {
	if l.External {
		return &Error{Status: http.StatusConflict, Text: "the control log is in your own etcd cluster (log.endpoints): change its members with etcdctl"}
	}
	return nil
}

func (l etcdLog) members(r *http.Request, _ None) ([]logadmin.Member, error) {
	return l.Members(r.Context()), nil
}

// LogPeer is the peer address of a new member of the control log.
type LogPeer struct {
	Peer string `json:"peer"`
}

func (l etcdLog) addMember(r *http.Request, in LogPeer) (None, error) {
	err := l.Log.AddMember(r.Context(), in.Peer)
	if err == nil {
		l.audit(r, audit.Entry{Action: "addLogMember", Target: in.Peer})
	}
	return None{}, err
}

func (l etcdLog) removeMember(r *http.Request, _ None) (None, error) {
	err := l.Log.RemoveMember(r.Context(), r.PathValue("name"))
	if err == nil {
		l.audit(r, audit.Entry{Action: "removeLogMember", Target: r.PathValue("name")})
	}
	return None{}, err
}

func (l etcdLog) compact(r *http.Request, _ None) (logadmin.Compacted, error) {
	done, err := l.Compact(r.Context())
	if err == nil {
		l.audit(r, audit.Entry{Action: "compactLog", Target: string(l.Node)})
	}
	return done, err
}

func (l etcdLog) space(r *http.Request, _ None) (logadmin.Space, error) { return l.Space(r.Context()) }

func (l etcdLog) erase(r *http.Request, in logadmin.Selection) (logadmin.Erased, error) {
	return l.Erase(r.Context(), in, l.audit.of(r))
}

func (l etcdLog) verify(w http.ResponseWriter, r *http.Request) error {
	return writeStream(w, "application/x-ndjson", func(out io.Writer) error {
		return l.Verify(r.Context(), func(v logadmin.Verdict) error { return json.NewEncoder(out).Encode(v) })
	})
}

func (l etcdLog) repair(w http.ResponseWriter, r *http.Request) error {
	return writeStream(w, "application/x-ndjson", func(out io.Writer) error {
		return l.Repair(r.Context(), l.audit.of(r), func(v logadmin.Verdict) error { return json.NewEncoder(out).Encode(v) })
	})
}

func (l etcdLog) backUp(w http.ResponseWriter, r *http.Request) error {
	err := writeStream(w, "application/octet-stream", func(out io.Writer) error {
		return l.SpoolBackup(r.Context(), out, func(count string) { w.Header().Set(logadmin.MissingAvatarsHeader, count) })
	})
	if err == nil {
		l.audit(r, audit.Entry{Action: "backUpLog", Target: string(l.Node)})
	}
	return err
}

func (l etcdLog) restore(w http.ResponseWriter, r *http.Request) error {
	notes, err := l.Restore(r.Context(), http.MaxBytesReader(w, r.Body, restoreMax), r.URL.Query().Has("rollback"), l.audit.of(r))
	switch {
	case err != nil:
	case notes == "":
		w.WriteHeader(http.StatusNoContent)
	default:
		_, err = io.WriteString(w, notes)
	}
	return err
}

// writeStream responds with the output of write. If write fails after its first output, it aborts the response, which must not look complete.
func writeStream(w http.ResponseWriter, contentType string, write func(io.Writer) error) error {
	w.Header().Set("Content-Type", contentType)
	out := &startedWriter{Writer: w}
	err := write(out)
	if err != nil && out.started {
		panic(http.ErrAbortHandler)
	}
	return err
}

// startedWriter records whether anything has been written.
type startedWriter struct {
	io.Writer
	started bool
}

func (w *startedWriter) Write(b []byte) (int, error) {
	w.started = true
	return w.Writer.Write(b)
}
