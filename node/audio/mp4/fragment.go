package mp4

import (
	"fmt"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"
	"github.com/bluenviron/mediacommon/v2/pkg/seekablebuffer"

	"rotunda"
	"rotunda/node/audio/opus/packet"
)

// Sample is an Opus packet and its duration.
type Sample struct {
	Payload []byte
	Ticks   int
}

// sampleMin is the size to which samples are padded, because WebKit refuses packets of one byte.
const sampleMin = 3

// Init returns the initialization segment of a fragmented MP4 stream with one Opus track. Mono packets play on both channels.
func Init() []byte {
	var b seekablebuffer.Buffer
	track := &fmp4.InitTrack{ID: 1, TimeScale: rotunda.ClockRate, Codec: &codecs.Opus{ChannelCount: 2}}
	if err := (fmp4.Init{Tracks: []*fmp4.InitTrack{track}}).Marshal(&b); err != nil {
		panic(err) // the track is constant, and a buffer accepts every write
	}
	return b.Bytes()
}

// Fragment returns a fragment of the stream that Init describes. start is the time of its first sample, in ticks.
func Fragment(number uint32, start int64, samples []Sample) []byte {
	track := &fmp4.PartTrack{ID: 1, BaseTime: uint64(start)}
	for _, s := range samples {
		track.Samples = append(track.Samples, &fmp4.Sample{Duration: uint32(s.Ticks), Payload: packet.Pad(nil, s.Payload, sampleMin)})
	}
	var b seekablebuffer.Buffer
	if err := (fmp4.Part{SequenceNumber: number, Tracks: []*fmp4.PartTrack{track}}).Marshal(&b); err != nil {
		panic(err) // a buffer accepts every write
	}
	return b.Bytes()
}

// Samples returns the packets of a fragment.
func Samples(fragment []byte) (samples []Sample, err error) {
	var parts fmp4.Parts
	if err := parts.Unmarshal(fragment); err != nil {
		return nil, fmt.Errorf("mp4: %w", err)
	}
	for _, part := range parts {
		for _, track := range part.Tracks {
			for _, s := range track.Samples {
				samples = append(samples, Sample{Payload: s.Payload, Ticks: int(s.Duration)})
			}
		}
	}
	return samples, nil
}
