package audio_test

import (
	"testing"

	"rotunda/node/feature/operator"
	"rotunda/node/meshtest"
)

func TestAudioStories(t *testing.T) {
	meshtest.RunStories(t, meshtest.ThreeNodes(operator.Feature()), meshtest.Stories{
		"PlainHTTP":                 testPlainHTTP,
		"RoomAcrossNodes":           testRoomAcrossNodes,
		"RewindARoom":               testRewindARoom,
		"SteppingDownMissesNothing": testSteppingDownMissesNothing,
		"WaysOfARoom":               testWaysOfARoom,
		"LongPackets":               testLongPackets,
	})
}
