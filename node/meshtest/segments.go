package meshtest

import "rotunda/client/hlscrowd"

// DecodeSegment returns the audio of one HLS segment, in mono.
func DecodeSegment(segment []byte) ([]float32, error) { return new(hlscrowd.Decoder).Decode(segment) }
