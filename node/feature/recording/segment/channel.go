package segment

import (
	"slices"
	"time"

	"rotunda"
	"rotunda/node/audio/mix"
)

// muteDelay is how long after an interpreter's last packet the player removes them. The mixer plays out its jitter
// buffer in that time.
const muteDelay = 200 * time.Millisecond

// mute is the moment at which an interpreter is taken to have muted.
type mute struct {
	ssrc rotunda.SSRC
	at   time.Time
}

// findMutes returns the interpreters' mutes in order of time. Recordings do not store mutes, so it infers one wherever
// an interpreter has no packet for mix.DuckHold. A shorter gap may be a pause, in which audio sockets send nothing.
func findMutes(packets []trackPacket) (mutes []mute) {
	next := map[rotunda.SSRC]int64{}
	for _, p := range slices.Backward(packets) {
		if p.label == "" {
			continue
		}
		if origin, ok := next[p.SSRC]; !ok || origin-p.Origin > mix.DuckHold.Microseconds() {
			mutes = append(mutes, mute{p.SSRC, time.UnixMicro(p.Origin).Add(muteDelay)})
		}
		next[p.SSRC] = p.Origin
	}
	slices.Reverse(mutes)
	return mutes
}

// applyMutes removes the interpreters who have muted before until, as the room's home did.
func (p *player) applyMutes(until time.Time) {
	for ; len(p.mutes) > 0 && p.mutes[0].at.Before(until); p.mutes = p.mutes[1:] {
		if m := p.mutes[0]; p.last[m.ssrc].interpreter { // the user may have moved to the floor
			p.advance(m.at)
			p.mixer.Remove(m.ssrc)
			delete(p.last, m.ssrc)
		}
	}
}

// lateEncoder skips the encoding of frames before its player's encodeFrom.
type lateEncoder struct {
	mix.Encoder
	player *player
}

func (e lateEncoder) Encode(pcm []float32, packet []byte) (int, error) {
	if e.player.now.Before(e.player.encodeFrom) {
		return 1, nil // the mixer treats an empty packet as a failure
	}
	return e.Encoder.Encode(pcm, packet)
}
