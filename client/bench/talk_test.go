package bench

import (
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/opus/packet"
)

// The delay of a packet with several frames is measured from its oldest frame.
func TestDelayOfMergedFrames(t *testing.T) {
	var voice []SpeechPacket
	for i := range byte(packet.MergeMax + 2) {
		voice = append(voice, SpeechPacket{Packet: []byte{0x78, i, i}})
	}
	talk := newTalk(Config{Rooms: 1, Speakers: 1, Voices: [][]SpeechPacket{voice}})
	talk.start(0, &listener{})
	for i := range voice {
		talk.byMember[0].Load().sentAt[i].Store(int64(time.Duration(i) * rotunda.FrameDuration))
	}
	var frames [][]byte
	for n := range packet.MergeMax {
		frames = append(frames, voice[1+n].Packet)
		payload, _ := packet.Merge(nil, frames)
		if d, ok := talk.delay(1, payload, 61*time.Millisecond); !ok || d != 41*time.Millisecond {
			t.Errorf("%d frames: %v, %v; want 41ms", n+1, d, ok)
		}
	}
}

// The packets of a pause are identical. Their delay cannot be measured, but they count as forwarded.
func TestIdenticalFramesCountAsForwarded(t *testing.T) {
	pause := SpeechPacket{Packet: []byte{0x78, 1}}
	talk := newTalk(Config{Rooms: 1, Speakers: 1, Voices: [][]SpeechPacket{{pause, pause, {Packet: []byte{0x78, 2}}}}})
	talk.start(0, &listener{})
	if _, timed := talk.delay(1, pause.Packet, time.Second); timed || !talk.forwarded(pause.Packet) {
		t.Errorf("pause: timed = %v, forwarded = %v; want false and true", timed, talk.forwarded(pause.Packet))
	}
	if talk.forwarded([]byte{0x78, 3}) {
		t.Error("a packet that was never sent counts as forwarded")
	}
}

// Each speaker of a room sends their own voice, in step with the others, and a packet's delay is measured from its sender.
func TestSpeakersOfARoomAreInStep(t *testing.T) {
	voices := [][]SpeechPacket{{{Packet: []byte{0x78, 1}}, {}}, {{}, {Packet: []byte{0x78, 2}}}}
	talk := newTalk(Config{Rooms: 2, Speakers: 2, Voices: voices})
	for i := range 4 {
		talk.start(i, &listener{})
		s := talk.byMember[i].Load()
		if &s.voice[0] != &voices[i/2][0] || s.offset != i%2 {
			t.Errorf("member %d has voice %v at offset %d, want voice %d at offset %d", i, s.voice, s.offset, i/2, i%2)
		}
		s.sentAt[1].Store(int64(time.Duration(10-i) * time.Millisecond))
	}
	if d, ok := talk.delay(5, voices[1][1].Packet, 12*time.Millisecond); !ok || d != 5*time.Millisecond {
		t.Errorf("got a delay of %v, %v; want 5ms", d, ok)
	}
}
