// Package parity adds Reed-Solomon parity to a sequence of packets, so that the receiver can rebuild lost ones without a round trip.
// A link applies it to whole QUIC packets, so QUIC's congestion control does not see the losses that it repairs.
//
// The sender numbers its packets and divides them into groups. Any m lost packets of a group can be rebuilt from any m of its parity packets.
//
//	bytes  source packet                 bytes  parity packet
//	1      type 0x10                     1      type 0x11
//	8      token of the link             8      token of the link
//	4      serial number                 4      serial number of the group's first source packet
//	       the QUIC packet               1      source packets in the group, 1 to GroupMax
//	                                     1      row of the code, below GroupMax
//	                                            shard
//
// Both types have the two high bits clear, unlike any QUIC packet. The code is a Cauchy matrix over GF(256) with GroupMax data shards.
// A data shard is a packet's length (2 bytes), the packet and zero padding. The shards that a short group lacks are zero.
//
// The headers are not authenticated. The token keeps off-path senders out, and QUIC authenticates every packet, rebuilt or not.
//
// The package is pure. Its types are not safe for concurrent use.
package parity

import (
	"encoding/binary"
	"math"

	"github.com/klauspost/reedsolomon"
)

const (
	// PacketMax is the longest packet that can be protected. Its parity packet has 1,217 bytes, which fits IPv6's minimum MTU.
	PacketMax = 1200
	// HeaderSize is the number of bytes that a source packet adds.
	HeaderSize = 1 + len(Token{}) + 4
	// GroupMax limits the source packets of a group, and also its parity packets.
	GroupMax = 48

	typeSource, typeParity = 0x10, 0x11
	parityHeaderSize       = HeaderSize + 2
	lengthSize             = 2
	shardMax               = lengthSize + PacketMax

	// failureMax is the accepted probability that a group loses more packets than it has parity for. It is far below the goal for
	// missing frames, because each failure also shrinks the congestion windows of several connections.
	failureMax = 1e-4
)

// Token identifies a link. Both ends derive it from their TLS session.
type Token [8]byte

// TokenOf returns the token of a source or parity packet. ok is false for any other packet.
func TokenOf(packet []byte) (t Token, ok bool) {
	if len(packet) <= HeaderSize || packet[0] != typeSource && packet[0] != typeParity {
		return t, false
	}
	return Token(packet[1:]), true
}

// Payload returns the packet inside a source packet, or nil for a parity packet. TokenOf must have accepted packet.
func Payload(packet []byte) []byte {
	if packet[0] != typeSource {
		return nil
	}
	return packet[HeaderSize:]
}

func appendHeader(b []byte, typ byte, t Token, serial uint32) []byte {
	return binary.BigEndian.AppendUint32(append(append(b, typ), t[:]...), serial)
}

// Count returns the number of parity packets for a group of n packets on a path that loses the given share independently.
func Count(n int, loss float64) int {
	loss = min(max(loss, 1e-6), .9)
	for m := 1; m < GroupMax; m++ {
		term, repairable := math.Pow(1-loss, float64(n+m)), 0. // the binomial distribution, up to m losses
		for lost := 0; lost <= m; lost++ {
			repairable += term
			term *= float64(n+m-lost) / float64(lost+1) * loss / (1 - loss)
		}
		if 1-repairable <= failureMax {
			return m
		}
	}
	return GroupMax
}

// newCode returns the code with the given number of rows. A row does not depend on that number.
func newCode(rows int) reedsolomon.Encoder {
	code, err := reedsolomon.New(GroupMax, rows, reedsolomon.WithCauchyMatrix(), reedsolomon.WithMaxGoroutines(1), reedsolomon.WithInversionCache(false))
	if err != nil {
		panic(err) // rows is from 1 to GroupMax
	}
	return code
}

// shard holds one packet as a data shard.
type shard [shardMax]byte

func (s *shard) set(packet []byte) {
	binary.BigEndian.PutUint16(s[:], uint16(len(packet)))
	clear(s[lengthSize+copy(s[lengthSize:], packet):])
}

// size returns the length of the shard without its padding.
func (s *shard) size() int { return lengthSize + int(binary.BigEndian.Uint16(s[:])) }

// zero stands for the packets that a short group lacks. It is never written.
var zero shard
