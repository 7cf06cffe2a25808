package features_test

import (
	"testing"

	"rotunda/node/feature/operator"
	"rotunda/node/meshtest"
)

func TestRoomStories(t *testing.T) {
	meshtest.RunStories(t, meshtest.ThreeNodes(operator.Feature()), meshtest.Stories{
		"WithinTheirTimes":    testWithinTheirTimes,
		"TurnsAreCounted":     testTurnsAreCounted,
		"Crowd":               testCrowd,
		"CountedFromOutside":  testCountedFromOutside,
		"RenamedOnStage":      testRenamedOnStage,
		"PicturesOnEveryNode": testPicturesOnEveryNode,
	})
}
