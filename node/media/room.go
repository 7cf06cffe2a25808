package media

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/node/media/egress"
	"rotunda/node/media/rtp"
	"rotunda/node/media/uplink"
)

// rendition is the form in which a session receives a room's program.
type rendition uint8

const (
	undecided    rendition = iota // new: gets single frames until a group begins
	singleFrames                  // one frame in a packet
	mergedFrames                  // several frames in a packet
	redundant                     // one frame in a packet, with two or three earlier ones repeated
	lowBitrate                    // three re-encoded frames in a packet; see lowRendition
	renditions   = iota
)

// Room is the listeners of one room on this node.
type Room struct {
	server    *Server
	home      int           // the shard of a small room's sessions
	seats     []seats       // by shard
	listeners atomic.Int32  // sessions
	limited   atomic.Int32  // sessions that accept usualFramesMax frames in a packet, but not egress.MergeMax
	speakers  atomic.Int32  // who are mixed here
	framesMin atomic.Int32  // see SetFramesMin
	changes   atomic.Uint32 // counts changes after which sessions may take another rendition
	selective atomic.Bool   // only the sessions that the uplink restricts receive merged frames

	mu        sync.Mutex // guards what follows
	frames    int        // frames that share a packet from the next group on
	merging   bool
	repeating bool                 // earlier holds frames
	low       *lowRendition        // nil until it is needed
	newer     job                  // the program's newest packet; without payload: there is none
	merger    *egress.Merger       // nil until it is needed
	timer     *time.Timer          // of the merger
	earlier   *[historyLen]earlier // indexed by sequence number; nil until it is needed
	buf       []byte

	heavyLossUntil atomic.Int64 // by Server.clock; see heavyLoss
}

// earlier is a frame that redundant packets repeat.
type earlier struct {
	sequence  uint16
	timestamp uint32
	payload   []byte
}

// redundantDistances says which earlier packets a redundant packet repeats, oldest first. The first two repair a burst of
// up to four lost packets; the two directly preceding packets would repair only two. The third is used only during heavy
// loss. The distances are adjacent because a browser sizes its jitter buffer for the first copy, and would discard a much later one.
var redundantDistances = [rtp.BlocksMax]uint16{4, 3, 2}

// A room has heavy loss for heavyLossFor after one of its lossy listeners reports at least heavyLoss. At 20 %, two blocks would
// leave 1 % of the audio to be concealed.
const (
	heavyLoss    = 0.15
	heavyLossFor = 20 * time.Second
)

// historyLen is the number of frames that are kept for redundant packets. It leaves room for reordering.
const historyLen = 8

// renditionLabels are the labels of rotunda_egress_listeners.
var renditionLabels = [renditions]string{singleFrames: "single", mergedFrames: "merged", redundant: "redundant", lowBitrate: "low"}

// Room makes the fan-out of one room. It holds nothing that needs closing.
func (s *Server) Room() *Room {
	r := &Room{server: s, home: rand.IntN(len(s.shards)), frames: 1, seats: make([]seats, len(s.shards))}
	for i, sh := range s.shards {
		r.seats[i].room, r.seats[i].budget = r, &sh.budget
	}
	return r
}

// smallRoom is how many sessions of a room share one shard: waking another core would cost more than they do.
const smallRoom = 64

// shard chooses the shard for a new session.
func (r *Room) shard() *shard {
	if r.listeners.Load() < smallRoom {
		return r.server.shards[r.home]
	}
	best := r.server.shards[0]
	for _, sh := range r.server.shards[1:] {
		if sh.sessions.Load() < best.sessions.Load() {
			best = sh
		}
	}
	return best
}

// speakerCost is how many listeners cost a node as much as one speaker whose sound it receives, decodes and mixes.
const speakerCost = 30

// Mixes sets how many speakers this node mixes for the room. It may be called at any time.
func (r *Room) Mixes(speakers int) { r.speakers.Store(int32(speakers)) }

