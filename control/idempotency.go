package control

import (
	"context"
	"crypto/sha256"
	"encoding/binary"

	"rotunda"
	"rotunda/control/room"
)

type idempotencyKey struct{}

// WithKey returns a context that makes commands idempotent. If the log already has a command of the same kind, user and
// key, from any node, it is not executed again and the caller gets the room's state. At least the last few hundred
// events are searched. Commands of different kinds may share a key.
func WithKey(ctx context.Context, key string) context.Context {
	return context.WithValue(ctx, idempotencyKey{}, key)
}

// idempotentID derives a command's ID from the context's key, or returns "" if there is none. try selects another ID
// after a collision.
func idempotentID(ctx context.Context, id rotunda.RoomID, a room.Actor, cmd room.Command, try int) string {
	key, _ := ctx.Value(idempotencyKey{}).(string)
	if key == "" {
		return ""
	}
	h := sha256.New()
	for _, part := range []string{"rotunda command 1", string(id), string(a.User), cmd.Name(), key} {
		var n [8]byte
		binary.BigEndian.PutUint64(n[:], uint64(len(part)))
		h.Write(n[:])
		h.Write([]byte(part))
	}
	h.Write([]byte{byte(try)})
	return letters(h.Sum(nil), 20)
}
