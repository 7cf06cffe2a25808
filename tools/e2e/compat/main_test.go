// Package compat tests upgrades and restores from earlier releases.
package compat

import (
	"log"
	"os"
	"testing"

	"rotunda/tools/e2e"
)

func TestMain(m *testing.M) {
	// The tests host as guests, and the configuration that `rotunda up` of an earlier release writes does not say that they may.
	if err := os.Setenv("ROTUNDA_TOKENS_CREATE_ROOMS", "everyone"); err != nil {
		log.Fatal(err)
	}
	e2e.Suite{PerCore: 1, Long: []string{"TestUpgradeOfOlderReleases", "TestUpgradeWithOldRecords"}}.Main(m)
}
