package metrics

// Capacity holds the metrics that show how full a node is.
type Capacity struct {
	Load              *Gauge
	Utilization       *GaugeVec // resource
	UplinkRestriction *Gauge
	UplinkCapacity    *Gauge
}

func newCapacity(f factory) Capacity {
	return Capacity{
		Load: f.gauge("rotunda_load_ratio", "The highest of rotunda_utilization_ratio. Clients avoid a node from 0.85.", nil),
		Utilization: f.gauges("rotunda_utilization_ratio",
			"Used share of the CPU quota, the busiest media loop, the bandwidth, the memory, and the places for sessions.",
			"resource", []string{"cpu", "loop", "bandwidth", "memory", "places"}),
		UplinkRestriction: f.gauge("rotunda_uplink_restriction",
			"0 unless the uplink is full. At 1 no listener gets redundancy, at 2 all get merged packets, and at 3 all get the low bitrate.", nil),
		UplinkCapacity: f.gauge("rotunda_uplink_capacity_bytes_per_second",
			"Traffic that the node allows itself to WebRTC clients: limits.bandwidth_mbps or the measured capacity. 0 if there is neither.", nil),
	}
}
