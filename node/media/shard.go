package media

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"rotunda/internal/wait"
	"rotunda/internal/watchdog"
	"rotunda/node/media/egress"
	"rotunda/node/media/rtp"
	"rotunda/node/media/srtp"
)

// shard sends its sessions' media. One goroutine handles its orders and jobs, one after another.
type shard struct {
	server   *Server
	index    int
	sessions atomic.Int32
	lag      atomic.Int64  // mean wait of a job before its turn, ns
	waited   atomic.Int64  // wait of the latest job, ns
	busy     atomic.Int64  // total time spent on jobs, ns
	blocked  atomic.Int64  // time spent waiting for the socket since controlBandwidth last read it, ns
	load     atomic.Uint32 // share of the last second spent on jobs, in thousandths
	measured struct {      // used by measure's caller alone
		at   time.Time
		busy int64
	}
	budget redundancyBudget
	wake   chan struct{} // a token when there is something to do; never closed

	mu     sync.Mutex // guards what follows
	queue  queue
	orders []order // bounded: a few for each session, and ordersMax for those that clients cause

	turn       sync.Mutex // held by whoever works: run, or the socket's reader. It guards what follows
	progress   watchdog.Loop
	keepalives keepalives
	sender     batchSender
	batch      batch
	media      int           // packets in the batch that are media
	bytes      int           // bytes committed since the last flush
	packets    int           // likewise
	mayPause   bool          // the shard's own goroutine has the turn
	paused     time.Duration // by the pace or a full socket, since work began
	head       [rtp.HeaderMax]byte
	plain      [reportMax]byte
	report     [reportMax]byte
	doing      []order
	job        job
}

// ordersMax bounds the orders that a client can cause.
const ordersMax = 4096

// order tells a shard about a change of a session.
type order struct {
	kind    orderKind
	session *Session
	sender  *srtp.Sender // orderUp
	track   int          // orderAgain
	ssrc    uint32       // orderNACK
	missing rtp.Missing  // orderAgain, orderNACK
}

type orderKind uint8

const (
	orderUp    orderKind = iota // the session is connected
	orderHear                   // it hears the program
	orderLeave                  // it does not
	orderAgain                  // it misses packets
	orderNACK                   // request a retransmission from a speaker
	orderEnd                    // say goodbye
)

func newShard(s *Server, index int) *shard {
	sh := &shard{server: s, index: index, wake: make(chan struct{}, 1), keepalives: newKeepalives(), sender: s.socket.sender()}
	sh.budget.renew(0, 0, false)
	return sh
}

func (sh *shard) order(o order) {
	sh.mu.Lock()
	if (o.kind == orderAgain || o.kind == orderNACK) && len(sh.orders) >= ordersMax {
		sh.mu.Unlock()
		return
	}
	sh.orders = append(sh.orders, o)
	sh.mu.Unlock()
	wait.Notify(sh.wake)
}

// push queues a copy of p.
func (sh *shard) push(for_ recipients, now time.Time, p *egress.Packet) {
	sh.mu.Lock()
	dropped := sh.queue.push(for_, now, p)
	sh.mu.Unlock()
	if dropped {
		sh.lose(now)
	}
	if for_.room == nil || for_.room.listeners.Load() > smallRoom || sh.server.reading.Load() == 0 {
		wait.Notify(sh.wake)
	}
}

// lose records a job that the shard had no time for.
func (sh *shard) lose(now time.Time) {
	sh.server.metrics.EgressDropped.With("queue_full").Inc()
	sh.server.lostAt.Store(sh.server.clock.nanos(now))
}

// late returns how long packets lately waited for the shard.
func (sh *shard) late() time.Duration { return time.Duration(sh.lag.Load()) }

// share returns the share of the last second that the shard spent on packets.
func (sh *shard) share() float64 { return float64(sh.load.Load()) / 1000 }

// full reports whether the shard cannot keep up, or only just.
func (sh *shard) full() bool { return sh.late() > lateMax || sh.share() > busyMax }

// staleAfter is the maximum time that a packet may be queued. Jitter buffers absorb a uniform delay, so a short stall adds
// latency but loses no audio.
const staleAfter = 500 * time.Millisecond

// lagWeight is the inverse weight of the newest job in the mean wait.
const lagWeight = 16

