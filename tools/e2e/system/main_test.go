// Package system tests real processes without a browser.
package system

import (
	"testing"

	"rotunda/tools/e2e"
)

// long lists the tests that only `make thorough` runs. Each comment names what CI runs instead.
var long = []string{
	"TestExampleBotsLeaveADrainingNode", // TestExampleBotsSurviveTheirNode
	"TestExternalEtcd",                  // TestExternalEtcdWithAuthentication
	"TestTheLogsAuthorityIsReplaced",    // the key rotation in node/meshtest, and TestRollingUpgrade for the log's restarts
	// The HLS tests in node/meshtest/features.
	"TestCDNShieldsTheMesh", "TestCDNListenersOutliveANode", "TestDoctorChecksTheCDN", "TestSpeechThroughACDNMatchesItsSource",
}

func TestMain(m *testing.M) {
	e2e.Suite{PerCore: 2.5, Long: long, Alone: []string{"TestCDNRecipes", "TestCDNShieldsTheMesh"}}.Main(m)
}
