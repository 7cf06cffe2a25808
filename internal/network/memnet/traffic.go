package memnet

import "maps"

// Port identifies a service. For UDP it is the host's own port, and for TCP the port of the listener at either end.
type Port struct {
	TCP    bool
	Number uint16
}

// Bytes counts traffic with other hosts, including IP and transport headers. Lost packets, and TCP's handshakes and
// acknowledgements, are not counted.
type Bytes struct{ Sent, Received int }

// Traffic returns what h has sent and received so far.
func (h *Host) Traffic() map[Port]Bytes {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	return maps.Clone(h.traffic)
}

// count records size bytes from a port of h to a port of peer. The caller holds net.mu.
func (h *Host) count(from Port, peer *Host, to Port, size int) {
	if h == peer {
		return
	}
	sender, receiver := h.traffic[from], peer.traffic[to]
	sender.Sent += size
	receiver.Received += size
	h.traffic[from], peer.traffic[to] = sender, receiver
}
