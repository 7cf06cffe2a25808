package store

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/internal/peercall"
	"rotunda/node/feature/recording/segment"
)

const (
	// batchMax is how many segments one request may name, so that the request stays within the size limit of an RPC.
	batchMax = 500
	// batchLabelsMax limits the bytes of labels in one request, for the same reason.
	batchLabelsMax = 32 << 10
)

// request is a query to another node about a room. If After is set, the response is one page of a listing. If Segments is set,
// the response contains the key, the length (4 bytes, big-endian) and the data of each segment. A length of zero means
// that the segment cannot be read.
type request struct {
	Room      rotunda.RoomID `json:"room"`
	Segments  []segmentInfo  `json:"pieces,omitempty"`
	After     *segmentInfo   `json:"after,omitempty"`     // where the page begins (see listing.page)
	Scrub     bool           `json:"scrub,omitempty"`     // verify the room's files before listing them
	Copy      bool           `json:"copy,omitempty"`      // replicate the room; the response is empty
	Inventory bool           `json:"inventory,omitempty"` // list all rooms; the response is an Inventory
	Full      rotunda.NodeID `json:"full,omitempty"`      // the caller, which has no space for recordings; the response is empty

	Attachment *attachmentRequest `json:"attachment,omitempty"`
	Backfill   *backfillRequest   `json:"backfill,omitempty"`
}

// listing describes the segments and the state that one node stores for a room.
type listing struct {
	Segments []segmentInfo
	State    state
	Open     bool // the holder is still recording
	More     bool // another page follows

	Attachment int64 // the committed version of the attachment if the holder has its file, and otherwise 0
}

// wireListing is the encoding of a listing. Labeled segments have a separate field.
type wireListing struct {
	Floor    []segmentInfo `json:"pieces"`
	Channels []segmentInfo `json:"channels,omitempty"`
	State    state         `json:"state"`
	Open     bool          `json:"open,omitempty"`
	More     bool          `json:"more,omitempty"`

	Attachment int64 `json:"attachment,omitempty"`
}

// MarshalJSON implements json.Marshaler.
func (l listing) MarshalJSON() ([]byte, error) {
	floor, channels := splitByLabel(l.Segments)
	return json.Marshal(wireListing{floor, channels, l.State, l.Open, l.More, l.Attachment})
}

// UnmarshalJSON implements json.Unmarshaler.
func (l *listing) UnmarshalJSON(b []byte) error {
	var w wireListing
	err := json.Unmarshal(b, &w)
	*l = listing{append(w.Floor, w.Channels...), w.State, w.Open, w.More, w.Attachment}
	return err
}

var errResponse = errors.New("invalid response about a recording")

// Calls returns the handler of the calls that other nodes make through [Config.Call].
func (s *Store) Calls() peercall.Table {
	return peercall.Method[request, any]{Protocol: peercall.Recordings}.Serve(s.serve)
}

// call sends a request to another node. R is the type of the response to that kind of request.
func (sv *surveyor) call[R any](ctx context.Context, node rotunda.NodeID, q request) (R, error) {
	return peercall.Method[request, R]{Protocol: peercall.Recordings}.Call(ctx, sv.cfg.Call, node, q)
}

func (s *Store) serve(ctx context.Context, q request) (any, error) {
	switch {
	case q.Full.Valid() == nil:
		s.full.add(q.Full, time.Now())
	case q.Inventory:
		return s.disk.inventory(), nil
	case q.Room.Valid() != nil:
		return nil, q.Room.Valid()
	case q.Attachment != nil:
		return s.attachments.serve(ctx, q.Room, *q.Attachment)
	case q.Backfill != nil:
		return s.recorders.backfill(q.Room, *q.Backfill), nil
	case q.Copy:
		s.replicator.queueCopy(q.Room)
	case q.After != nil:
		if q.Scrub {
			s.disk.scrub(time.Now(), q.Room)
		}
		all, err := s.surveyor.listing(q.Room)
		page, ok := all.page(*q.After)
		if err == nil && !ok {
			err = errors.New("the segment before the page has been deleted")
		}
		return page, err
	default:
		return s.encodeSegments(ctx, q.Room, q.Segments), nil
	}
	return []byte{}, nil
}

// encodeSegments returns as many of the segments as fit in one response.
func (s *Store) encodeSegments(ctx context.Context, id rotunda.RoomID, segments []segmentInfo) (response []byte) {
	for _, p := range segments[:min(len(segments), batchMax)] {
		key, sealed, err := s.surveyor.load(ctx, id, p)
		if err != nil {
			sealed = nil
		}
		if len(response)+len(key)+4+len(sealed) > peercall.ResponseMax {
			break
		}
		response = binary.BigEndian.AppendUint32(append(response, key[:]...), uint32(len(sealed)))
		response = append(response, sealed...)
	}
	return response
}

