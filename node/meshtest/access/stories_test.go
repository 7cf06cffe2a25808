package access_test

import (
	"testing"

	"rotunda/node/feature/operator"
	"rotunda/node/meshtest"
)

func TestAccessStories(t *testing.T) {
	meshtest.RunStories(t, meshtest.ThreeNodes(operator.Feature()), meshtest.Stories{
		"BannedEverywhere":      testBannedEverywhere,
		"ScrapersGiveNoOrders":  testScrapersGiveNoOrders,
		"RaidKeepsNewGuestsOut": testRaidKeepsNewGuestsOut,
		"OutsideALockedRoom":    testOutsideALockedRoom,
		"BackIntoALockedRoom":   testBackIntoALockedRoom,
		"InJustBeforeTheLock":   testInJustBeforeTheLock,
	})
}
