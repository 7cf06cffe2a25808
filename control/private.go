package control

import (
	"bytes"
	"fmt"

	"rotunda"
	"rotunda/control/eventlog"
)

// privatePrefix precedes every event, snapshot and summary of a private room (format 1). Versions without support for
// private rooms cannot parse prefixed records. They see only unknown events, so they treat the room as never created
// and cannot serve it.
const privatePrefix = "P1 "

func wrapPrivate(id rotunda.RoomID, content []byte) []byte {
	if !id.Private() {
		return content
	}
	return append([]byte(privatePrefix), content...)
}

func unwrapPrivate(id rotunda.RoomID, data []byte) ([]byte, error) {
	if !id.Private() {
		return data, nil
	}
	content, ok := bytes.CutPrefix(data, []byte(privatePrefix))
	if !ok {
		return nil, fmt.Errorf("room %s: a record is not in the format of private rooms: %w", id, eventlog.ErrBroken)
	}
	return content, nil
}
