package budget

import (
	"context"
	"crypto/sha256"
	"sync"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"rotunda"
	"rotunda/control/eventlog"
)

type meterKey struct{}

// WithMeter returns a context whose writes are reported to meter. Any goroutine may call meter, so it must not block.
func WithMeter(ctx context.Context, meter func(bytes int64)) context.Context {
	return context.WithValue(ctx, meterKey{}, meter)
}

// Stored reports a successful write to the meter of ctx, if it has one.
func Stored(ctx context.Context, bytes int64) {
	if meter, ok := ctx.Value(meterKey{}).(func(int64)); ok && bytes > 0 {
		meter(bytes)
	}
}

// RecordBytes returns the size of log entries, including their hashes.
func RecordBytes(records ...eventlog.Record) (bytes int64) {
	for _, r := range records {
		bytes += int64(len(r.ID) + len(r.Data) + sha256.Size)
	}
	return bytes
}

// RowBytes returns the size of the rows that an update writes.
func RowBytes(u eventlog.Update) (bytes int64) {
	for _, r := range u.Put {
		bytes += int64(len(r.Key) + len(r.Value))
	}
	return bytes
}

// Cap counts data of which each room stores only the first bytes, such as a transcript. It is safe for concurrent use.
type Cap struct {
	max int64

	mu    sync.Mutex // guards rooms
	rooms *simplelru.LRU[rotunda.RoomID, int64]
}

// NewCap returns a Cap of max bytes for each room.
func NewCap(max int64) *Cap {
	rooms, _ := simplelru.NewLRU[rotunda.RoomID, int64](pendingMax, nil) // fails only for a size below 1
	return &Cap{max: max, rooms: rooms}
}

// Take counts bytes for a room, and returns how many of them fit.
func (c *Cap) Take(id rotunda.RoomID, bytes int64) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	taken, _ := c.rooms.Get(id)
	bytes = min(bytes, c.max-taken)
	c.rooms.Add(id, taken+bytes)
	return bytes
}
