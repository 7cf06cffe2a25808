package metrics

import "github.com/prometheus/client_golang/prometheus"

// Usage holds the counters for capacity planning and billing.
type Usage struct {
	ListenerSeconds *Counter
	WebRTCBytes     *Counter
	HTTPStreamBytes *Counter

	peerBytes *byRegion[*Counter]
}

func newUsage(f factory) Usage {
	egress := f.counters("rotunda_egress_bytes_total", "Bytes sent to clients in media sessions and HTTP audio streams, without IP, UDP, TCP and TLS headers.", "protocol", []string{"webrtc", "http"})
	peers := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "rotunda_cascade_sent_bytes_total", Help: "Bytes of QUIC packets sent to other nodes, by their region. Gossip and the control log are not included.",
	}, []string{"peer_region"})
	f.r.MustRegister(peers)
	return Usage{
		ListenerSeconds: f.counter("rotunda_listener_seconds_total", "Time that listeners were connected to this node, summed over all listeners."),
		WebRTCBytes:     egress.With("webrtc"),
		HTTPStreamBytes: egress.With("http"),
		peerBytes: &byRegion[*Counter]{seen: map[string]*Counter{}, make: func(region string) *Counter {
			return &Counter{peers.WithLabelValues(region)}
		}},
	}
}

// PeerBytes returns the counter of bytes sent to the nodes of a region.
func (s *Set) PeerBytes(region string) *Counter {
	if s == nil {
		return nil
	}
	return s.peerBytes.with(region)
}
