// Package segment keeps what is said in a room: each voice by itself, as Opus as it came, in pieces that are sealed with a key of the voice's
// own. Whoever deletes the key has deleted the voice. The room's program is made of the pieces when somebody wants to hear it.
//
// The invariant: a piece is readable up to its last whole block, wherever writing was cut off; and nobody makes a block that a reader takes for
// genuine without the key.
//
// A piece is a header, and then blocks:
//
//	header  "rotunda voice 1\n", 8 random bytes, SSRC (4), epoch (8); numbers are big-endian
//	block   length of what follows (4), packets sealed with AES-256-GCM: the nonce is the random bytes and the block's number (4), the header is
//	        authenticated with each
//	packet  sequence number, timestamp and time as differences from the packet before (varints), level (1), length (uvarint), payload
//
// The package is pure. Nothing in it is safe for concurrent use.
package segment

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"errors"
	"fmt"

	"rotunda"
)

const (
	// KeySize is the length of a voice's key, and SaltSize that of the random bytes of each of its pieces.
	KeySize, SaltSize = 32, 8

	magic      = "rotunda voice 1\n"
	headerSize = len(magic) + SaltSize + 4 + 8
	// blockMax bounds what a reader takes for a block: a second of the largest packets takes a twentieth.
	blockMax = 1 << 20
)

// ErrForeign is wrapped by the error for what is no piece, or one of another key.
var ErrForeign = errors.New("not a piece of this voice")

// Packet is one packet of a voice.
type Packet struct {
	Seq       rotunda.Seq
	Timestamp uint32
	Origin    int64 // when it entered the mesh, by the clock of the speaker's node: microseconds since 1970
	Level     uint8 // -dBov
	Payload   []byte
}

// Voice is whose packets a piece holds.
type Voice struct {
	SSRC  rotunda.SSRC  `json:"ssrc"`
	Epoch rotunda.Epoch `json:"epoch"` // of the microphone's session: each counts its packets anew
}

// Block is packets that will be sealed together. Its zero value is empty.
type Block struct {
	last  Packet // without its payload
	plain []byte
}

// Writer makes a piece. Make it with NewWriter.
type Writer struct {
	seal   cipher.AEAD
	header []byte
	number uint32 // of the next block
}

// NewWriter begins a piece. No two pieces of a key may have the same salt.
func NewWriter(key [KeySize]byte, salt [SaltSize]byte, v Voice) *Writer {
	h := append([]byte(magic), salt[:]...)
	h = binary.BigEndian.AppendUint32(h, uint32(v.SSRC))
	h = binary.BigEndian.AppendUint64(h, uint64(v.Epoch))
	return &Writer{seal: sealer(key), header: h}
}

func sealer(key [KeySize]byte) cipher.AEAD {
	block, err := aes.NewCipher(key[:])
	if err != nil {
		panic(err) // the length is right
	}
	gcm, err := cipher.NewGCM(block)
	if err != nil {
		panic(err)
	}
	return gcm
}

// Add adds a packet.
func (b *Block) Add(p *Packet) {
	plain := binary.AppendVarint(b.plain, int64(p.Seq-b.last.Seq))
	plain = binary.AppendVarint(plain, int64(int32(p.Timestamp-b.last.Timestamp)))
	plain = binary.AppendVarint(plain, p.Origin-b.last.Origin)
	plain = append(plain, p.Level)
	plain = binary.AppendUvarint(plain, uint64(len(p.Payload)))
	b.plain = append(plain, p.Payload...)
	b.last = Packet{Seq: p.Seq, Timestamp: p.Timestamp, Origin: p.Origin}
}

// Size is how many bytes the packets take.
func (b *Block) Size() int { return len(b.plain) }

// Seal appends to dst what is to be written at the piece's end for a block, which has packets: before the first one the header.
func (w *Writer) Seal(dst []byte, b *Block) []byte {
	if w.number == 0 {
		dst = append(dst, w.header...)
	}
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(b.plain)+w.seal.Overhead()))
	dst = w.seal.Seal(dst, nonce(w.header, w.number), b.plain, w.header)
	w.number++
	return dst
}

func nonce(header []byte, number uint32) []byte {
	return binary.BigEndian.AppendUint32(bytes.Clone(header[len(magic):len(magic)+SaltSize]), number)
}

// Read returns a piece's packets, in the order in which they were added. A block that was cut off, and what follows a damaged one, is left out.
func Read(key [KeySize]byte, piece []byte) (v Voice, packets []Packet, err error) {
	if len(piece) < headerSize || string(piece[:len(magic)]) != magic {
		return v, nil, ErrForeign
	}
	header, rest := piece[:headerSize], piece[headerSize:]
	v.SSRC = rotunda.SSRC(binary.BigEndian.Uint32(header[len(magic)+SaltSize:]))
	v.Epoch = rotunda.Epoch(binary.BigEndian.Uint64(header[len(magic)+SaltSize+4:]))
	open := sealer(key)
	for number := uint32(0); len(rest) >= 4; number++ {
		n := int(binary.BigEndian.Uint32(rest))
		if n > blockMax || n > len(rest)-4 {
			break
		}
		plain, err := open.Open(nil, nonce(header, number), rest[4:4+n], header)
		if err != nil {
			if number == 0 {
				return v, nil, fmt.Errorf("%w: %v", ErrForeign, err)
			}
			break
		}
		packets = unpack(packets, plain)
		rest = rest[4+n:]
	}
	return v, packets, nil
}

// unpack appends a block's packets. The key has proved them, so that what does not parse was not written by this package: it is left out.
func unpack(packets []Packet, b []byte) []Packet {
	var last Packet
	for len(b) > 0 {
		var diff [3]int64
		for i := range diff {
			d, n := binary.Varint(b)
			if n <= 0 {
				return packets
			}
			diff[i], b = d, b[n:]
		}
		if len(b) == 0 {
			return packets
		}
		level := b[0]
		length, n := binary.Uvarint(b[1:])
		if n <= 0 || length > uint64(len(b)-1-n) {
			return packets
		}
		b = b[1+n:]
		last = Packet{Seq: last.Seq + rotunda.Seq(diff[0]), Timestamp: last.Timestamp + uint32(diff[1]), Origin: last.Origin + diff[2], Level: level}
		p := last
		p.Payload = b[:length:length]
		packets, b = append(packets, p), b[length:]
	}
	return packets
}
