package parity

import (
	"encoding/binary"

	"github.com/klauspost/reedsolomon"
)

const (
	// historySize is the number of source packets that a decoder keeps. That is 60 ms of 3,000 streams.
	historySize = 1024
	// pendingMax limits the groups whose parity a decoder keeps while it waits for more.
	pendingMax = 4
)

// Counts holds a decoder's totals of source packets.
type Counts struct {
	Expected uint64 // sent, according to the serial numbers
	Received uint64
	Rebuilt  uint64 // decreases if a packet arrives after it was rebuilt
}

// Decoder rebuilds lost packets. It uses at most 1.5 MB. The zero value is ready for use.
type Decoder struct {
	counts  Counts
	history [historySize]*kept // by serial number
	pending [pendingMax]pending
	oldest  int // index in pending
	code    reedsolomon.Encoder
	shards  [2 * GroupMax][]byte
	out     [][]byte
}

type kept struct {
	serial  uint32
	state   state
	content shard
}

type state uint8

const (
	absent state = iota
	received
	rebuilt
)

// groupID holds the fields that all parity packets of a group have in common.
type groupID struct {
	first   uint32
	n, size int
}

// pending is the parity of a group that lacks packets.
type pending struct {
	groupID
	rows [GroupMax][]byte // empty until received
}

// Counts returns the totals.
func (d *Decoder) Counts() Counts { return d.counts }

// Receive processes a packet that TokenOf has accepted, and returns the packets that it allows to rebuild. They are valid until the next call.
func (d *Decoder) Receive(packet []byte) [][]byte {
	serial := binary.BigEndian.Uint32(packet[HeaderSize-4:])
	if payload := Payload(packet); payload != nil {
		d.source(serial, payload)
		return nil
	}
	if len(packet) <= parityHeaderSize+lengthSize || len(packet) > parityHeaderSize+shardMax {
		return nil
	}
	g, row := groupID{serial, int(packet[HeaderSize]), len(packet) - parityHeaderSize}, int(packet[HeaderSize+1])
	if g.n < 1 || g.n > GroupMax || row >= GroupMax {
		return nil
	}
	d.expect(serial + uint32(g.n) - 1)
	missing := 0
	for i := range uint32(g.n) {
		if !d.has(serial + i) {
			missing++
		}
	}
	if missing == 0 || !d.recent(serial) {
		return nil
	}
	p := d.pendingOf(g)
	p.rows[row] = append(p.rows[row][:0], packet[parityHeaderSize:]...)
	for _, r := range p.rows {
		if len(r) > 0 {
			missing--
		}
	}
	if missing > 0 {
		return nil
	}
	return d.rebuild(p)
}

// expect records that the sender has sent the packets up to serial.
func (d *Decoder) expect(serial uint32) {
	d.counts.Expected += uint64(max(int32(serial+1-uint32(d.counts.Expected)), 0))
}

// recent reports whether the history has a place for a packet.
func (d *Decoder) recent(serial uint32) bool {
	return uint32(d.counts.Expected)-serial <= historySize
}

func (d *Decoder) has(serial uint32) bool {
	k := d.history[serial%historySize]
	return k != nil && k.serial == serial && k.state != absent
}

// place returns the place of a packet in the history, and frees it if it holds another one.
func (d *Decoder) place(serial uint32) *kept {
	k := d.history[serial%historySize]
	if k == nil {
		k = new(kept)
		d.history[serial%historySize] = k
	}
	if k.serial != serial {
		k.serial, k.state = serial, absent
	}
	return k
}

func (d *Decoder) source(serial uint32, payload []byte) {
	if len(payload) > PacketMax {
		return
	}
	if d.expect(serial); !d.recent(serial) {
		return
	}
	k := d.place(serial)
	switch k.state {
	case received:
		return
	case rebuilt:
		d.counts.Rebuilt--
	}
	d.counts.Received++
	k.state = received
	k.content.set(payload)
}

func (d *Decoder) pendingOf(g groupID) *pending {
	for i := range d.pending {
		if d.pending[i].groupID == g {
			return &d.pending[i]
		}
	}
	p := &d.pending[d.oldest]
	d.oldest, p.groupID = (d.oldest+1)%pendingMax, g
	for i := range p.rows {
		p.rows[i] = p.rows[i][:0]
	}
	return p
}

// rebuild computes the missing packets of a group that has enough parity.
func (d *Decoder) rebuild(p *pending) [][]byte {
	for i := range GroupMax {
		d.shards[i], d.shards[GroupMax+i] = zero[:p.size], p.rows[i]
		if i < p.n {
			k := d.place(p.first + uint32(i))
			if d.shards[i] = k.content[:p.size]; k.state == absent {
				d.shards[i] = k.content[:0] // the library fills an empty shard in place
			}
		}
	}
	if d.code == nil {
		d.code = newCode(GroupMax)
	}
	if err := d.code.ReconstructData(d.shards[:]); err != nil {
		panic(err) // there are enough shards, and all have the same size
	}
	d.out = d.out[:0]
	for i := range uint32(p.n) {
		k := d.place(p.first + i)
		if size := k.content.size(); k.state == absent && size > lengthSize && size <= p.size { // else the parity was damaged
			clear(k.content[size:])
			k.state = rebuilt
			d.counts.Rebuilt++
			d.out = append(d.out, k.content[lengthSize:size])
		}
	}
	return d.out
}
