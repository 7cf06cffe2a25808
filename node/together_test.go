package node

import (
	"testing"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/node/feature/operator"
)

// story is a test in rooms of its own that stops no node.
type story struct {
	name string
	tell func(*testing.T, *testMesh)
}

// Stories that have a mesh to share: the first ones look at what a whole node counts, or at times, and come one after another; the
// others several at once.
var (
	storiesAlone = []story{
		{"WithinTheirTimes", testWithinTheirTimes}, {"PlainHTTP", testPlainHTTP}, {"BannedEverywhere", testBannedEverywhere},
	}
	storiesTogether = []story{
		{"RoomAcrossNodes", testRoomAcrossNodes}, // the longest begins first
		{"RewindARoom", testRewindARoom}, {"TurnsAreCounted", testTurnsAreCounted}, {"Crowd", testCrowd}, {"CountedFromOutside", testCountedFromOutside},
		{"RenamedOnStage", testRenamedOnStage}, {"SteppingDownMissesNothing", testSteppingDownMissesNothing},
		{"WaysOfARoom", testWaysOfARoom}, {"PicturesOnEveryNode", testPicturesOnEveryNode},
		{"ScrapersGiveNoOrders", testScrapersGiveNoOrders}, {"OutsideALockedRoom", testOutsideALockedRoom}, {"BackIntoALockedRoom", testBackIntoALockedRoom},
		{"InJustBeforeTheLock", testInJustBeforeTheLock}, {"LongPackets", testLongPackets},
	}
)

// togetherMax is how many stories are told at once. They wait for most of their time, but more would be short of processors, and nodes that
// are send listeners on to others.
const togetherMax = 2

// tell runs a story as a subtest.
func (m *testMesh) tell(t *testing.T, s story) {
	t.Run(s.name, func(t *testing.T) {
		own := *m
		own.t = t
		s.tell(t, &own)
	})
}

func TestStoriesAlone(t *testing.T) {
	t.Parallel()
	m := startNodes(t, 3, operator.Feature())
	for _, s := range storiesAlone {
		m.tell(t, s)
		m.eventually("nobody is left", func() bool {
			for i := range m.nodes {
				if m.counted(i, "rotunda_listeners")+m.counted(i, "rotunda_speakers") > 0 {
					return false
				}
			}
			return true
		})
	}
}

func TestStoriesTogether(t *testing.T) {
	t.Parallel()
	m := startNodes(t, 3, operator.Feature())
	var g errgroup.Group
	g.SetLimit(togetherMax)
	for _, s := range storiesTogether {
		g.Go(func() error { m.tell(t, s); return nil })
	}
	if err := g.Wait(); err != nil {
		t.Fatal(err)
	}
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
