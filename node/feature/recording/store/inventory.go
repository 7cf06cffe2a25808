package store

import (
	"context"
	"slices"
	"sync"

	"rotunda"
)

// Inventory maps each room to the bytes of audio that a node holds on its disk.
type Inventory map[rotunda.RoomID]int64

// Location says where a recording is stored.
type Location struct {
	Room rotunda.RoomID `json:"room"`
	// State is one of ok, live, single (fewer than two complete copies), incomplete (a holder with audio of its own is unreachable),
	// damaged (some audio is unreadable on all holders),
	// unavailable (no copy is reachable), unknown (the log does not know the recording), deleting, and unchecked (the
	// log cannot be read on this node).
	State       string           `json:"state"`
	Nodes       []rotunda.NodeID `json:"nodes"`                 // reachable nodes with audio on their disks
	Unreachable []rotunda.NodeID `json:"unreachable,omitempty"` // holders that did not respond, and have not been removed
	Bucket      bool             `json:"bucket"`
	Bytes       int64            `json:"bytes"`             // size of the largest copy
	Regions     rotunda.Fence    `json:"regions,omitempty"` // set if the room is restricted to them
}

func (d *disk) inventory() Inventory {
	all := Inventory{}
	for _, id := range d.stored() {
		segments, _ := d.scan(id) // a room that cannot be listed does not count as a copy
		for _, g := range segments {
			if g.onDisk() && g.SSRC != premixSSRC {
				all[id] += g.Size
			}
		}
	}
	return all
}

// Inventory returns what a node holds on its disk.
func (s *Store) Inventory(ctx context.Context, node rotunda.NodeID) (Inventory, error) {
	if node == s.cfg.Node {
		return s.disk.inventory(), nil
	}
	return s.surveyor.call[Inventory](ctx, node, request{Inventory: true})
}

// Locate lists the recordings on the given nodes and in the bucket, and those of the given rooms.
func (s *Store) Locate(ctx context.Context, nodes []rotunda.NodeID, rooms []rotunda.RoomID) []Location {
	inventories := make([]Inventory, len(nodes))
	var requests sync.WaitGroup
	for i, node := range nodes {
		requests.Go(func() { inventories[i], _ = s.Inventory(ctx, node) }) // locate reports unreachable holders
	}
	found := map[rotunda.RoomID]*Location{}
	at := func(id rotunda.RoomID) *Location {
		if found[id] == nil {
			found[id] = &Location{Room: id, Nodes: []rotunda.NodeID{}}
		}
		return found[id]
	}
	for _, id := range rooms {
		at(id)
	}
	if s.cfg.Bucket != nil {
		listCtx, cancel := context.WithTimeout(ctx, 2*fastLimits.listTimeout)
		folders, _ := s.cfg.Bucket.Folders(listCtx) // on failure, locate still checks the rooms found elsewhere
		cancel()
		for _, folder := range folders {
			if id := rotunda.RoomID(folder); id.Valid() == nil {
				at(id).Bucket = true
			}
		}
	}
	requests.Wait()
	for i, inventory := range inventories {
		for id, bytes := range inventory {
			if id.Valid() == nil {
				l := at(id)
				l.Nodes, l.Bytes = append(l.Nodes, nodes[i]), max(l.Bytes, bytes)
			}
		}
	}
	all, slots := []Location{}, make(chan struct{}, 8)
	for _, l := range found {
		slots <- struct{}{}
		requests.Go(func() {
			defer func() { <-slots }()
			l.State = s.locate(ctx, l)
			slices.Sort(l.Nodes)
		})
	}
	requests.Wait()
	for _, id := range sortedKeys(found) {
		if found[id].State != "" {
			all = append(all, *found[id])
		}
	}
	return all
}

// locate completes l by asking the room's holders, and returns its state. The state is empty if the room has no audio.
func (s *Store) locate(ctx context.Context, l *Location) string {
	room, err := s.catalog.room(ctx, l.Room)
	switch stored := len(l.Nodes) > 0 || l.Bucket; {
	case !stored && (err != nil || room.Delete != "" || room.Unknown):
		return ""
	case err != nil:
		return "unchecked"
	case room.Delete != "":
		return "deleting"
	case room.Unknown:
		return "unknown"
	}
	v, err := s.surveyor.survey(ctx, l.Room, room, fastLimits)
	if err != nil {
		return "unchecked"
	}
	l.Unreachable = v.unreachable(s.cfg, room)
	damaged := s.auditor.judge(ctx, l.Room, room, v)
	uploaded := map[rotunda.NodeID]int64{}
	for _, o := range v.bucket.objects {
		uploaded[o.node] += o.Size
		l.Bytes = max(l.Bytes, uploaded[o.node])
	}
	l.Bucket = len(uploaded) > 0
	switch none := len(l.Nodes) == 0 && !l.Bucket; {
	case none && !damaged && len(v.missing)+len(v.lost)+len(v.known.Losses) == 0 && len(room.Runs) == len(room.pendingRuns()) && v.empty():
		return ""
	case none:
		return "unavailable"
	case damaged:
		return "damaged"
	case !room.Ended:
		return "live"
	case len(v.missing) > 0:
		return "incomplete"
	case !v.redundant(2):
		return "single"
	}
	return "ok"
}

// Size returns the bytes of one copy of a room's speech. Holders record overlapping segments, so it takes the largest
// total that any of them has for each speaker.
func (s *Store) Size(ctx context.Context, id rotunda.RoomID) (total int64, err error) {
	r, err := s.catalog.room(ctx, id)
	if err != nil {
		return 0, err
	}
	v, err := s.surveyor.survey(ctx, id, r, fastLimits)
	if err != nil {
		return 0, err
	}
	copies := [][]segmentInfo{v.valid(v.own)}
	for _, l := range v.peers {
		copies = append(copies, v.valid(l))
	}
	if v.empty() { // otherwise the listings include the uploaded segments
		for _, o := range v.bucket.objects {
			copies[0] = append(copies[0], o.segmentInfo)
		}
	}
	largest := map[rotunda.SSRC]int64{}
	for _, segments := range copies {
		sums := map[rotunda.SSRC]int64{}
		for _, p := range speech(segments) {
			sums[p.SSRC] += p.Size
			largest[p.SSRC] = max(largest[p.SSRC], sums[p.SSRC])
		}
	}
	for _, bytes := range largest {
		total += bytes
	}
	if total == 0 && v.incomplete() {
		return 0, ErrUnavailable
	}
	return total, nil
}