// SetFramesMin sets the least number of frames in a packet, up to egress.MergeMax. It may be called at any time.
func (r *Room) SetFramesMin(frames int) { r.framesMin.Store(int32(frames)) }

// size is the room's cost for this node, in listeners.
func (r *Room) size() int { return int(r.listeners.Load() + speakerCost*r.speakers.Load()) }

// Frames are merged from these sizes on. A room that takes less than a fifth of a core gets single frames: three frames in a
// packet make the first one 40 ms older.
const (
	twoFrom, threeFrom = 750, 2000
	twoDown, threeDown = 600, 1600
)

// framesFor returns how many frames share a packet in a room of that size. now is the present number.
func framesFor(size, now int) int {
	switch {
	case size >= threeFrom || now == 3 && size >= threeDown:
		return 3
	case size >= twoFrom || now >= 2 && size >= twoDown:
		return 2
	}
	return 1
}

// count adds a session to the room's counts, or removes it if change is -1.
func (r *Room) count(n *Session, change int32) {
	r.listeners.Add(change)
	r.server.capacity.extra.Add(int64(change) * n.extraWeight())
	if n.frames >= usualFramesMax && n.frames < egress.MergeMax {
		r.limited.Add(change)
	}
}

// limitedOneIn is the proportion of limited sessions above which packets longer than usualFramesMax save nothing, because
// those sessions then need single frames.
const limitedOneIn = 10

// overloadFrames returns the number of frames per packet that the node's load requires in this room.
func (r *Room) overloadFrames() int {
	frames := int(r.server.frames.Load())
	if frames > usualFramesMax && r.limited.Load()*limitedOneIn > r.listeners.Load() {
		return usualFramesMax
	}
	return frames
}

// Program sends a packet of the program to everybody who hears it. It copies p, never blocks, and allocates only when a rendition starts.
func (r *Room) Program(now time.Time, p *egress.Packet) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.newer.has() || int16(p.Sequence-r.newer.sequence) > 0 {
		r.newer.set(recipients{}, now, p)
	}
	frames := max(framesFor(r.size(), r.frames), r.overloadFrames(), int(r.framesMin.Load()))
	selective := frames == 1 && r.server.Uplink().Restriction.Reaches(uplink.Merged)
	if selective {
		frames = usualFramesMax
	}
	if frames != r.frames || selective != r.selective.Load() {
		r.frames = frames
		r.selective.Store(selective)
		r.changes.Add(1)
	}
	if r.frames == 1 && r.taken(mergedFrames) == 0 {
		r.merging = false
		r.spreadSingle(now, p, true)
		return
	}
	r.merge(now, p)
}

func (j *job) has() bool { return len(j.payload) > 0 }

// merge sends a packet to those who take single frames, and what it completes to those who take merged ones.
func (r *Room) merge(now time.Time, p *egress.Packet) {
	if r.merger == nil {
		r.merger = &egress.Merger{}
		r.timer = time.AfterFunc(time.Hour, r.timeout)
	}
	if !r.merging {
		r.merging = true
		r.merger.Resume(p.Sequence)
	}
	out := r.server.merged.Get().(*egress.Merged)
	defer r.server.merged.Put(out)
	r.merger.SetFrames(r.frames)
	begins := r.merger.Begins(p.Sequence)
	r.merger.Push(now, p, out)
	if due := r.merger.NextTimeout(); due.IsZero() {
		r.timer.Stop()
	} else if begins {
		r.timer.Reset(due.Sub(now) + r.grace())
	}
	made, older := out.Packets(), 0
	for begins && older < len(made) && int32(made[older].Timestamp-p.Timestamp) < 0 {
		older++
	}
	r.spreadMerged(now, made[:older]) // the last group goes out before anybody changes their rendition
	r.spreadSingle(now, p, begins)
	r.spreadMerged(now, made[older:])
}

