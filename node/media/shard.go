package media

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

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
	keepalives keepalives
	sender     batchSender
	batch      batch
	media      int // packets in the batch that are media
	bytes      int // bytes committed since the last flush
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

func (sh *shard) signal() {
	select {
	case sh.wake <- struct{}{}:
	default:
	}
}

func (sh *shard) order(o order) {
	sh.mu.Lock()
	if (o.kind == orderAgain || o.kind == orderNACK) && len(sh.orders) >= ordersMax {
		sh.mu.Unlock()
		return
	}
	sh.orders = append(sh.orders, o)
	sh.mu.Unlock()
	sh.signal()
}

// push queues a copy of p.
func (sh *shard) push(for_ recipients, now time.Time, p *egress.Packet) {
	sh.mu.Lock()
	dropped := sh.queue.push(for_, now, p)
	sh.mu.Unlock()
	if dropped {
		sh.lose(now)
	}
	if for_.room == nil || for_.room.listeners.Load() > smallRoom || !sh.server.reading.Load() {
		sh.signal()
	}
}

// lose records a job that the shard had no time for.
func (sh *shard) lose(now time.Time) {
	sh.server.metrics.EgressDropped.With("queue_full").Inc()
	sh.server.lostAt.Store(now.UnixNano())
}

// late returns how long packets lately waited for the shard.
func (sh *shard) late() time.Duration { return time.Duration(sh.lag.Load()) }

// share returns the share of the last second that the shard spent on packets.
func (sh *shard) share() float64 { return float64(sh.load.Load()) / 1000 }

// full reports whether the shard cannot keep up, or only just.
func (sh *shard) full() bool { return sh.late() > lateMax || sh.share() > busyMax }

// staleAfter is how long a packet may wait for its turn. Who gets it later has given it up, and the others wait for it.
const staleAfter = 200 * time.Millisecond

// lagWeight is the inverse weight of the newest job in the mean wait.
const lagWeight = 16

// begun records that a job's turn has come. The time that the job itself takes depends on the room's size and is no delay.
func (sh *shard) begun(now time.Time, j *job) {
	lag, waited := sh.lag.Load(), int64(now.Sub(j.queuedAt))
	sh.lag.Store(lag + (waited-lag)/lagWeight)
	sh.waited.Store(waited)
}

// measure updates the shard's load since the last call, about a second ago. It has one caller.
func (sh *shard) measure(now time.Time) {
	m := &sh.measured
	busy := sh.busy.Load()
	if past := now.Sub(m.at); past > 0 && !m.at.IsZero() {
		sh.load.Store(uint32(min(1000, (busy-m.busy)*1000/int64(past))))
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
		sh.work()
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
		sh.signal()
		return
	}
	sh.work()
	sh.turn.Unlock()
}