// begun records that a job's turn has come. The time that the job itself takes depends on the room's size and is no delay.
func (sh *shard) begun(now time.Time, j *job) {
	lag, waited := sh.lag.Load(), int64(max(now.Sub(j.queuedAt)-sh.paused, 0))
	if j.room != nil && j.rendition != mergedFrames && j.room.listeners.Load() > smallRoom { // it may have waited for the room's own merged packet
		if crowd := len(j.room.seats[sh.index].lists[mergedFrames]); crowd > smallRoom {
			waited = max(0, waited-int64(crowd)*sh.server.capacity.cost.Load())
		}
	}
	sh.lag.Store(lag + (waited-lag)/lagWeight)
	sh.waited.Store(waited)
}

// measure updates the shard's load since the last call, about a second ago. It has one caller.
func (sh *shard) measure(now time.Time) {
	m := &sh.measured
	busy := sh.busy.Load()
	if past := now.Sub(m.at); past > 0 && !m.at.IsZero() {
		sh.load.Store(uint32(min(1000, max(busy-m.busy, 0)*1000/int64(past))))
	}
	sh.mu.Lock()
	idle := sh.queue.n == 0
	sh.mu.Unlock()
	if busy == m.busy && idle { // nothing is sent, so nothing waits
		sh.lag.Store(0)
		sh.waited.Store(0)
	}
	m.at, m.busy = now, busy
}

// run sends until ctx ends, and then does what was ordered before.
func (sh *shard) run(ctx context.Context) error {
	defer sh.server.watchdog.Watch("fan-out", &sh.progress)()
	for {
		select {
		case <-ctx.Done():
			sh.turn.Lock()
			defer sh.turn.Unlock()
			sh.obey()
			sh.flush()
			return nil
		case <-sh.wake:
			sh.turn.Lock()
		case <-sh.keepalives.timer.C:
			sh.turn.Lock()
			sh.keepalives.armed = false
		}
		sh.mayPause = true
		sh.work()
		sh.mayPause = false
		sh.turn.Unlock()
	}
}

// help does the shard's work, if there is any and nobody is at it. The reader calls it after what it has received: to wake another goroutine for a few
// packets costs more than to send them. It leaves the work to a shard that has been woken, as for a large room, because the socket
// would not be read meanwhile.
func (sh *shard) help() {
	sh.mu.Lock()
	idle := sh.queue.n == 0
	sh.mu.Unlock()
	if idle || len(sh.wake) > 0 {
		return
	}
	if !sh.turn.TryLock() {
		wait.Notify(sh.wake)
		return
	}
	sh.work()
	sh.turn.Unlock()
}

// work does everything that is due.
func (sh *shard) work() {
	sh.progress.Step()
	defer sh.progress.Idle()
	sh.obey()
	sh.paused = 0
	var now time.Time
	for sh.take(&sh.job) {
		sh.progress.Step()
		if now.IsZero() || sh.job.room == nil || sh.job.room.listeners.Load() > smallRoom {
			now = time.Now()
		}
		sh.begun(now, &sh.job)
		if now.Sub(sh.job.queuedAt) > staleAfter {
			sh.lose(now)
			continue
		}
		sh.do(now, &sh.job)
		if sh.batch.n > 0 && sh.waits() { // small rooms share a batch, and the time
			continue
		}
		sh.flush()
		done := time.Now()
		sh.busy.Add(int64(done.Sub(now)))
		now = done
		sh.obey()
	}
	if !sh.keepalives.armed {
		sh.sendKeepalives(time.Now())
	}
}

// waits reports whether there is another job, and no order that comes first.
func (sh *shard) waits() bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return sh.queue.n > 0 && len(sh.orders) == 0
}

// take takes the oldest job.
func (sh *shard) take(j *job) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return sh.queue.pop(j)
}

