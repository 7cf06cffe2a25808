package opus

import "rotunda/node/audio/mix"

// celtMin is the bitrate from which a mix is encoded with CELT. Below it, SILK sounds better, at three times the CPU time.
const celtMin = 32_000

// Codecs returns this package's codecs for a mixer.
func Codecs() mix.Codecs {
	return mix.Codecs{
		NewDecoder: func(channels int) (mix.Decoder, error) { return newDecoder(channels) },
		NewEncoder: func(channels, bitrate int) (mix.Encoder, error) {
			if bitrate < celtMin {
				return NewEncoder(EncoderConfig{Bitrate: bitrate, Complexity: 2, Stereo: channels == 2})
			}
			// Complexity 5 enables the pitch filter, which high voices need.
			return NewEncoder(EncoderConfig{Application: LowDelay, Bitrate: bitrate, Complexity: 5, LossPercent: -1, Stereo: channels == 2})
		},
	}
}

// FileConfig returns the settings for a played file, which also suit music. The packets are small enough to be forwarded
// without re-encoding while there is only one speaker.
func FileConfig(channels int) EncoderConfig {
	return EncoderConfig{Application: Music, Bitrate: channels * 40_000, LossPercent: -1, Stereo: channels == 2}
}
