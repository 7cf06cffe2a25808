package caption

import (
	"cmp"
	"encoding/json"
	"slices"

	"rotunda"
)

// Update is a message from a room's home to the nodes that replicate its History. Updates may be lost, repeated or
// reordered. An Update without an entry is a heartbeat, which reveals the loss of the latest final line.
//
// On the wire, an Update is JSON that is split over frames with consecutive sequence numbers. Each payload starts with
// two bytes: the fragment's index, and the number of fragments.
type Update struct {
	LastFinal uint64 `json:"lastFinal"` // the Seq of the last final line before Entry
	Entry     *Entry `json:"entry,omitempty"`
}

const (
	fragmentHeader = 2
	// pendingMax is how many updates a Replica holds while an earlier line is missing.
	pendingMax = 2 * Burst
)

// Payloads encodes u as the payloads of one or more frames.
func (u Update) Payloads() (payloads [][]byte) {
	b, _ := json.Marshal(u) // fails only for a year above 9999
	chunks := slices.Collect(slices.Chunk(b, rotunda.PayloadMax-fragmentHeader))
	for i, chunk := range chunks {
		payloads = append(payloads, append([]byte{byte(i), byte(len(chunks))}, chunk...))
	}
	return payloads
}

// Replica applies one home's updates to a History, in order and without skipping a final line. The zero value is ready
// for use.
type Replica struct {
	fragments []byte      // of the incomplete update
	index     byte        // of the next fragment
	seq       rotunda.Seq // of the frame with the next fragment
	pending   []Update    // wait for a missing final line; ordered by Seq
	lastFinal uint64      // the highest that the home has announced
}

// Receive processes the payload of a frame. It ignores a malformed one.
func (r *Replica) Receive(h *History, seq rotunda.Seq, payload []byte) {
	if len(payload) <= fragmentHeader {
		return
	}
	index, count := payload[0], payload[1]
	if index == 0 {
		r.fragments = r.fragments[:0]
	} else if index != r.index || seq != r.seq {
		return
	}
	r.fragments, r.index, r.seq = append(r.fragments, payload[fragmentHeader:]...), index+1, seq+1
	var u Update
	if r.index != count || json.Unmarshal(r.fragments, &u) != nil {
		return
	}
	r.lastFinal = max(r.lastFinal, u.LastFinal)
	if u.Entry != nil && len(r.pending) < pendingMax {
		r.pending = append(r.pending, u)
		slices.SortFunc(r.pending, func(a, b Update) int { return cmp.Compare(a.Entry.Line.Seq, b.Entry.Line.Seq) })
	}
	r.Repair(h, nil)
}

// Behind reports whether h lacks a final line. The caller should then request the entries after h.Last from the home.
func (r *Replica) Behind(h *History) bool { return r.lastFinal > h.last }

// Repair adds entries that were requested from the home, and then the updates that were waiting for them.
func (r *Replica) Repair(h *History, entries []Entry) {
	for _, e := range entries {
		h.Add(e)
	}
	for len(r.pending) > 0 && r.pending[0].LastFinal <= h.last {
		h.Add(*r.pending[0].Entry)
		r.pending = r.pending[1:]
	}
}
