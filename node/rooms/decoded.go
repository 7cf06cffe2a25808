package rooms

import (
	"bytes"
	"sync"

	"rotunda"
)

// decodedMax is the number of packets in a decodedCache. The mixer usually needs the last two or three of each speaker.
const decodedMax = 12

// decodedCache holds the mono audio that the loudness meters of a room's microphones have just decoded, so that a home on the same
// node need not decode it again. The zero value is ready to use. It is safe for concurrent use.
type decodedCache struct {
	mu      sync.Mutex
	packets *[decodedMax]decodedPacket // a ring
	oldest  int
}

type decodedPacket struct {
	user     rotunda.UserID
	loudness uint8
	pitch    int
	payload  []byte
	samples  []float32
}

// put stores a copy of a measured frame and of its audio.
func (c *decodedCache) put(user rotunda.UserID, f *rotunda.Frame, samples []float32, pitch int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.packets == nil {
		c.packets = new([decodedMax]decodedPacket)
	}
	p := &c.packets[c.oldest]
	*p = decodedPacket{user, f.Loudness, pitch, append(p.payload[:0], f.Payload...), append(p.samples[:0], samples...)}
	c.oldest = (c.oldest + 1) % decodedMax
}

// get copies the audio of a user's packet to samples. The loudness must match too, because a sender can make the same bytes decode
// to louder audio than the ceiling has admitted.
func (c *decodedCache) get(user rotunda.UserID, payload []byte, loudness uint8, samples []float32) (pitch int, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.packets == nil {
		return 0, false
	}
	for i := range c.packets {
		if p := &c.packets[i]; p.loudness == loudness && p.user == user && bytes.Equal(p.payload, payload) {
			copy(samples, p.samples)
			return p.pitch, true
		}
	}
	return 0, false
}
