package logadmin

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"time"

	"rotunda/control/audit"
	"rotunda/control/eventlog"
)

// verifyTimeout is how long the verification of one stream may take.
const verifyTimeout = 15 * time.Second

// Verdict is the result of verifying one stream, as "rotunda verify" receives it.
type Verdict struct {
	Room      string `json:"room"`
	Seq       uint64 `json:"seq"`
	Hash      string `json:"hash"`
	Folded    uint64 `json:"folded"`
	Kept      int    `json:"kept"`
	Snapshots int    `json:"snapshots"`
	Error     string `json:"error,omitempty"`

	Mended []string `json:"mended,omitempty"` // the damaged parts that this request has repaired
}

// VerdictOf converts the report of one stream.
func VerdictOf(r eventlog.Report) Verdict {
	v := Verdict{Room: string(r.Room), Seq: r.End.Seq, Hash: r.End.Hash.String(), Folded: r.Compacted, Kept: r.Kept, Snapshots: r.Snapshots}
	if r.Err != nil {
		v.Error = r.Err.Error()
	}
	return v
}

func (a *Admin) verify(w http.ResponseWriter, r *http.Request) error {
	return a.streamVerdicts(w, r, VerdictOf)
}

// repair is like verify, and also repairs the damaged streams of which this node has a copy.
func (a *Admin) repair(w http.ResponseWriter, r *http.Request) error {
	return a.streamVerdicts(w, r, func(report eventlog.Report) Verdict {
		if report.Err == nil {
			return VerdictOf(report)
		}
		names, err := a.Control.Repair(r.Context(), report.Room)
		again, unread := eventlog.Verify(r.Context(), a.Log, report.Room)
		if unread != nil {
			again = report
		}
		v := VerdictOf(again)
		if v.Mended = names; len(names) > 0 {
			a.Audit(r, audit.Entry{Action: "repairLog", Target: string(report.Room), Detail: strings.Join(names, ", ")})
		}
		if err != nil && v.Error != "" {
			v.Error += "; repair failed: " + err.Error()
		}
		return v
	})
}

// streamVerdicts writes one line of JSON for each stream as it is verified. It aborts the response if the log cannot be
// read to its end.
func (a *Admin) streamVerdicts(w http.ResponseWriter, r *http.Request, judge func(eventlog.Report) Verdict) error {
	ctx, stop := context.WithCancel(r.Context())
	defer stop()
	late := time.AfterFunc(verifyTimeout, stop)
	defer late.Stop()
	w.Header().Set("Content-Type", "application/x-ndjson")
	out, streams := json.NewEncoder(w), 0
	err := eventlog.VerifyAll(ctx, a.Log, func(report eventlog.Report) error {
		late.Reset(verifyTimeout)
		streams++
		return out.Encode(judge(report))
	})
	switch {
	case err == nil, errors.Is(err, eventlog.ErrBroken):
		return nil
	case streams == 0:
		return err
	}
	panic(http.ErrAbortHandler)
}