// work does everything that is due.
func (sh *shard) work() {
	sh.obey()
	var now time.Time
	for sh.take(&sh.job) {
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
			n.sender = o.sender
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
	if n.seats.room.newest(now, &j) {
		sh.send(now, n, 0, singly, &j)
	}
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
	sh.bytes += length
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
	if sh.batch.n > 0 { // otherwise all went by TCP
		failed = sh.sender.send(&sh.batch)
	}
	m := sh.server.metrics
	m.EgressPackets.Add(float64(max(0, sh.media-failed)))
	m.WebRTCBytes.Add(float64(sh.bytes))
	if failed > 0 {
		m.EgressDropped.With("unreachable").Add(float64(failed))
	}
	sh.batch.n, sh.media, sh.bytes = 0, 0, 0
}

// do sends a job's packet to everybody it is for.
func (sh *shard) do(now time.Time, j *job) {
	if j.session != nil {
		j.session.sentAt = now
		sh.send(now, j.session, j.track, separately, j)
		return
	}
	st := j.room.seats[sh.index]
	st.sentAt = now
	if j.begins {
		st.reseat(j.frames, j.lowBegins)
	}
	maker := singly
	switch j.rendition {
	case mergedFrames:
		maker = merged
	case lowBitrate:
		maker = transcoded
	}
	st.recent[maker.Series].fetch(j)
	sh.each(now, st.lists[j.rendition], maker, j)
	if j.rendition == singleFrames {
		sh.each(now, st.lists[undecided], maker, j)
	}
	if j.rendition != redundant {
		st.recent[maker.Series].put(j)
	}
}

// some is how many sessions' memory is asked for at once. One after another they cost half as much again: the processor waits for where
// in memory each is (its page), if not for what is there.
const some = 8

// each makes a packet for every session of a list, and asks for the memory of those whose turn comes later, step by step: first for their
// outlets, then for what these refer to, then for the keys. Nothing of a session is in a cache any more when its turn comes.
func (sh *shard) each(now time.Time, list []*Session, maker egress.Maker, j *job) {
	part := func(i int) []*Session { return list[min(max(i, 0), len(list)):min(max(i+some, 0), len(list))] }
	for i := -3 * some; i < len(list); i += some {
		for _, n := range part(i + 3*some) {
			fetchOutlet(n)
		}
		for _, n := range part(i + 2*some) {
			n.fetchFurther()
		}
		for _, n := range part(i + some) {
			n.fetchKeys()
		}
		for _, n := range part(i) {
			sh.send(now, n, 0, maker, j)
		}
	}
}

// send makes one packet of one session.
func (sh *shard) send(now time.Time, n *Session, index int, maker egress.Maker, j *job) {
	to := n.to.Load()
	if to == nil || n.sender == nil || n.ended.Load() || n.paused(now, sh.server.silenceLimit()) {
		return
	}
	t := &n.tracks[index]
	was, _, _ := t.splice.Back(0)
	sequence, timestamp, begun := t.splice.Number(now, maker, j.sequence, j.timestamp)
	if step := int16(sequence - t.sent.Next(sequence)); step != 0 {
		t.skipped.Add(max(int32(step), -1)) // a late packet fills one gap
	}
	if was != maker || n.changed && index == 0 {
		n.changed = n.changed && index != 0
		t.series = t.sent.Next(sequence)
		if begun { // it has a mark that is the track's own
			t.series = sequence + 1
		}
	}
	h := t.header(j, sequence, timestamp)
	h.Marker = h.Marker || begun
	if j.rendition == redundant {
		h.PayloadType = t.payload.red
		if j.payload[0]&0x7f != t.payload.opus {
			rtp.Retype(j.payload, t.payload.opus)
		}
	}
	head := sh.head[:h.Put(sh.head[:])]
	b, err := n.sender.RTP(sh.batch.slots[sh.batch.n][:], head, j.payload, &t.sent)
	if err != nil {
		sh.server.metrics.EgressDropped.With("duplicate").Inc()
		return
	}
	sh.media++
	sh.commit(to, len(b))
	if !n.first {
		n.first = true
		sh.server.metrics.JoinTime.Observe(now.Sub(n.asked).Seconds())
	}
	if report, due := t.clock.sent(now, timestamp, j.origin, len(j.payload)); due {
		report.SSRC = t.ssrc
		sh.put(to, n.sender.RTCP(sh.report[:0], rtp.AppendSenderReport(sh.plain[:0], report, cname)))
	}
}

// header is that of a packet in the track's own numbers.
func (t *track) header(j *job, sequence uint16, timestamp uint32) rtp.Header {
	return rtp.Header{
		PayloadType: t.payload.opus, Marker: j.marker, Sequence: sequence, Timestamp: timestamp, SSRC: t.ssrc,
		Sources: &j.sources, LevelID: t.payload.level, Level: j.level,
	}
}

// again sends packets of the program once more, as they were.
func (sh *shard) again(n *Session, index int, m rtp.Missing) {
	to := n.to.Load()
	if to == nil || n.sender == nil || n.ended.Load() || n.takes == redundant || n.takes == lowBitrate && n.congested.Load() {
		return
	}
	t := &n.tracks[index]
	for i := range 17 {
		if i > 0 && m.Also>>(i-1)&1 == 0 {
			continue
		}
		sequence := m.Sequence + uint16(i)
		maker, theirs, later := t.splice.Back(sequence)
		if int16(sequence-t.series) < 0 || maker == separately {
			continue // it was another packet, and would not be the same to the bit
		}
		j, ok := n.seats.recent[maker.Series].find(theirs)
		if !ok {
			continue
		}
		h := t.header(&j, sequence, j.timestamp+later)
		head := sh.head[:h.Put(sh.head[:])]
		if b := n.sender.AgainRTP(sh.batch.slots[sh.batch.n][:], head, j.payload, &t.sent); b != nil {
			sh.media++
			sh.commit(to, len(b))
			t.resent.Add(1)
			sh.server.metrics.EgressResent.Inc()
		}
	}
}