// spreadSingle sends a packet to those who take single frames. begins says that it begins a group.
func (r *Room) spreadSingle(now time.Time, p *egress.Packet, begins bool) {
	low := r.needsLow()
	lowBegins := low && r.prepareLow(now, p, begins)
	r.spread(now, recipients{room: r, rendition: singleFrames, begins: begins, lowBegins: lowBegins, frames: r.frames}, p)
	r.again(now, p)
	if low { // last, so that the shards can send the other renditions meanwhile
		r.pushLow(now, p)
	}
}

func (r *Room) spreadMerged(now time.Time, made []egress.Packet) {
	for i := range made {
		r.spread(now, recipients{room: r, rendition: mergedFrames}, &made[i])
	}
}

// timeout ends a group whose next packet does not arrive.
func (r *Room) timeout() {
	now := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.merging {
		return
	}
	out := r.server.merged.Get().(*egress.Merged)
	defer r.server.merged.Put(out)
	r.merger.Timeout(now, out)
	r.spreadMerged(now, out.Packets())
	if due := r.merger.NextTimeout(); !due.IsZero() {
		r.timer.Reset(max(due.Sub(now), time.Millisecond))
	}
}

// again sends the packet, with earlier ones repeated, to listeners who lose packets. It keeps no frames while nobody needs them.
func (r *Room) again(now time.Time, p *egress.Packet) {
	if r.taken(redundant) == 0 && !r.unsettled() {
		if r.repeating {
			r.repeating = false
			for i := range r.earlier {
				r.earlier[i].payload = r.earlier[i].payload[:0]
			}
		}
		return
	}
	r.repeating = true
	if r.earlier == nil {
		r.earlier = new([historyLen]earlier)
	}
	var blocks [rtp.BlocksMax]rtp.Block
	n := 0
	distances := redundantDistances[:]
	if r.server.clock.nanos(now) >= r.heavyLossUntil.Load() {
		distances = distances[:2]
	}
	for _, distance := range distances {
		e := &r.earlier[(p.Sequence-distance)%historyLen]
		if age := p.Timestamp - e.timestamp; len(e.payload) > 0 && e.sequence == p.Sequence-distance && age > 0 && age <= historyLen*rotunda.FrameTicks {
			blocks[n] = rtp.Block{Age: age, Payload: e.payload}
			n++
		}
	}
	more := *p
	r.buf = rtp.AppendRedundant(r.buf[:0], opusUsual, blocks[:n], p.Payload)
	more.Payload = r.buf
	r.spread(now, recipients{room: r, rendition: redundant}, &more)

	e := &r.earlier[p.Sequence%historyLen]
	*e = earlier{p.Sequence, p.Timestamp, append(e.payload[:0], p.Payload...)}
}

// taken returns how many sessions take a rendition.
func (r *Room) taken(what rendition) (n int) {
	for i := range r.seats {
		n += int(r.seats[i].counts[what].Load())
	}
	return n
}

// spread queues a packet for the shards that have somebody for it, or may have soon.
func (r *Room) spread(now time.Time, for_ recipients, p *egress.Packet) {
	for i := range r.seats {
		if st := &r.seats[i]; st.counts[for_.rendition].Load() > 0 || st.unsettled() {
			r.server.shards[i].push(for_, now, p)
		}
	}
}

// unsettled reports whether somebody may be about to change their rendition.
func (r *Room) unsettled() bool {
	for i := range r.seats {
		if r.seats[i].unsettled() {
			return true
		}
	}
	return false
}

// newest copies the newest packet of a running program. ok is false if there is none.
func (r *Room) newest(now time.Time, j *job) (ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.newer.has() || now.Sub(r.newer.queuedAt) > egress.QuietMax {
		return false
	}
	j.copyFrom(&r.newer)
	return true
}

