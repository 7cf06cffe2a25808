package control

import (
	"bytes"
	"compress/flate"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"time"

	"rotunda"
	"rotunda/control/directory"
	"rotunda/control/eventlog"
	"rotunda/control/residency"
	"rotunda/control/room"
	"rotunda/internal/jobstatus"
	"rotunda/internal/wait"
)

const (
	// snapshotEvery is the number of events between two snapshots. Loading a room reads up to twice as many.
	snapshotEvery = 500
	// packedMax is how large a state may be when it is unpacked, in bytes.
	packedMax = 32 << 20
	// snapshotQueueMax is how many rooms may wait for a snapshot. A room that does not fit retries with its next event.
	snapshotQueueMax = 64
	// compactTimeout limits one snapshot and the compaction that follows it.
	compactTimeout = 30 * time.Second
	// retireSpread staggers the nodes, so that usually only one retires a room.
	retireSpread = time.Hour
	// tidyEvery is how often a node looks for rooms to take out of the directory, tidyMax how many it takes at a time.
	tidyEvery = 10 * time.Minute
	tidyMax   = 100
)

const packedFormat = 1

// pack makes a snapshot's data: a byte for the format, then the state's encoding, deflated.
func pack(s *room.State) ([]byte, error) {
	plain, err := s.Encode()
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	out.WriteByte(packedFormat)
	w, err := flate.NewWriter(&out, flate.BestSpeed)
	if err != nil {
		return nil, err
	}
	if _, err := w.Write(plain); err != nil {
		return nil, err
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}

// pack makes a snapshot's data for the log.
func (c *Control) pack(s *room.State) ([]byte, error) {
	data, err := pack(s)
	if err != nil {
		return nil, err
	}
	return c.seal(s.ID, residency.Snapshot, s.Seq, data)
}

// unpack is the reverse of Control.pack.
func (c *Control) unpack(id rotunda.RoomID, s eventlog.Snapshot) (*room.State, error) {
	data, err := c.unseal(id, residency.Snapshot, s.At.Seq, s.Data)
	if err != nil {
		return nil, err
	}
	return unpack(data)
}

// unpack is the reverse of pack.
func unpack(data []byte) (*room.State, error) {
	if len(data) == 0 || data[0] != packedFormat {
		return nil, errors.New("not in a format that this version supports")
	}
	plain, err := io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(data[1:])), packedMax+1))
	if err != nil {
		return nil, err
	}
	if len(plain) > packedMax {
		return nil, fmt.Errorf("more than %d bytes", packedMax)
	}
	return room.Decode(plain)
}

// wantSnapshot asks for a snapshot of a room where one is due. It does not wait.
func (m *maintenance) wantSnapshot(f *follower) {
	f.mu.Lock()
	due := f.tail.At.Seq >= f.snapshot+m.snapshotEvery && !m.cfg.Now().Before(f.held)
	f.mu.Unlock()
	if !due {
		return
	}
	wait.TrySend(m.snapshotQueue, f) // the next event asks again
}

// runCompaction takes the queued snapshots and compacts the logs until ctx ends.
func (m *maintenance) runCompaction(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case f := <-m.snapshotQueue:
			fctx, cancel := context.WithTimeout(ctx, compactTimeout)
			err := m.takeSnapshot(fctx, f)
			cancel()
			m.report(ctx, jobstatus.RoomCompaction, f.id, err)
		}
	}
}

// takeSnapshot takes a snapshot unless another node has just done so, and compacts the log up to the previous one.
func (m *maintenance) takeSnapshot(ctx context.Context, f *follower) error {
	kept, err := m.cfg.Log.Snapshots(ctx, f.id)
	if err != nil {
		return err
	}
	f.mu.Lock()
	if len(kept) > 0 && kept[0].Valid(f.id) {
		f.snapshot = max(f.snapshot, kept[0].At.Seq)
	}
	o, at := f.opened, f.tail.At
	f.mu.Unlock()
	if at.Seq < o.snapshot+m.snapshotEvery || o.odd {
		return nil // odd: leave it to a node of a newer version
	}
	if len(kept) > 0 && m.delayCompaction(ctx, f, kept[0].At.Seq, at.Seq) {
		return nil
	}
	s, err := m.c.snapshotOf(o)
	if err == nil {
		err = m.cfg.Log.PutSnapshot(ctx, f.id, s)
	}
	if err == nil {
		err = m.cfg.Log.Prune(ctx, f.id, m.c.keeps(f.id))
	}
	if err != nil {
		return err
	}
	f.mu.Lock()
	f.snapshot = max(f.snapshot, at.Seq)
	f.mu.Unlock()
	return nil
}

func (c *Control) snapshotOf(o opened) (eventlog.Snapshot, error) {
	data, err := c.pack(o.state)
	return eventlog.NewSnapshot(o.tail.Stream, o.tail.At, data), err
}

// retireEnded removes long-ended rooms from the directory.
func (m *maintenance) retireEnded(ctx context.Context) {
	m.c.locks.tidy(m.c.needsLock)
	horizon, n := m.c.horizon(), 0
	for _, s := range m.c.Directory.Rooms() {
		spread := horizon
		spread.Time = horizon.Time.Add(-m.c.share(s.ID, retireSpread))
		if s.State != room.Ended || s.EndedAt == nil || !directory.UnlistedAt(&s, spread) {
			continue
		}
		if len(s.Barred) > 0 { // nodes read the bans for the host's other rooms from the directory
			continue
		}
		if n++; n > tidyMax || !m.c.Available() {
			return
		}
		rctx, cancel := context.WithTimeout(ctx, m.c.Timeout(commandMax))
		err := m.c.Directory.Unlist(rctx, s.ID, s.Seq)
		cancel()
		m.report(ctx, jobstatus.RoomRetention, s.ID, err)
	}
}

// share returns a deterministic jitter between 0 and d that differs by node and room.
func (c *Control) share(id rotunda.RoomID, d time.Duration) time.Duration {
	h := fnv.New32a()
	h.Write([]byte(c.cfg.Node))
	h.Write([]byte{0})
	h.Write([]byte(id))
	return time.Duration(float64(d) * float64(h.Sum32()) / (1 << 32))
}
