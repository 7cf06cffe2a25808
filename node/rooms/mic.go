package rooms

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/room"
	"rotunda/internal/wait"
	"rotunda/metrics"
	"rotunda/node/audio/ceiling"
	"rotunda/node/audio/opus"
	"rotunda/node/media/ingest"
	"rotunda/node/media/whip"
	"rotunda/node/rooms/desired"
)

// micSession is the connection of a microphone: a WHIP session, or an audio socket while its user is on stage.
type micSession interface {
	ID() string
	Connected() <-chan struct{}
	PoorUplink() bool
	TimedOut() bool
	Because(why string)
	Close()
	Done() <-chan struct{}
	AfterDone(func())
}

// mic is one microphone session. It publishes the session's packets as frames while its gate is open, which it is while
// the room's log allows the user to be heard.
type mic struct {
	// Every packet reads the fields from here to gate, so they share cache lines.
	metrics  *metrics.Set
	timeline *timeline // converts arrival times; nil leaves them unchanged. It is set before the first packet

	mu        sync.Mutex           // guards the fields up to sends; taken for each packet
	pub       *cascade.Publication // nil until the log knows the session
	backstage *cascade.Publication // the previous stream, for a few seconds after the room has gone live
	now       time.Time            // when the gate was last called
	last      time.Time            // when a packet was last forwarded
	id        rotunda.Session      // never changes
	steps     stepFilter
	gate      ingest.Gate
	timer     *time.Timer    // calls gate.Tick; nil until a packet has to wait
	meter     *ceiling.Meter // nil unless the gate is open and the loudness ceiling applies
	decoded   *decodedCache  // the room's; set with meter
	monitor   ceiling.Monitor
	uplink    uplinkMeter
	run       *runCounter // nil unless the frames are counted; changed with server.mu held too
	refused   bool        // the session is being closed, because its audio is unusable
	session   micSession
	lease     *access.Lease    // of a WHIP session; nil for an audio socket
	epoch     rotunda.Epoch    // 0 until the log assigns one
	stream    rotunda.StreamID // the stream of pub
	liveAt    time.Time        // earlier audio belongs to backstage; zero if the session was never backstage
	published time.Time        // when pub was opened
	gated     bool             // see whip.Request
	sends     chan struct{}    // closed and cleared by the first packet of a held session

	forwards atomic.Bool // the gate is open

	user   rotunda.UserID
	actor  room.Actor  // set by runMic
	device room.Device // set by runMic

	publishing wait.Mutex // held while the session is resumed or its end is recorded; guards resumed and backoff
	resumed    time.Time  // when the session was last resumed
	backoff    wait.Backoff
}

func newMic(user rotunda.UserID, set *metrics.Set) *mic {
	m := &mic{user: user, metrics: set, id: 1 + rand.N(rotunda.SessionMax)}
	m.gate = *ingest.New(m, new(opus.Reframer))
	return m
}

func (m *mic) desired() desired.Mic { return desired.Mic{User: m.user, Epoch: m.epoch} }

// Forwards implements media.Forwarder.
func (m *mic) Forwards() bool { return m.forwards.Load() }

// WritePacket receives the session's packets.
func (m *mic) WritePacket(p ingest.Packet) {
	m.metrics.IngestPackets.Inc()
	if p.Repaired != "" {
		m.metrics.IngestRepaired.With(string(p.Repaired)).Inc()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.sends != nil {
		close(m.sends)
		m.sends = nil
	}
	m.now = p.Arrival
	m.gate.Push(p)
	m.scheduleTick()
}

// scheduleTick sets the timer if packets wait in the gate, and ends an unusable session. The caller holds m.mu.
func (m *mic) scheduleTick() {
	if m.gate.Unusable() != ingest.None {
		m.refuse()
	}
	switch due := m.gate.NextTimeout(); {
	case due.IsZero():
	case m.timer == nil:
		m.timer = time.AfterFunc(due.Sub(m.now), m.tick)
	default:
		m.timer.Reset(due.Sub(m.now))
	}
}

func (m *mic) tick() {
	m.mu.Lock()
	defer m.mu.Unlock()
	defer func() {
		if recover() != nil { // as on the socket reader, a packet that causes a panic ends only its own session
			m.refuse()
		}
	}()
	m.now = time.Now()
	m.gate.Tick(m.now)
	m.scheduleTick()
}

// Frame implements ingest.Sink. The gate is open only while m.pub is set. The caller holds m.mu.
func (m *mic) Frame(f *rotunda.Frame, spoken time.Time) {
	origin := spoken
	f.Seq += m.id.Base()
	if m.timeline != nil {
		roomNow := m.timeline.at(m.now)
		if !m.steps.admits(f.Seq, m.now, roomNow) {
			m.Dropped(ingest.Late)
			return
		}
		origin = roomNow.Add(spoken.Sub(m.now))
	}
	f.Origin, m.last = rotunda.Micros(origin), m.now
	if m.meter != nil {
		m.measure(f)
	}
	m.uplink.frame(f)
	switch {
	case m.liveAt.IsZero() || !spoken.Before(m.liveAt) && !m.now.Before(m.liveAt):
		if m.pub.Write(f); m.run != nil {
			m.run.Add(f)
		}
	case m.backstage != nil:
		m.backstage.Write(f)
	}
	if m.backstage != nil && m.now.Sub(m.liveAt) >= backstageLinger {
		m.backstage.Close()
		m.backstage = nil
	}
}

// measure sets the loudness of a frame, and offers its audio to the mixer. The caller holds m.mu.
func (m *mic) measure(f *rotunda.Frame) {
	if m.monitor.Add(m.now, f, m.meter.Measure(f)); m.backstage != nil {
		m.meter.Interrupt() // the decoder's state can still hold audio from backstage
	}
	if samples, pitch := m.meter.Audio(); samples != nil {
		m.decoded.put(m.user, f, samples, pitch)
	}
}

// Dropped implements ingest.Sink. The caller holds m.mu.
func (m *mic) Dropped(why ingest.Drop) { m.metrics.IngestDropped.With(string(why)).Inc() }

// refuse closes the session because of its audio. The caller holds m.mu, and possibly the session's lock.
func (m *mic) refuse() {
	if !m.refused && m.pub != nil && m.session != nil {
		m.refused = true
		go closeWithReason(m.session, whip.Unusable)
	}
}

// unusable returns why the session's audio could not be carried, or ingest.None.
func (m *mic) unusable() ingest.Drop {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.gate.Unusable()
}

// lastForwarded returns when a packet last passed the gate, or the zero time if no packet has.
func (m *mic) lastForwarded() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.last
}

