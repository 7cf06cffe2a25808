package meshtest

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/rtc"
)

// Play opens a WHEP session that lasts until the test ends, and calls receive with each packet. query is empty or starts
// with a question mark.
func (u *User) Play(id rotunda.RoomID, query string, receive func(rtc.Received)) *rtc.Player {
	m := u.mesh
	m.t.Helper()
	cfg := rtc.ClientConfig{URL: u.URL(api.RoomPath(id, "/whep"+query)), Token: u.Token(), Network: u.Network}
	player, err := rtc.DialPlayer(m.t.Context(), cfg, receive)
	m.check(err)
	m.t.Cleanup(func() { _ = player.Close(context.WithoutCancel(m.t.Context())) }) // fails if the node was killed
	return player
}

// Meter counts the packets that name each speaker as a source, without decoding them. The zero value is ready for use.
// It is safe for concurrent use.
type Meter struct {
	mu       sync.Mutex
	speakers map[rotunda.SSRC]reading
}

type reading struct {
	packets int
	last    time.Time
	gap     time.Duration
}

// Meter connects u through WHEP, following redirects, and measures what arrives.
func (u *User) Meter(id rotunda.RoomID) *Meter {
	u.mesh.t.Helper()
	meter := &Meter{}
	u.Play(id, "", meter.Receive)
	return meter
}

// Receive records a packet.
func (m *Meter) Receive(p rtc.Received) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.speakers == nil {
		m.speakers = map[rotunda.SSRC]reading{}
	}
	for i := range p.Sources.Len() {
		r, known := m.speakers[p.Sources.At(i)]
		if known {
			r.gap = max(r.gap, p.Arrival.Sub(r.last))
		}
		m.speakers[p.Sources.At(i)] = reading{r.packets + 1, p.Arrival, r.gap}
	}
}

// Reset starts a new measurement.
func (m *Meter) Reset() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for speaker, r := range m.speakers {
		m.speakers[speaker] = reading{last: r.last}
	}
}

// Packets returns how many packets have named the speaker.
func (m *Meter) Packets(speaker rotunda.SSRC) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.speakers[speaker].packets
}

// Gap returns the longest time without the speaker, including the time since the last packet.
func (m *Meter) Gap(speaker rotunda.SSRC) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return max(m.speakers[speaker].gap, time.Since(m.speakers[speaker].last))
}

func (m *Mesh) countPacket(to netip.Addr, size int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.received[to] += size
}

// BytesReceived returns the bytes of UDP payload that have been sent to n's machine.
func (n *Node) BytesReceived() int {
	n.mesh.mu.Lock()
	defer n.mesh.mu.Unlock()
	return n.mesh.received[n.host.IP()]
}
