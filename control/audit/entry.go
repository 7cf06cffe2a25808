// Package audit records the actions of operators in the control log, where every node can read them.
//
// The entries are the stream [Stream]. Each record is an [Entry] in JSON, and a snapshot is a gzipped JSON array of
// entries. Only the newest [EntriesMax] entries are kept.
//
// Invariant: once [Log.Record] has succeeded, the entry is in the control log or on this node's disk. In the second
// case it is also sent to the other nodes, and is appended when the control log returns. A Log is safe for concurrent
// use.
package audit

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/logstate"
)

// Stream is the name of the audit stream in the control log.
const Stream rotunda.RoomID = "_audit"

const (
	// EntriesMax is the number of entries that are kept.
	EntriesMax = 5000
	// detailMax and fieldMax limit an entry's detail and its other texts, in bytes.
	detailMax, fieldMax = 1200, 256
	// sizeMax limits the total size of the kept entries' texts, so that a snapshot fits in the control log even if the
	// texts cannot be compressed.
	sizeMax = 900 << 10
)

// The ways in which an action reaches a node.
const (
	ViaAPI   = "api"   // the public port, with an operator token
	ViaAdmin = "admin" // the admin port, with a key or as a local user
)

// Entry is one action of an operator.
type Entry struct {
	ID      string         `json:"id" example:"4PT7VJ2XQ3M5K6WA" doc:"The entry's ID."`
	At      time.Time      `json:"at" example:"2026-11-23T12:09:00Z" doc:"When the action was taken."`
	Action  string         `json:"action" example:"endRoom" doc:"The action. For most actions this is the operation ID in the API."`
	Via     string         `json:"via" enum:"api,admin" example:"api" doc:"Whether the action came through the API with an operator token, or through the admin port."`
	By      rotunda.UserID `json:"by,omitempty" example:"olga" doc:"The operator. For the admin port, it is the beginning of the key's entry in admin.keys, or uid: and the number of the local user."`
	ByName  string         `json:"byName,omitempty" example:"Olga" doc:"The operator's display name."`
	Token   string         `json:"token,omitempty" example:"4PT7VJ2X" doc:"The jti of the operator's token."`
	Address string         `json:"address,omitempty" example:"127.0.0.1" doc:"The caller's IP address, if it used a key of the admin port."`
	Node    rotunda.NodeID `json:"node" example:"fra-1" doc:"The node that received the request."`
	Request string         `json:"request,omitempty" example:"9f86d081884c7d65" doc:"The request ID."`

	Room     rotunda.RoomID `json:"room,omitempty" example:"k3v9q7m2x4ab" doc:"The affected room."`
	User     rotunda.UserID `json:"user,omitempty" example:"g_7h2k9m4p" doc:"The affected user."`
	UserName string         `json:"userName,omitempty" example:"Eve" doc:"The affected user's name, if known."`
	Target   string         `json:"target,omitempty" example:"fra-2" doc:"The affected node, report, webhook or token."`
	Detail   string         `json:"detail,omitempty" example:"Spam." doc:"The reason, answer or other parameters. Omitted for rooms that are restricted to regions."`

	Unconfirmed bool `json:"unconfirmed,omitempty" doc:"Whether the control log did not confirm the action, so that it may not have taken effect."`
	Pending     bool `json:"pending,omitempty" doc:"Whether this entry is still waiting to be written to the control log."`
}

// bounded returns e with its texts cut to their limits.
func (e Entry) bounded() Entry {
	e.Action, e.ByName, e.UserName, e.Target = cut(e.Action, fieldMax), cut(e.ByName, fieldMax), cut(e.UserName, fieldMax), cut(e.Target, fieldMax)
	e.Token, e.Address, e.Request, e.Detail = cut(e.Token, fieldMax), cut(e.Address, fieldMax), cut(e.Request, fieldMax), cut(e.Detail, detailMax)
	e.By, e.User, e.Room, e.Node = cut(e.By, fieldMax), cut(e.User, fieldMax), cut(e.Room, fieldMax), cut(e.Node, fieldMax)
	e.Via, e.Pending = cut(e.Via, fieldMax), false
	return e
}

func cut[T ~string](s T, limit int) T {
	return T(strings.ToValidUTF8(string(s[:min(len(s), limit)]), ""))
}

// size estimates the entry's share of a compressed snapshot from above.
func (e Entry) size() int {
	const overhead = 24 // the time and the compressed keys
	return overhead + len(e.ID) + len(e.Action) + len(e.Via) + len(e.By) + len(e.ByName) + len(e.Token) + len(e.Address) + len(e.Node) +
		len(e.Request) + len(e.Room) + len(e.User) + len(e.UserName) + len(e.Target) + len(e.Detail)
}

// decodeEntry decodes a record of the stream or a message from another node.
func decodeEntry(data []byte) (Entry, error) {
	var e Entry
	if err := json.Unmarshal(data, &e); err != nil {
		return Entry{}, err
	}
	if rotunda.UserID(e.ID).Valid() != nil || strings.Contains(e.ID, ".") || e.At.IsZero() || e.Action == "" { // the ID is also a file name
		return Entry{}, errors.New("audit entry without a valid ID, time or action")
	}
	return e.bounded(), nil
}

func compare(a, b Entry) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.ID, b.ID)) }

// history holds the newest entries, oldest first.
type history struct {
	entries []Entry
	size    int
}

// add inserts e, unless it is a duplicate, and evicts the oldest entries beyond the limits.
func (h *history) add(e Entry) {
	i, found := slices.BinarySearchFunc(h.entries, e, compare)
	if found {
		return
	}
	h.entries, h.size = slices.Insert(h.entries, i, e), h.size+e.size()
	for len(h.entries) > EntriesMax || h.size > sizeMax {
		h.entries, h.size = h.entries[1:], h.size-h.entries[0].size()
	}
}

// covers reports whether adding e would change nothing, because h has it or would evict it at once.
func (h *history) covers(e Entry) bool {
	i, found := slices.BinarySearchFunc(h.entries, e, compare)
	return found || i == 0 && (len(h.entries) == EntriesMax || h.size+e.size() > sizeMax)
}

func (h *history) encode() ([]byte, error) { return logstate.EncodeJSON(h.entries) }

func decodeHistory(data []byte) (*history, error) {
	var entries []Entry
	if err := logstate.DecodeJSON(data, &entries); err != nil {
		return nil, err
	}
	h := new(history)
	for _, e := range entries {
		h.add(e.bounded())
	}
	return h, nil
}