// obey carries out the orders. It runs between jobs, so nobody joins or leaves during one.
func (sh *shard) obey() {
	sh.mu.Lock()
	sh.orders, sh.doing = sh.doing[:0], sh.orders
	sh.mu.Unlock()
	if len(sh.doing) == 0 {
		return
	}
	now := time.Now()
	for i := range sh.doing {
		o := &sh.doing[i]
		n := o.session
		switch o.kind {
		case orderUp:
			n.keys, n.sender = *o.sender, &n.keys
			if n.ended.Load() { // ended during the handshake: tell the client
				sh.farewell(n)
			} else if n.hears {
				sh.seat(now, n)
			} else {
				sh.keepalives.addSession(n)
			}
		case orderHear:
			n.hears = true
			if n.sender != nil {
				sh.seat(now, n)
			}
		case orderLeave:
			if n.seated {
				n.tracks[0].splice.Interrupt()
			}
			n.hears = false
			n.seats.remove(n)
			sh.keepalives.addSession(n)
		case orderAgain:
			sh.again(n, o.track, o.missing)
		case orderNACK:
			sh.sendNACK(n, o.ssrc, o.missing)
		case orderEnd:
			sh.leave(n)
		}
		*o = order{}
	}
	sh.flush()
}

// seat adds a session to the listeners of the program and sends it the newest packet. In a silent room the next one may be 400
// ms away, and a client counts as joined only after its first.
func (sh *shard) seat(now time.Time, n *Session) {
	if n.ended.Load() {
		return
	}
	n.seats.add(n)
	sh.keepalives.addSeats(n.seats)
	if n.greeted {
		return
	}
	n.greeted = true
	var j job
	if !sh.queued(n.seats.room) && n.seats.room.newest(now, &j) {
		sh.send(now, n, 0, singly, &j)
	}
}

// queued reports whether a single frame of the room is waiting. A new session will get that one first.
func (sh *shard) queued(r *Room) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return sh.queue.contains(func(j *job) bool { return j.room == r && j.rendition == singleFrames })
}

// leave says goodbye to a session that has ended.
func (sh *shard) leave(n *Session) {
	n.seats.remove(n)
	sh.farewell(n)
	sh.flush()
	n.finish()
}

func (sh *shard) farewell(n *Session) {
	if to := n.to.Load(); n.sender != nil && to != nil {
		for _, b := range n.goodbye(sh.plain[:0], sh.report[:0]) {
			sh.put(to, b)
		}
	}
	if to := n.to.Load(); to != nil && to.stream != nil {
		to.stream.end()
	}
	n.sender = nil
}

// put adds bytes to the batch.
func (sh *shard) put(to *peer, b []byte) {
	if len(b) > 0 {
		sh.commit(to, copy(sh.batch.slots[sh.batch.n][:], b))
	}
}

// commit adds what has been written to the batch's next slot.
func (sh *shard) commit(to *peer, length int) {
	sh.bytes, sh.packets = sh.bytes+length, sh.packets+1
	if to.stream != nil {
		if to.stream.put(sh.batch.slots[sh.batch.n][:length]) {
			sh.server.metrics.EgressDropped.With("queue_full").Inc()
		}
		return
	}
	sh.batch.lengths[sh.batch.n], sh.batch.peers[sh.batch.n] = length, to
	if sh.batch.n++; sh.batch.n == batchLen {
		sh.flush()
	}
}

// flush hands the batch to the kernel.
func (sh *shard) flush() {
	if sh.batch.n == 0 && sh.media == 0 {
		return
	}
	failed := 0
	switch sh.batch.n {
	case 0: // all went by TCP
	case batchLen:
		began := time.Now()
		failed = sh.sender.send(&sh.batch)
		sh.server.capacity.record(time.Since(began) - sh.batch.blocked)
		sh.progress.Step() // one job of a large room can take long on a saturated network
	default:
		failed = sh.sender.send(&sh.batch)
	}
	m := sh.server.metrics
	m.EgressPackets.Add(float64(max(0, sh.media-failed)))
	m.WebRTCBytes.Add(float64(sh.bytes))
	if failed > 0 {
		m.EgressDropped.With("unreachable").Add(float64(failed))
	}
	sh.pace()
	sh.batch.n, sh.batch.blocked, sh.media, sh.bytes, sh.packets = 0, 0, 0, 0, 0
}

// pace pauses after a full batch if the node is ahead of its uplink. Waiting for the network does not count as load on the shard.
func (sh *shard) pace() {
	paused := sh.batch.blocked
	if paused > 0 {
		sh.blocked.Add(int64(paused))
	}
	if ahead := sh.server.bandwidth.spend(sh.bytes + sh.packets*udpOverhead); ahead > 0 && sh.mayPause && sh.batch.n == batchLen {
		began := time.Now()
		time.Sleep(ahead)
		paused += time.Since(began)
	}
	if paused > 0 {
		sh.paused += paused
		sh.busy.Add(-int64(paused))
	}
}
