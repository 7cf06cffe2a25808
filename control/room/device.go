package room

import (
	"fmt"
	"strconv"
	"strings"

	"rotunda"
)

// ErrReplaced refuses a microphone that reconnects after its user has started to speak from another device.
var ErrReplaced = fmt.Errorf("the user now speaks from another device: %w", ErrConflict)

// deviceIDMax is the maximum length of a Device's ID.
const deviceIDMax = 32

// Device identifies a microphone session and all sessions that replace it when its client reconnects or moves. It is a
// fencing token: a client presents it with each reconnect, and is refused if another device has opened a session since.
type Device struct {
	ID    string        // random; lowercase letters and digits
	After rotunda.Epoch // the user's microphone epoch when the device first connected
}

// String returns the form that clients receive and send.
func (d Device) String() string { return d.ID + "." + strconv.FormatUint(uint64(d.After), 10) }

// ParseDevice parses the output of String. The error wraps ErrInvalid.
func ParseDevice(s string) (Device, error) {
	id, epoch, _ := strings.Cut(s, ".")
	after, err := strconv.ParseUint(epoch, 10, 32)
	d := Device{ID: id, After: rotunda.Epoch(after)}
	if err != nil || id == "" || len(id) > deviceIDMax || strings.Trim(id, "abcdefghijklmnopqrstuvwxyz0123456789") != "" || d.String() != s {
		return Device{}, fmt.Errorf("replaces: %w: must be the session name that a node has returned", ErrInvalid)
	}
	return d, nil
}

// checkDevice returns ErrReplaced if c continues a session that is no longer u's newest.
func (s *State) checkDevice(u rotunda.UserID, c Publish) error {
	v := s.voices[u]
	switch {
	case c.Resumes != 0 && (v.epoch != c.Resumes || s.stage[u].Node != c.Node):
		return ErrReplaced
	case c.Reconnect && v.device != "" && v.device != c.Device.ID && v.epoch > c.Device.After: // an earlier event may have no device
		return ErrReplaced
	}
	return nil
}

// DroppedMic reports whether u's newest microphone session has the given node and epoch, and the log lists it as closed.
// If the node still has that session, the other nodes have wrongly declared the node dead.
func (s *State) DroppedMic(u rotunda.UserID, node rotunda.NodeID, epoch rotunda.Epoch) bool {
	p := s.stage[u]
	return s.CanSpeak(u) && !p.Live && p.Node == node && p.Epoch == epoch
}
