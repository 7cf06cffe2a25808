package compat060

import (
	"encoding/binary"
	"math"
	"net/netip"

	"rotunda"
)

// The gossip record of 0.6.0, without its signature. Integers are big-endian, and a text is one byte of length and its bytes.
//
//	bytes    field
//	1        RecordFormat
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
// The flags cannot state more than 0.6.0's capability. A node with rotunda.CapabilityMin therefore writes fieldsMagic into the second
// least significant bytes of the last three numbers, where the signature covers it. That changes them by less than 1 %.
const (
	RecordFormat = 1

	statusMagic, cpuMagic = "\xa7RH\x01", "\xa7C"
	fieldsMagic           = "\xa7RF"
	capabilityBase        = 7
	headLen, tailLen      = 28, 10 + 11*4
)

var states = [...]rotunda.MemberState{rotunda.Alive, rotunda.Draining, rotunda.Left}

func flags(m *rotunda.Member) []*bool {
	return []*bool{&m.Health.NotReady, &m.Health.Isolated, &m.Health.NoLog, &m.Ephemeral, &m.Control}
}

// EncodeRecord returns the record of m, whose gossip address is address. Its texts must be shorter than 256 bytes.
func EncodeRecord(m rotunda.Member, address netip.AddrPort, signed int64) []byte {
	b := []byte{RecordFormat, 0}
	for i, s := range states {
		if s == m.State {
			b[1] = byte(i)
		}
	}
	b = binary.BigEndian.AppendUint64(b, uint64(signed))
	ip := address.Addr().As16()
	b = binary.BigEndian.AppendUint16(append(b, ip[:]...), address.Port())
	for _, s := range []string{string(m.Region), m.Addresses.HTTP, m.Addresses.Cascade, m.Version} {
		b = append(append(b, byte(len(s))), s...)
	}
	b = binary.BigEndian.AppendUint32(b, m.Load.Listeners)
	b = binary.BigEndian.AppendUint32(b, m.Load.Speakers)
	b = binary.BigEndian.AppendUint16(b, uint16(math.Round(65535*float64(min(max(m.Load.Utilization, 0), 1)))))
	low, c := lowBytes(m), m.Coordinate
	for i, v := range append(c.Vec[:], c.Error, c.Adjustment, c.Height) {
		if b = binary.BigEndian.AppendUint32(b, math.Float32bits(float32(v))); i < len(low) {
			b[len(b)-1] = low[i]
		}
	}
	if m.Capability >= rotunda.CapabilityMin {
		b[len(b)-10], b[len(b)-6], b[len(b)-2] = fieldsMagic[0], fieldsMagic[1], fieldsMagic[2]
	}
	return b
}

func lowBytes(m rotunda.Member) []byte {
	bits := byte(min(max(m.Capability-capabilityBase, 0), 7)) << 5
	for i, set := range flags(&m) {
		if *set {
			bits |= 1 << i
		}
	}
	silent := min(m.Health.Silent, 1<<24-1)
	low := append([]byte(statusMagic), bits, byte(silent>>16), byte(silent>>8), byte(silent))
	if m.Load.CPU < m.Load.Utilization {
		low = append(append(low, cpuMagic...), byte(255*max(m.Load.CPU, 0)))
	}
	return low
}

// ParseRecord parses a record. The caller must check the texts.
func ParseRecord(b []byte) (m rotunda.Member, signed int64, ok bool) {
	if len(b) < headLen || b[0] != RecordFormat || int(b[1]) >= len(states) {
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
		m.Capability = rotunda.CapabilityMin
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
	for i, set := range flags(m) {
		*set = low[4]&(1<<i) != 0
	}
	if n := low[4] >> 5; n > 0 {
		m.Capability = capabilityBase + rotunda.Capability(n)
	}
	m.Health.Silent = uint32(low[5])<<16 | uint32(low[6])<<8 | uint32(low[7])
}