// seats are the listeners of a room on one shard. Only the shard's goroutine uses them, except for the atomic fields.
type seats struct {
	room   *Room
	budget *redundancyBudget // the shard's

	counts    [renditions]atomic.Int32 // lengths of the lists
	seen      atomic.Uint32            // changes at the last reseating
	awaitsLow atomic.Bool              // a session waits for the next group of the low-bitrate rendition, to join or leave it

	lists     [renditions][]*Session
	few       [4]*Session // backs the list for single frames while it fits, which saves small rooms a cache miss
	frames    int         // per packet, at the last reseating
	phase     uint32      // see rotate
	sentAt    time.Time   // when they last got something
	keptAlive bool        // is in the shard's keepalive list
	recent    [3]recent   // by series
}

// changes counts the changes after which a listener may take another rendition.
func (st *seats) changes() uint32 { return st.room.changes.Load() + st.budget.changes.Load() }

func (st *seats) add(n *Session) {
	if n.seated {
		return
	}
	n.seated = true
	st.put(n, undecided)
}

func (st *seats) put(n *Session, what rendition) {
	n.takes, n.place = what, len(st.lists[what])
	if what == singleFrames && n.place == 0 {
		st.lists[what] = st.few[:0]
	}
	st.lists[what] = append(st.lists[what], n)
	if what == singleFrames && n.place == len(st.few) {
		clear(st.few[:]) // the list has moved
	}
	st.counts[what].Add(1)
	st.room.server.listeners[what].Add(1)
}

func (st *seats) remove(n *Session) {
	if n.seated {
		n.seated = false
		st.take(n)
	}
}

func (st *seats) take(n *Session) {
	list := st.lists[n.takes]
	last := list[len(list)-1]
	list[n.place], last.place = last, n.place
	list[len(list)-1] = nil
	st.lists[n.takes] = list[:len(list)-1]
	st.counts[n.takes].Add(-1)
	st.room.server.listeners[n.takes].Add(-1)
}

func (st *seats) unsettled() bool {
	return st.counts[undecided].Load() > 0 || (st.seen.Load() != st.changes() || st.awaitsLow.Load()) && st.any()
}

func (st *seats) any() bool {
	for i := range st.counts {
		if st.counts[i].Load() > 0 {
			return true
		}
	}
	return false
}

// reseat gives every session its best rendition for that number of frames in a packet. Sessions join or leave
// the low-bitrate rendition only if lowBegins is set.
func (st *seats) reseat(frames int, lowBegins bool) {
	changes, awaitsLow := st.changes(), st.awaitsLow.Load()
	all := st.seen.Load() != changes || awaitsLow && lowBegins || frames != st.frames
	st.frames = frames
	awaitsLow = awaitsLow && !all
	for what := range rendition(renditions) {
		if what != undecided && !all {
			break
		}
		for i := 0; i < len(st.lists[what]); {
			n := st.lists[what][i]
			best := n.best(frames)
			if best != what && (best == lowBitrate || what == lowBitrate) && !lowBegins {
				best, awaitsLow = what, true
			}
			if best == what {
				i++
				continue
			}
			st.take(n) // another session has its place now
			st.put(n, best)
			n.changed = true
		}
	}
	if awaitsLow != st.awaitsLow.Load() {
		st.awaitsLow.Store(awaitsLow)
	}
	st.seen.Store(changes)
}

// best returns the rendition for a session. Listeners who lose packets get single frames, unless the uplink is full.
func (n *Session) best(frames int) rendition {
	step := n.step()
	merges := frames > 1 && n.frames >= frames && (step >= uplink.Merged || !n.seats.room.selective.Load())
	lossy := n.lossy.Load() && step < uplink.NoRedundancy
	alone := n.takes == singleFrames || n.takes == redundant
	switch {
	case (n.congested.Load() || n.savesData.Load() || step == uplink.LowBitrate) && n.frames >= lowFrames:
		return lowBitrate
	case merges && !(lossy && n.seats.budget.take(alone)):
		return mergedFrames
	case lossy && n.tracks[0].payload.red != 0:
		return redundant
	}
	return singleFrames
}
