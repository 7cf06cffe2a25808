// Package segment defines the storage format of recordings and rebuilds a room's program from it. Each speaker's Opus
// packets are stored unchanged, in segments that are encrypted with that speaker's key. Deleting the key makes the
// speaker's audio unreadable.
//
// The invariant: a truncated segment is readable up to its last complete block, and a block cannot be forged without
// the key.
//
// A segment is a header followed by blocks:
//
//	header  "rotunda voice 1\n", 8 random bytes, SSRC (4), epoch (8); numbers are big-endian
//	block   length of what follows (4), packets sealed with AES-256-GCM: the nonce is the random bytes and the block's number (4), the header is
//	        authenticated with each
//	packet  sequence number, timestamp and time as differences from the previous packet (varints), level (1), length (uvarint), payload
//	trailer optional, after a block's packets: nine bytes 0xff and one 0x7f, then each packet's loudness (1). Release 0.6.0 stops
//	        reading the block there, because that is not a valid varint
//
// The package does no I/O and reads no clock. Nothing in it is safe for concurrent use.
package segment

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"rotunda"
)

const (
	// KeySize is the length of a speaker's key and SaltSize the length of a segment's random salt, in bytes.
	KeySize, SaltSize = 32, 8

	magic       = "rotunda voice 1\n"
	headerSize  = len(magic) + SaltSize + 4 + 8
	trailerMark = "\xff\xff\xff\xff\xff\xff\xff\xff\xff\x7f"
	// blockMax is the size of the largest block that Read accepts, in bytes. It is about twenty times the size of one
	// second of the largest packets.
	blockMax = 1 << 20
)

// ErrForeign reports data that is not a segment, or that was encrypted with another key.
var ErrForeign = errors.New("not a segment, or encrypted with another key")

// Packet is one recorded packet of a speaker.
type Packet struct {
	Seq       rotunda.Seq
	Timestamp uint32
	Origin    int64 // when it was spoken, in microseconds since 1970; earlier releases stored when it arrived
	Level     uint8 // -dBov
	Loudness  uint8 // see rotunda.Frame
	Payload   []byte
}

// Track identifies the track whose packets a segment holds.
type Track struct {
	SSRC  rotunda.SSRC  `json:"ssrc"`
	Epoch rotunda.Epoch `json:"epoch"` // of the microphone session
}

// sessionID identifies a microphone session. Each has its own sequence numbers and timestamps.
type sessionID struct {
	Track
	rotunda.Session
}

// Backfill is the epoch of the packets that a speaker has uploaded after an outage. Their sequence numbers and timestamps
// count the frames since 1970.
const Backfill rotunda.Epoch = math.MaxUint32

// Block holds packets that are encrypted together. The zero value is an empty block.
type Block struct {
	last     Packet // the previous packet, without its payload
	plain    []byte
	loudness []byte // of each packet
}

// Writer encodes one segment. Create it with NewWriter.
type Writer struct {
	seal   cipher.AEAD
	header []byte
	number uint32 // number of the next block
}

// NewWriter starts a segment. Segments with the same key must have different salts.
func NewWriter(key [KeySize]byte, salt [SaltSize]byte, v Track) *Writer {
	h := append([]byte(magic), salt[:]...)
	h = binary.BigEndian.AppendUint32(h, uint32(v.SSRC))
	h = binary.BigEndian.AppendUint64(h, uint64(v.Epoch))
	return &Writer{seal: sealer(key), header: h}
}

func sealer(key [KeySize]byte) cipher.AEAD {
	block, err := aes.NewCipher(key[:])
	if err != nil {
		panic(err) // unreachable: the key length is valid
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
	b.plain, b.loudness = append(plain, p.Payload...), append(b.loudness, p.Loudness)
	b.last = Packet{Seq: p.Seq, Timestamp: p.Timestamp, Origin: p.Origin}
}

// Size returns the encoded size of the packets in bytes.
func (b *Block) Size() int { return len(b.plain) }

// Seal encrypts a non-empty block and appends it to dst, preceded by the header if it is the first block. The caller
// appends the result to the segment.
func (w *Writer) Seal(dst []byte, b *Block) []byte {
	if w.number == 0 {
		dst = append(dst, w.header...)
	}
	plain := b.plain
	if slices.ContainsFunc(b.loudness, func(l uint8) bool { return l != 0 }) {
		plain = slices.Concat(plain, []byte(trailerMark), b.loudness)
	}
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(plain)+w.seal.Overhead()))
	dst = w.seal.Seal(dst, nonce(w.header, w.number), plain, w.header)
	w.number++
	return dst
}

func nonce(header []byte, number uint32) []byte {
	return binary.BigEndian.AppendUint32(bytes.Clone(header[len(magic):len(magic)+SaltSize]), number)
}

// Read returns a segment's packets in the order in which they were added. It stops at the first truncated or damaged
// block.
func Read(key [KeySize]byte, data []byte) (v Track, packets []Packet, err error) {
	v, packets, _, err = read(key, data)
	return v, packets, err
}

// Salvage is like Read, but reports whether all of data was readable.
func Salvage(key [KeySize]byte, data []byte) (packets []Packet, intact bool) {
	_, packets, unread, err := read(key, data)
	return packets, err == nil && unread == 0
}

func read(key [KeySize]byte, data []byte) (v Track, packets []Packet, unread int, err error) {
	if len(data) < headerSize || string(data[:len(magic)]) != magic {
		return v, nil, len(data), ErrForeign
	}
	header, rest := data[:headerSize], data[headerSize:]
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
				return v, nil, len(data), fmt.Errorf("%w: %v", ErrForeign, err)
			}
			break
		}
		packets = unpack(packets, plain)
		rest = rest[4+n:]
	}
	return v, packets, len(rest), nil
}

// unpack appends the packets of a decrypted block to packets. It stops at malformed data and drops the rest of the
// block. The block is authenticated, so such data can only come from another writer that has the key.
func unpack(packets []Packet, b []byte) []Packet {
	var last Packet
	for first := len(packets); len(b) > 0; {
		if trailer, ok := bytes.CutPrefix(b, []byte(trailerMark)); ok {
			for i := range min(len(trailer), len(packets)-first) {
				packets[first+i].Loudness = trailer[i]
			}
			return packets
		}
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