// apply opens or closes the gate as g specifies. The first call also publishes the session's stream. The stream
// changes once if the session was backstage when the room went live, and whenever the user's language changes.
func (m *mic) apply(g desired.Gate, decoded *decodedCache, publish func(rotunda.StreamID) (*cascade.Publication, error)) (err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.pub == nil {
		if m.pub, err = publish(g.Stream); err != nil {
			return err
		}
		m.stream, m.published = g.Stream, time.Now()
	}
	if g.Stream != m.stream {
		m.now = time.Now()
		m.gate.DiscardOnset() // it was meant for other listeners
	}
	if !g.Open || !g.Ceiling {
		m.meter = nil
	} else if m.meter == nil {
		m.meter, m.decoded = new(ceiling.Meter), decoded
	}
	m.forwards.Store(g.Open)
	if g.Open {
		m.gate.Open(time.Now())
	} else {
		m.gate.Shut(ingest.Muted)
	}
	if m.gated { // a reconnect keeps no onset before this, because the old session carries that speech
		m.gate.KeepOnsets()
	}
	if g.Stream != m.stream {
		live, err := publish(g.Stream)
		if err != nil {
			return err
		}
		if g.Stream.Epoch == m.stream.Epoch {
			m.pub.Close()
		} else {
			m.backstage, m.liveAt = m.pub, time.Now().Add(goLiveDelay)
		}
		m.pub, m.stream = live, g.Stream
	}
	return nil
}

// status reports whether the session's stream is published, and whether its packets pass.
func (m *mic) status() (published, open bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.pub != nil, m.pub != nil && m.gate.IsOpen()
}

// publication returns what the session publishes, or nil.
func (m *mic) publication() *cascade.Publication {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.pub
}

// awaitUnsubscribed waits until the session's stream has no subscribers, the session ends, or atMost has passed.
func (m *mic) awaitUnsubscribed(ctx context.Context, atMost time.Duration) {
	over := time.NewTimer(atMost)
	defer over.Stop()
	for {
		pub := m.publication()
		if pub == nil || !pub.Wanted() {
			return
		}
		select {
		case <-pub.WantedChanged():
		case <-m.session.Done():
			return
		case <-over.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// end closes the gate permanently, and closes the publication and the session. It may be called twice.
func (m *mic) end() {
	if m.closeStreams(); m.session != nil {
		m.session.Close()
	}
}

// closeStreams closes the gate and the publications. A later call of apply opens them again.
func (m *mic) closeStreams() {
	m.mu.Lock()
	pub, backstage := m.pub, m.backstage
	m.pub, m.backstage = nil, nil
	m.gate.Shut(ingest.NotGranted)
	m.forwards.Store(false)
	m.mu.Unlock()
	if pub != nil {
		pub.Close()
	}
	if backstage != nil {
		backstage.Close()
	}
}

// replacedMics is how long a microphone session may stay open after a newer session of the same user has replaced it.
// It usually closes sooner, when its subscribers have switched to the new session (see pulls.go).
const replacedMics = 3 * time.Second

// replace closes the microphone sessions in d.Over immediately. It keeps the sessions in d.Replaced open until their
// streams have no subscribers; see retireMic. The caller holds r.mu.
func (r *server) replace(d desired.Duties) {
	for _, m := range r.mics {
		if slices.Contains(d.Replaced, m.desired()) {
			delete(r.mics, m.user)
			r.retireMic(m)
		}
	}
	for _, m := range append(slices.Collect(maps.Values(r.mics)), r.oldMics...) {
		if slices.Contains(d.Over, m.desired()) {
			if r.state.MicEpoch(m.user) > m.epoch {
				m.session.Because(whip.Replaced)
			}
			if r.state.Phase == room.Ended && m.session != nil {
				m.session.Because(whip.RoomOver)
			}
			if m.lease != nil { // the registry may not have seen this state yet
				if err := m.lease.Lost(control.Change{State: r.state}); err != nil {
					m.session.Because(closeReason(err))
				}
			}
			r.forget(m)
		}
	}
}

// retireMic closes a replaced session once its stream has no subscribers, or after replacedMics. The caller holds r.mu.
func (r *server) retireMic(m *mic) {
	m.session.Because(whip.Replaced)
	r.oldMics = append(r.oldMics, m)
	if !r.cfg.Tasks.Start(func(ctx context.Context) {
		m.awaitUnsubscribed(ctx, replacedMics)
		r.dropMic(m)
	}) {
		r.forget(m)
	}
}

// forget closes a microphone session and removes it from the server. The caller holds r.mu.
func (r *server) forget(m *mic) {
	r.endRun(m, true)
	m.end()
	if r.mics[m.user] == m {
		delete(r.mics, m.user)
	}
	r.oldMics = slices.DeleteFunc(r.oldMics, func(o *mic) bool { return o == m })
}
