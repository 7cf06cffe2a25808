package recording

import (
	"context"
	"fmt"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/internal/english"
	"rotunda/internal/wait"
	"rotunda/node/feature"
	"rotunda/node/feature/recording/store"
)

const (
	// The first audit follows the start after auditAfter, by when the node has read the directory of rooms.
	auditAfter, auditEvery = 3 * time.Second, time.Minute
	// archiveEvery is how often the audit reads the list of archived recordings.
	archiveEvery = 6 * time.Hour
)

// audit makes the store look for the recordings that this node has made according to the log, until ctx ends. The store alone would not
// notice a directory that is missing altogether, as on a disk that is not mounted.
func audit(ctx context.Context, h *feature.Host, st *store.Store) error {
	var archived []room.Summary
	var read time.Time
	for delay := auditAfter; wait.Sleep(ctx, delay); delay = auditEvery {
		if read.IsZero() || time.Since(read) >= archiveEvery {
			all, err := h.Control.Directory.ScanRecordings(ctx)
			if err == nil { // otherwise the next round retries
				archived, read = all, time.Now()
			}
		}
		var expected []rotunda.RoomID
		now, keep := h.Expiry.Now(), h.Retention()
		add := func(s *room.Summary) {
			if s.RecordingReady && (s.Home == h.Config.ID || s.Standby == h.Config.ID) && !s.RecordingExpired(now, keep) {
				expected = append(expected, s.ID)
			}
		}
		ended := h.Control.Directory.List(room.Ended)
		for _, e := range ended.Entries() {
			add(&e.Summary)
		}
		for i := range archived {
			add(&archived[i])
		}
		st.Audit(ctx, time.Now(), expected)
	}
	return nil
}

// losses implements feature.Losses.
type losses struct{ store *store.Store }

func (l losses) LossProblem() string {
	lost := l.store.Lost()
	if lost == 0 {
		return ""
	}
	return fmt.Sprintf("audio of %s is missing or damaged on every holder: check that the directory recordings is mounted, and run `rotunda recordings list`",
		english.Count(lost, "recording"))
}
