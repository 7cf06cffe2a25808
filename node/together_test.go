package node

import (
	"testing"

	"rotunda"
	"rotunda/node/feature/operator"
)

// story is a subtest that gets a mesh of its own.
type story struct {
	name string
	test func(*testing.T, *testMesh)
}

// runStories runs each story in its own bubble, on a mesh from start.
func runStories(t *testing.T, start func(*testing.T) *testMesh, stories []story) {
	t.Parallel()
	for _, s := range stories {
		t.Run(s.name, func(t *testing.T) {
			virtual(t, func(t *testing.T) { s.test(t, start(t)) })
		})
	}
}

func TestStories(t *testing.T) {
	runStories(t, func(t *testing.T) *testMesh {
		m := startNodes(t, 3, operator.Feature())
		t.Cleanup(func() { // runs after the story's clients have closed
			m.eventually("all sessions are released", func() bool {
				for i := range m.nodes {
					if m.counted(i, "rotunda_listeners")+m.counted(i, "rotunda_speakers") > 0 {
						return false
					}
				}
				return true
			})
		})
		return m
	}, []story{
		{"WithinTheirTimes", testWithinTheirTimes}, {"PlainHTTP", testPlainHTTP}, {"BannedEverywhere", testBannedEverywhere},
		{"RoomAcrossNodes", testRoomAcrossNodes}, {"RewindARoom", testRewindARoom}, {"TurnsAreCounted", testTurnsAreCounted},
		{"Crowd", testCrowd}, {"CountedFromOutside", testCountedFromOutside},
		{"RenamedOnStage", testRenamedOnStage}, {"SteppingDownMissesNothing", testSteppingDownMissesNothing},
		{"WaysOfARoom", testWaysOfARoom}, {"PicturesOnEveryNode", testPicturesOnEveryNode},
		{"ScrapersGiveNoOrders", testScrapersGiveNoOrders}, {"OutsideALockedRoom", testOutsideALockedRoom}, {"BackIntoALockedRoom", testBackIntoALockedRoom},
		{"InJustBeforeTheLock", testInJustBeforeTheLock}, {"LongPackets", testLongPackets},
	})
}

// held reports whether a node has anything to do with a room.
func (m *testMesh) held(id string) bool {
	for _, n := range m.nodes {
		if n.services.Load().rooms.State(rotunda.RoomID(id)) != nil {
			return true
		}
	}
	return false
}
