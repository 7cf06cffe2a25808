package gossip

import (
	"math"

	"rotunda"
)

// The status holds a member's health and flags. Released nodes reject a record that has a different length or format,
// so the status is embedded in the coordinate: its eight octets replace the least significant octet of each of the eight
// dimensions. That changes a dimension by less than 1 part in 32,000, which older nodes do not notice.
//
//	octets   field
//	4        statusMagic
//	1        flags; bit 0: not ready, 1: isolated, 2: no log, 3: ephemeral, 4: control. Bits 5 to 7: the
//	         capability minus capabilityBase, or 0 if it is not stated
//	3        silent listeners, at most silentMax
//
// A record whose status is all zero leaves the coordinate unchanged.
const (
	statusMagic = "\xa7RH\x01"
	statusLen   = 8
	silentMax   = 1<<24 - 1

	// The flags can state the capabilities from capabilityBase+1 to capabilityBase+7. A higher one is sent as the highest.
	capabilityBase  = rotunda.Capability(7)
	capabilityShift = 5
)

// statusFlags returns the flags of m in bit order.
func statusFlags(m *rotunda.Member) []*bool {
	return []*bool{&m.Health.NotReady, &m.Health.Isolated, &m.Health.NoLog, &m.Ephemeral, &m.Control}
}

// embedStatus writes the status of m into an encoded coordinate.
func embedStatus(coordinate []byte, m rotunda.Member) {
	flags := byte(min(max(m.Capability-capabilityBase, 0), 7)) << capabilityShift
	for i, set := range statusFlags(&m) {
		if *set {
			flags |= 1 << i
		}
	}
	silent := min(m.Health.Silent, silentMax)
	if flags == 0 && silent == 0 {
		return
	}
	for i, octet := range append([]byte(statusMagic), flags, byte(silent>>16), byte(silent>>8), byte(silent)) {
		coordinate[4*i+3] = octet
	}
}

// extractStatus moves the status from an encoded coordinate to m. It does nothing if the coordinate has no status.
func extractStatus(coordinate []byte, m *rotunda.Member) {
	var status [statusLen]byte
	for i := range status {
		status[i] = coordinate[4*i+3]
	}
	if string(status[:len(statusMagic)]) != statusMagic {
		return
	}
	for i := range status {
		coordinate[4*i+3] = 0
	}
	for i, set := range statusFlags(m) {
		*set = status[4]&(1<<i) != 0
	}
	if n := status[4] >> capabilityShift; n > 0 {
		m.Capability = capabilityBase + rotunda.Capability(n)
	}
	m.Health.Silent = uint32(status[5])<<16 | uint32(status[6])<<8 | uint32(status[7])
}

// If the CPU is not a node's most used resource, its share is embedded in the same way, in the last three numbers of the coordinate:
// cpuMagic, and the share in 1/255.
const (
	cpuMagic = "\xa7C"
	cpuAt    = 4*statusLen + 3
)

func embedCPU(coordinate []byte, l rotunda.Load) {
	if l.CPU < l.Utilization {
		coordinate[cpuAt], coordinate[cpuAt+4], coordinate[cpuAt+8] = cpuMagic[0], cpuMagic[1], byte(math.Floor(255*float64(max(l.CPU, 0))))
	}
}

// extractCPU sets l.CPU, given l.Utilization.
func extractCPU(coordinate []byte, l *rotunda.Load) {
	if l.CPU = l.Utilization; coordinate[cpuAt] == cpuMagic[0] && coordinate[cpuAt+4] == cpuMagic[1] {
		l.CPU = min(float32(coordinate[cpuAt+8])/255, l.Utilization)
		coordinate[cpuAt], coordinate[cpuAt+4], coordinate[cpuAt+8] = 0, 0, 0
	}
}
