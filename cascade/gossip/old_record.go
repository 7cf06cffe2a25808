package gossip

import (
	"encoding/binary"
	"math"
	"net/netip"

	"rotunda"
)

// A node of 0.7.0 sends the record of 0.6.0 until ten minutes after its last peer of that release has died. The record also identifies
// a node that is too old. Integers are big-endian, and a text is one byte of length and its bytes.
//
//	bytes    field
//	1        oldFormat
//	1        state: 0 alive, 1 draining, 2 leaving
//	8        when it was signed, in Unix milliseconds
//	16 + 2   gossip address (IPv4 as IPv4-mapped) and port
//	4 texts  region, HTTP address, cascade address, version
//	4 + 4    listeners, speakers
//	2        utilization, in 1/65535
//	11 · 4   coordinate as float32: 8 dimensions, error, adjustment, height
//
// The least significant bytes of the coordinate's numbers hold further data:
//
//	4        statusMagic
//	1        flags; bit 0: not ready, 1: isolated, 2: no log, 3: ephemeral, 4: control. Bits 5 to 7: the capability minus 7, at most 7
//	3        silent listeners
//	2 + 1    cpuMagic and the CPU's share in 1/255, unless the CPU is the most used resource
//
// The flags cannot state more than 0.6.0's capability. A node of 0.7.0 therefore writes fieldsMagic into the second
// least significant bytes of the last three numbers, where the signature covers it. That changes them by less than 1 %.
const (
	oldFormat = 1

	statusMagic, cpuMagic = "\xa7RH\x01", "\xa7C"
	fieldsMagic           = "\xa7RF"
	capabilityBase        = 7
	capability070         = 15
	headLen, tailLen      = 28, 10 + 11*4
)

// parseOldRecord parses a record without its signature. The caller must check the texts.
func parseOldRecord(b []byte) (m rotunda.Member, signed int64, ok bool) {
	if len(b) < headLen || b[0] != oldFormat || int(b[1]) >= len(states) {
		return m, 0, false
	}
	m.State, signed = states[b[1]], int64(binary.BigEndian.Uint64(b[2:]))
	m.Addresses.Gossip = netip.AddrPortFrom(netip.AddrFrom16([16]byte(b[10:])).Unmap(), binary.BigEndian.Uint16(b[26:])).String()
	b = b[headLen:]
	for _, text := range []*string{(*string)(&m.Region), &m.Addresses.HTTP, &m.Addresses.Cascade, &m.Version} {
		if len(b) == 0 || len(b) <= int(b[0]) {
			return m, 0, false
		}
		*text, b = string(b[1:1+int(b[0])]), b[1+int(b[0]):]
	}
	if len(b) != tailLen {
		return m, 0, false
	}
	m.Load.Listeners, m.Load.Speakers = binary.BigEndian.Uint32(b), binary.BigEndian.Uint32(b[4:])
	m.Load.Utilization = float32(binary.BigEndian.Uint16(b[8:])) / 65535
	var low [11]byte
	var v [11]float64
	for i := range v {
		bits := binary.BigEndian.Uint32(b[10+4*i:])
		if low[i], v[i] = byte(bits), float64(math.Float32frombits(bits&^0xff)); math.IsNaN(v[i]) || math.IsInf(v[i], 0) {
			return m, 0, false
		}
	}
	m.Coordinate = rotunda.Coordinate{Vec: [8]float64(v[:8]), Error: v[8], Adjustment: v[9], Height: v[10]}
	parseLowBytes(low, &m)
	if string([]byte{b[tailLen-10], b[tailLen-6], b[tailLen-2]}) == fieldsMagic {
		m.Capability = capability070
	}
	return m, signed, true
}

func parseLowBytes(low [11]byte, m *rotunda.Member) {
	if m.Load.CPU = m.Load.Utilization; string(low[8:10]) == cpuMagic {
		m.Load.CPU = min(float32(low[10])/255, m.Load.Utilization)
	}
	if string(low[:4]) != statusMagic {
		return
	}
	for i, set := range []*bool{&m.Health.NotReady, &m.Health.Isolated, &m.Health.NoLog, &m.Ephemeral, &m.Control} {
		*set = low[4]&(1<<i) != 0
	}
	if n := low[4] >> 5; n > 0 {
		m.Capability = capabilityBase + rotunda.Capability(n)
	}
	m.Health.Silent = uint32(low[5])<<16 | uint32(low[6])<<8 | uint32(low[7])
}
