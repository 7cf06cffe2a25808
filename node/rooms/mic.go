package rooms

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/metrics"
	"rotunda/node/audio/opus"
	"rotunda/node/media"
	"rotunda/node/media/ingest"
	"rotunda/node/media/whip"
	"rotunda/node/rooms/desired"
)

// mic is one microphone session. It publishes the packets as frames while the log keeps the gate open.
type mic struct {
	user    rotunda.UserID
	metrics *metrics.Set
	// roomTime converts arrival times to the room's timeline; nil leaves them unchanged. It is set before the first packet.
	roomTime func(time.Time) time.Time

	mu      sync.Mutex // guards what follows; taken for each packet
	session *media.Session
	epoch   rotunda.Epoch // 0 until the log assigns one
	gate    ingest.Gate
	pub     *cascade.Publication // nil until the log knows the session
	last    time.Time            // when a packet was last forwarded
	frame   rotunda.Frame        // the one under way: here it costs no memory of its own
}

func newMic(user rotunda.UserID, m *metrics.Set) *mic {
	return &mic{user: user, metrics: m, gate: *ingest.New(ingest.Config{Reduce: new(opus.Reducer).Reduce})}
}

func (m *mic) duty() desired.Mic { return desired.Mic{User: m.user, Epoch: m.epoch} }

// packet receives the session's packets.
func (m *mic) packet(p ingest.Packet) {
	m.metrics.IngestPackets.Inc()
	m.mu.Lock()
	defer m.mu.Unlock()
	var drop ingest.Drop
	m.frame, drop = m.gate.Packet(p)
	if drop != ingest.None || m.pub == nil {
		m.metrics.IngestDropped.With(string(drop)).Inc()
		return
	}
	if m.roomTime != nil {
		m.frame.Origin = rotunda.Micros(m.roomTime(p.Arrival))
	}
	m.pub.Write(&m.frame)
	m.last = p.Arrival
}

// lastForwarded returns when a packet last passed the gate; zero: none has.
func (m *mic) lastForwarded() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.last
}

// apply opens or shuts the gate as the log says.
func (m *mic) apply(g desired.Gate, publish func(rotunda.StreamID) (*cascade.Publication, error)) (err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.pub == nil {
		if m.pub, err = publish(g.Stream); err != nil {
			return err
		}
		m.gate.SetOpen(g.Open)
	}
	if g.Open != m.gate.Open() {
		m.gate.SetOpen(g.Open)
	}
	return nil
}

// publication returns what the session publishes, or nil.
func (m *mic) publication() *cascade.Publication {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.pub
}

// yielded waits until nobody takes the session's stream, the session ends, or the time is over.
func (m *mic) yielded(ctx context.Context, atMost time.Duration) {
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

// end shuts the gate for good and closes the publication and the session. It may be called twice.
func (m *mic) end() {
	m.mu.Lock()
	pub, session := m.pub, m.session
	m.pub = nil
	m.gate.Shut(ingest.NotGranted)
	m.mu.Unlock()
	if pub != nil {
		pub.Close()
	}
	if session != nil {
		session.Close()
	}
}

// replacedMics is the longest time that a replaced session goes on beside its successor. Subscribers leave it earlier
// (pulls.go).
const replacedMics = 3 * time.Second

// replace ends the sessions that are over. A session that is being replaced ends when nobody takes its stream. The caller
// holds r.mu.
func (r *server) replace(d desired.Duties) {
	for _, m := range r.mics {
		if slices.Contains(d.Replaced, m.duty()) {
			delete(r.mics, m.user)
			r.yield(m)
		}
	}
	for _, m := range append(slices.Collect(maps.Values(r.mics)), r.old...) {
		if slices.Contains(d.Over, m.duty()) {
			if r.state.MicEpoch(m.user) > m.epoch {
				m.session.Because(whip.Replaced)
			}
			r.forget(m)
		}
	}
}

// yield keeps a replaced session for a while. The caller holds r.mu.
func (r *server) yield(m *mic) {
	m.session.Because(whip.Replaced)
	r.old = append(r.old, m)
	if !r.cfg.Tasks.Start(func(ctx context.Context) {
		m.yielded(ctx, replacedMics)
		r.dropMic(m)
	}) {
		r.forget(m)
	}
}

// forget ends a session. The caller holds r.mu.
func (r *server) forget(m *mic) {
	m.end()
	if r.mics[m.user] == m {
		delete(r.mics, m.user)
	}
	r.old = slices.DeleteFunc(r.old, func(o *mic) bool { return o == m })
}
