package control

import (
	"bytes"
	"fmt"

	"rotunda"
	"rotunda/control/eventlog"
)

// privatePrefix precedes every event, snapshot and summary of a private room (format 1). Versions that do not know private rooms cannot
// parse what follows: they see only unknown events, so for them the room never begins and they cannot serve it.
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