// listing describes what this node stores for a room. It reads the state before it lists the segments. In the opposite
// order, a withdrawal between the two steps would make the deleted segments look as if they were recorded after it.
func (sv *surveyor) listing(id rotunda.RoomID) (listing, error) {
	held, err := sv.disk.readState(id)
	if err != nil {
		return listing{}, err
	}
	t, open := sv.recorders.get(id)
	if t != nil && !open {
		open = !t.write(time.Now(), true)
	}
	segments, err := sv.recorders.listSegments(id)
	if err != nil {
		return listing{}, err
	}
	after, err := sv.disk.readState(id) // listing the segments may have revealed damage
	maps.DeleteFunc(held.Covers, func(node rotunda.NodeID, _ string) bool { return after.Covers[node] == "" })
	held.Losses, held.Overflow = held.merge(after).Losses, held.Overflow || sv.disk.overflowed.get(id)
	return listing{Segments: segments, State: held, Open: open, Attachment: sv.disk.heldAttachment(id, held)}, err
}

// fetchLimits limits requests to other holders.
type fetchLimits struct {
	batchBytes  int64         // bytes of segments in one response
	listTimeout time.Duration // timeout for a listing
	scrub       bool          // holders verify their files first
}

// slowLimits applies to building a file, which can wait for slow holders. fastLimits applies when a user is waiting, as
// for rewinding a live room.
var (
	slowLimits = fetchLimits{batchBytes: peercall.ResponseMax, listTimeout: time.Minute}
	fastLimits = fetchLimits{batchBytes: peercall.ResponseMax / 8, listTimeout: 2 * time.Second}
)

func (l fetchLimits) withScrub(scrub bool) fetchLimits {
	l.scrub = scrub
	return l
}

// fetcher reads a peer's segments in batches.
type fetcher struct {
	call       func([]segmentInfo) ([]byte, error)
	batchBytes int64         // maximum size of a batch
	pending    []segmentInfo // not fetched yet, earliest first
	fetched    map[segmentInfo]sealedSegment
}

type sealedSegment struct {
	key    [segment.KeySize]byte
	sealed []byte
}

func (sv *surveyor) newFetcher(ctx context.Context, id rotunda.RoomID, node rotunda.NodeID, segments []segmentInfo, limits fetchLimits) *fetcher {
	return &fetcher{
		call: func(batch []segmentInfo) ([]byte, error) {
			return sv.call[[]byte](ctx, node, request{Room: id, Segments: batch})
		},
		batchBytes: limits.batchBytes,
		pending:    slices.SortedStableFunc(slices.Values(segments), func(a, b segmentInfo) int { return cmp.Compare(a.Begun, b.Begun) }),
		fetched:    map[segmentInfo]sealedSegment{},
	}
}

// read returns a segment. If necessary, it fetches the segment together with those that follow it.
func (f *fetcher) read(p segmentInfo) (key [segment.KeySize]byte, sealed []byte, err error) {
	if _, ok := f.fetched[p]; !ok {
		if err := f.fetch(p); err != nil {
			return key, nil, err
		}
	}
	g := f.fetched[p]
	delete(f.fetched, p)
	if len(g.sealed) == 0 {
		return key, nil, errors.New("the holder cannot read the segment")
	}
	return g.key, g.sealed, nil
}

func (f *fetcher) fetch(first segmentInfo) error {
	batch := []segmentInfo{first} // if first is no longer pending, it is being read again and is fetched alone
	if from := slices.Index(f.pending, first); from >= 0 {
		until, left, labels := from, f.batchBytes, 0
		for until < len(f.pending) && until-from < batchMax && labels < batchLabelsMax {
			labels += len(f.pending[until].Label)
			if left -= segment.KeySize + 4 + f.pending[until].Size; left < 0 && until > from {
				break
			}
			until++
		}
		batch = slices.Clone(f.pending[from:until])
		f.pending = slices.Delete(f.pending, from, until)
	}
	response, err := f.call(batch)
	if err != nil {
		return err
	}
	for _, p := range batch {
		var g sealedSegment
		if len(response) < len(g.key)+4 {
			break
		}
		copy(g.key[:], response)
		length := int64(binary.BigEndian.Uint32(response[len(g.key):]))
		response = response[len(g.key)+4:]
		if length > int64(len(response)) {
			return fmt.Errorf("%w: %d bytes of a segment of %d", errResponse, len(response), length)
		}
		g.sealed, response = response[:length], response[length:]
		f.fetched[p] = g
	}
	return nil
}
